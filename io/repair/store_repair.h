// Repair of a standalone server's store: everything readable is written into a new store.
// Source: engine/decisions/0026-quarantine-and-repair.md.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "io/repair/journal_salvage.h"

namespace rubus::io {

// The operator's accounts for streams whose configuration is lost. The default is the global one.
struct AccountChoices {
  std::map<std::string, std::string> by_stream;
  std::optional<std::string> others;

  std::optional<std::string> account_of(const std::string& stream) const {
    const auto found = by_stream.find(stream);
    return found == by_stream.end() ? others : found->second;
  }
};

struct StreamRepair {
  std::string account;
  std::string name;
  std::string first_subject;
  std::uint64_t messages = 0;
  std::uint64_t last_sequence = 0;
  std::uint64_t consumers = 0;
  SequenceSet lost_messages;
  std::uint64_t lost_entries = 0;  // after the checkpoint, lost messages included
  std::uint64_t lost_consumers = 0;
  bool is_config_lost = false;
  bool is_checkpoint_lost = false;

  bool is_intact() const {
    return lost_messages.empty() && lost_entries == 0 && !is_config_lost && !is_checkpoint_lost;
  }
};

struct StoreRepair {
  std::vector<StreamRepair> streams;
  std::string error;  // of writing the new store; empty: none
};

// `journal` has been scanned. Writes a store with this `identity` to the empty directory `target`;
// without a target it only reports.
StoreRepair repair_store(BlockPool& blocks, JournalSalvage& journal, const BlockingDisk& target,
                         std::uint64_t identity, const AccountChoices& accounts);

}  // namespace rubus::io
