// The part of the tar format that nats-server uses: ustar headers and PAX path records.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace rubus::archive {

inline constexpr std::size_t tar_block_size = 512;

constexpr std::size_t tar_padding(std::uint64_t file_size) {
  return (tar_block_size - file_size % tar_block_size) % tar_block_size;
}

struct TarHeader {
  enum class Kind : std::uint8_t { file, pax_records, end_of_archive, other };

  Kind kind = Kind::other;
  std::string path;
  std::uint64_t size = 0;
};

// `block` has tar_block_size bytes.
std::optional<TarHeader> read_tar_header(std::string_view block);
// The path that PAX records give the next file; empty if they give none.
std::optional<std::string_view> read_pax_path(std::string_view records);

void append_tar_header(std::string& tar, std::string_view path, std::uint64_t size);
void append_tar_file(std::string& tar, std::string_view path, std::string_view content);

}  // namespace rubus::archive
