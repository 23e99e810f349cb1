// PublishAdmission: decides on the leader whether and when a published message is stored, and
// replies to the publisher. Owns the queue of waiting messages and the open batches.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/jetstream/context/kept_message.h"
#include "engine/jetstream/context/wait_queue.h"
#include "engine/jetstream/host/atomic_batches.h"
#include "engine/jetstream/host/commit_window.h"
#include "engine/jetstream/host/fast_batches.h"
#include "engine/jetstream/host/publish_replies.h"
#include "engine/jetstream/host/subject_rewriter.h"
#include "engine/stream/stream.h"

namespace rubus {

class MessageIdQuota;
class StreamReplica;

class PublishAdmission {
 public:
  struct Result {
    PublishVerdict::Kind kind = PublishVerdict::Kind::store;
    std::uint64_t sequence = 0;  // of the message, or of the one that it duplicates
    ApiError error;
    std::string counter_value = {};
  };

  PublishAdmission(JetStreamContext& context, StreamReplica& host, MessageIdQuota& id_quota);
  ~PublishAdmission() { replies_.drop_all(queue_); }
  PublishAdmission(const PublishAdmission&) = delete;
  PublishAdmission& operator=(const PublishAdmission&) = delete;

  void on_publish(const PublishCommand& publish);
  // Validates a message and stores it, without queueing or replying.
  Result store(const MessageView& message, const PublishHeaders& headers, const Slice* source,
               bool is_dead_letter = false);
  // Applies subject_transform. The result is valid until the next call.
  std::string_view stored_subject(std::string_view subject) {
    return stream_.config().subject_transform.has_value() ? transformed(subject) : subject;
  }
  // Checks the limits of memory, disk, account and server for `bytes` of messages from `first` on.
  std::optional<ApiError> check_resources(const MessageView& first, std::uint64_t bytes,
                                          std::size_t id_bytes);
  // The same without the limits of memory.
  bool has_storage_for(std::uint64_t bytes) const;
  // check_resources() for one message. A full account accepts one that the stream will discard.
  std::optional<ApiError> check_message(const MessageView& message, const PublishHeaders& headers,
                                        std::size_t id_bytes);
  // False while new messages have to wait for a commit, a checkpoint or the next step.
  bool is_open() const;
  // The same, but also for a stream that is being restored.
  bool has_capacity() const;

  bool has_queued() const { return !queue_.empty(); }
  void note_progress() { queue_.note_progress(); }
  std::size_t queued() const { return queue_.size(); }
  bool has_open_batches() const { return !atomic_batches_.empty() || !fast_batches_.empty(); }
  FastBatches& fast_batches() { return fast_batches_; }
  // True if only a page of the index holds up the queued messages.
  bool waits_for_index() const;
  // Notes a request that follows the queued messages. drain_queue() runs the stream's waiting
  // requests at that position, from which on has_reached() is true for it.
  std::uint64_t mark_queue();
  std::uint64_t queue_end() const { return queue_.taken() + queue_.size(); }
  bool has_reached(std::uint64_t mark) const { return queue_.taken() >= mark; }
  std::size_t marked_requests() const { return marks_.size(); }
  // For a request that removes messages and may have to wait for the index. Publishes that arrive
  // after it stay queued for as long as a copy of the result exists.
  using Hold = std::shared_ptr<const std::uint64_t>;
  Hold hold_later_publishes();
  // The same for a removal that begins. It may act once no earlier one is left.
  Hold begin_removal();
  bool is_next_removal(const Hold& hold) const;
  bool has_several_removals() const { return removals_.size() > 1; }  // some may have ended
  void drain_queue();
  void on_timer();
  void on_leadership_lost();
  void refuse_queue(const ApiError& error) { replies_.refuse_all(queue_, error); }

 private:
  std::string_view transformed(std::string_view subject);
  void on_dead_letter(const PublishCommand& publish);
  bool is_congested() const;
  bool is_held() const;
  bool is_counter() const { return stream_.config().allow_counters && !stream_.config().is_sealed; }
  PublishVerdict judge(const MessageView& message, const PublishHeaders& headers,
                       bool is_dead_letter) const;
  Result validate_and_store(const MessageView& message, const PublishHeaders& headers,
                            const Slice* source, bool is_dead_letter = false);
  Result store_increment(const MessageView& message, const PublishHeaders& headers);
  bool reserve_memory(const MessageView& message);
  void enqueue(const PublishCommand& publish);
  bool search_for_conditions(const PublishCommand& publish);
  bool load_index_for(const PublishCommand& publish);
  bool accepts_publishes() const;
  void process(const PublishCommand& publish);
  void process_with_headers(const PublishCommand& publish, MessageView message);
  void publish_single(const PublishCommand& publish, const MessageView& message,
                      const PublishHeaders& headers, const Slice* source);
  void publish_atomic(const MessageView& message, const PublishHeaders& headers,
                      std::string_view reply);
  void publish_fast(const FastBatches::Request& request, const MessageView& message,
                    const PublishHeaders& headers, const Slice* source, std::string_view reply);
  void answer_single(std::string_view reply, const Result& result, bool began_trim,
                     bool needs_disk);
  // Replies to the message of a fast batch that had this result. May end `batch`.
  void answer_fast(const FastBatches::Request& request, FastBatches::Batch& batch,
                   const Result& result, bool is_first, std::string_view reply);

  JetStreamContext& context_;
  StreamReplica& host_;
  const Stream& stream_;
  MessageIdQuota& id_quota_;
  WaitQueue<KeptMessage> queue_;
  SlimDeque<std::uint64_t> marks_;
  std::vector<Hold::weak_type> holds_;     // each a position in the queue
  std::vector<Hold::weak_type> removals_;  // by position, then by arrival
  CommitWindow window_;
  AtomicBatches atomic_batches_;
  FastBatches fast_batches_;
  SubjectRewriter rewriter_;
  PublishReplies replies_;
};

}  // namespace rubus
