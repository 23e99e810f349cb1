#include "engine/jetstream/relay/relay_target.h"

#include <optional>
#include <utility>

#include "engine/jetstream/host/stream_table.h"
#include "engine/jetstream/relay/request_kinds.h"
#include "engine/peer/peer_link.h"
#include "engine/trace/trace_headers.h"

namespace rubus {

RelayTarget::RelayTarget(GroupId id, JetStreamContext& context)
    : group(id),
      held(context, context.step.flow->make_gate()),
      memory(context.step.memory, MemoryUse::clients) {
  // Delivery finds the gate by this number, to pace consumers.
  const auto number = static_cast<std::uint32_t>(held.gate() - startup_gate);
  stand_in = request_stand_in = {{ServiceKind::stand_in, nullptr, number}, this};
  memory.set(sizeof(RelayTarget));
}

void RelayTarget::set_leader(PeerLink* from, Tenure announced) {
  // A pause of either server closes their replication connection, but the route loses nothing.
  const bool is_same_way = has_leader || (from != nullptr && from->number().value == whole_link);
  may_have_gap =
      may_have_gap || (tenure != Tenure() && !is_paused && (announced != tenure || !is_same_way));
  if (announced != tenure && !std::exchange(is_paused, false)) {
    replaced = tenure;
  }
  has_leader = true;
  link = from;
  whole_link = from == nullptr ? 0 : from->number().value;
  tenure = announced;
}

bool RelayTarget::continues_batch(const PublishCommand& publish) const {
  if (state != State::waiting || !has_leader || holds_all_batches) {
    return false;
  }
  const std::optional<BatchPart> part = read_batch_part(publish);
  return part.has_value() && !part->is_first && !held_batches.contains(part->id);
}

LeaderChoice RelayTarget::hold_for_successor(BlockPool& pool, Account& account,
                                             const MessageSource& source,
                                             const PublishCommand& publish, bool is_copy) {
  if (!held.admits()) {
    return {};
  }
  is_copy = is_copy && is_led_here();  // a successor's notice can precede Raft's news of it
  RewrittenPublish message(publish);
  if (source.trace != nullptr) {
    disable_trace(pool, message);
  }
  if (read_pull_text(publish).has_value()) {
    message.set_reply({});  // +NXT: the sender's relay repeats the pull request
  }
  holds_output = holds_output && !held.empty();
  held.push(
      {KeptMessage::copy_of(pool, message.command()), &account, {}, is_copy ? tenure.term : 0});
  return is_copy ? LeaderChoice()
                 : LeaderChoice{LeaderChoice::Kind::held, LeaderScope::any, nullptr, held.gate()};
}

bool RelayTarget::subscribe(const StreamTable& streams) {
  Account* const account = stand_in.account;
  if (account == nullptr || subscriptions != nullptr) {
    return false;
  }
  subscriptions = std::make_unique<StreamSubscriptions>(*account);
  subscriptions->stand_in(stand_in, request_stand_in, name, subjects,
                          streams.find_account(account->name())->ack_scope);
  memory.set(sizeof(RelayTarget) + subscriptions->memory_bytes());
  return true;
}

}  // namespace rubus
