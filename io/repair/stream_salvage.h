// StreamSalvage: rebuilds the state of one stream from what is left of its log.
//
// It starts from the newest checkpoint if that is whole, and otherwise from the readable messages
// and the newest readable checkpoint root. Then it applies the later entries. A lost message leaves
// a gap in the sequences; lost consumer progress leads to redelivery.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "io/repair/journal_salvage.h"
#include "io/repair/offline_stream.h"
#include "io/repair/store_repair.h"

namespace rubus::io {

class StreamSalvage {
 public:
  StreamSalvage(BlockPool& blocks, JournalSalvage& journal, const SalvagedLog& log)
      : blocks_(blocks),
        journal_(journal),
        log_(log),
        messages_(journal, log, SalvageCursor::Of::messages) {}

  // From the checkpoint root or a configuration entry.
  std::optional<StreamIdentity> find_identity();
  // False: the stream had been deleted, or nothing is left of it.
  bool rebuild(const AccountChoices& accounts);
  // Passes each surviving message to `keep` and returns the checkpoint that goes with them.
  SaveCheckpoint finish(const std::function<void(const StoredEntry&)>& keep);
  const StreamRepair& report() const { return report_; }

 private:
  bool restore_checkpoint(const StreamIdentity& identity);
  void start_from_messages(const StreamIdentity& identity);
  void restore_consumers(const StreamIdentity& identity);
  void replay();
  void skip_batch_if_incomplete(const StoredEntry& start, SalvageCursor& ahead);
  void apply_progress(std::string_view bytes);
  void fill_to(std::uint64_t sequence);

  BlockPool& blocks_;
  JournalSalvage& journal_;
  const SalvagedLog& log_;
  SalvageCursor messages_;
  std::string root_;
  std::unique_ptr<OfflineStream> stream_;
  SequenceSet incomplete_batches_;
  SortedSet<std::uint64_t> lost_consumers_;
  StreamRepair report_;
};

}  // namespace rubus::io
