// Directory listings for decisions that depend on a file's absence.
//
// A network file system can end a listing early or miss a directory for a moment, and the C library
// reports neither as an error. So a file counts as absent only if two listings lack it.
#pragma once

#include <filesystem>
#include <vector>

namespace rubus::io {

// Sorted, and empty if the folder does not exist. Throws std::filesystem::filesystem_error.
std::vector<std::filesystem::path> list_folder(const std::filesystem::path& folder);
// Likewise throws.
bool is_listed(const std::filesystem::path& file);

}  // namespace rubus::io
