#include "sim/check/delivery_check.h"

#include <algorithm>

#include "engine/base/text_number.h"

namespace rubus::sim {

namespace {

constexpr Duration slack = milliseconds(100);
constexpr Duration nak_delay = seconds(8);

}  // namespace

void DeliveryCheck::on_said(const Wire& /*wire*/, const ClientOperation& what, Instant now) {
  if (what.is_pong || what.step.kind != StepKind::publish) {
    return;
  }
  const std::string& subject = what.step.subject;
  const std::string& reply = what.step.reply;
  if (subject.starts_with("$JS.ACK.JOBS.C.")) {
    on_ack(*read_delivery(subject), what.payload, now);
  } else if (subject == "$JS.API.CONSUMER.MSG.NEXT.JOBS.C") {
    pulls_["p" + reply.substr(reply.rfind('.') + 1)] = {
        now, now + Duration{json_number(what.payload, "expires")},
        json_number(what.payload, "batch"), json_number(what.payload, "min_pending"),
        json_number(what.payload, "priority")};
  } else if (subject == "$JS.API.CONSUMER.CREATE.JOBS.C") {
    configure(what.payload, now);
  } else if (subject.ends_with(".JOBS.C") || subject.ends_with(".INFO.DEAD")) {
    requests_[reply] = {subject, floor_};
  }
}

void DeliveryCheck::configure(std::string_view config, Instant now) {
  ack_wait_ = {json_number(config, "ack_wait")};
  inactive_threshold_ = {json_number(config, "inactive_threshold")};
  max_deliver_ = static_cast<std::uint64_t>(json_number(config, "max_deliver", -1));
  is_pinned_ = json_member(config, "priority_policy") == "pinned_client";
  for (auto& [sequence, message] : pending_) {
    if (!message.is_nak) {
      message.latest = message.since + ack_wait_;
      message.earliest = message.earliest > now + slack
                             ? message.latest
                             : std::min(message.earliest, message.latest);
    }
  }
}

void DeliveryCheck::on_ack(const Delivery& delivery, std::string_view word, Instant now) {
  const auto found = pending_.find(delivery.sequence);
  if (found == pending_.end()) {
    return;
  }
  active_at_ = now;
  Message& message = found->second;
  if (word == "+ACK" || word == "+TERM") {
    last_deliveries_ -= is_last(message) ? 1 : 0;
    pending_.erase(found);
    // A last delivery gets two more seconds after a restart, so allow for one.
    const bool are_all_dead = std::all_of(pending_.begin(), pending_.end(), [&](const auto& each) {
      return is_last(each.second) && !each.second.awaits_pull &&
             each.second.latest + seconds(6) < now;
    });
    floor_ = are_all_dead ? next_ - 1 : floor_;
    return;
  }
  message.is_nak = word != "+WPI";
  message.awaits_pull = word == "-NAK";
  message.since = now;
  message.earliest = now + (word == "+WPI" ? ack_wait_ : word == "-NAK" ? Duration() : nak_delay);
  message.latest = message.earliest;
}

void DeliveryCheck::on_read(const Wire& /*wire*/, const Frame& frame, Instant now) {
  if (frame.kind != FrameKind::message) {
    return;
  }
  if (frame.reply.starts_with("$JS.ACK.JOBS.C.")) {
    const Delivery delivery = *read_delivery(frame.reply);
    check_delivery(delivery, now);
    check_priority(delivery, frame, now);
  } else if (const auto pull = pulls_.extract(frame.sid)) {
    if (frame.raw.find("408 Request Timeout") != std::string::npos) {
      check_timeout(pull.mapped());
    }
  } else if (const auto request = requests_.extract(frame.subject)) {
    const std::int64_t reset = json_number(frame.payload(), "reset_seq");
    if (request.mapped().subject.ends_with(".DEAD")) {
      if (json_number(frame.payload(), "messages") > last_deliveries_) {
        violate("a dead letter was announced twice");
      }
    } else if (reset > 0) {
      pending_.clear();
      next_ = static_cast<std::uint64_t>(reset);
      floor_ = next_ - 1;
    } else if (request.mapped().subject.find(".INFO.") != std::string::npos) {
      check_info(frame.payload(), std::min(floor_, request.mapped().floor), now);
    }
  }
}

void DeliveryCheck::check_delivery(const Delivery& delivery, Instant now) {
  const std::string name = "message " + number_text(delivery.sequence);
  Message& message = pending_[delivery.sequence];
  if (message.deliveries == 0 && delivery.sequence != next_++) {
    violate(name + " came in place of " + number_text(next_ - 1));
  } else if (delivery.deliveries != message.deliveries + 1 || is_last(message)) {
    violate(name + " has the wrong delivery count " + number_text(delivery.deliveries));
  } else if (now + slack < message.earliest) {
    violate(name + " was redelivered before its deadline");
  }
  // As in nats-server, a pull gives up only the exhausted messages that precede its own.
  for (auto& [sequence, other] : pending_) {
    other.awaits_pull =
        other.awaits_pull && message.deliveries > 0 && message.earliest <= other.since;
  }
  message = {delivery.deliveries, now, now + ack_wait_, now + ack_wait_, false};
  last_deliveries_ += is_last(message) ? 1 : 0;
  active_at_ = now;
}

void DeliveryCheck::check_priority(const Delivery& delivery, const Frame& frame, Instant now) {
  Pull& pull = pulls_[frame.sid];
  --pull.left;
  if (static_cast<std::int64_t>(delivery.left) + 1 < pull.min_pending) {
    violate("a request was served below its min_pending");
  }
  for (const auto& [sid, other] : pulls_) {
    if (other.priority < pull.priority && other.left > 0 && other.at + slack < now &&
        now < other.expires) {
      violate("a request was served ahead of one with a lower priority number");
    }
  }
  // The client never sends a pin id, so only the request that got the pin may be served.
  const std::string pin(header_value(frame.raw, "Nats-Pin-Id"));
  if (is_pinned_ && (pin.empty() || pins_.try_emplace(pin, frame.sid).first->second != frame.sid)) {
    violate("a request without the pin was served");
  }
}

void DeliveryCheck::check_timeout(const Pull& pull) {
  for (const auto& [sequence, message] : pending_) {
    if (!is_pinned_ && pull.min_pending == 0 && !is_last(message) &&
        message.latest + slack < pull.expires) {
      violate("message " + number_text(sequence) + " was not redelivered at its deadline");
    }
  }
}

void DeliveryCheck::check_info(std::string_view info, std::uint64_t floor, Instant now) {
  if (json_number(info, "err_code") == 10014) {
    Instant idle_from = active_at_;
    for (const auto& [sequence, message] : pending_) {
      idle_from = is_last(message) ? idle_from : std::max(idle_from, message.earliest);
    }
    if (idle_from != Instant() && now + slack < idle_from + inactive_threshold_) {
      violate("it expired while in use");
    }
  } else if (const std::size_t at = info.find("\"ack_floor\""); at != std::string_view::npos) {
    if (json_number(info.substr(at), "stream_seq") < static_cast<std::int64_t>(floor)) {
      violate("the ack floor is below " + number_text(floor));
    }
  }
}

}  // namespace rubus::sim
