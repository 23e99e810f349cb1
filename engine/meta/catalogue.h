// Catalogue: which nodes keep streams, which streams there are, and who keeps which. The same on
// all nodes, because all of them apply the same commands in the same order.
//
// It decides nothing: whoever leads the catalogue's group judges a request, places a stream
// (placement.h) and writes what shall be. Applying a command never fails; one that has become
// pointless changes nothing. Where the members of a stream's group are, its own log says; here it
// stands who they shall be.
// Source: architecture.md sections 6 and 7.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "engine/base/packed.h"
#include "engine/base/sorted.h"
#include "engine/base/time.h"
#include "engine/meta/feature_level.h"
#include "engine/meta/request_origin.h"
#include "engine/meta/saved_consumers.h"
#include "engine/meta/stream_index.h"
#include "engine/raft/raft_types.h"
#include "engine/seam/store.h"
#include "engine/stream/stream_config.h"

namespace rubus {

// ---- commands -----------------------------------------------------------------------------------

// A node is there, or is called otherwise from now on.
struct NodeKnown {
  MemberId member;
  std::string server_name;
  std::string hash;  // of the name, as answers show it
  std::vector<std::string> tags;
};
// It never comes back, or its operator does not want it any more: then `process` says which start
// of it is meant, and only a later one may come again.
struct NodeGone {
  static constexpr std::string_view every_process = "*";
  MemberId member;
  std::string process;
};
// What whoever asked is told, by the one who leads the stream.
enum class StreamAnswer : std::uint8_t { none, created, found, updated, move_cancelled };
// A stream is to be, or to be otherwise.
struct StreamWanted {
  GroupId group;  // 0: a new one
  std::string account;
  WallTime created;
  StreamConfig config;
  std::vector<MemberId> members;  // the first is to lead at first
  std::string reply;              // for the answer
  StreamAnswer answer = StreamAnswer::none;
  RequestOrigin origin = {};
};
struct StreamUnwanted {
  GroupId group;
  std::string account;
  std::string reply;  // for the answer, by the one who leads the catalogue
  RequestOrigin origin = {};
};
// Every member has announced this level. The committed level never decreases.
struct FeatureLevelRaised {
  FeatureLevel level = 0;
  std::uint64_t origin = 0;  // the first one other than 0 identifies the cluster for good
};
// A stream that `member` stored as a standalone server becomes a group with that one member.
struct StreamAdopted {
  MemberId member;
  LogId log;
  std::string account;
  WallTime created;
  StreamConfig config;
};
// The group has committed the members that entry `assigned_at` assigned.
struct MoveFinished {
  GroupId group;
  std::uint64_t assigned_at = 0;
};
// Changes nothing. A server that applies its own token has applied all that committed before.
struct BarrierReached {
  std::uint64_t token = 0;
};
// While this process of the member runs, placement prefers every other server.
struct NodeEvacuated {
  MemberId member;
  std::string process;
};
// Activates or deletes a stream that is being restored. No effect on any other stream.
struct RestoreEnded {
  GroupId group;
  bool is_complete = false;
};
// The group of a memory stream has lost its quorum and starts again in `term` from the log of
// `survivor`. The replicas record this as their vote, so the catalogue keeps no state for it.
struct MemoryStreamReseeded {
  GroupId group;
  std::uint64_t term = 0;
  MemberId survivor;
};

using CatalogueCommand =
    std::variant<NodeKnown, NodeGone, StreamWanted, StreamUnwanted, FeatureLevelRaised,
                 StreamAdopted, MoveFinished, BarrierReached, NodeEvacuated, RestoreEnded,
                 MemoryStreamReseeded, MemoryConsumerSaved>;

// An entry of the group's log.
std::string catalogue_entry(const CatalogueCommand& command);
// False: the bytes are wrong, or of a later version.
bool read_catalogue_entry(std::string_view bytes, CatalogueCommand& command);

// ---- state --------------------------------------------------------------------------------------

struct CatalogueNode {
  std::string server_name;
  std::string hash;
  std::vector<std::string> tags;  // in lower case, as the configuration reader leaves them
  std::string evacuated_process = {};
};

// A change of members that has not finished, and the assignment to which a cancellation returns.
struct StreamMove {
  std::uint64_t assigned_at = 0;
  std::vector<MemberId> members;
  StreamConfig config;             // only its placement and replicas are used
  std::string stored_config = {};  // `config` encoded for checkpoints
};

struct CatalogueStream {
  std::string account;
  WallTime created;
  StreamConfig config;
  std::vector<MemberId> members;
  std::vector<MemberId> founders;  // the first members, whatever became of them
  // How often a member was left out: whoever comes back has nothing of the stream any more.
  SortedMap<MemberId, std::uint64_t> departures;
  LogId adopted_log;  // of its founder; 0: the stream was created in the cluster

  std::uint64_t departures_of(MemberId member) const {
    const auto found = departures.find(member);
    return found == departures.end() ? 0 : found->second;
  }
};

class Catalogue {
 public:
  using Nodes = SortedMap<MemberId, CatalogueNode>;
  using Streams = SortedMap<GroupId, CatalogueStream>;
  using Names = SortedMap<std::pair<std::string, std::string>, GroupId>;  // account and stream

  const Nodes& nodes() const { return nodes_; }
  const Streams& streams() const { return streams_; }
  const Names& names() const { return names_; }
  const StreamIndex& stream_index() const { return stream_index_; }
  const SavedConsumers& consumers() const { return consumers_; }
  std::uint64_t applied() const { return applied_; }
  // What a server is charged for it; see config_memory.h.
  std::uint64_t memory_bytes() const { return memory_bytes_ + consumers_.memory_bytes(); }
  FeatureLevel feature_level() const { return feature_level_; }
  std::uint64_t origin() const { return origin_; }
  // The entries after applied(), up to `index`, hold no commands.
  void skip_to(std::uint64_t index) { applied_ = index > applied_ ? index : applied_; }
  // Null: there is none.
  const CatalogueStream* find(GroupId group) const;
  GroupId find(std::string_view account, std::string_view stream) const;  // 0: there is none
  const CatalogueNode* find(MemberId member) const;
  MemberId find_node(std::string_view name_or_hash) const;  // 0: there is none
  // Its operator does not want this process of it.
  bool is_dismissed(MemberId member, std::string_view process) const;

  // Null: the stream is not moving. Moves are tracked from feature::stream_moves on.
  const StreamMove* find_move(GroupId group) const;
  std::size_t move_count() const { return moves_.size(); }
  // A stream that no longer has `member` assigned may still need its replica.
  bool is_moving_off(MemberId member) const;
  // The group that this standalone log became, even if it was deleted since; 0: none.
  GroupId find_adopted(MemberId member, LogId log) const;
  // `use(group, stream)` in the order of names.
  template <class Use>
  void for_each_stream(const std::string& account, const Use& use) const {
    for (auto at = names_.lower_bound({account, {}});
         at != names_.end() && at->first.first == account; ++at) {
      use(at->second, *find(at->second));
    }
  }

  // Returns the group that it concerned; 0: none.
  GroupId apply(std::uint64_t index, const CatalogueCommand& command);

  // The head, each stream, and the tail.
  void write(PackWriter& writer) const;
  void write_head(PackWriter& writer, std::size_t stream_count) const;
  void write_stream(PackWriter& writer, GroupId group) const;
  void write_tail(PackWriter& writer) const;
  // Each returns false if the bytes are malformed. read_head() returns the number of streams.
  bool read(PackReader& reader) {
    std::uint64_t left = read_head(reader);
    for (; left > 0 && read_stream(reader); --left) {
    }
    return left == 0 && read_tail(reader);
  }
  std::uint64_t read_head(PackReader& reader);
  bool read_stream(PackReader& reader);
  bool read_tail(PackReader& reader) {
    bool is_valid = read_tags(reader);
    while (is_valid && !reader.rest().empty()) {
      is_valid = read_section(reader);
    }
    return is_valid && reader.is_done();
  }
  // The tail in pieces: the tags with the feature level, and then sections up to its end.
  bool read_tags(PackReader& reader);
  bool read_section(PackReader& reader);

 private:
  GroupId apply_one(std::uint64_t index, const NodeKnown& command);
  GroupId apply_one(std::uint64_t index, const NodeGone& command);
  GroupId apply_one(std::uint64_t index, const StreamWanted& command);
  GroupId apply_one(std::uint64_t index, const StreamUnwanted& command);
  GroupId apply_one(std::uint64_t index, const FeatureLevelRaised& command);
  GroupId apply_one(std::uint64_t index, const StreamAdopted& command);
  GroupId apply_one(std::uint64_t index, const MoveFinished& command);
  GroupId apply_one(std::uint64_t index, const RestoreEnded& command);
  static GroupId apply_one(std::uint64_t /*index*/, const MemoryStreamReseeded& /*command*/) {
    return {};
  }
  GroupId apply_one(std::uint64_t index, const NodeEvacuated& command);
  static GroupId apply_one(std::uint64_t /*index*/, const BarrierReached& /*command*/) {
    return {};
  }
  GroupId apply_one(std::uint64_t index, const MemoryConsumerSaved& command);
  void erase_move(GroupId group);
  void write_sections(PackWriter& writer) const;

  Nodes nodes_;
  SortedMap<MemberId, std::string> dismissed_;  // and which process of each
  Streams streams_;
  Names names_;
  StreamIndex stream_index_;
  SortedMap<GroupId, StreamMove> moves_;
  SortedMap<std::pair<MemberId, LogId>, GroupId> adopted_;
  SavedConsumers consumers_;
  std::uint64_t memory_bytes_ = 0;
  std::uint64_t applied_ = 0;
  FeatureLevel feature_level_ = 0;
  std::uint64_t origin_ = 0;
};

}  // namespace rubus
