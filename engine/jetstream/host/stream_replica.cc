#include "engine/jetstream/host/stream_replica.h"

#include <optional>
#include <utility>

#include "engine/jetstream/context/backup_hold.h"
#include "engine/jetstream/host/subject_rewriter.h"

namespace rubus {

StreamReplica::StreamReplica(JetStreamContext& context, AccountStreams& streams,
                             std::uint32_t number, LogId log, StreamConfig config, WallTime created)
    : context_(context),
      streams_(streams),
      number_(number),
      log_(context, log, config.storage),
      state_(context, streams, std::move(config), created, log_) {
  state_.set_on_unpinned([this] { scheduler_.request_end_round(); });
}

bool StreamReplica::depends_on_removal(const PublishCommand& publish) const {
  const StreamConfig& config = stream().config();
  SubjectRewriter rewriter;
  const std::string_view rewritten =
      config.subject_transform.has_value()
          ? rewriter.rewrite(*config.subject_transform, publish.subject, context_.tokens)
          : std::string_view();
  if (rewriter.is_random() && config.max_messages_per_subject > 0 &&
      stream().trims().find(Trim::Kind::purge) != nullptr) {
    return true;  // the subject that is stored later may be a full one
  }
  const MessageView message{
      {}, rewritten.empty() ? publish.subject : rewritten, publish.body, publish.header_size};
  if (config.discard == Discard::new_messages &&
      exceeds_totals(config, stream().messages().messages() + 1,
                     stream().bytes() + stream().size_of(message))) {
    return true;
  }
  const StreamSubject* const subject = config.max_messages_per_subject > 0
                                           ? stream().messages().subjects().find(message.subject)
                                           : nullptr;
  const bool is_subject_full =
      subject != nullptr &&
      std::cmp_greater_equal(subject->messages, config.max_messages_per_subject);
  if (is_subject_full && stream().trims().counts_for_keep(message.subject)) {
    return true;  // the purge would keep an older message in place of the one that this replaces
  }
  if (!has_overdue_messages()) {
    return (config.allow_counters || (is_subject_full && config.discard_new_per_subject)) &&
           stream().trims().find(Trim::Kind::purge) != nullptr;
  }
  const PublishHeaders headers =
      message.header_size == 0 ? PublishHeaders() : read_publish_headers(message.headers());
  return config.allow_counters || config.allow_schedules || config.discard_new_per_subject ||
         !headers.expected_last_subject_sequence.empty() || !headers.batch_id.empty();
}

void StreamReplica::flush_lazy_entries() {
  if (leads()) {
    writer_.flush();
  }
}

void StreamReplica::begin_leading() {
  role_ = StreamRole::leader;
  led_since_ = context_.step.wall;
  inherited_sequence_ = stream().last_sequence();
  replies_.on_leading();
  objects_.on_leading(led_since_);
}

void StreamReplica::answer(std::string_view reply, std::string_view text) {
  if (reply.empty()) {
    return;
  }
  if (replies_.is_full() || (role_ == StreamRole::closed && log_.may_fail_over())) [[unlikely]] {
    answer_without_waiting(reply, text);
    return;
  }
  if (role_ != StreamRole::follower) {
    writer_.flush();
  }
  replies_.add(reply, text);
}

[[gnu::noinline]] void StreamReplica::answer_without_waiting(std::string_view reply,
                                                             std::string_view text) {
  if (replies_.is_full()) {
    context_.drops.add(account().name(), stream().config().name,
                       "too many replies wait for a commit");
  } else {
    context_.post.send(account(), reply, text);  // the metadata has committed the deletion
  }
}

bool StreamReplica::give_up(std::uint64_t sequence) {
  const std::optional<Instant> again_at = damaged_.wait_for(sequence, leads());
  if (again_at.has_value()) {
    wake_at(*again_at);
  }
  return !again_at.has_value();
}

void StreamReplica::after_trim(const Trim& trim, std::function<void(std::uint64_t)> then,
                               std::uint64_t bytes, std::function<void()> on_deleted) {
  if (on_deleted == nullptr) {
    on_deleted = [this, index = log_.last(), outcome = trim.outcome, then] {
      if (!log_.may_fail_over() || log_.durable() >= index) {
        then(outcome->removed);
      }
    };
  }
  const auto step = [outcome = trim.outcome, finish = std::move(then)] {
    if (outcome->is_done) {
      finish(outcome->removed);
    }
    return outcome->is_done;
  };
  trim_waiters_.push({step, bytes, std::move(on_deleted)});
}

void StreamReplica::run_waiters() {
  is_running_waiters_ = true;
  waiters_.run([this] { return leads() && !is_busy(); });
  is_running_waiters_ = false;
}

// A confirmation lets the sender drop its message.
std::optional<ApiError> check_dead_letter(StreamReplica& target, const MessageView& letter) {
  const StreamConfig& config = target.stream().config();
  if (is_held_for_backup(target.account(), config.name)) {
    return api_errors::store_failed.with("a backup or restore is in progress");
  }
  if (config.retention == Retention::interest &&
      !target.state().consumers().wants(letter.subject)) {
    return api_errors::store_failed.with("no consumer of this interest stream would keep it");
  }
  if (config.max_bytes > 0 && std::cmp_greater(target.stream().size_of(letter), config.max_bytes)) {
    return api_errors::store_failed.with("maximum bytes exceeded");
  }
  return std::nullopt;
}

}  // namespace rubus
