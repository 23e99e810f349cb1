#include "io/import/inventory.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "engine/base/packed.h"

namespace rubus::io {

namespace {

constexpr std::uint8_t inventory_version = 1;

void encode_asset(PackWriter& writer, const archive::Asset& asset) {
  writer.text(asset.name);
  writer.signed_number(asset.created.nanoseconds);
  writer.text(asset.config);
}

archive::Asset decode_asset(PackReader& reader) {
  return {std::string(reader.text()), {reader.signed_number()}, std::string(reader.text())};
}

template <class Value>
Value value_or_fail(std::optional<Value> value, PackReader& reader) {
  if (!value.has_value()) {
    reader.fail();
  }
  return std::move(value).value_or(Value());
}

template <class Replica>
struct Candidate {
  const std::string* peer;
  const Replica* replica;
};

auto completeness(const StreamReplica& stream) {
  return std::tuple(stream.last_stored, stream.damage.empty(), ~stream.warnings);
}

auto rank(const StreamReplica& stream) {
  return std::tuple(completeness(stream), stream.state.messages, stream.configured);
}

auto rank(const ConsumerReplica& consumer) {
  const archive::ConsumerState& state = consumer.saved.state;
  return std::tuple(consumer.damage.empty(), state.delivered.consumer, state.delivered.stream,
                    state.ack_floor.stream, ~state.pending.size(), consumer.configured);
}

// A server that was down while a stream or consumer was deleted and created again still has the
// old one, which can be further ahead. Creation times alone do not tell: replicas differ in them.
bool replaces(const StreamReplica& later, const StreamReplica& earlier) {
  return later.last_stored < earlier.last_stored && earlier.state.last_time != WallTime() &&
         std::min(later.asset.created, later.state.last_time) > earlier.state.last_time &&
         later.asset.created > earlier.asset.created;
}

bool replaces(const ConsumerReplica& later, const ConsumerReplica& earlier) {
  return later.saved.state.delivered.consumer > 0 &&
         later.saved.asset.created > std::max(earlier.active, earlier.saved.asset.created);
}

// The most current first. Never empty, because nothing replaces the one that was created last.
template <class Replica>
std::vector<Candidate<Replica>> ranked(const std::vector<Candidate<Replica>>& all) {
  std::vector<Candidate<Replica>> current = all;
  std::erase_if(current, [&all](const Candidate<Replica>& each) {
    return std::any_of(all.begin(), all.end(), [&each](const Candidate<Replica>& other) {
      return replaces(*other.replica, *each.replica);
    });
  });
  std::sort(current.begin(), current.end(), [](const auto& a, const auto& b) {
    return std::pair(rank(*a.replica), *b.peer) > std::pair(rank(*b.replica), *a.peer);
  });
  return current;
}

// A reset or a new consumer of the same name lowers the position, so a replica that is ahead may
// have missed one. A wrong guess only repeats messages. The last one written always stays.
std::vector<Candidate<ConsumerReplica>> without_outdated(
    const std::vector<Candidate<ConsumerReplica>>& all) {
  constexpr Duration write_delay_max = seconds(1);
  const auto written = [](const Candidate<ConsumerReplica>& each) {
    return std::max(each.replica->active, each.replica->saved.asset.created);
  };
  std::vector<Candidate<ConsumerReplica>> current = all;
  std::erase_if(current, [&](const Candidate<ConsumerReplica>& each) {
    const auto later = std::ranges::count_if(all, [&](const Candidate<ConsumerReplica>& other) {
      return other.replica->damage.empty() && written(other) > written(each) &&
             written(other) - write_delay_max > written(each);
    });
    return std::cmp_greater(2 * later, all.size());
  });
  return current;
}

// A replica with fewer messages has applied more deletions, or has lost messages. Only a majority
// of the replicas shows a deletion. `replicas` is ranked.
Candidate<StreamReplica> choose_messages(const std::vector<Candidate<StreamReplica>>& replicas) {
  const auto best = completeness(*replicas.front().replica);
  const auto equals = std::ranges::count_if(
      replicas, [&best](const auto& each) { return completeness(*each.replica) == best; });
  const std::uint64_t median =
      replicas.at(static_cast<std::size_t>(equals - 1) / 2).replica->state.messages;
  return *std::ranges::find_if(
      replicas, [median](const auto& each) { return each.replica->state.messages == median; });
}

}  // namespace

std::string encode_inventory(const Inventory& inventory) {
  std::string bytes;
  PackWriter writer(bytes);
  writer.byte(inventory_version);
  writer.number(inventory.size());
  for (const StreamReplica& stream : inventory) {
    encode_asset(writer, stream.asset);
    writer.signed_number(stream.configured.nanoseconds);
    writer.text(archive::stream_state_json(stream.state));
    writer.number(stream.last_stored);
    writer.number(stream.warnings);
    writer.text(stream.damage);
    writer.number(stream.consumers.size());
    for (const ConsumerReplica& consumer : stream.consumers) {
      encode_asset(writer, consumer.saved.asset);
      writer.text(archive::consumer_file(consumer.saved.state));
      writer.signed_number(consumer.configured.nanoseconds);
      writer.signed_number(consumer.active.nanoseconds);
      writer.text(consumer.damage);
    }
  }
  return bytes;
}

std::optional<Inventory> decode_inventory(std::string_view bytes) {
  PackReader reader(bytes);
  if (reader.byte() != inventory_version) {
    return std::nullopt;
  }
  Inventory inventory;
  for (std::uint64_t streams = reader.count(); streams > 0 && !reader.failed(); --streams) {
    StreamReplica& stream = inventory.emplace_back();
    stream.asset = decode_asset(reader);
    stream.configured = {reader.signed_number()};
    stream.state = value_or_fail(archive::read_stream_state(reader.text()), reader);
    stream.last_stored = reader.number();
    stream.warnings = reader.number();
    stream.damage = reader.text();
    for (std::uint64_t left = reader.count(); left > 0 && !reader.failed(); --left) {
      ConsumerReplica& consumer = stream.consumers.emplace_back();
      consumer.saved.asset = decode_asset(reader);
      consumer.saved.state =
          value_or_fail(archive::read_consumer_file(reader.text(), bytes.size()), reader);
      consumer.configured = {reader.signed_number()};
      consumer.active = {reader.signed_number()};
      consumer.damage = reader.text();
    }
  }
  return reader.is_done() ? std::optional(std::move(inventory)) : std::nullopt;
}

std::vector<StreamPlan> choose_replicas(const std::map<std::string, Inventory>& by_peer) {
  std::map<std::string, std::vector<Candidate<StreamReplica>>> streams;
  for (const auto& [peer, inventory] : by_peer) {
    for (const StreamReplica& stream : inventory) {
      streams[stream.asset.name].push_back({&peer, &stream});
    }
  }
  std::vector<StreamPlan> plans;
  for (const auto& stream : streams) {
    const std::vector<Candidate<StreamReplica>> replicas = ranked(stream.second);
    std::map<std::string, std::vector<Candidate<ConsumerReplica>>> consumers;
    for (const auto& [peer, replica] : replicas) {
      for (const ConsumerReplica& consumer : replica->consumers) {
        consumers[consumer.saved.asset.name].push_back({peer, &consumer});
      }
    }
    const Candidate<StreamReplica> chosen = choose_messages(replicas);
    StreamPlan plan{*chosen.peer, *chosen.replica, {}};
    for (const auto& [peer, replica] : replicas) {
      if (replica->state.messages > plan.stream.state.messages) {
        plan.larger_replicas[*peer] = replica->state.messages;
      }
    }
    plan.stream.consumers.clear();
    for (const auto& consumer : consumers) {
      plan.stream.consumers.push_back(*ranked(without_outdated(consumer.second)).front().replica);
    }
    plan.stream.state.consumers = consumers.size();
    plans.push_back(std::move(plan));
  }
  return plans;
}

}  // namespace rubus::io
