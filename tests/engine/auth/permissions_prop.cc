// Laws: permissions agree with a model that expands every pattern into the subjects it matches.
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <algorithm>
#include <map>
#include <regex>
#include <set>

#include "engine/auth/permissions.h"

namespace rubus::test {
namespace {

using Names = std::set<std::string>;

// One token longer than any pattern, and with a token that no pattern names.
const Names& all_subjects() {
  static const Names subjects = [] {
    Names made;
    for (const std::string first : {"a", "$s", "z"}) {
      made.insert(first);
      for (const char* second : {".a", ".$s", ".z"}) {
        made.insert({first + second, first + second + ".z"});
      }
    }
    return made;
  }();
  return subjects;
}

const std::vector<std::string> model_patterns = {"a",   "$s",  "*",    ">",    "a.a", "a.*",
                                                 "a.>", "*.a", "*.$s", "$s.>", "*.*", "*.>"};
const std::vector<std::string> model_queues = {"", "q", "v.1", "v.2"};
const std::map<std::string, Names> queues_of_entry = {{"", {"", "q", "v.1", "v.2"}},
                                                      {"q", {"q"}},
                                                      {"v.1", {"v.1"}},
                                                      {"v.*", {"v.1", "v.2"}},
                                                      {">", {"q", "v.1", "v.2"}}};

const Names& subjects_of(const std::string& pattern) {
  static std::map<std::string, Names> known;
  if (!known.contains(pattern)) {
    std::string expression = std::regex_replace(pattern, std::regex("[.$]"), "[$&]");
    expression = std::regex_replace(expression, std::regex("[*]"), "[^.]+");
    const std::regex matcher(std::regex_replace(expression, std::regex(">"), ".+"));
    std::ranges::copy_if(all_subjects(), std::inserter(known[pattern], known[pattern].end()),
                         [&](const std::string& each) { return std::regex_match(each, matcher); });
  }
  return known[pattern];
}

using ModelEntry = std::pair<std::string, std::string>;  // subject and queue
using ModelList = std::vector<ModelEntry>;

struct PermissionModel {
  ModelList allow;
  ModelList deny;
  bool is_mqtt = false;

  static ModelList covering(ModelList list, const std::string& pattern) {
    std::erase_if(list, [&](const ModelEntry& entry) {
      return !std::ranges::includes(subjects_of(entry.first), subjects_of(pattern));
    });
    return list;
  }
  static bool has_queue(const ModelList& list, const std::string& queue) {
    return std::ranges::any_of(list, [&](const ModelEntry& entry) {
      return queues_of_entry.at(entry.second).contains(queue);
    });
  }
  ModelList allowing(const std::string& pattern) const {
    ModelList list = covering(allow, pattern);
    std::erase_if(list, [&](const ModelEntry& entry) {
      return is_mqtt && pattern[0] == '$' && (entry.first[0] == '*' || entry.first[0] == '>');
    });
    return list;
  }
  bool receives(const std::string& subject, const std::string& queue) const {
    return (allow.empty() || has_queue(allowing(subject), queue)) &&
           !has_queue(covering(deny, subject), queue);
  }
  bool subscribes(const std::string& pattern, const std::string& queue) const {
    ModelList queue_entries = allowing(pattern);
    std::erase_if(queue_entries, [](const ModelEntry& entry) { return entry.second.empty(); });
    return receives(pattern, queue) &&
           (queue.empty() || queue_entries.empty() || has_queue(queue_entries, queue));
  }
};

std::vector<std::string> entries_as_text(const ModelList& list) {
  std::vector<std::string> texts;
  for (const auto& [subject, queue] : list) {
    texts.push_back(queue.empty() ? subject : std::string(subject).append(" ").append(queue));
  }
  return texts;
}

ModelList draw_entries() {
  return *rc::gen::resize(4, rc::gen::container<ModelList>(rc::gen::pair(
                                 rc::gen::elementOf(model_patterns),
                                 rc::gen::element<std::string>("", "", "q", "v.1", "v.*", ">"))));
}

RC_GTEST_PROP(PermissionLaws, clients_receive_what_the_model_permits, (bool is_mqtt)) {
  const PermissionModel model{draw_entries(), draw_entries(), is_mqtt};
  const PermissionSet client(
      {{}, {}, entries_as_text(model.allow), entries_as_text(model.deny), {}},
      is_mqtt ? DollarSubjects::must_be_named : DollarSubjects::match_wildcards);
  const std::string pattern = *rc::gen::elementOf(model_patterns);
  const std::string queue = *rc::gen::elementOf(model_queues);
  const bool is_accepted = client.may_subscribe(pattern, queue);
  RC_ASSERT(is_accepted == model.subscribes(pattern, queue));
  for (const std::string& subject : subjects_of(pattern)) {
    // An MQTT filter may be wider than the permissions, so queue entries apply to each message.
    const bool is_permitted = is_mqtt && !queue.empty() ? model.subscribes(subject, queue)
                                                        : model.receives(subject, queue);
    RC_ASSERT(client.may_receive(subject, queue) == is_permitted);
    // An MQTT filter that begins with a wildcard matches no such subject.
    const bool matches = !is_mqtt || subject[0] != '$' || pattern[0] == '$';
    const bool is_filtered =
        client.needs_filter(pattern, queue) && client.is_delivery_denied(subject, queue);
    RC_ASSERT((!is_accepted || !matches || is_filtered != is_permitted));
  }
}

RC_GTEST_PROP(PermissionLaws, publishers_and_links_follow_the_same_model, (bool is_mqtt)) {
  const PermissionModel model{draw_entries(), draw_entries(), is_mqtt};
  PermissionSet link({entries_as_text(model.allow), entries_as_text(model.deny), {}, {}, {}},
                     is_mqtt ? DollarSubjects::must_be_named : DollarSubjects::match_wildcards);
  const std::string subject = *rc::gen::elementOf(all_subjects());
  for (const std::string& queue : model_queues) {
    RC_ASSERT(link.may_publish(subject) == model.receives(subject, ""));
    RC_ASSERT(link.may_forward(subject, queue) == model.receives(subject, queue));
    RC_ASSERT(link.accepts_interest(subject, queue) == model.subscribes(subject, queue));
  }
}

}  // namespace
}  // namespace rubus::test
