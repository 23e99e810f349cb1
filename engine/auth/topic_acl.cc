#include "engine/auth/topic_acl.h"

#include <algorithm>

#include "engine/routing/mqtt_topic.h"
#include "engine/routing/subject.h"

namespace rubus {

namespace {

bool acl_entry_matches(std::string_view pattern, std::string_view subject) {
  return (!subject.starts_with('$') || pattern.starts_with('$')) &&
         (subject_matches(pattern, subject) ||
          subject_matches(mqtt::parent_subject(pattern), subject));
}

// As in Mosquitto, the only topic under $SYS that a client may write is the state of a bridge.
bool is_closed_to_mqtt_users(std::string_view subject, AclAccess wanted) {
  if (subject.starts_with("$SYS.")) {
    return wanted == AclAccess::write ? !subject_matches("$SYS.broker.connection.*.state", subject)
                                      : !subject.starts_with("$SYS.broker.");
  }
  return subject.starts_with("$JS.") || subject.starts_with("$KV.") || subject.starts_with("$O.");
}

bool is_inbox(std::string_view name, char separator) {
  const std::string_view first = name.substr(0, name.find(separator));
  return first == "_INBOX" || first == "_R_";
}

// Stops once the result is too long for a topic.
std::string expand_acl_pattern(std::string_view pattern, const AclClient& client) {
  std::string filter;
  while (!pattern.empty() && filter.size() <= mqtt::string_bytes_max) {
    if (pattern.starts_with("%u") || pattern.starts_with("%c")) {
      filter.append(pattern[1] == 'u' ? client.user : client.client_id.value_or(""));
      pattern.remove_prefix(2);
    } else {
      filter.push_back(pattern.front());
      pattern.remove_prefix(1);
    }
  }
  return filter;
}

}  // namespace

TopicAcl::TopicAcl(const MosquittoAccess& access, const AclClient& client)
    : allows_all_(!access.has_acl_file), is_mqtt_only_(client.is_mqtt_only) {
  const auto user_of = [](const AclRule& rule) { return std::string_view(rule.user); };
  for (auto at = std::ranges::lower_bound(access.rules, client.user, {}, user_of);
       at != access.rules.end() && at->user == client.user; ++at) {
    add(at->filter, *at, false);
  }
  add_patterns(access.patterns, client);
}

void TopicAcl::add_patterns(const std::vector<AclRule>& patterns, const AclClient& client) {
  for (const std::string_view name : {client.user, client.client_id.value_or("")}) {
    if (name.find_first_of("+#") != std::string_view::npos) {
      return;  // it would widen the pattern
    }
  }
  for (const AclRule& rule : patterns) {
    const bool has_user = rule.filter.find("%u") != std::string::npos;
    const bool has_client_id = rule.filter.find("%c") != std::string::npos;
    if ((!has_user || !client.user.empty()) && (!has_client_id || client.client_id.has_value())) {
      add(expand_acl_pattern(rule.filter, client), rule, has_client_id);
    }
  }
}

// Rules apply to the topics of messages, so one for "$share/..." matches nothing.
void TopicAcl::add(std::string_view filter, const AclRule& rule, bool has_client_id) {
  std::optional<mqtt::ParsedFilter> parsed = mqtt::parse_filter(filter);
  if (parsed.has_value() && parsed->group.empty()) {
    entries_.push_back(
        {std::move(parsed->subject), rule.access, has_client_id, is_inbox(rule.filter, '/')});
  }
}

bool TopicAcl::grants(std::string_view subject, AclAccess wanted, bool uses_client_id) const {
  if (is_mqtt_only_ && is_closed_to_mqtt_users(subject, wanted)) {
    return false;
  }
  // Responses can carry the messages of any topic.
  const bool reads_inbox = wanted == AclAccess::read && is_inbox(subject, '.');
  for (const Entry& entry : entries_) {
    const bool is_granting = (entry.access == wanted || entry.access == AclAccess::readwrite) &&
                             (!reads_inbox || entry.names_inbox);
    const bool decides = entry.access == AclAccess::deny || is_granting;
    if (decides && (uses_client_id || !entry.has_client_id) &&
        acl_entry_matches(entry.subject, subject)) {
      return entry.access != AclAccess::deny;
    }
  }
  return allows_all_;
}

bool TopicAcl::may_read(std::string_view subject) const {
  return grants(subject, AclAccess::read, true);
}

bool TopicAcl::may_write(std::string_view subject) const {
  return grants(subject, AclAccess::write, true);
}

bool TopicAcl::may_user_write(std::string_view subject) const {
  return grants(subject, AclAccess::write, false);
}

std::uint64_t TopicAcl::memory_bytes() const {
  std::uint64_t bytes = 512 + entries_.capacity() * sizeof(Entry);
  for (const Entry& entry : entries_) {
    bytes += entry.subject.size();
  }
  return bytes;
}

}  // namespace rubus
