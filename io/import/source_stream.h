// SourceStream: one stream in the store of a stopped nats-server. It holds one block at a time.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/archive/message_block.h"
#include "engine/archive/stream_index.h"
#include "engine/base/sequence_set.h"
#include "io/import/inventory.h"

namespace rubus::io {

class SourceStream {
 public:
  using Progress = std::function<void(std::uint64_t done, std::uint64_t total)>;

  // Verifies every file and finds the messages that are not deleted. Corrupt content is reported in
  // replica().damage, so that another replica can be chosen; a file system error is thrown.
  SourceStream(const std::filesystem::path& directory, const Progress& progress);

  const StreamReplica& replica() const { return replica_; }
  const std::vector<std::string>& warnings() const { return warnings_; }
  // Throws if the files have changed since the scan.
  void for_each_message(const std::function<void(const archive::Message&)>& use,
                        const std::function<void()>& after_block) const;

 private:
  std::optional<archive::StreamIndex> read_index();
  void note_source(const archive::Message& message);
  void read_source_positions();
  void read_schedules();
  void scan_block(std::uint64_t number, const std::optional<archive::StreamIndex>& index);
  void compare_with(const archive::StreamIndex& index);
  // Returns the size of an incomplete record at the end of the last block.
  std::size_t read_block(std::uint64_t number,
                         const std::function<void(const archive::Record&)>& use) const;

  const std::filesystem::path directory_;
  const std::string fingerprint_;
  std::filesystem::path messages_;
  std::map<std::uint64_t, std::filesystem::path> blocks_;
  StreamReplica replica_;
  std::vector<std::string> warnings_;
  SequenceSet live_;
  // By source: the last message from it, deleted or not, and the position in its header.
  std::map<std::string, std::pair<std::uint64_t, archive::SourceState>> last_copies_;
  std::uint64_t last_message_ = 0;
};

}  // namespace rubus::io
