#include "engine/consumer/unread_messages.h"

#include <algorithm>

#include "engine/base/ensure.h"

namespace rubus {

namespace {

MessageFilter filter_for(const ConsumerConfig& config, const MessageTable& messages) {
  std::vector<std::string> patterns = config.filter_subjects;
  patterns.push_back(config.filter_subject);
  return {messages, std::move(patterns)};
}

}  // namespace

UnreadMessages::UnreadMessages(const ConsumerConfig& config, const MessageTable& messages)
    : filter_(filter_for(config, messages)) {}

void UnreadMessages::keep_first_values(bool keeps) {
  is_keeping_ = keeps;
  replaced_.clear();
}

bool UnreadMessages::keep_if_first_value(std::uint64_t sequence) {
  const bool is_kept = is_keeping_ && first_round_.contains(sequence);
  if (is_kept) {
    replaced_.add(sequence, sequence);
  }
  return is_kept;
}

void UnreadMessages::start_by_policy(const ConsumerConfig& config) {
  std::uint64_t last = 0;
  switch (config.deliver_policy) {
    case DeliverPolicy::all:
      return start_at(messages().first());
    case DeliverPolicy::new_messages:
      return start_at(messages().end());
    case DeliverPolicy::by_start_sequence:
      return start_at(std::clamp(config.start_sequence, messages().first(), messages().end()));
    case DeliverPolicy::by_start_time:
      return start_at(config.start_time.has_value()
                          ? messages().first_since(*config.start_time).value_or(0)
                          : messages().first());
    case DeliverPolicy::last:
      filter_.for_each_subject(
          [&](const StreamSubject& each) { last = std::max(last, each.last); });
      return start_at(last == 0 ? messages().end() : last);
    case DeliverPolicy::last_per_subject:
      return select_last_per_subject();
  }
}

void UnreadMessages::start_at(std::uint64_t next, std::span<const std::uint64_t> first_round) {
  keep_first_values(false);
  first_round_ = InitialSequences(first_round);
  cursor_ = {};
  next_ = gapless_from_ = next;
  left_ = first_round_.size() + count_.begin(filter_, next_);
}

void UnreadMessages::select_last_per_subject() {
  const std::vector<std::uint64_t> last = filter_.last_per_subject();
  start_at(std::max(next_, messages().end()), {std::ranges::lower_bound(last, next_), last.end()});
}

void UnreadMessages::set_filter(const ConsumerConfig& config) {
  keep_first_values(false);
  filter_ = filter_for(config, messages());
  gapless_from_ = next_;
  cursor_ = {};
  left_ = count_.begin(filter_, next_);
  first_round_.for_each([&](std::uint64_t each) { left_ += messages().has(each) ? 1 : 0; });
}

void UnreadMessages::reconcile() {
  std::vector<std::uint64_t> initial;
  first_round_.for_each([&](std::uint64_t each) { initial.push_back(each); });
  std::erase_if(initial, [this](std::uint64_t each) { return !messages().has(each); });
  first_round_ = InitialSequences(initial);
  left_ = first_round_.size() + count_.begin(filter_, next_);
}

bool UnreadMessages::on_stored(std::uint64_t sequence, const StreamSubject& subject) {
  if (sequence < next_ || !filter_.matches(subject.number)) {
    return false;
  }
  if (++left_ == 1 && !is_counting()) {
    cursor_.skip_to(sequence);
  }
  return true;
}

bool UnreadMessages::on_removed(const Stream::Removed& removed) {
  if (count_.has_surplus(removed.sequence) && filter_.matches(removed.subject)) {
    --left_;
  }
  const bool was_left = removed.sequence >= next_
                            ? !count_.lacks(removed.sequence) && filter_.matches(removed.subject)
                            : first_round_.contains(removed.sequence);
  if (was_left) {
    ensure(left_ > 0, "a message that leaves unread was counted");
    if (--left_ == 0 && !first_round_.empty()) {
      first_round_ = {};
    }
  }
  return was_left;
}

void UnreadMessages::on_emptied(std::uint64_t next) {
  keep_first_values(false);
  first_round_ = {};
  cursor_ = {};
  left_ = 0;
  count_ = {};
  next_ = std::max(next, next_);
}

NextChoice UnreadMessages::find_next(std::uint64_t last) {
  while (left_ > 0 && !first_round_.empty() && !messages().has(first_round_.front())) {
    first_round_.pop_front();
  }
  if (!replaced_.empty() && (left_ == 0 || replaced_.next_present(0) < first())) {
    return {NextMessage{replaced_.next_present(0), 1}};
  }
  if (left_ == 0) {
    return {};
  }
  const std::optional<std::uint64_t> found =
      first_round_.empty() ? cursor_.next(filter_, next_) : first_round_.front();
  return {found && *found <= last ? std::optional(NextMessage{*found, 1}) : std::nullopt, !found};
}

void UnreadMessages::advance_past(std::uint64_t sequence) {
  if (!count_.lacks(sequence)) {
    ensure(left_ > 0, "a message that is handed out was counted");
    --left_;
  }
  count_.pass(sequence);
  forget_replaced(sequence);  // a leader that has restarted does not know them
  while (!first_round_.empty() && first_round_.front() < sequence) {
    first_round_.pop_front();  // gone meanwhile
  }
  if (first_round_.empty()) {
    next_ = sequence + 1;
  } else if (left_ == 0) {
    first_round_ = {};  // the rest is gone
  } else {
    first_round_.pop_front();
  }
}

bool UnreadMessages::pass_over(std::uint64_t sequence) {
  for (std::uint64_t at = messages().next(next_); at < sequence; at = messages().next(at + 1)) {
    if (!messages().load(at, Prefetch::later)) {
      return false;
    }
    left_ -= left_ > 0 && filter_.matches(messages().at(at).subject) ? 1 : 0;
    next_ = at + 1;
  }
  return true;
}

void UnreadMessages::write_position(PackWriter& writer) const {
  writer.number(next_);
  writer.number(left_);
  writer.number(first_round_.size());
  first_round_.for_each([&writer](std::uint64_t each) { writer.number(each); });
}

void UnreadMessages::write_count(PackWriter& writer, bool is_followed) const {
  writer.number(gapless_from_);  // releases before feature level 3 ignore it
  if (is_counting() || is_followed) {
    count_.write(writer);  // from feature level 4 on
  }
}

void UnreadMessages::read_position(PackReader& reader) {
  cursor_ = {};
  next_ = reader.number();
  left_ = reader.number();
  std::vector<std::uint64_t> initial(reader.count());
  std::ranges::generate(initial, [&reader] { return reader.number(); });
  first_round_ = InitialSequences(initial);
}

void UnreadMessages::read_count(PackReader& reader) {
  gapless_from_ = reader.is_done() ? next_ : reader.number();
  count_ = {};
  if (!reader.is_done()) {
    count_.read(reader);
  }
}

}  // namespace rubus
