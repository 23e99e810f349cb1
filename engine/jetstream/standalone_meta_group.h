// StandaloneMetaGroup: the meta group of a server without a cluster.
//
// Its only member always leads and commits a command at once. It needs no log of its own: each
// command becomes an entry in the stream's log, and replies wait for that entry.
// Source: engine/decisions/0029-a-cluster-of-one.md.
#pragma once

#include <vector>

#include "engine/jetstream/catalogue/meta_group.h"

namespace rubus {

class StreamTable;

class StandaloneMetaGroup final : public MetaGroup {
 public:
  StandaloneMetaGroup(JetStreamContext& context, StreamTable& streams)
      : context_(context), streams_(streams) {}

  // From the streams that the store has recovered.
  void rebuild();

  bool leads() const override { return true; }
  MemberId leader() const override { return only_member; }
  const Catalogue& certain() const override { return catalogue_; }
  const Catalogue& latest() const override { return catalogue_; }
  bool expects_streams() const override { return false; }
  std::vector<MemberId> present() const override { return {only_member}; }
  SortedMap<MemberId, StorageRoom> rooms() const override;
  std::vector<MemberId> avoided() const override { return {}; }
  void propose(const CatalogueCommand& command) override;
  void submit(const CatalogueCommand& command) override { propose(command); }

 private:
  static constexpr MemberId only_member{1};

  GroupId commit(const CatalogueCommand& command) {
    return catalogue_.apply(catalogue_.applied() + 1, command);
  }

  JetStreamContext& context_;
  StreamTable& streams_;
  Catalogue catalogue_;
};

}  // namespace rubus
