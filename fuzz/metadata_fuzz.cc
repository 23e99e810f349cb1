// Node announcements, metadata entries and checkpoints, saved message ids and transfer progress:
// any bytes are either rejected or give a value that survives being written and read again.
#include <optional>
#include <string>
#include <vector>

#include "engine/jetstream/catalogue/greeting.h"
#include "engine/jetstream/catalogue/memory_report.h"
#include "engine/jetstream/catalogue/node_report.h"
#include "engine/jetstream/replication/transfer_progress.h"
#include "engine/meta/catalogue.h"
#include "engine/meta/catalogue_decoder.h"
#include "engine/stream/duplicate_window.h"
#include "fuzz/target.h"

namespace rubus::fuzz {

namespace {

void check_checkpoint(const Catalogue& catalogue) {
  std::string bytes;
  PackWriter writer(bytes);
  catalogue.write(writer);
  PackReader reader(bytes);
  Catalogue again;
  law(again.read(reader) && again.feature_level() == catalogue.feature_level(),
      "a checkpoint keeps the feature level");
}

void check_transfer_progress(std::string_view input) {
  std::vector<CheckpointPart> parts{{TransferProgress::key, std::string(input)}};
  const CheckpointPart written = TransferProgress::take_from(parts).encode();
  law(parts.empty(), "even malformed progress is removed from its checkpoint");
  parts.push_back(written);
  law(TransferProgress::take_from(parts).encode().bytes == written.bytes,
      "saved progress comes back");
}

}  // namespace

void run_target(std::string_view input) {
  check_transfer_progress(input);
  if (const std::optional<Greeting> greeting = read_greeting(input)) {
    const std::optional<Greeting> again = read_greeting(greeting_frame(*greeting));
    law(again.has_value() && again->supported_level == greeting->supported_level &&
            again->cluster_id == greeting->cluster_id && again->room == greeting->room &&
            again->tags == greeting->tags,
        "an announcement keeps its level, capacity and tags");
  }
  if (DuplicateWindow ids(1); ids.restore_part(0, input)) {
    ids.take_changed_parts(false);
    std::string bytes;
    PackWriter writer(bytes);
    ids.write(writer);
    DuplicateWindow again(2);
    law(again.restore_part(0, bytes) && again.bytes() == ids.bytes(), "saved ids come back");
  }
  if (const std::optional<NodeReport> report = read_node_report(input)) {
    const std::string frame = node_report_frame(*report);
    const std::optional<NodeReport> again = read_node_report(frame);
    law(again.has_value() && node_report_frame(*again) == frame, "a report keeps its content");
  }
  if (const std::optional<MemoryReport> report = read_memory_report(input)) {
    const std::optional<MemoryReport> again =
        read_memory_report(memory_report_frame(report->load, report->replicas));
    law(again.has_value() && again->load == report->load && again->replicas == report->replicas,
        "a memory report keeps its content");
  }
  Catalogue catalogue;
  if (CatalogueCommand command; read_catalogue_entry(input, command)) {
    CatalogueCommand again;
    law(read_catalogue_entry(catalogue_entry(command), again) && again.index() == command.index(),
        "an entry can be read after it was written");
  }
  PackReader reader(input);
  const bool is_catalogue = catalogue.read(reader);
  if (is_catalogue) {
    check_checkpoint(catalogue);
  }
  CatalogueDecoder decoder;
  for (std::size_t at = 0; at < input.size(); at += 61) {
    decoder.add(input.substr(at, 61), at % 5 != 4);
  }
  const std::optional<CatalogueDecoder::Result> decoded = decoder.finish();
  law(decoded.has_value() == is_catalogue &&
          (!is_catalogue || decoded->catalogue.names() == catalogue.names()),
      "a snapshot in pieces gives the same catalogue");
}

}  // namespace rubus::fuzz
