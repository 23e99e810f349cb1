// MetaGroup: the meta group as request handlers see it, with one member or with several.
// Source: engine/decisions/0029-a-cluster-of-one.md.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "engine/meta/catalogue.h"
#include "engine/stream/api_error.h"
#include "engine/stream/storage_room.h"

namespace rubus {

struct JetStreamContext;

class MetaGroup {
 public:
  MetaGroup() = default;
  MetaGroup(const MetaGroup&) = delete;
  MetaGroup& operator=(const MetaGroup&) = delete;
  MetaGroup(MetaGroup&&) = delete;
  MetaGroup& operator=(MetaGroup&&) = delete;
  virtual ~MetaGroup() = default;

  virtual bool leads() const = 0;
  virtual MemberId leader() const = 0;           // 0: unknown
  virtual const Catalogue& certain() const = 0;  // committed
  virtual const Catalogue& latest() const = 0;   // with this leader's proposals
  // True while a server is about to add its standalone streams, so that no name is known to be
  // free.
  virtual bool expects_streams() const = 0;

  virtual std::vector<MemberId> present() const = 0;           // connected servers and this one
  virtual SortedMap<MemberId, StorageRoom> rooms() const = 0;  // their capacities
  virtual std::vector<MemberId> avoided() const = 0;           // evacuated, or with a full disk

  // Requires leads(). Invalidates pointers into both catalogues.
  virtual void propose(const CatalogueCommand& command) = 0;
  // From any server, once feature::node_reports is committed. The command may be lost or be applied
  // twice: repeat it until certain() shows its effect.
  virtual void submit(const CatalogueCommand& command) = 0;
};

// The command that assigns the stream as it is, for the caller to change.
StreamWanted current_assignment(GroupId group, const CatalogueStream& stream);

// Changes `wanted.members` as little as possible to meet its configuration, within the servers'
// capacities and without `excluded`. On an error the members stay as they are.
std::optional<ApiError> place_replicas(const JetStreamContext& context, StreamWanted& wanted,
                                       MemberId excluded = {});

// An error if another stream of the account has overlapping subjects.
std::optional<ApiError> check_subject_overlap(JetStreamContext& context, const Catalogue& catalogue,
                                              const std::string& account,
                                              const StreamConfig& config);

}  // namespace rubus
