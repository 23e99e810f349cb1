// BackupDirectory: the generations in one directory (ADR 93).
//
//   generations/000012-20260301T020000Z.json   a manifest; a generation exists once this does
//   generations/draft                          the next manifest; it precedes that one's folders
//   streams/ORDERS/000012-20260301T020000Z/    a saved stream, which later generations can share
//   restored-CHECKSUM                          an archive was restored as a certain stream
//   expired/                                   if it exists, deleted manifests leave their names
//
// No file changes once a manifest refers to it. A manifest is written after the files that it
// refers to are durable, and deleted before them, so a crash leaves at most folders that nothing
// uses.
#pragma once

#include <filesystem>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "io/backup/backup_file.h"
#include "io/backup/generation.h"
#include "io/backup/retention.h"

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
  // The name of a generation that has archives but no manifest, and may be newer than the newest
  // complete one. Empty if there is none.
  std::string lost_generation() const;
  std::uint64_t next_number() const;
  std::filesystem::path path_of(const SavedStream& stream) const;
  // Why the files do not verify; empty if they do. Each folder is read once.
  const std::string& damage_of(const SavedStream& stream);

  // A restore gives a stream a new creation time. These records let the next backup recognise it.
  void record_restore(const SavedStream& stream, const std::string& created) const;
  bool was_restored(const SavedStream& stream, const std::string& created) const;
  void remove_restore_records() const;

  // Sets `stream.folder` to a new, empty one.
  void create_folder(const Generation& generation, SavedStream& stream) const;
  // The caller has verified the files of the generation's streams.
  void commit(const Generation& generation);
  // Deletes generations and returns their names. Whatever the policy says, the newest intact
  // archive of every stream that is not released stays, with any newer one.
  std::vector<std::string> apply(const RetentionPolicy& policy);

 private:
  void load();
  void mark_lost_manifest();
  void keep_last_archives(std::vector<bool>& keeps);
  void remove_manifest(const std::string& name) const;
  std::set<std::string> used_folders() const;  // in lower case
  void remove_unused_folders() const;

  const std::filesystem::path root_;
  std::unique_ptr<BackupFile> lock_;
  std::vector<Generation> generations_;
  std::vector<std::string> damaged_;
  std::uint64_t last_damaged_number_ = 0;
  std::map<std::string, std::string> damage_;  // by folder
};

}  // namespace rubus::io
