#include "engine/jetstream/api/message_search.h"

#include <algorithm>
#include <span>

#include "engine/routing/pattern_set.h"
#include "engine/stream/subject_filter.h"

namespace rubus {

namespace {

bool is_all(std::string_view pattern) { return pattern.empty() || pattern == ">"; }

// Calls visit(subject) for those that one of the patterns matches, until it returns false. A
// literal one is looked up: any number of others may begin with the same text. Those with wildcards
// are held against each subject at once. False: that would have kept everybody else waiting.
template <class Visit>
bool for_each_wanted(const SubjectTable& subjects, std::span<const std::string> patterns,
                     const Visit& visit) {
  constexpr std::uint64_t looked_at_max = 10'000'000;
  PatternSet wide;
  std::size_t count = 0;
  std::string_view only;
  for (const std::string& pattern : patterns) {
    if (has_wildcard(pattern)) {
      count += wide.add(pattern) ? 1 : 0;
      only = pattern;
    } else if (const StreamSubject* const subject = subjects.find(pattern);
               subject != nullptr && !visit(*subject)) {
      return true;
    }
  }
  bool is_done = true;
  if (count > 0) {
    subjects.for_each_matching(count == 1 ? only : ">", [&](const StreamSubject& subject) {
      is_done = wide.looked_at() <= looked_at_max;
      return is_done && ((count > 1 && !wide.matches(subject.name())) || visit(subject));
    });
  }
  return is_done;
}

}  // namespace

std::uint64_t search_work(const Stream& stream, const MessageGetRequest& request) {
  const MessageTable& messages = stream.messages();
  const std::uint64_t subjects = messages.subjects().size();
  std::uint64_t work = has_wildcard(request.last_by_subject) ? subjects : 0;
  if (has_wildcard(request.next_by_subject) && !is_all(request.next_by_subject)) {
    work += subjects + messages.messages();
  }
  const std::vector<std::string>& patterns = request.multi_last;
  work += patterns.size();
  work += std::any_of(patterns.begin(), patterns.end(), has_wildcard) ? subjects : 0;
  return work;
}

std::uint64_t next_matching(const Stream& stream, std::string_view pattern,
                            std::uint64_t sequence) {
  const MessageTable& messages = stream.messages();
  if (is_all(pattern)) {
    return messages.next(sequence);
  }
  if (!has_wildcard(pattern)) {
    const StreamSubject* const subject = messages.subjects().find(pattern);
    return subject == nullptr ? messages.end() : messages.next_of(*subject, sequence);
  }
  constexpr std::uint64_t short_scan = 1024;
  const MessageFilter filter(messages, {std::string(pattern)});
  if (filter.scan(sequence, short_scan)) {
    return sequence;
  }
  if (const auto found = filter.collect(sequence, 1)) {
    return found->empty() ? messages.end() : found->front();
  }
  filter.scan(sequence, messages.messages() + 1);
  return sequence;
}

std::uint64_t count_matching(const Stream& stream, std::string_view pattern,
                             std::uint64_t sequence) {
  return MessageFilter(stream.messages(), {std::string(pattern)}).count_from(sequence);
}

std::uint64_t find_message(const Stream& stream, const MessageGetRequest& request) {
  const MessageTable& messages = stream.messages();
  if (!request.last_by_subject.empty() && !has_wildcard(request.last_by_subject)) {
    const StreamSubject* const subject = messages.subjects().find(request.last_by_subject);
    return subject == nullptr ? 0 : subject->last;
  }
  if (!request.last_by_subject.empty()) {
    std::uint64_t last = 0;
    for_each_wanted(messages.subjects(), {&request.last_by_subject, 1},
                    [&last](const StreamSubject& subject) {
                      last = std::max(last, subject.last);
                      return true;
                    });
    return last;
  }
  const bool is_exact = !request.start_time.has_value() && request.next_by_subject.empty();
  if (is_exact) {
    return messages.has(request.sequence) ? request.sequence : 0;
  }
  const std::uint64_t from =
      request.start_time.has_value() ? messages.first_since(*request.start_time) : request.sequence;
  const std::uint64_t found = next_matching(stream, request.next_by_subject, from);
  return found < messages.end() ? found : 0;
}

std::vector<std::uint64_t> last_of_each(const Stream& stream, const MessageGetRequest& request,
                                        std::size_t count_max) {
  const MessageTable& messages = stream.messages();
  std::uint64_t up_to = request.up_to_sequence == 0 ? messages.end() - 1 : request.up_to_sequence;
  if (request.up_to_time.has_value()) {
    up_to = messages.last_before(*request.up_to_time);
  }
  std::vector<std::uint64_t> sequences;
  const auto take = [&](const StreamSubject& subject) {
    if (subject.not_before <= up_to) {
      std::uint64_t last =
          subject.last <= up_to ? subject.last : messages.previous_of(subject, up_to + 1);
      // After a clock correction an earlier message may have a later timestamp.
      while (last != 0 && request.up_to_time.has_value() &&
             messages.at(last).time >= *request.up_to_time) {
        last = messages.previous_of(subject, last);
      }
      if (last != 0 && last >= request.sequence) {
        sequences.push_back(last);
      }
    }
    return sequences.size() <= count_max;
  };
  if (!for_each_wanted(messages.subjects(), request.multi_last, take)) {
    sequences.resize(count_max + 1);
    return sequences;
  }
  std::sort(sequences.begin(), sequences.end());
  sequences.erase(std::unique(sequences.begin(), sequences.end()), sequences.end());
  return sequences;
}

}  // namespace rubus
