#include "engine/mqtt/filter_requests.h"

#include <utility>

#include "engine/mqtt/session.h"

namespace rubus::mqtt {

void FilterRequests::on_request(PacketType type, const FilterRequest& request) {
  const bool is_subscribe = type == PacketType::subscribe;
  Request pending;
  pending.answer = is_subscribe ? PacketType::suback : PacketType::unsuback;
  pending.packet_id = request.packet_id;
  for (const RequestedFilter& filter : request.filters) {
    pending.results.push_back(is_subscribe ? subscribe(filter, pending)
                                           : unsubscribe(filter.text, pending));
  }
  if (is_subscribe && context_.links.sync_shards(session_.id())) {
    pending.sync = ++syncs_begun_;
  }
  if (is_subscribe) {
    session_.outbox().on_subscribe();
  }
  session_.check_link();
  add(std::move(pending));
}

Reason FilterRequests::subscribe(const RequestedFilter& filter, Request& request) {
  const std::optional<ParsedFilter> parsed = parse_filter(filter.text);
  if (!parsed.has_value()) {
    return Reason::topic_filter_invalid;
  }
  const bool is_shared = !parsed->group.empty();
  FilterOptions options = filter.options;
  if (session_.is_bridge()) {
    options.no_local = !is_shared;
    options.retain_as_published = true;
  }
  Change change{std::string(filter.text), {}, request.results.size(), ++changes_};
  if (const Filter* const known = filters_.find(filter.text)) {
    change.previous = known->options;
  }
  if (const Reason refusal = filters_.put(filter.text, *parsed, options); is_failure(refusal)) {
    return refusal;
  }
  if (session_.is_persistent() && !is_shared) {
    Filter& changed = *filters_.find(filter.text);
    changed.last_change = change.number;
    if (!change.previous.has_value()) {
      changed.stored = Filter::Stored::not_yet;
    } else if (change.previous->qos == 0) {
      changed.stored = Filter::Stored::at_qos_0;
    }
  }
  const bool wants_retained =
      options.retain_handling == RetainHandling::always ||
      (options.retain_handling == RetainHandling::if_new && !change.previous.has_value());
  session_.link().subscribe({change.filter, parsed->subject, options.identifier, options.qos,
                             is_shared, options.no_local, options.retain_as_published},
                            wants_retained && !is_shared);
  request.changes.push_back(std::move(change));
  return static_cast<Reason>(options.qos);
}

Reason FilterRequests::unsubscribe(std::string_view filter, Request& request) {
  const Filter* const removed = filters_.find(filter);
  if (removed == nullptr) {
    return Reason::no_subscription_existed;
  }
  if ((removed->options.qos == 0 || removed->stored == Filter::Stored::at_qos_0) &&
      std::exchange(widened_, changes_) != changes_) {
    // A new filter may replace it, and then has to take its live copies.
    for (const Request& earlier : requests_) {
      for (const Change& change : earlier.changes) {
        Filter* const added = filters_.find(change.filter);
        if (added != nullptr && added->stored == Filter::Stored::not_yet) {
          added->stored = Filter::Stored::at_qos_0;
        }
      }
    }
  }
  filters_.remove(filter);
  session_.link().unsubscribe(filter);
  request.changes.emplace_back();
  return Reason::success;
}

MaybeError FilterRequests::restore(const std::vector<StateSubscription>& stored) {
  std::vector<std::string> denied;
  for (const StateSubscription& each : stored) {
    const std::optional<ParsedFilter> parsed = parse_filter(each.filter);
    const FilterOptions options{each.identifier, each.qos, each.no_local, each.retain_as_published,
                                RetainHandling::if_new};
    const Reason result = parsed.has_value() ? filters_.put(each.filter, *parsed, options, true)
                                             : Reason::topic_filter_invalid;
    if (result == Reason::quota_exceeded) {
      return Error{result,
                   "the session's subscriptions exceed max_subscriptions or the memory budget"};
    }
    if (is_failure(result)) {
      denied.push_back(each.filter);
    }
  }
  drop(denied);
  return std::nullopt;
}

void FilterRequests::drop_denied() { drop(filters_.recheck()); }

void FilterRequests::drop(const std::vector<std::string>& denied) {
  Request request;
  request.changes.resize(denied.size());
  for (const std::string& filter : denied) {
    filters_.remove(filter);
    session_.link().unsubscribe(filter);
  }
  add(std::move(request));
}

void FilterRequests::add(Request request) {
  request.bytes = 256 + request.results.size();
  for (const Change& change : request.changes) {
    request.bytes += 128 + change.filter.size();
  }
  memory_.add(request.bytes);
  requests_.push_back(std::move(request));
  answer_finished();
}

void FilterRequests::on_stored(Reason result) {
  stored_.push_back(result);
  answer_finished();
}

void FilterRequests::on_shards_synced() {
  ++syncs_done_;
  answer_finished();
}

void FilterRequests::answer_finished() {
  while (!requests_.empty() && requests_.front().changes.size() <= stored_.size() &&
         requests_.front().sync <= syncs_done_) {
    Request request = std::move(requests_.front());
    requests_.pop_front();
    memory_.set(memory_.bytes() - request.bytes);
    for (const Change& change : request.changes) {
      if (is_failure(stored_.front())) {
        undo(change, stored_.front(), request);
      }
      if (Filter* const filter = filters_.find(change.filter);
          filter != nullptr && filter->last_change == change.number) {
        filter->stored = Filter::Stored::as_asked;
      }
      stored_.pop_front();
    }
    if (request.answer != PacketType::reserved) {
      session_.send(encode_filter_results(session_.client(), request.answer, request.packet_id,
                                          request.results));
    }
    if (request.answer == PacketType::suback) {
      session_.outbox().on_suback();
    }
  }
}

void FilterRequests::undo(const Change& change, Reason result, Request& request) {
  if (request.answer != PacketType::suback) {
    session_.fail(
        {Reason::server_unavailable, "the server could not remove a stored subscription"});
    return;
  }
  request.results[change.result_index] =
      result == Reason::quota_exceeded ? result : Reason::unspecified_error;
  if (!change.previous.has_value()) {
    filters_.remove(change.filter);
  } else if (Filter* const filter = filters_.find(change.filter)) {
    filter->options = *change.previous;
  }
}

}  // namespace rubus::mqtt
