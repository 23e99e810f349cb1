// The folder of one saved stream, as the nats CLI writes it, and its verification.
#pragma once

#include <boost/json.hpp>
#include <filesystem>
#include <string_view>

#include "engine/archive/archive_reader.h"
#include "io/backup/generation.h"

namespace rubus::io {

inline constexpr std::string_view saved_metadata_name = "backup.json";
inline constexpr std::string_view saved_natsarc_name = "stream.arc.s2";
inline constexpr std::string_view saved_tar_name = "stream.tar.s2";

std::filesystem::path saved_archive_path(const std::filesystem::path& folder);
// The stream's "config" and "state". Throws if the file cannot be read.
boost::json::object read_saved_metadata(const std::filesystem::path& folder);

// Decodes an archive as a server would, and discards the messages. Throws if it is damaged.
class ArchiveCheck {
 public:
  void add(std::string_view bytes);
  void finish();
  bool is_tar() const { return reader_.is_tar(); }
  bool has_mqtt_sessions() const { return !reader_.contents().attachment.empty(); }
  std::uint64_t messages() const { return messages_; }
  std::uint64_t last_sequence() const { return last_sequence_; }  // of a message; 0: none
  std::size_t largest_payload() const { return largest_payload_; }
  WallTime last_time() const { return last_time_; }

 private:
  archive::ArchiveReader reader_{std::size_t{1} << 30U};
  std::uint64_t messages_ = 0;  // a tar archive includes deleted ones
  std::uint64_t last_sequence_ = 0;
  std::size_t largest_payload_ = 0;
  WallTime last_time_;
};

struct DecodedArchive {
  std::size_t largest_payload = 0;
  bool has_mqtt_sessions = false;
};

// Reads the files and throws unless they have the stream's checksum. With `decodes`, the archive
// must also pass an ArchiveCheck, and the result describes it.
DecodedArchive verify_saved_stream(const std::filesystem::path& folder, const SavedStream& stream,
                                   bool decodes);

}  // namespace rubus::io
