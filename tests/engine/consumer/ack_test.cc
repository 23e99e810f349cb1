// Both readers of ack subjects agree with one that splits the subject at its dots.
#include "engine/consumer/ack.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/random.h"
#include "engine/base/text_number.h"

namespace rubus::test {
namespace {

constexpr std::array<std::string_view, 14> ack_tokens{"",
                                                      "",
                                                      "0",
                                                      "7",
                                                      "S",
                                                      "/",
                                                      ":",
                                                      "1x",
                                                      "\xb1",
                                                      "4242",
                                                      "99999999",
                                                      "123456789",
                                                      "1798444285000000000",
                                                      "18446744073709551616"};

void expect_tokens_in(const AckSubject* found, const std::vector<std::string_view>& tokens) {
  ASSERT_EQ(found != nullptr, tokens.size() == 9 || tokens.size() >= 11);
  if (found == nullptr) {
    return;
  }
  const std::size_t first = tokens.size() == 9 ? 2 : 4;
  EXPECT_EQ(found->stream, tokens[first]);
  EXPECT_EQ(found->consumer, tokens[first + 1]);
  EXPECT_EQ(found->deliveries,
            static_cast<std::uint32_t>(parse_unsigned(tokens[first + 2]).value_or(0)));
  EXPECT_EQ(found->sequence, parse_unsigned(tokens[first + 3]));
  EXPECT_EQ(found->consumer_sequence, parse_unsigned(tokens[first + 4]).value_or(0));
  EXPECT_EQ(found->time, tokens[first + 5]);
  EXPECT_EQ(found->pending, tokens[first + 6]);
  EXPECT_EQ(found->scope,
            first == 2 ? "" : std::string(tokens[2]) + "." + std::string(tokens[3]) + ".");
}

void expect_ack_subject_of(const std::vector<std::string_view>& tokens, AckSubjectReader& reader) {
  std::string subject;
  for (const std::string_view token : tokens) {
    subject.append(token).append(".");
  }
  subject.pop_back();
  SCOPED_TRACE(subject);
  const std::optional<AckSubject> found = read_ack_subject(subject);
  expect_tokens_in(found.has_value() ? &*found : nullptr, tokens);
  expect_tokens_in(reader.read(subject), tokens);
}

TEST(AckSubject, has_the_tokens_and_numbers_that_a_plain_reader_finds) {
  AckSubjectReader reader;
  RandomStream random(1, "acks");
  for (int count = 0; count < 5000 && !HasFailure(); ++count) {
    std::vector<std::string_view> tokens(1 + random.below(22));
    const std::uint64_t variety = 1 + random.below(ack_tokens.size());
    for (std::string_view& token : tokens) {
      token = ack_tokens.at(random.below(variety));
    }
    expect_ack_subject_of(tokens, reader);
  }
}

TEST(AckSubject, of_a_run_is_read_like_one_alone_whichever_token_is_odd) {
  AckSubjectReader reader;
  for (std::vector<std::string_view> usual :
       {std::vector<std::string_view>{"$JS", "ACK"}, {"$JS", "ACK", "_", "hash"}}) {
    usual.insert(usual.end(), {"S", "C", "1", "4242", "77", "1798444285000000000", "12"});
    for (std::size_t at = 2; at <= usual.size(); ++at) {
      for (const std::string_view odd : ack_tokens) {
        std::vector<std::string_view> changed = usual;
        changed.resize(std::max(at + 1, usual.size()));
        changed[at] = odd;
        std::vector<std::string_view> longer = usual;
        longer.insert(longer.begin() + static_cast<std::ptrdiff_t>(at), {odd, "5"});
        for (const auto* const tokens : {&usual, &changed, &changed, &usual, &longer, &usual}) {
          expect_ack_subject_of(*tokens, reader);
        }
      }
    }
  }
}

TEST(AckSubject, of_a_run_has_no_dot_in_its_time_or_its_last_number) {
  const std::string usual = "$JS.ACK.S.C.1.2.3.1798444285000000000.12345678";
  AckSubjectReader reader;
  for (std::size_t at = usual.find("1798"); at < usual.size(); ++at) {
    std::string changed = usual;
    changed[at] = changed[at] == '.' ? '0' : '.';
    ASSERT_NE(reader.read(usual), nullptr);
    EXPECT_EQ(reader.read(changed), nullptr) << changed;
  }
}

TEST(AckBody, is_read_as_people_write_it) {
  for (const char* const body :
       {R"(-NAK {"Delay":2000000000})", R"(-NAK{"delay":2000000000})", "-NAK 2s\n", "-NAK\t2s"}) {
    EXPECT_EQ(read_ack(body).delay, seconds(2)) << body;
  }
  EXPECT_EQ(read_ack("-NAK\n").kind, AckKind::refused);
  EXPECT_EQ(read_ack("+TERM\n").kind, AckKind::terminated);
  EXPECT_EQ(read_ack("+TERM: why \r\n").detail, ": why");
  EXPECT_EQ(read_ack(R"(+NXT{"batch":2})").detail, R"({"batch":2})");
  EXPECT_EQ(read_ack("+WPIX").kind, AckKind::unknown);
}

}  // namespace
}  // namespace rubus::test
