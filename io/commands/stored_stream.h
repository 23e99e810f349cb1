// StoredStream: a stream in the files of a store, also one that no server serves any more.
//
// Nothing is written there. What cannot be read is passed over and counted. What left the stream
// after its last checkpoint, which may be long ago, is there again: the files say so only to a
// server.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "io/commands/message_source.h"
#include "io/disk/data_directory.h"
#include "io/disk/stored_logs.h"

namespace rubus::io {

class StoredStream : public MessageSource {
 public:
  // `directory` as `rubus inspect` takes it. `account`: empty if only one has a stream of this
  // name. `is_standalone`: ignores the logs of a cluster.
  StoredStream(const std::string& directory, const std::string& name, const std::string& account,
               bool is_standalone = false);

  const std::string& config() const { return found_.back().config; }  // JSON
  std::uint64_t expected() const { return expected_; }                // messages
  bool is_in_use() const { return is_in_use_; }  // by a server, whose later messages are missing
  Messages read() override;

 private:
  struct Found {
    LogId log;
    std::string account;
    std::string config;
  };

  void look_into(const std::string& folder, const std::string& name, const std::string& account);
  void choose(const std::string& name);

  DataDirectory directory_;  // keeps servers away that are not there yet
  bool is_standalone_;
  bool is_in_use_ = false;
  std::vector<Found> found_;  // the last is the one
  std::string refusals_;
  std::unique_ptr<StoredLogs> logs_;  // with the last
  std::uint64_t expected_ = 0;
  std::uint64_t next_ = 1;
};

}  // namespace rubus::io
