// Reading Go's times and durations; the complaints were seen on a running nats-server.
#include <gtest/gtest.h>

#include "engine/text/go_text.h"

namespace rubus {
namespace {

std::string complaint_of(std::string_view text) {
  WallTime time;
  return go_parse_time(text, time);
}

// Read and written again.
std::string normal(std::string_view text) {
  WallTime time;
  const std::string complaint = go_parse_time(text, time);
  return complaint.empty() ? go_time_text(time) : complaint;
}

std::string duration_of(std::string_view text) {
  Duration duration;
  return go_parse_duration(text, duration) ? go_duration_text(duration) : "none";
}

TEST(GoParseTime, reads_what_go_time_text_writes) {
  for (const std::int64_t at : {std::int64_t{0}, std::int64_t{-1}, std::int64_t{951'782'400} << 30U,
                                std::int64_t{1'795'407'158'802'672'302}, INT64_MAX, INT64_MIN,
                                INT64_MIN + 1, INT64_MIN + 999'999'999}) {
    WallTime time;
    EXPECT_EQ(go_parse_time(go_time_text({at}), time), "");
    EXPECT_EQ(time.nanoseconds, at);
  }
}

TEST(GoParseTime, knows_zones_and_long_fractions) {
  EXPECT_EQ(normal("2020-01-01T00:00:00+01:00"), "2019-12-31T23:00:00Z");
  EXPECT_EQ(normal("2020-02-29T23:30:00.5-00:45"), "2020-03-01T00:15:00.5Z");
  EXPECT_EQ(normal("2020-01-01T00:00:00.123456789123Z"), "2020-01-01T00:00:00.123456789Z");
}

TEST(GoParseTime, reports_the_zone_in_which_a_time_is_written_again) {
  const auto in_its_zone = [](std::string_view text) {
    WallTime time;
    std::int16_t zone = 1;
    EXPECT_EQ(go_parse_time(text, time, &zone), "");
    return go_time_text(time, zone);
  };
  for (const char* const text :
       {"2020-01-01T00:00:00+01:00", "2020-02-29T23:30:00.5-00:45", "2020-01-01T00:00:00Z"}) {
    EXPECT_EQ(in_its_zone(text), text);
  }
  EXPECT_EQ(in_its_zone("2020-01-02T00:00:00+24:00"), "2020-01-01T00:00:00Z");
  EXPECT_EQ(in_its_zone("9999-01-01T00:00:00+01:00"), "2262-04-11T23:47:16.854775807Z");
  EXPECT_EQ(in_its_zone("0001-01-01T00:00:00-01:00"), "0001-01-01T00:00:00Z");
}

TEST(GoParseTime, takes_the_nearest_time_that_fits) {
  EXPECT_EQ(normal("0001-01-01T00:00:00Z"), "0001-01-01T00:00:00Z");
  EXPECT_EQ(normal("9999-01-01T00:00:00Z"), "2262-04-11T23:47:16.854775807Z");
}

TEST(GoParseTime, complains_as_go_does) {
  const std::string layout = " as \"2006-01-02T15:04:05Z07:00\": cannot parse ";
  EXPECT_EQ(complaint_of("x"), "parsing time \"x\"" + layout + "\"x\" as \"2006\"");
  EXPECT_EQ(complaint_of("2020-01-01 00:00:00Z"),
            "parsing time \"2020-01-01 00:00:00Z\"" + layout + "\" 00:00:00Z\" as \"T\"");
  EXPECT_EQ(complaint_of("2020-01-01T00:00:00"),
            "parsing time \"2020-01-01T00:00:00\"" + layout + "\"\" as \"Z07:00\"");
  EXPECT_EQ(complaint_of("2020-13-01T00:00:00Z"),
            "parsing time \"2020-13-01T00:00:00Z\": month out of range");
  EXPECT_EQ(complaint_of("2021-02-29T00:00:00Z"),
            "parsing time \"2021-02-29T00:00:00Z\": day out of range");
  EXPECT_EQ(complaint_of("2020-01-01T24:00:00Z"),
            "parsing time \"2020-01-01T24:00:00Z\": hour out of range");
}

TEST(GoParseDuration, adds_up_its_parts) {
  EXPECT_EQ(duration_of("10s"), "10s");
  EXPECT_EQ(duration_of("-1.5h"), "-1h30m0s");
  EXPECT_EQ(duration_of("1m30s500ms"), "1m30.5s");
  EXPECT_EQ(duration_of("1\u00b5s"), "1\u00b5s");
  EXPECT_EQ(duration_of(".5s"), "500ms");
  EXPECT_EQ(duration_of("0"), "0s");
}

TEST(GoParseDuration, refuses_what_is_none) {
  for (const std::string_view text :
       {"", "-", "5", "s", ".s", "1x", "1h ", "1 h", "9999999999h", "2562048h", "+-1s"}) {
    EXPECT_EQ(duration_of(text), "none") << text;
  }
}

}  // namespace
}  // namespace rubus
