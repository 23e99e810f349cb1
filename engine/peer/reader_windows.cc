#include "engine/peer/reader_windows.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "engine/base/text_number.h"
#include "engine/peer/publish_windows.h"

namespace rubus {

namespace {

constexpr std::string_view reader_probe_subject = "$NRG.FLOW.READER.ASK";
constexpr std::string_view reader_answer_subject = "$NRG.FLOW.READER.READY";  // 1 or 0
constexpr Duration reader_retry_interval = milliseconds(2);
constexpr Duration reader_caution_time = milliseconds(250);
// For the protocol line and the subject, so that empty messages count too.
constexpr std::size_t reader_message_overhead = 64;

}  // namespace

// The peer holds this much beyond the backlog at which it reports a reader as slow.
std::uint32_t ReaderWindows::window_bytes() const {
  constexpr std::int64_t largest = std::int64_t{2} << 20U;
  return static_cast<std::uint32_t>(
      std::clamp<std::int64_t>(step_.options->limits.max_pending / 4, 1, largest));
}

void ReaderWindows::count(Subscription& remote, std::size_t bytes) {
  if (!role_.reads_paths) {
    return;
  }
  ReaderWindow& window = remote.window;
  window.unconfirmed_bytes = static_cast<std::uint32_t>(
      std::min<std::size_t>(window.unconfirmed_bytes + bytes + reader_message_overhead,
                            std::numeric_limits<std::uint32_t>::max()));
  if (window.probed_bytes == 0 && window.unconfirmed_bytes > window_bytes() / 32) {
    probe(remote);
  }
}

bool ReaderWindows::is_full(Subscription& remote) {
  // A reader that has just refused may have many more subscriptions.
  const bool has_slow_reader =
      next_retry_ != Instant() && step_.now < next_retry_ + reader_caution_time;
  if (remote.window.unconfirmed_bytes <
      (has_slow_reader ? (window_bytes() + 7) / 8 : window_bytes())) {
    return false;
  }
  if (remote.window.probed_bytes == 0) {
    probe(remote);
  }
  return true;
}

void ReaderWindows::probe(Subscription& remote) {
  if (step_.now < next_retry_ && remote.window.unconfirmed_bytes >= window_bytes()) {
    return;
  }
  remote.window.probed_bytes = remote.window.unconfirmed_bytes;
  std::string address(remote.subject());
  address.append(" ").append(remote.queue()).append(" ");
  append_number(address, std::uint64_t{remote.origin});
  wire_.send(flow_control_message(role_.kind, remote.sid(), reader_probe_subject, 0, address));
}

void ReaderWindows::on_answer(Subscription& remote, const PublishCommand& message) {
  const std::uint32_t probed = std::exchange(remote.window.probed_bytes, 0);
  if (message.reply == "1") {
    remote.window.unconfirmed_bytes -= probed;
    next_retry_ = {};
  } else {
    // The rest of the window would add to those of the connection's other subscriptions.
    remote.window.unconfirmed_bytes = window_bytes();
    next_retry_ = step_.now + reader_retry_interval;
  }
}

bool ReaderWindows::is_control(const PublishCommand& message) {
  return is_probe(message) || message.subject == reader_answer_subject;
}

bool ReaderWindows::is_probe(const PublishCommand& message) {
  return message.subject == reader_probe_subject;
}

std::optional<ReaderWindows::Address> ReaderWindows::address_in(const PublishCommand& message) {
  const std::string_view text = PublishWindows::subject_in(message);
  const std::size_t first = text.find(' ');
  const std::size_t last = text.rfind(' ');
  const std::optional<std::uint64_t> origin = parse_unsigned(text.substr(last + 1));
  if (first == last || !origin.has_value()) {
    return std::nullopt;
  }
  return Address{text.substr(0, first), text.substr(first + 1, last - first - 1),
                 static_cast<OriginNumber>(*origin)};
}

void ReaderWindows::answer(std::string_view account, const PublishCommand& question,
                           bool is_keeping_up) {
  wire_.send(flow_control_message(role_.kind, account, reader_answer_subject, is_keeping_up ? 1 : 0,
                                  PublishWindows::subject_in(question)));
}

}  // namespace rubus
