// BareContext: what the parts of JetStream need, without a server. Store requests pile up in
// `requests`, and the test answers them.
#pragma once

#include <optional>
#include <string>
#include <variant>

#include "engine/jetstream/host/stream_table.h"
#include "engine/links/peer_links.h"
#include "engine/wire/flow_control.h"

namespace rubus::test {

struct BareContext {
  BareContext() {
    step.output = &output;
    step.store = &requests;
    streams.add_account(accounts.make("A"));
  }

  template <class Entry>
  Slice encode(const Entry& entry) {
    std::string bytes(1, static_cast<char>(Entry::kind));
    PackWriter writer(bytes);
    entry.write(writer);
    return Slice::copy_of(pool, bytes);
  }
  // Removes all requests, and returns the last one of this kind.
  template <class Request>
  std::optional<Request> take() {
    std::optional<Request> found;
    for (StoreWish& each : requests.list) {
      if (auto* const request = std::get_if<Request>(&each)) {
        found = std::move(*request);
      }
    }
    requests.clear();
    return found;
  }
  static StreamIdentity identity() {
    StreamConfig config;
    config.name = "S";
    config.subjects = {"s.>"};
    return {"A", WallTime{1}, config};
  }

  BlockPool pool;
  Output output;
  StoreWishes requests;
  StepContext step{Options(), 1, {}, pool};
  PeerLinks links;
  Delivery delivery{step};
  Accounts accounts{step, links, delivery};
  FlowControl flow{step};
  JetStreamContext context{step, accounts, delivery};
  StreamTable streams{context};
};

}  // namespace rubus::test
