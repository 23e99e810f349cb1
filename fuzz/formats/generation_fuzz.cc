// The manifest of a backup: one that is accepted names no path outside the directory and nothing
// that could end a protocol line, and it can be written and read again.
#include "io/backup/generation.h"

#include <algorithm>

#include "fuzz/target.h"
#include "io/backup/lineage.h"
#include "io/backup/retention.h"

namespace rubus::fuzz {

void run_target(std::string_view input) {
  const std::string folder = io::stream_folder_name(input);
  law(!folder.empty() && folder.size() <= 100 && folder.find_first_of("./\\") == std::string::npos,
      "a stream name becomes one short file name", folder);
  io::generation_number(input);
  const std::optional<io::Generation> generation = io::read_generation(input);
  if (!generation.has_value()) {
    return;
  }
  for (const io::Lineage& lineage : io::lineages_of({*generation})) {
    for (const io::Lineage::Archive& archive : lineage.archives) {
      const io::SavedStream& stream = archive.stream;
      law(std::ranges::count(stream.folder, '/') == 1 && !stream.folder.starts_with('/') &&
              stream.folder.find('.') == std::string::npos,
          "a folder stays below streams/", stream.folder);
      law(stream.name.find_first_of(" \r\n") == std::string::npos, "a name is one token",
          stream.name);
    }
  }
  for (io::VanishedStream vanished : generation->vanished) {
    const std::uint64_t age = vanished.age_seconds;
    io::advance_age(vanished, generation->started);
    law(vanished.age_seconds - age <= 86'400, "one run counts at most one day");
  }
  const std::string json = io::generation_json(*generation);
  const std::optional<io::Generation> again = io::read_generation(json);
  law(again.has_value() && again->name() == generation->name() &&
          again->streams.size() == generation->streams.size() &&
          again->vanished.size() == generation->vanished.size(),
      "a manifest can be read after it was written", json);
  law(io::generations_to_keep({*generation}, {1, 0, 0}).front(), "the only generation is kept");
}

}  // namespace rubus::fuzz
