// BackupSession: sends the archive of one stream to a client, in chunks that it acknowledges.
#pragma once

#include <cstdint>
#include <string>

#include "engine/accounts/route.h"
#include "engine/jetstream/backup/backup_requests.h"
#include "engine/jetstream/backup/snapshot_reader.h"
#include "engine/jetstream/backup/transfer.h"

namespace rubus {

class BackupSession : public Transfer {
 public:
  // Everything in the host's log must be on its way to a commit.
  BackupSession(JetStreamContext& shared, StreamHost& host, const BackupRequest& request,
                std::string client);

  void on_message(std::string_view ack_subject, std::string_view payload, std::string_view reply);
  Instant advance(StreamHost* host);

 private:
  bool may_start(const StreamHost& host);
  // These return the status of a failure, such as "408 No Interest", or an empty string.
  std::string check(const StreamHost* host);
  std::string send_chunks();
  Instant end(StreamHost* host, const std::string& failure);
  Instant release(StreamHost* host);

  const std::string target_;  // a restricted reply address: no stream stores the chunks
  const std::size_t chunk_size_;
  const std::uint64_t window_;  // chunks
  const std::uint64_t index_;   // of the last entry that the backup reflects
  SnapshotReader reader_;
  Route route_;
  bool has_started_ = false;
  bool has_ended_ = false;  // the client knows the outcome, but messages are still pinned
  bool has_lost_chunk_ = false;
  Instant progress_at_;
  Instant read_at_;
  Instant committed_at_ = Instant::never();
  std::uint64_t sent_ = 0;
  std::uint64_t acknowledged_ = 0;
  std::uint64_t bytes_ = 0;
};

}  // namespace rubus
