// StandaloneMetaGroup: the meta group of a server without a cluster.
//
// Its only member always leads and commits a command at once. It needs no log of its own: each
// command becomes an entry in the stream's log, and replies wait for that entry.
// Source: engine/decisions/0029-a-cluster-of-one.md.
#pragma once

#include "engine/jetstream/catalogue/meta_group.h"

namespace rubus {

class StreamTable;

class StandaloneMetaGroup {
 public:
  StandaloneMetaGroup(JetStreamContext& context, StreamTable& streams)
      : context_(context), streams_(streams) {}

  // From the streams that the store has recovered.
  void rebuild();

  MetaGroup& group() { return group_; }

 private:
  void propose(const CatalogueCommand& command);
  GroupId commit(const CatalogueCommand& command) {
    return catalogue_.apply(catalogue_.applied() + 1, command);
  }

  JetStreamContext& context_;
  StreamTable& streams_;
  Catalogue catalogue_;
  MetaGroup group_{context_, catalogue_,
                   [this](const CatalogueCommand& command) { propose(command); }};
};

}  // namespace rubus
