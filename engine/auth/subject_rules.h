// SubjectRules: one allow list and one deny list. Every kind of connection is judged by this class.
//
// An entry is a subject pattern, optionally followed by a pattern of queue names. A plain entry
// applies to every subscription, a queue entry only to members of the matching queues. An empty
// allow list allows everything, and any deny entry that applies overrules the allow list.
// An empty `queue` argument stands for a plain subscription or a publish.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace rubus {

// Whether an allow entry that begins with a wildcard covers subjects that begin with '$'.
// In MQTT it does not. A deny entry always does.
enum class DollarSubjects : std::uint8_t { match_wildcards, must_be_named };

class SubjectRules {
 public:
  SubjectRules(const std::vector<std::string>& allow, const std::vector<std::string>& deny,
               DollarSubjects dollar_subjects);

  // Wildcards in the subject of a message are text.
  bool permits_message(std::string_view subject, std::string_view queue) const;
  bool denies_message(std::string_view subject, std::string_view queue) const;
  // The pattern must lie inside an allow entry, and not inside a deny entry. As in nats-server,
  // if queue entries allow the pattern, a queue member needs one of those.
  bool permits_subscription(std::string_view pattern, std::string_view queue) const;
  // Whether the pattern overlaps an allow entry, and does not lie inside a deny entry.
  bool permits_part_of(std::string_view pattern, std::string_view queue) const;
  bool denies_part_of(std::string_view pattern, std::string_view queue) const;

  bool has_queue_entries() const { return has_queue_entries_; }

 private:
  struct Entry {
    std::string subject;
    std::string queue;  // empty: a plain entry

    bool applies_to(std::string_view member_of) const;
  };

  std::vector<Entry> parse(const std::vector<std::string>& list);
  bool denies_all_of(std::string_view pattern, std::string_view queue) const;
  bool can_allow(const Entry& entry, std::string_view subject) const;

  bool has_queue_entries_ = false;
  DollarSubjects dollar_subjects_;
  std::vector<Entry> allow_;
  std::vector<Entry> deny_;
};

}  // namespace rubus
