// ArchiveLoader: writes the content of an archive to the log of a stream that is being restored.
// Messages come first, then the deletions that only the index knows, then the consumers.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/archive/archive_reader.h"
#include "engine/jetstream/api/call.h"
#include "engine/jetstream/backup/mqtt_sessions.h"
#include "engine/jetstream/host/stream_host.h"

namespace rubus {

class ArchiveLoader {
 public:
  // `expected` is the state in the restore request. The stream continues after its last sequence,
  // also if the archive ends before that.
  ArchiveLoader(const ApiCall& request, const archive::StreamState& expected);

  // An empty chunk ends the archive.
  void feed(std::string_view chunk);
  // Continues until it needs input, the log is congested, or the step has done enough.
  void load(StreamHost& host);

  bool has_all_input() const { return has_all_input_; }
  bool needs_input() const { return needs_input_; }
  std::size_t unread_input() const { return reader_.unread_input(); }
  bool is_complete() const { return stage_ == Stage::complete; }
  const std::optional<ApiError>& error() const { return error_; }
  // The consumers that could not be restored, with the reasons; empty if there are none.
  std::string omitted_consumers() const;
  std::uint64_t memory_bytes() const { return reader_.memory_bytes(); }

 private:
  enum class Stage : std::uint8_t { records, deletions, consumers, complete };

  void load_record(StreamHost& host);
  std::optional<ApiError> check_message(StreamHost& host, std::uint64_t sequence,
                                        const MessageView& message);
  void store(StreamHost& host, const archive::Message& message);
  Slice copy_body(std::string_view data);
  void end_records(StreamHost& host);
  void apply_index(const StreamHost& host);
  void flush_deletions(StreamHost& host);
  void load_consumer(StreamHost& host);

  JetStreamContext& context_;
  StreamTable& table_;
  const std::uint64_t first_sequence_;
  const std::uint64_t last_sequence_;
  std::optional<archive::SourceState> ancestor_;  // for an archive without positions
  archive::ArchiveReader reader_;
  MqttSessionRestore mqtt_sessions_;
  Stage stage_ = Stage::records;
  bool has_all_input_ = false;
  bool needs_input_ = true;
  std::optional<ApiError> error_;
  std::string omitted_;  // the first few
  std::uint64_t unlisted_omissions_ = 0;

  Slice buffer_;  // the unused rest of a block that small messages share
  char* buffer_at_ = nullptr;
  ExpiredEntry deletions_;
  std::uint64_t clock_steps_ = 0;
  std::uint64_t next_sequence_ = 0;  // to compare with the index
};

}  // namespace rubus
