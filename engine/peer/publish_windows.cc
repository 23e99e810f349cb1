#include "engine/peer/publish_windows.h"

#include <algorithm>
#include <utility>

#include "engine/base/text_number.h"
#include "engine/routing/service.h"

namespace rubus {

namespace {

constexpr std::string_view probe_subject = "$NRG.FLOW.PROBE";
constexpr std::string_view credit_subject = "$NRG.FLOW.CREDIT";
constexpr Duration stream_check_interval = seconds(1);

std::string window_key(std::string_view account, std::string_view subject) {
  return std::string(account).append(" ").append(subject);
}

// The reply field holds the units and the payload the stream's subject.
std::string flow_message(std::string_view account, std::string_view kind, std::uint64_t units,
                         std::string_view subject) {
  std::string text = "RMSG ";
  text.append(account).append(" ").append(kind).append(" ").append(number_text(units));
  text.append(" ").append(number_text(subject.size())).append("\r\n");
  return text.append(subject).append("\r\n");
}

}  // namespace

std::optional<GateId> PublishWindows::probe(Subscription& remote, std::uint64_t units) {
  FlowControl& flow = *step_.flow;
  remote.forwarded_units = 0;
  if (!flow.is_remote_stream || remote.origin != 0) {
    return std::nullopt;
  }
  Window& window = windows_[window_key(remote.sid(), remote.subject())];
  if (window.check_at <= step_.now) {
    window.check_at = step_.now + stream_check_interval;
    window.is_stream = flow.is_remote_stream(remote_id_, remote.sid(), remote.subject());
    window.gate = window.gate == 0 ? flow.make_gate() : window.gate;
  }
  units -= std::min(units, std::exchange(window.padding_units, 0));
  if (!window.is_stream) {
    window.unanswered_units = 0;
    return std::nullopt;
  }
  wire_.send(flow_message(remote.sid(), probe_subject, units, remote.subject()));
  window.unanswered_units += units;
  if (window.unanswered_units < window_units) {
    return std::nullopt;
  }
  window.padding_units = remote.forwarded_units = probe_units;
  flow.close(window.gate, window.check_at, FlowControl::Scope::publishers);
  return window.gate;
}

void PublishWindows::forget(const Subscription& remote) {
  if (windows_.empty() || remote.is_queue() || remote.origin != 0) {
    return;
  }
  const auto found = windows_.find(window_key(remote.sid(), remote.subject()));
  if (found != windows_.end()) {
    step_.flow->open(found->second.gate);
    windows_.erase(found);
  }
}

void PublishWindows::on_control(const Account& account, const PublishCommand& message) {
  const std::string_view subject = message.body.substr(0, message.body.size() - 2);
  const std::uint64_t units = parse_unsigned(message.reply).value_or(0);
  if (message.subject == probe_subject) {
    std::string credit = flow_message(account.name(), credit_subject, units, subject);
    MatchResult listeners;
    account.index().match(subject, listeners);
    for (const Subscription* const each : listeners.services) {
      const Service& service = *each->service;
      if (service.kind == ServiceKind::stream && step_.flow->is_closed(service.number)) {
        step_.flow->wait(service.number, {wire_.id(), std::move(credit)});
        return;
      }
    }
    wire_.send(credit);
    return;
  }
  const auto found = windows_.find(window_key(account.name(), subject));
  if (message.subject == credit_subject && found != windows_.end()) {
    Window& window = found->second;
    window.unanswered_units -= std::min(window.unanswered_units, units);
    if (window.unanswered_units < window_units) {
      step_.flow->open(window.gate);
    }
  }
}

}  // namespace rubus
