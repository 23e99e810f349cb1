// DataDirectory: <store_dir>/jetstream, which belongs to one running server.
//
//   rubus.store         "rubus store 1": whose this is and how it is laid out; locked while in use
//   shard.0, shard.1 …  the folder of each shard (names of its files: engine/seam/disk.h)
//   damaged.1, …        stores that were moved aside (shard_folder.h)
//
// open() makes what is missing. A folder that holds something else, or a store of a newer version,
// is refused by name; nothing is ever deleted here.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace rubus::io {

// Why a server does not start with this directory: for scripts the exit code, for people the text.
enum class DataTroubleKind : std::uint8_t {
  in_use = 10,
  foreign = 11,       // it holds what Rubus did not write
  newer = 12,         // written by a later version
  not_writable = 13,  // read-only, or without permission
  no_space = 14,
  other = 15,
};

struct DataTrouble {
  DataTroubleKind kind = DataTroubleKind::other;
  std::string text;
};

class DataDirectory {
 public:
  DataDirectory() = default;
  DataDirectory(const DataDirectory&) = delete;
  DataDirectory& operator=(const DataDirectory&) = delete;
  ~DataDirectory();

  // Call it again only after the trouble `in_use`.
  [[nodiscard]] std::optional<DataTrouble> open(const std::string& path, std::uint32_t shards);

  // For who only looks: nothing is made or written. `path` is the directory or the one above it.
  // Trouble `in_use`: all the same it can be read, while others write.
  [[nodiscard]] std::optional<DataTrouble> open_to_read(const std::string& path);

  // Why open() could not make a new store at `path`, apart from permissions. Writes nothing.
  static std::optional<DataTrouble> check_unused(const std::string& path);

  std::uint32_t shards() const { return shards_; }
  std::string shard_folder(std::uint32_t index) const;
  // What the file system does not offer, each in a sentence.
  const std::vector<std::string>& remarks() const { return remarks_; }
  // What streams hold already and what is free.
  std::optional<DataTrouble> measure_capacity(std::uint64_t& bytes) const;

 private:
  std::optional<DataTrouble> make_path();
  std::optional<DataTrouble> open_mark();
  std::optional<DataTrouble> lock_mark();
  std::optional<DataTrouble> read_mark();
  std::optional<DataTrouble> write_mark();
  std::optional<DataTrouble> make_folders();
  std::optional<DataTrouble> trouble(const std::string& what) const;  // by errno

  std::string path_;
  std::uint32_t shards_ = 0;
  bool is_read_only_ = false;
  int mark_ = -1;  // keeps the lock
  std::vector<std::string> remarks_;
};

}  // namespace rubus::io
