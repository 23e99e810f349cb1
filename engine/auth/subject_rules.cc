#include "engine/auth/subject_rules.h"

#include <algorithm>

#include "engine/routing/subject.h"

namespace rubus {

namespace {

std::string take_entry_word(std::string_view& text) {
  constexpr std::string_view blanks = " \t\n\v\f\r";
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(blanks)));
  const std::string_view word = text.substr(0, text.find_first_of(blanks));
  text.remove_prefix(word.size());
  return std::string(word);
}

}  // namespace

SubjectRules::SubjectRules(const std::vector<std::string>& allow,
                           const std::vector<std::string>& deny, DollarSubjects dollar_subjects)
    : dollar_subjects_(dollar_subjects), allow_(parse(allow)), deny_(parse(deny)) {}

std::vector<SubjectRules::Entry> SubjectRules::parse(const std::vector<std::string>& list) {
  std::vector<Entry> entries;
  entries.reserve(list.size());
  for (std::string_view text : list) {
    Entry& entry = entries.emplace_back();
    entry.subject = take_entry_word(text);
    entry.queue = take_entry_word(text);
    has_queue_entries_ = has_queue_entries_ || !entry.queue.empty();
  }
  return entries;
}

bool SubjectRules::Entry::applies_to(std::string_view member_of) const {
  return queue.empty() || (!member_of.empty() && subject_matches(queue, member_of));
}

bool SubjectRules::can_allow(const Entry& entry, std::string_view subject) const {
  return dollar_subjects_ == DollarSubjects::match_wildcards || !subject.starts_with('$') ||
         entry.subject.starts_with('$');
}

// A subject with an empty token matches no entry, just as it matches no subscription.
bool SubjectRules::permits_message(std::string_view subject, std::string_view queue) const {
  if (has_empty_token(subject)) {
    return allow_.empty();
  }
  const auto allows = [&](const Entry& entry) {
    return can_allow(entry, subject) && entry.applies_to(queue) &&
           subject_matches(entry.subject, subject);
  };
  return (allow_.empty() || std::ranges::any_of(allow_, allows)) && !denies_message(subject, queue);
}

bool SubjectRules::denies_message(std::string_view subject, std::string_view queue) const {
  return std::ranges::any_of(deny_, [&](const Entry& entry) {
    return entry.applies_to(queue) && subject_matches(entry.subject, subject);
  });
}

bool SubjectRules::permits_subscription(std::string_view pattern, std::string_view queue) const {
  bool by_plain_entry = allow_.empty();
  bool by_queue_entry = false;
  bool needs_queue_entry = false;
  for (const Entry& entry : allow_) {
    if (!can_allow(entry, pattern) || !is_subset(pattern, entry.subject)) {
      continue;
    }
    if (entry.queue.empty()) {
      by_plain_entry = true;
    } else if (!queue.empty()) {
      needs_queue_entry = true;
      by_queue_entry = by_queue_entry || entry.applies_to(queue);
    }
  }
  return (needs_queue_entry ? by_queue_entry : by_plain_entry) && !denies_all_of(pattern, queue);
}

bool SubjectRules::permits_part_of(std::string_view pattern, std::string_view queue) const {
  const auto overlaps = [&](const Entry& entry) {
    return can_allow(entry, pattern) && entry.applies_to(queue) &&
           subjects_overlap(entry.subject, pattern);
  };
  return (allow_.empty() || std::ranges::any_of(allow_, overlaps)) &&
         !denies_all_of(pattern, queue);
}

bool SubjectRules::denies_all_of(std::string_view pattern, std::string_view queue) const {
  return std::ranges::any_of(deny_, [&](const Entry& entry) {
    return entry.applies_to(queue) && is_subset(pattern, entry.subject);
  });
}

bool SubjectRules::denies_part_of(std::string_view pattern, std::string_view queue) const {
  return std::ranges::any_of(deny_, [&](const Entry& entry) {
    return entry.applies_to(queue) && subjects_overlap(entry.subject, pattern);
  });
}

}  // namespace rubus
