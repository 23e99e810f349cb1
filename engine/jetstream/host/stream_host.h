// StreamHost: one stream on this server: its log, its consumers, and the way of each message from
// the publisher to the disk and on to the readers.
//
//   publish ─▶ judge ─▶ entry of the log ─▶ state ─▶ answer held ─▶ durable ─▶ answer, consumers
//
// State changes with the entry, at once; whatever is said or handed out waits until the entry is
// durable. After a restart the same entries make the same state, by the same functions. Consumers
// share the log: what they were given and have acknowledged is written now and then, before any
// other entry, so that the order of events is that of the log.
// A stream that several nodes keep is served by the one that leads its group; on the others it
// only follows the log. "Durable" then means: on the disks of a quorum.
// Source: architecture.md sections 6 and 11 b.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/slim_deque.h"
#include "engine/base/sorted.h"
#include "engine/consumer/ack.h"
#include "engine/jetstream/context/account_streams.h"
#include "engine/jetstream/context/jetstream_context.h"
#include "engine/jetstream/host/advisories.h"
#include "engine/jetstream/host/atomic_batches.h"
#include "engine/jetstream/host/consumer_host.h"
#include "engine/jetstream/host/damaged_messages.h"
#include "engine/jetstream/host/fast_batches.h"
#include "engine/jetstream/host/held_answers.h"
#include "engine/jetstream/host/message_id_quota.h"
#include "engine/jetstream/host/publish_queue.h"
#include "engine/jetstream/host/stream_log.h"
#include "engine/routing/service.h"
#include "engine/stream/future_messages.h"
#include "engine/stream/stream.h"

namespace rubus {

// Who a stream is, as the first entry of its log and the root of each checkpoint begin.
struct StreamIdentity {
  std::string account;
  WallTime created;
  StreamConfig config;
};
std::optional<StreamIdentity> read_stream_identity(std::string_view bytes);

class StreamHost {
 public:
  using Consumers = SortedMap<std::string, std::unique_ptr<ConsumerHost>>;

  // `number` is that of its subscriptions and timers, never given again while the process lives.
  StreamHost(JetStreamContext& context, AccountStreams& streams, std::uint32_t number, LogId log,
             StreamConfig config, WallTime created);
  ~StreamHost();
  StreamHost(const StreamHost&) = delete;
  StreamHost& operator=(const StreamHost&) = delete;

  AccountStreams& streams() const { return streams_; }
  Account& account() const { return streams_.account; }
  std::uint32_t number() const { return number_; }
  LogId log_id() const { return log_.id(); }
  const Stream& stream() const { return stream_; }
  // Up to here messages are durable.
  std::uint64_t committed() const { return committed_; }
  bool is_durable() const { return log_.is_settled(); }
  // Null: this node keeps it alone.
  const RaftGroup* group() const { return log_.group(); }
  WallTime led_since() const { return led_since_; }  // 0: another node leads
  // Clients are served here: always, if this node keeps it alone.
  bool serves() const {
    return log_.group() == nullptr || (is_leading_ && !is_settling_ && log_.may_append());
  }
  // It may be asked and changed here; messages may have to wait a moment.
  bool leads() const { return log_.group() == nullptr || (is_leading_ && log_.may_append()); }
  bool keeps_payloads_in_memory() const {
    return group() == nullptr && stream_.config().storage == StorageKind::memory;
  }
  static constexpr std::uint64_t memory_message_overhead = 80;
  std::uint64_t held_reply_bytes() const { return held_.bytes() + unconfirmed_.bytes(); }
  std::uint64_t last_index() const { return log_.last(); }
  std::uint64_t durable_index() const { return log_.durable(); }
  StreamAdvisories advisories() const { return {context_, account(), stream_}; }
  const Consumers& consumers() const { return consumers_; }
  ConsumerHost* find_consumer(std::string_view name) const;
  ConsumerHost* find_consumer(std::uint32_t number) const;
  // Called by a consumer's constructor and destructor.
  void index_consumer(ConsumerHost& host) { consumers_by_number_[host.state().number()] = &host; }
  void unindex_consumer(const ConsumerHost& host) {
    consumers_by_number_.erase(host.state().number());
  }

  // ---- live (stream_host.cc) --------------------------------------------------------------------
  // The first entry, and the subscriptions.
  void begin();
  void listen();
  void stop_listening();
  void count_interest(const Account& account) const;
  // The last entry: somebody deleted the stream.
  void end();
  bool is_ended() const { return is_ended_; }
  void on_durable(std::uint64_t index);
  void on_timer();
  // Not before the next millisecond: clients choose these times, however small.
  void wake_at(Instant at);
  // In the next step, for work that was cut into pieces.
  void go_on();
  // The end of a round of the step: what consumers did is written.
  void end_round();
  // Says it once everything that happened so far is durable.
  void answer(std::string_view reply, std::string_view text);
  // Does it once the message is durable; never, if somebody else leads first. False: too many wait.
  bool when_committed(std::uint64_t sequence, std::function<void()> action);

  // Has consumer progress and other lazy entries flushed now. Only the leader does anything.
  void flush_lazy_entries();
  void release_idle_ids() { id_quota_.release_if_idle(); }

  void configure(StreamConfig config);
  std::uint64_t purge(const PurgeCommand& command);
  bool remove_message(std::uint64_t sequence, bool is_erased);

  // ---- messages (stream_host_publish.cc) --------------------------------------------------------
  void on_publish(const PublishCommand& publish) {
    if (!keeps(publish)) {
      publish_now(publish);
    }
  }

  // ---- consumers (stream_host_consumers.cc) -----------------------------------------------------
  ConsumerHost& add_consumer(std::string name, ConsumerConfig config);
  void configure_consumer(ConsumerHost& host, ConsumerConfig config);
  void remove_consumer(ConsumerHost& host);
  void note_delivered(ConsumerHost& host, const NextMessage& next);
  void acknowledge(ConsumerHost& host, std::uint64_t sequence);
  // What a client says of a message that it was given.
  void on_ack(ConsumerHost& host, std::uint64_t sequence, const Ack& ack, std::string_view reply);

  // ---- start (stream_host_restore.cc) -----------------------------------------------------------
  // Everything has been told.
  void end_restore();
  // False: the bytes are wrong; the stream is not served.
  bool restore(std::uint64_t checkpoint, std::vector<CheckpointPart>& parts);
  bool apply(const StoredEntry& entry);
  void save_checkpoint();
  // Entries up to `index` are committed and applied; the next checkpoint covers Raft's own, too.
  void skip_to(std::uint64_t index) {
    if (log_.is_settled()) {
      log_.take(index);
    }
  }
  // Not in the middle of a batch: its beginning would be in neither the checkpoint nor behind it.
  bool has_news_for_checkpoint() const { return log_.last() != saved_ && batch_left_ == 0; }

  // ---- one of several that keep it (stream_host_shared.cc) --------------------------------------
  void lead();
  void follow();
  // Another node is to lead in a moment: messages that are on their way here are still taken, but
  // nobody sends new ones. Or nobody was found, and all is as before.
  void conceal();
  void reveal();
  // The stream is no more.
  void close();
  DamagedMessages& damaged() { return damaged_; }
  // Somebody wants a damaged message. False: it may still come, and is looked for again.
  bool give_up(std::uint64_t sequence);
  void wake_readers() const;
  // Whether this node still leads was asked: then what was held for it is said, or never.
  void on_confirmed(ReadTicket ticket, bool is_granted);
  // What was done since the last entry is written before somebody else may lead.
  void write_progress();
  // It was too late for that: this state is nobody else's.
  bool is_astray() const { return !log_.may_append() && !progress_.empty(); }

  template <class V>
  void visit(V& v) const {
    v("log", log_.id().value);
    v("last", log_.last());
    v("durable", log_.durable());
    v("committed", committed_);
    v("held", held_.size());
    stream_.visit(v);
    for (const auto& [name, host] : consumers_) {
      v("consumer", std::string_view(name));
      host->state().visit(v);
    }
  }

 private:
  // How far the stream was when an entry was written.
  struct Mark {
    std::uint64_t index = 0;
    std::uint64_t sequence = 0;
    std::uint64_t bytes = 0;  // written up to there
    Instant at;
    bool is_awaited = true;  // false: flushed lazily, so its delay says nothing about the disk
  };
  struct Put {
    PublishVerdict::Kind kind = PublishVerdict::Kind::store;
    std::uint64_t sequence = 0;  // of the message, or of the one that it repeats
    ApiError error;
  };
  // What a consumer did since the last entry: pairs of a sequence and one of these.
  enum class Step : std::uint8_t { delivered, acknowledged };

  // Has something to do at the end of the step.
  void touch() {
    if (!is_touched_) {
      is_touched_ = true;
      context_.touched.push_back(number_);
    }
  }
  void write_round();
  std::string with_raised_ttl(const MessageView& message, const PublishHeaders& headers) const;
  void arm(Instant at);
  void wake_for_expiry();
  // The timestamp of a new message. Logs a clock correction first if one is due.
  WallTime stamp();
  template <class Write>
  std::uint64_t append(EntryKind kind, const Write& write, bool is_urgent = true) {
    touch();
    write_progress();
    return log_.append(kind, is_urgent, write);
  }
  std::uint64_t write_message(const MessageView& message, const PublishHeaders& headers,
                              const Slice* source);
  void enter(const MessageView& message, const PublishHeaders& headers);
  bool is_wanted(std::string_view subject) const;
  void settle_removed();
  void count_bytes();
  void drop_batch();
  std::optional<ApiError> judge_account(std::uint64_t bytes) const;
  Put store(const MessageView& message, const PublishHeaders& headers, const Slice* source);
  // The answers to a publisher; `more` are further members.
  void confirm(std::string_view reply, std::uint64_t sequence, std::string_view more);
  void refuse(std::string_view reply, const ApiError& error);
  void publish_atomic(const MessageView& message, const PublishHeaders& headers,
                      std::string_view reply);
  void publish_fast(const MessageView& message, const PublishHeaders& headers, const Slice* source,
                    std::string_view reply);
  void confirm_batch(std::string_view reply, std::uint64_t sequence, std::string_view id,
                     std::uint64_t count);
  std::uint64_t write_batch(const std::deque<BatchMember>& members);
  void settle(std::uint64_t sequence);
  void settle_for(ConsumerHost& host);
  void settle_without_interest();
  void drop(std::uint64_t first, std::uint64_t last);
  void note_step(ConsumerHost& host, std::uint64_t sequence, Step step);
  void tell_drops();
  void say(std::string_view reply, std::string_view text);
  bool is_congested() const;
  bool may_publish_now() const;
  bool has_memory_for(const MessageView& message) const;
  bool keeps(const PublishCommand& publish);
  void publish_now(const PublishCommand& publish);
  void take_up_kept();
  void forget_kept();
  void write_steps(bool is_urgent);
  bool apply_progress(PackReader& reader);
  bool apply_delivery(Consumer& consumer, std::uint64_t sequence, WallTime wall);
  bool is_standalone_interest() const {
    return group() == nullptr && stream_.config().retention == Retention::interest;
  }
  bool is_needed(std::uint64_t sequence) const;  // by any consumer
  void evict_unneeded_for(const MessageView& message);
  bool forget_memory_consumers();  // true if that changed anything
  void expire();
  void write_markers(const std::vector<std::string>& subjects);
  bool apply_one(const StoredEntry& entry);
  bool apply_other(PackReader& reader, EntryKind kind);
  bool apply_consumer(PackReader& reader, EntryKind kind);
  bool restore_consumer(PackReader& reader);
  // Of a stream that others keep, too, all consumers are: what leaves by them leaves everywhere.
  // Under interest retention too: replay must know every consumer that kept a message.
  bool is_logged(const ConsumerConfig& config) const {
    return !config.in_memory || group() != nullptr || is_standalone_interest();
  }
  bool is_logged(const ConsumerHost& host) const { return is_logged(host.state().config()); }
  void write_root(std::string& bytes) const;

  JetStreamContext& context_;
  AccountStreams& streams_;
  const std::uint32_t number_;
  StreamLog log_;
  Stream stream_;
  SortedMap<std::uint32_t, ConsumerHost*> consumers_by_number_;
  Consumers consumers_;
  std::uint32_t consumers_made_ = 0;
  std::uint64_t unneeded_from_ = 0;  // where evict_unneeded_for() resumes; 0: it is not active
  FutureMessages future_messages_;
  MessageIdQuota id_quota_{context_, account(), stream_};

  AtomicBatches atomic_batches_;
  FastBatches fast_batches_;
  std::uint64_t batch_left_ = 0;            // at start: of a batch, entries still to come
  std::vector<StoredEntry> batch_entries_;  // and those that came

  SlimDeque<Mark> marks_;  // of entries that are not durable yet
  std::uint64_t committed_ = 0;
  std::uint64_t durable_bytes_ = 0;
  HeldAnswers held_;
  SortedMap<std::uint64_t, std::vector<std::function<void()>>> awaited_;  // by sequence
  std::uint64_t saved_ = 0;        // index of the last checkpoint
  std::uint64_t saved_bytes_ = 0;  // what it wrote; 0: not since the start

  std::string progress_;                // of `progress_of_`, packed
  std::uint32_t progress_of_ = 0;       // consumer; 0: nothing was done
  std::uint64_t progress_last_ = 0;     // sequence that the next is written against
  std::vector<std::uint64_t> settled_;  // reused
  std::vector<DropMessages> dropped_;   // not told yet
  std::vector<EraseMessage> erased_;    // likewise
  struct LaterWish {
    std::uint64_t index = 0;
    StoreWish wish;
  };
  SlimDeque<LaterWish> later_;  // drops, by entries that others may not have yet

  bool is_leading_ = false;  // of the group, and clients are listened to
  WallTime led_since_;
  bool is_concealed_ = false;  // from other servers
  bool is_settling_ = false;   // a checkpoint is wanted: nothing new until all is certain
  HeldAnswers unconfirmed_;    // by ticket: they rest on nothing but that this node leads
  std::uint64_t tickets_ = 0;
  bool has_asked_ = false;                // in this round
  PublishQueue kept_{context_, number_};  // published while nothing new could be written

  std::vector<std::unique_ptr<Service>> services_;
  std::vector<Subscription*> subscriptions_;
  Instant wake_at_ = Instant::never();
  bool is_touched_ = false;
  bool is_ended_ = false;
  std::uint64_t counted_bytes_ = 0;  // towards what the account uses
  std::string answer_;               // reused
  DamagedMessages damaged_{context_, account(), stream_, log_};
};

}  // namespace rubus
