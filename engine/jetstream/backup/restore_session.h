// RestoreSession: receives an archive on the leader of a hidden stream, and then has the meta group
// either activate or delete that stream. See ADR 45.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "engine/jetstream/backup/archive_loader.h"
#include "engine/jetstream/backup/transfer.h"

namespace rubus {

class RestoreSession : public Transfer {
 public:
  RestoreSession(const ApiCall& request, const StreamHost& host,
                 const archive::StreamState& expected);
  // Only deletes the stream: its restore was refused, or its client talked to an earlier leader.
  RestoreSession(JetStreamContext& shared, const StreamHost& host, std::string_view cause);

  void on_message(std::string_view chunk_subject, std::string_view payload, std::string_view reply);
  Instant advance(StreamHost* host);
  // False once it has released its buffers and only waits to end.
  bool is_active() const { return loader_.has_value(); }

 private:
  enum class Stage : std::uint8_t { loading, activating, deleting };

  Instant load(StreamHost* host);
  void acknowledge_chunk();
  Instant activate(StreamHost* host);
  Instant clean_up(const StreamHost* host);
  void fail(ApiError error, std::string_view cause = {});
  void leave_loading(Stage next);
  Instant submit_outcome(const StreamHost& host);
  void advise_completion() const;

  Stage stage_ = Stage::deleting;
  std::optional<ArchiveLoader> loader_;
  std::string reply_;  // of the chunk that has no answer yet
  ApiError error_;
  std::string omitted_consumers_;
  std::uint64_t chunk_bytes_ = 0;  // the most that the next chunk is expected to have
  bool has_client_ = false;        // that has not been told the outcome
  Instant active_at_;              // the last chunk, acknowledgement or change of stage
  Instant acknowledged_at_;
  Instant submit_at_;
  std::uint64_t loaded_index_ = 0;  // of the last entry before the activation
  std::uint64_t bytes_ = 0;
};

}  // namespace rubus
