#include "engine/jetstream/host/stream_subscriptions.h"

#include <string>
#include <utility>

#include "engine/jetstream/context/jetstream_context.h"
#include "engine/mqtt_state/protocol.h"

namespace rubus {

namespace {

template <class Add>
void for_each_request_subject(const std::string& name, const std::string& ack_scope,
                              const Add& add) {
  add(Ear::api, "$JS.API.CONSUMER.MSG.NEXT." + name + ".>");
  add(Ear::api, "$JS.API.DIRECT.GET." + name);
  add(Ear::api, "$JS.API.DIRECT.GET." + name + ".>");
  // A stream with the name of the domain must not match the scoped acks of the others.
  add(Ear::acknowledgement,
      "$JS.ACK." + name + (ack_scope.starts_with(name + ".") ? ".*.*.*.*.*.*" : ".>"));
  if (!ack_scope.empty()) {
    add(Ear::acknowledgement, "$JS.ACK." + ack_scope + name + ".>");
  }
  add(Ear::flow, "$JS.FC." + ack_scope + name + ".>");
}

}  // namespace

void StreamSubscriptions::subscribe(const StreamConfig& config, std::uint32_t stream_number,
                                    bool may_fail_over, const std::string& ack_scope) {
  for (const std::string& subject : config.subjects) {
    if (config.name != mqtt_state::state_stream_name) {
      add(ServiceKind::stream, stream_number, subject);
    }
  }
  // A standalone server hears its whole API anyway. A wildcard for acks would draw those of every
  // other domain across its leaf connections.
  for_each_request_subject(config.name, ack_scope, [&](Ear kind, const std::string& subject) {
    if (may_fail_over || kind != Ear::api) {
      add(ServiceKind::jetstream, static_cast<std::uint32_t>(kind), subject);
    }
  });
}

void StreamSubscriptions::stand_in(const Service& for_messages, const Service& for_requests,
                                   const std::string& name, std::span<const std::string> subjects,
                                   const std::string& ack_scope) {
  for (const std::string& subject : subjects) {
    if (name != mqtt_state::state_stream_name) {
      add(for_messages, subject);
    }
  }
  for_each_request_subject(name, ack_scope, [&](Ear /*kind*/, const std::string& subject) {
    add(for_requests, subject);
  });
}

std::uint64_t StreamSubscriptions::memory_bytes() const {
  std::uint64_t bytes = entries_.capacity() * sizeof(Entry);
  for (const Entry& entry : entries_) {
    bytes += sizeof(Subscription) + entry.subscription->subject().size();
  }
  return bytes;
}

void StreamSubscriptions::add(ServiceKind kind, std::uint32_t number, std::string_view subject) {
  auto service = std::make_unique<Service>(Service{kind, &account_, number});
  add(*service, subject);
  entries_.back().service = std::move(service);
}

void StreamSubscriptions::add(const Service& service, std::string_view subject) {
  set_advertised(true);
  entries_.push_back({nullptr, Subscription::create_for_service(&service, subject)});
  account_.insert(entries_.back().subscription);
}

void StreamSubscriptions::clear() {
  set_advertised(true);
  for (const Entry& entry : entries_) {
    account_.remove(entry.subscription);
    Subscription::destroy(entry.subscription);
  }
  entries_.clear();
}

void StreamSubscriptions::set_advertised(bool is_advertised) {
  if (std::exchange(is_advertised_, is_advertised) == is_advertised) {
    return;
  }
  for (const Entry& entry : entries_) {
    account_.set_concealed(*entry.subscription, !is_advertised);
  }
}

void StreamSubscriptions::count_interest() const {
  for (const Entry& entry : entries_) {
    account_.count_interest(*entry.subscription);
  }
}

}  // namespace rubus
