// DeadLetterMover: publishes a consumer's leaving messages to their stream, on the leader.
//
// It works in batches: wait until the log has committed that they leave, read and publish each, and
// wait for the acknowledgements. Only an acknowledgement of the target finishes a message. Batches
// take the messages in turn, so one that is always refused holds up no other. See ADR 95.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/consumer/consumer.h"
#include "engine/jetstream/context/stream_client.h"

namespace rubus {

class StreamReplica;

class DeadLetterMover {
 public:
  static constexpr std::uint64_t hops_max = 8;

  DeadLetterMover(JetStreamContext& context, StreamReplica& home, Consumer& consumer);
  ~DeadLetterMover() { context_.cancel_read(read_ticket_); }
  DeadLetterMover(const DeadLetterMover&) = delete;
  DeadLetterMover& operator=(const DeadLetterMover&) = delete;

  // Both need a stream that serves.
  void record_confirmed();
  void run();
  Instant next_due() const { return client_.is_due() ? Instant::never() : client_.due(); }
  void on_consumer_deleted();
  void count_interest() const { client_.count_interest(); }

  // Why messages are waiting; empty if the last batch succeeded.
  const std::string& error() const { return error_; }
  std::uint64_t memory_bytes() const { return sizeof *this + 1024 + batch_.size() * 128; }

 private:
  enum class State : std::uint8_t { unsent, sent, confirmed, failed };
  struct Letter {
    std::uint64_t number = 0;  // of its LeavingMessages::Entry
    State state = State::unsent;
    std::string target = {};
  };

  bool is_current(std::uint64_t sequence, const Letter& letter) const;
  void begin_batch();
  void end_batch();
  void send_unsent();
  void read(std::uint64_t sequence);
  void on_read(std::uint64_t sequence, const MessagesRead& read);
  void send(std::uint64_t sequence, Letter& letter, const MessageView& message);
  void set_spent_aside(std::uint64_t sequence);
  void on_reply(const PublishCommand& publish);
  void fail(Letter& letter, std::string error);
  void report_losses();
  void warn(const std::string& text) const;

  JetStreamContext& context_;
  StreamReplica& home_;
  Consumer& consumer_;
  StreamClient client_;
  const std::string reply_prefix_;

  SortedMap<std::uint64_t, Letter> batch_;  // by sequence
  std::uint64_t commit_mark_ = 0;
  std::uint64_t next_sequence_ = 0;  // where the next batch begins
  ReadTicket read_ticket_;
  bool is_reading_ = false;

  std::string error_;
  Instant next_loss_warning_;
  std::uint64_t reported_losses_;
};

}  // namespace rubus
