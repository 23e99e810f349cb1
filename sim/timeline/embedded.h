// The files that are compiled into rubus-sim: sim/examples and sim/timeline/page.
#pragma once

#include <span>
#include <string_view>

namespace rubus::sim {

struct EmbeddedFile {
  std::string_view name;
  std::string_view text;
};

// Sorted by path. Defined in the source that embed.cmake generates.
std::span<const EmbeddedFile> embedded_files();

// Empty if there is no such file.
inline std::string_view embedded_text(std::string_view name) {
  for (const EmbeddedFile& file : embedded_files()) {
    if (file.name == name) {
      return file.text;
    }
  }
  return {};
}

}  // namespace rubus::sim
