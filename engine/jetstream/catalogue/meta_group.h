// MetaGroup: the meta group as request handlers see it, with one member or with several.
// Source: engine/decisions/0076-one-log-interface.md.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/meta/catalogue.h"
#include "engine/stream/api_error.h"
#include "engine/stream/storage_room.h"

namespace rubus {

class CatalogueKeeper;
struct JetStreamContext;

class MetaGroup {
 public:
  using Commit = std::function<void(const CatalogueCommand&)>;
  static constexpr MemberId only_member{1};

  MetaGroup(const JetStreamContext& context, CatalogueKeeper& cluster);
  // A group of one. `commit` applies a command to `catalogue` and carries it out.
  MetaGroup(const JetStreamContext& context, const Catalogue& catalogue, Commit commit)
      : context_(context), certain_(catalogue), latest_(catalogue), commit_(std::move(commit)) {}

  bool leads() const;
  MemberId leader() const;                               // 0: unknown
  const Catalogue& certain() const { return certain_; }  // committed
  const Catalogue& latest() const { return latest_; }    // with this leader's proposals
  // True while a server is about to add its standalone streams, so that no name is known to be
  // free.
  bool expects_streams() const;

  // False if streams cannot have replicas, nor requests name other servers.
  bool allows_peers() const { return cluster_ != nullptr; }
  // True if propose() carries a command out before it returns. The change is then durable only once
  // the stream's log is.
  bool commits_at_once() const { return cluster_ == nullptr; }
  // True if every server that may read the next command has this level. A level that is only
  // proposed counts, because it precedes the command in the same log.
  bool understands(FeatureLevel level) const;
  // True until a new cluster has committed its first feature level.
  bool is_founding() const { return cluster_ != nullptr && certain_.feature_level() == 0; }
  // The "did_create" of a reply. A standalone nats-server also says so of a stream that existed.
  bool did_create(StreamAnswer answer) const {
    return answer == StreamAnswer::created ||
           (answer == StreamAnswer::found && cluster_ == nullptr);
  }
  // The assignment of a local replica. `group` is that of its log.
  GroupId assignment_of(GroupId group, std::string_view account, std::string_view name) const {
    return cluster_ == nullptr ? certain_.find(account, name) : group;
  }

  std::vector<MemberId> present() const;           // connected servers and this one
  SortedMap<MemberId, StorageRoom> rooms() const;  // their capacities
  std::vector<MemberId> avoided() const;           // evacuated, stopping, or with a full disk

  // Requires leads(). Invalidates pointers into both catalogues.
  void propose(const CatalogueCommand& command);
  // From any server, once feature::node_reports is committed. The command may be lost or be applied
  // twice: repeat it until certain() shows its effect.
  void submit(const CatalogueCommand& command);

  // Asks the leader of a stream which of its consumers exceed the limits. `then` gets their names
  // in a later step, or none if no answer comes. Set in a cluster.
  struct LimitQuestion {
    GroupId group;
    ConsumerLimits limits;
    std::int64_t count_max = 0;
    std::function<void(std::string_view names)> then;
    std::uint64_t bytes = 0;  // that `then` holds
  };
  enum class Asked : std::uint8_t { nobody, leader, too_often };
  std::function<Asked(LimitQuestion)> ask_consumers_exceeding;

 private:
  const JetStreamContext& context_;
  const Catalogue& certain_;
  const Catalogue& latest_;
  CatalogueKeeper* cluster_ = nullptr;  // null in a group of one
  Commit commit_;
};

// The command that assigns the stream as it is, for the caller to change.
StreamWanted current_assignment(GroupId group, const CatalogueStream& stream);

// True if the server has one of a stream's two copies, and the other one is absent. No placement
// leaves it out, because it could then not continue alone (ADR 163).
bool may_be_pair_survivor(const MetaGroup& metadata, GroupId group, MemberId member);

// Changes `wanted.members` as little as possible to meet its configuration, within the servers'
// capacities and without `excluded`. On an error the members stay as they are.
std::optional<ApiError> place_replicas(const JetStreamContext& context, StreamWanted& wanted,
                                       MemberId excluded = {},
                                       const std::vector<std::string>& tags_of_added = {});
// The same for a client that creates or scales a stream: a minority of the replicas may go to
// servers that are offline. A move to such a server could not finish.
std::optional<ApiError> place_requested_replicas(const JetStreamContext& context,
                                                 StreamWanted& wanted);

// An error if another stream of the account has overlapping subjects.
std::optional<ApiError> check_subject_overlap(JetStreamContext& context, const Catalogue& catalogue,
                                              const std::string& account,
                                              const StreamConfig& config);

// The streams of the account with a subject that overlaps one of the patterns.
std::vector<const StreamConfig*> streams_storing(const JetStreamContext& context,
                                                 std::string_view account,
                                                 const std::vector<std::string>& patterns);

}  // namespace rubus
