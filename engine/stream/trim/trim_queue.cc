#include "engine/stream/trim/trim_queue.h"

#include <algorithm>

#include "engine/base/packed.h"

namespace rubus {

bool is_large_purge(const MessageTable& messages, const PurgeCommand& command) {
  const std::uint64_t below = command.below == 0 ? messages.end() : command.below;
  if (messages.messages() <= atomic_removal_max || below <= messages.first() + atomic_removal_max ||
      command.removes_all_below(messages.end())) {
    return false;
  }
  if (!command.has_filter()) {
    return command.keep < messages.messages() - atomic_removal_max;
  }
  // Each message of a subject may need a page of its own. The history of a key stays below this.
  constexpr std::uint64_t scattered_removal_max = 128;
  if (has_wildcard(command.filter)) {
    constexpr std::uint64_t examined_max = 512;
    std::uint64_t matches = 0;
    const auto add = [&matches](const StreamSubject& subject) {
      matches += subject.messages;
      return matches <= scattered_removal_max;
    };
    // Counting down `keep` visits every message between the matches.
    return command.keep > 0 ||
           messages.subjects().for_each_matching(command.filter, add, examined_max) ==
               examined_max ||
           matches > scattered_removal_max;
  }
  const StreamSubject* const subject = messages.subjects().find(command.filter);
  return subject != nullptr &&
         subject->messages - std::min(subject->messages, command.keep) > scattered_removal_max;
}

const Trim* TrimQueue::find(Trim::Kind kind) const {
  const auto found = std::find_if(trims_.rbegin(), trims_.rend(),
                                  [kind](const Trim& trim) { return trim.kind == kind; });
  return found == trims_.rend() ? nullptr : &*found;
}

bool TrimQueue::empties(const StreamSubject& subject) const {
  return std::ranges::any_of(trims_, [&subject](const Trim& trim) {
    const PurgeCommand& command = trim.command;
    return trim.kind == Trim::Kind::purge && command.keep == 0 && subject.last < command.below &&
           (!command.has_filter() || subject_matches(command.filter, subject.name()));
  });
}

bool TrimQueue::counts_for_keep(std::string_view pattern) const {
  return std::ranges::any_of(trims_, [pattern](const Trim& trim) {
    const PurgeCommand& command = trim.command;
    return command.keep > 0 && (!command.has_filter() || subjects_overlap(command.filter, pattern));
  });
}

const Trim* TrimQueue::find_purge_of_last(const SubjectTable& subjects,
                                          std::span<const std::string> patterns,
                                          bool is_bounded) const {
  const auto may_change = [&](const PurgeCommand& command) {
    if (!command.has_filter()) {
      return true;
    }
    if (!is_bounded && !has_wildcard(command.filter)) {
      const StreamSubject* const subject = subjects.find(command.filter);
      if (subject == nullptr || command.keep > 0 || subject->last >= command.below) {
        return false;
      }
    }
    return patterns.empty() || std::ranges::any_of(patterns, [&](const std::string& pattern) {
             return subjects_overlap(pattern, command.filter);
           });
  };
  const auto found = std::find_if(trims_.rbegin(), trims_.rend(), [&](const Trim& trim) {
    return trim.kind == Trim::Kind::purge && may_change(trim.command);
  });
  return found == trims_.rend() ? nullptr : &*found;
}

void TrimQueue::pop() {
  trims_.front().outcome->is_done = true;
  trims_.erase(trims_.begin());
}

void TrimQueue::clear() {
  defers_next_ = false;
  while (!empty()) {
    pop();
  }
}

std::string TrimQueue::encode() const {
  std::string bytes;
  if (empty() && !defers_next_) {
    return bytes;
  }
  PackWriter writer(bytes);
  writer.truth(defers_next_);
  writer.number(trims_.size());
  for (const Trim& trim : trims_) {
    writer.byte(static_cast<std::uint8_t>(trim.kind));
    writer.number(trim.command.below);
    writer.number(trim.command.keep);
    writer.text(trim.command.filter);
  }
  return bytes;
}

bool TrimQueue::decode(std::string_view bytes) {
  PackReader reader(bytes);
  defers_next_ = reader.truth();
  for (std::uint64_t left = reader.count(); left > 0 && !reader.failed(); --left) {
    Trim& trim = trims_.emplace_back();
    trim.kind = Trim::Kind{reader.byte()};
    trim.command.below = reader.number();
    trim.command.keep = reader.number();
    trim.command.filter = reader.text();
    if (trim.kind > Trim::Kind::unneeded) {
      return false;
    }
  }
  return reader.is_done();
}

}  // namespace rubus
