// What a stream does because other nodes keep it, too: it serves while this one leads, and it says
// nothing old when another one does.
#include <algorithm>
#include <utility>

#include "engine/base/ensure.h"
#include "engine/base/text_number.h"
#include "engine/jetstream/host/stream_host.h"

namespace rubus {

namespace {

// What one stream may have uncommitted. Enough to fill a flush, and little enough that a throttled
// follower gets through it between two heartbeats.
constexpr std::uint64_t uncommitted_entries_max = 4096;
constexpr std::uint64_t uncommitted_window_max = std::uint64_t{6} << 20U;
// So much it may have however busy the other streams are.
constexpr std::uint64_t uncommitted_window_min = std::uint64_t{16} << 10U;
constexpr Duration retry = milliseconds(10);

}  // namespace

void StreamHost::lead() {
  ensure(log_.may_append(), "who serves may write");
  if (std::exchange(is_leading_, true)) {
    return;
  }
  led_since_ = context_.step.wall;
  end_restore();
  committed_ = stream_.last_sequence();
  for (const auto& [name, host] : consumers_) {
    host->begin_serving();
  }
  listen();
  go_on();
}

void StreamHost::follow() {
  if (!std::exchange(is_leading_, false)) {
    return;
  }
  ensure(!is_astray(), "whoever follows has the state of the log");
  led_since_ = {};
  is_settling_ = false;
  stop_listening();
  atomic_batches_.clear();
  fast_batches_.clear();
  unconfirmed_.clear();
  awaited_.clear();
  for (const auto& [name, host] : consumers_) {
    host->end_serving();
  }
  // They may have reached whoever leads now as well: passed on, they could be there twice.
  forget_kept();
}

void StreamHost::conceal() {
  if (!std::exchange(is_concealed_, true)) {
    for (const Subscription* const each : subscriptions_) {
      account().conceal(*each);
    }
  }
}

void StreamHost::reveal() {
  if (std::exchange(is_concealed_, false)) {
    for (const Subscription* const each : subscriptions_) {
      account().reveal(*each);
    }
  }
}

void StreamHost::close() {
  for (const auto& [name, host] : consumers_) {
    host->end();
  }
  stop_listening();
  forget_kept();
  is_leading_ = false;
  is_ended_ = true;
}

bool StreamHost::give_up(std::uint64_t sequence) {
  const std::optional<Instant> again_at = damaged_.wait_for(sequence, leads());
  if (again_at.has_value()) {
    wake_at(*again_at);
  }
  return !again_at.has_value();
}

// An answer that follows from no new entry: another node may lead meanwhile, and know better.
void StreamHost::say(std::string_view reply, std::string_view text) {
  const RaftGroup* const shared = group();
  if (shared == nullptr || shared->followers().empty()) {
    context_.post.send(account(), reply, text);
    return;
  }
  if (!std::exchange(has_asked_, true)) {
    touch();
    log_.use_group().read({++tickets_});
  }
  unconfirmed_.hold(tickets_, reply, text);
}

void StreamHost::on_confirmed(ReadTicket ticket, bool is_granted) {
  unconfirmed_.release(ticket.value, [&](std::string_view reply, std::string_view text) {
    if (is_granted) {
      context_.post.send(account(), reply, text);
    }
  });
}

// ---- messages that come at the wrong moment -----------------------------------------------------

// Only while a commit is outstanding, which takes up the queue again.
bool StreamHost::is_congested() const {
  if (log_.is_settled()) {
    return false;
  }
  if (group() != nullptr && !group()->has_space()) {
    return false;  // messages are refused, so they need not wait
  }
  const std::uint64_t window = context_.step.memory.share(48, uncommitted_window_max);
  const std::uint64_t bytes = log_.written_bytes() - durable_bytes_ + held_.bytes();
  return log_.last() - log_.durable() >= uncommitted_entries_max || bytes >= window ||
         (context_.waiting_bytes >= window && bytes >= uncommitted_window_min) || !log_.has_room();
}

bool StreamHost::may_publish_now() const {
  return serves() && context_.work <= JetStreamContext::work_max && !is_congested();
}

// False: it can be dealt with now. After something that took long, others are heard first.
bool StreamHost::keeps(const PublishCommand& publish) {
  if (kept_.empty() && may_publish_now()) {
    return false;
  }
  if (!kept_.push(publish)) {
    refuse(publish.reply, api_errors::too_many_requests);
    if (group() != nullptr && group()->commit() > group()->log().durable() &&
        !context_.step.memory.is_exceeded()) {
      context_.hand_over(group()->id());  // this server's disk is what holds the stream up
    }
  } else if (serves()) {
    if (!is_congested()) {
      go_on();
    }
  } else {
    wake_at(context_.step.now + retry);
  }
  return true;
}

void StreamHost::forget_kept() {
  context_.drops.add(account().name(), stream_.config().name,
                     "this server no longer leads the stream", kept_.size());
  kept_.clear();
}

void StreamHost::take_up_kept() {
  while (!kept_.empty() && may_publish_now()) {
    publish_now(kept_.pop().command());
  }
  if (!kept_.empty() && !is_congested()) {
    go_on();
  }
}

}  // namespace rubus
