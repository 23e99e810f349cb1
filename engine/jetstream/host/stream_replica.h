// StreamReplica: a stream's log and state, and what waits for their commit. It is all that the
// parts which serve clients (publishers, consumers, sources, schedules) see of their stream: they
// read the state, write through writer() and ask for timers, and nothing here calls them back.
// StreamHost owns both sides. It alone changes the role and applies committed entries. See ADR 77.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>

#include "engine/jetstream/context/wait_queue.h"
#include "engine/jetstream/host/advisories.h"
#include "engine/jetstream/host/commit_tracker.h"
#include "engine/jetstream/host/damaged_messages.h"
#include "engine/jetstream/host/object_guard.h"
#include "engine/jetstream/host/pending_replies.h"
#include "engine/jetstream/host/stream_writer.h"

namespace rubus {

enum class StreamRole : std::uint8_t {
  follower,  // also while the stream is being recovered
  leader,
  draining,  // a leader that holds back messages until it can save a checkpoint
  closed,    // deleted, or moved to other servers
};

class StreamReplica {
 public:
  StreamReplica(JetStreamContext& context, AccountStreams& streams, std::uint32_t number, LogId log,
                StreamConfig config, WallTime created);
  StreamReplica(const StreamReplica&) = delete;
  StreamReplica& operator=(const StreamReplica&) = delete;

  AccountStreams& streams() const { return streams_; }
  Account& account() const { return streams_.account; }
  std::uint32_t number() const { return number_; }
  const StreamLog& log() const { return log_; }
  const ReplicaState& state() const { return state_; }
  const Stream& stream() const { return state_.stream(); }
  StreamWriter& writer() { return writer_; }
  PendingReplies& replies() { return replies_; }
  ObjectGuard& objects() { return objects_; }
  DamagedMessages& damaged() { return damaged_; }
  const DamagedMessages& damaged() const { return damaged_; }
  StreamAdvisories advisories() const { return {context_, account(), stream()}; }

  // True if this replica handles API requests.
  bool leads() const { return has_leader_role() && log_.may_append(); }
  // True if it can also append messages now.
  bool is_writable() const {
    return role_ == StreamRole::leader && log_.may_append() && !is_busy();
  }
  // The same for publishes, which need not wait for the overdue messages of a large stream.
  bool accepts_publishes() const {
    return role_ == StreamRole::leader && log_.may_append() && !state_.is_busy() &&
           (!has_overdue_messages() || stream().messages().messages() > atomic_removal_max);
  }
  // True if its verdict may depend on messages that a trim or an overdue expiry has yet to remove.
  bool waits_for_removal(const PublishCommand& publish) const {
    return (!stream().trims().empty() || has_overdue_messages()) && depends_on_removal(publish);
  }
  // True if it also accepts, expires and delivers them.
  bool serves() const { return is_writable() && !stream().config().is_restoring; }
  // True while the state waits for index pages or is in the middle of a large removal, and while
  // the leader removes overdue messages.
  bool is_busy() const { return state_.is_busy() || (has_overdue_messages() && leads()); }
  // True until it has removed the messages that had expired when it began to lead, or when an
  // update changed max_age. No client may see them.
  bool has_overdue_messages() const { return overdue_at_ != WallTime(); }
  WallTime led_since() const { return led_since_; }  // 0 unless it leads
  // The last sequence when this leadership began.
  std::uint64_t inherited_sequence() const { return inherited_sequence_; }
  // True while it drains for a leadership transfer. Its consumers deliver nothing then.
  bool is_paused() const { return is_paused_; }
  // The sequence of the last committed message.
  std::uint64_t committed() const { return commits_.sequence(); }
  std::uint64_t uncommitted_bytes() const {
    return commits_.uncommitted_bytes() + replies_.bytes() + writer_.republisher().bytes();
  }

  // Stands for everything that the leader has applied so far, unwritten progress included.
  std::uint64_t commit_mark() const {
    return log_.written_bytes() + (writer_.has_unwritten_progress() ? 1 : 0);
  }
  bool is_committed(std::uint64_t mark) const {
    return mark <= log_.written_bytes() - (log_.is_settled() ? 0 : commits_.uncommitted_bytes());
  }

  void wake_at(Instant at) { scheduler_.wake_at(at); }
  void go_on() { scheduler_.wake_next_step(); }
  void flush_lazy_entries();
  // For a ReadPin.
  std::weak_ptr<ReadPins> read_pins() { return state_.open_read_pins(); }
  // Sends the reply once everything that has happened so far is committed.
  void answer(std::string_view reply, std::string_view text);
  // A reader needs a corrupt message. Returns false while another replica may still supply it.
  bool give_up(std::uint64_t sequence);
  // Continues the requests that wait for the index.
  void run_waiters();
  // Calls `then` with the number of removed messages when the trim has ended, even if this replica
  // follows by then. `then` holds `bytes`. The stream's deletion calls `on_deleted`; without one,
  // it counts as the trim's end.
  void after_trim(const Trim& trim, std::function<void(std::uint64_t)> then, std::uint64_t bytes,
                  std::function<void()> on_deleted = nullptr);
  bool admits_trim_waiters() const { return trim_waiters_.admits(); }
  bool is_running_waiters() const { return is_running_waiters_; }

 private:
  friend class StreamHost;

  void begin_leading();
  void answer_without_waiting(std::string_view reply, std::string_view text);
  bool depends_on_removal(const PublishCommand& publish) const;
  bool has_leader_role() const {
    return role_ == StreamRole::leader || role_ == StreamRole::draining;
  }

  JetStreamContext& context_;
  AccountStreams& streams_;
  const std::uint32_t number_;
  StreamRole role_ = StreamRole::follower;
  bool is_running_waiters_ = false;
  bool is_paused_ = false;
  WallTime led_since_;
  std::uint64_t inherited_sequence_ = 0;
  WallTime overdue_at_;  // 0: no message is overdue
  StreamLog log_;
  StreamScheduler scheduler_{context_, number_};
  ReplicaState state_;
  StreamWriter writer_{context_, account(), log_, state_, scheduler_};
  CommitTracker commits_{context_, log_, state_};
  PendingReplies replies_{context_, account(), log_, scheduler_};
  ObjectGuard objects_{stream(), state_.uploads(), context_.step.memory};
  DamagedMessages damaged_{context_.step, account(), stream(), log_};
  WaitQueue<WaitingStep> waiters_{context_, context_.step.flow->make_gate()};
  WaitQueue<WaitingStep> trim_waiters_{context_, std::nullopt};
};

// Why the stream cannot take a dead letter now, if it cannot.
std::optional<ApiError> check_dead_letter(StreamReplica& target, const MessageView& letter);

}  // namespace rubus
