// The folder of one saved stream, as the nats CLI writes it, and its verification.
#pragma once

#include <filesystem>
#include <memory>
#include <string>
#include <string_view>

#include "engine/archive/archive_reader.h"
#include "io/backup/generation.h"

namespace rubus::io {

inline constexpr std::string_view saved_metadata_name = "backup.json";
inline constexpr std::string_view saved_natsarc_name = "stream.arc.s2";
inline constexpr std::string_view saved_tar_name = "stream.tar.s2";

std::filesystem::path saved_archive_path(const std::filesystem::path& folder);

// XXH3 with 128 bits, of bytes that arrive in pieces.
class BackupChecksum {
 public:
  BackupChecksum();
  ~BackupChecksum();

  void add(std::string_view bytes);
  std::string text() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

// Decodes an archive as a server would, and discards the messages. Throws if it is damaged.
class ArchiveCheck {
 public:
  void add(std::string_view bytes);
  void finish();
  bool is_tar() const { return reader_.is_tar(); }
  std::uint64_t messages() const { return messages_; }

 private:
  archive::ArchiveReader reader_{std::size_t{1} << 30U};
  std::uint64_t messages_ = 0;  // a tar archive includes deleted ones
};

// Reads the files and throws unless they have the stream's checksum. With `decodes`, the archive
// must also pass an ArchiveCheck.
void verify_saved_stream(const std::filesystem::path& folder, const SavedStream& stream,
                         bool decodes);

}  // namespace rubus::io
