// The parsers behind Nats-Schedule, Nats-Incr and Nats-Counter-Sources.
// Input: two lines, read as a pattern and encoded zone rules, and as an increment and a sources
// header.
#include <string>

#include "engine/schedule/schedule_pattern.h"
#include "engine/stream/counters.h"
#include "engine/text/decimal.h"
#include "fuzz/target.h"

namespace rubus::fuzz {

void run_target(std::string_view input) {
  const std::string_view first = input.substr(0, input.find('\n'));
  const std::string_view second = input.substr(std::min(input.size(), first.size() + 1));
  const TimeZone zone = TimeZone::decode(second).value_or(TimeZone());
  if (const auto pattern = SchedulePattern::parse(first, !second.empty());
      pattern && pattern->repeats()) {
    std::optional<WallTime> time = WallTime{1'800'000'000'000'000'000};
    for (int count = 0; count < 3 && time.has_value(); ++count) {
      const std::optional<WallTime> next = pattern->next(*time, zone);
      law(!next.has_value() || *next > *time, "a repeating schedule advances");
      time = next;
    }
  }
  const Decimal a = Decimal::parse(first).value_or(Decimal());
  const Decimal b = Decimal::parse(second).value_or(Decimal());
  law(a.plus(b).plus(b.negated()).text() == a.text(), "subtraction undoes addition");

  const std::string headers = "NATS/1.0\r\nNats-Incr: 1\r\nNats-Stream-Source: S 1 > > a\r\n\r\n";
  const std::string body = headers + R"({"val":")" + std::string(first) + "\"}\r\n";
  const MessageView sourced{{}, "a", body, static_cast<std::uint32_t>(headers.size())};
  Counter counter{"0", std::string(second)};
  std::string buffer;
  if (MessageView message = sourced; !add_to_counter(counter, message, true, buffer)) {
    Counter stored = Counter::of(message);
    message = sourced;
    law(!add_to_counter(stored, message, true, buffer) && stored.value == counter.value,
        "the same total from a source adds nothing");
  }
}

}  // namespace rubus::fuzz
