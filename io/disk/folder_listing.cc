#include "io/disk/folder_listing.h"

#include <algorithm>
#include <system_error>
#include <utility>

namespace rubus::io {

namespace {

std::vector<std::filesystem::path> list_once(const std::filesystem::path& folder) {
  std::vector<std::filesystem::path> paths;
  if (std::filesystem::exists(folder)) {
    paths.assign(std::filesystem::directory_iterator(folder), {});
  }
  std::ranges::sort(paths);
  return paths;
}

}  // namespace

std::vector<std::filesystem::path> list_folder(const std::filesystem::path& folder) {
  constexpr int attempts_max = 10;
  std::vector<std::filesystem::path> paths = list_once(folder);
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    if (std::exchange(paths, list_once(folder)) == paths) {
      return paths;
    }
  }
  throw std::filesystem::filesystem_error(
      "the listing keeps changing", folder,
      std::make_error_code(std::errc::resource_unavailable_try_again));
}

bool is_listed(const std::filesystem::path& file) {
  return std::filesystem::exists(file) ||
         std::ranges::binary_search(list_folder(file.parent_path()), file);
}

}  // namespace rubus::io
