#include "io/repair/store_repair.h"

#include <algorithm>
#include <utility>

#include "io/repair/store_writer.h"
#include "io/repair/stream_salvage.h"

namespace rubus::io {

StoreRepair repair_store(BlockPool& blocks, JournalSalvage& journal, const BlockingDisk& target,
                         std::uint64_t identity, const AccountChoices& accounts) {
  constexpr std::uint64_t segment_bytes_min = std::uint64_t{64} << 10U;
  StoreSettings settings;
  settings.identity = identity;
  settings.append_only = true;  // safe on every file system, and a server opens it in either mode
  settings.segment_bytes = static_cast<std::uint32_t>(std::clamp<std::uint64_t>(
      journal.largest_segment(), segment_bytes_min, settings.segment_bytes));
  StoreWriter writer(blocks, settings, target);
  StoreRepair repair;
  for (const auto& each : journal.logs()) {
    const LogId log{each.first};
    StreamSalvage stream(blocks, journal, each.second);
    if (!stream.rebuild(accounts)) {
      continue;
    }
    writer.submit(OpenLog{log, false}, 0);
    std::uint64_t index = 0;
    SaveCheckpoint checkpoint = stream.finish([&](const StoredEntry& message) {
      writer.submit(AppendEntry{log, ++index, 1, message.sequence, 0, 0, message.bytes, true},
                    message.bytes.size());
    });
    checkpoint.log = log;
    checkpoint.index = std::max<std::uint64_t>(index, 1);
    writer.submit(std::move(checkpoint), 0);
    repair.streams.push_back(stream.report());
  }
  writer.finish();
  repair.error = writer.error();
  return repair;
}

}  // namespace rubus::io
