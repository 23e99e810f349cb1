// Read-only access to a nats-server store. These functions throw if the file system fails.
#pragma once

#include <cstddef>
#include <filesystem>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/time.h"

namespace rubus::io {

// nats-server's blocks have at most 8 MiB plus one message of up to 32 MiB.
inline constexpr std::size_t source_file_size_max = std::size_t{512} << 20U;

std::string read_source_file(const std::filesystem::path& file);
// Calls `consume` with the bytes that it has not consumed yet. It returns how many of them it has
// used; after 0 it gets more, if the file has any.
void read_source_pieces(const std::filesystem::path& file,
                        const std::function<std::size_t(std::string_view)>& consume);
WallTime modification_time(const std::filesystem::path& file);
// Sorted. Without hidden ones, which nats-server is deleting. Empty if `parent` does not exist.
std::vector<std::filesystem::path> subdirectories(const std::filesystem::path& parent);

// The stream directories of one account. `store` is the store_dir or its jetstream directory.
// `account` may be empty if only one account has streams. Throws if a stream is encrypted.
std::vector<std::filesystem::path> find_source_streams(const std::filesystem::path& store,
                                                       const std::string& account);

// Changes if a file in one of the directories changes.
std::string fingerprint(const std::vector<std::filesystem::path>& directories);

}  // namespace rubus::io
