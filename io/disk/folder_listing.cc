#include "io/disk/folder_listing.h"

#include <algorithm>
#include <set>

namespace rubus::io {

std::vector<std::filesystem::path> list_folder(const std::filesystem::path& folder) {
  std::set<std::filesystem::path> paths;
  for (int listing = 0; listing < 2; ++listing) {
    if (std::filesystem::exists(folder)) {
      paths.insert(std::filesystem::directory_iterator(folder), {});
    }
  }
  return {paths.begin(), paths.end()};
}

bool is_listed(const std::filesystem::path& file) {
  return std::filesystem::exists(file) ||
         std::ranges::binary_search(list_folder(file.parent_path()), file);
}

}  // namespace rubus::io
