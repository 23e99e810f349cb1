// BackupDirectory: the generations in one directory (ADR 93).
//
//   generations/000012-20260301T020000Z.json   a manifest; a generation exists once this does
//   streams/ORDERS/000012-20260301T020000Z/    a saved stream, which later generations can share
//
// No file changes once a manifest refers to it. A manifest is written after the files that it
// refers to are durable, and deleted before them, so a crash leaves at most folders that nothing
// uses.
#pragma once

#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "io/backup/backup_file.h"
#include "io/backup/generation.h"

namespace rubus::io {

class BackupDirectory {
 public:
  enum class Access : std::uint8_t {
    list,   // takes no lock
    read,   // excludes a writer
    write,  // excludes other readers and writers, and creates the directory
  };

  BackupDirectory(std::filesystem::path root, Access access);

  const std::filesystem::path& root() const { return root_; }
  const std::vector<Generation>& generations() const { return generations_; }  // newest first
  const std::vector<std::string>& damaged_manifests() const { return damaged_; }
  std::uint64_t last_damaged_number() const { return last_damaged_number_; }  // 0: none
  const Generation* newest_complete() const;
  std::uint64_t next_number() const;
  std::filesystem::path path_of(const SavedStream& stream) const;

  // Sets `stream.folder` to a new, empty one.
  void create_folder(const Generation& generation, SavedStream& stream) const;
  void commit(const Generation& generation);
  // Returns the names of the generations that it has deleted.
  std::vector<std::string> apply(const RetentionPolicy& policy);
  void remove_unused_folders() const;

 private:
  void load();

  const std::filesystem::path root_;
  std::unique_ptr<BackupFile> lock_;
  std::vector<Generation> generations_;
  std::vector<std::string> damaged_;
  std::uint64_t last_damaged_number_ = 0;
};

}  // namespace rubus::io
