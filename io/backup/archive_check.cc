#include "io/backup/archive_check.h"

#include <fcntl.h>

#include <algorithm>

#include "io/backup/backup_checksum.h"
#include "io/backup/backup_error.h"
#include "io/backup/backup_file.h"
#include "io/backup/transfer_progress.h"
#include "io/client/json_view.h"

namespace rubus::io {

std::filesystem::path saved_archive_path(const std::filesystem::path& folder) {
  std::error_code ignored;
  const bool is_tar = std::filesystem::exists(folder / saved_tar_name, ignored);
  return folder / (is_tar ? saved_tar_name : saved_natsarc_name);
}

boost::json::object read_saved_metadata(const std::filesystem::path& folder) {
  return object_in(read_backup_file(folder / saved_metadata_name)).value_or(boost::json::object());
}

void ArchiveCheck::add(std::string_view bytes) {
  reader_.feed(bytes);
  for (std::optional<archive::Record> record; reader_.advance(record) > 0;) {
    messages_ += record.has_value() ? 1U : 0U;
    if (record.has_value() && record->kind == archive::Record::Kind::message) {
      last_sequence_ = record->message.sequence;
      last_time_ = record->message.time;
      largest_payload_ =
          std::max(largest_payload_, record->message.data.size() - record->message.header_size);
    }
  }
  if (!reader_.error().empty()) {
    throw BackupError(reader_.error());
  }
}

void ArchiveCheck::finish() {
  reader_.finish();
  if (!reader_.error().empty()) {
    throw BackupError(reader_.error());
  }
}

DecodedArchive verify_saved_stream(const std::filesystem::path& folder, const SavedStream& stream,
                                   bool decodes) {
  constexpr std::size_t piece_size = std::size_t{128} << 10U;
  BackupChecksum checksum;
  checksum.add(read_backup_file(folder / saved_metadata_name));
  ArchiveCheck check;
  TransferProgress progress(stream.name, "verified");
  BackupFile file(saved_archive_path(folder), O_RDONLY);
  for (std::string_view piece = file.read(piece_size); !piece.empty();
       piece = file.read(piece_size)) {
    checksum.add(piece);
    if (decodes) {
      check.add(piece);
    }
    progress.add(piece.size());
  }
  if (decodes) {
    check.finish();
  }
  if (checksum.text() != stream.checksum) {
    throw BackupError("the files in " + folder.string() + " do not match their checksum");
  }
  return {check.largest_payload(), check.has_mqtt_sessions()};
}

}  // namespace rubus::io
