#include "io/apply/plan.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <set>

#include "io/apply/config_change.h"
#include "io/apply/data_loss.h"
#include "io/apply/field_values.h"
#include "io/apply/server_rules.h"
#include "io/client/json_view.h"

namespace rubus::io {

namespace {

using ConsumerConfigs = std::map<std::string, boost::json::object>;

bool is_unfinished(const boost::json::object& stream) {
  return object_of(stream, "metadata").contains(unfinished_key);
}

void mark_unfinished(boost::json::object& stream) {
  stream = overlaid(std::move(stream), {{"metadata", {{unfinished_key, "retention"}}}});
}

// The first of the stream's consumer_limits that the consumer exceeds; empty if none.
std::string_view exceeded_limit(const boost::json::object& consumer,
                                const boost::json::object& stream) {
  for (const std::string_view field : {"inactive_threshold", "max_ack_pending"}) {
    const std::uint64_t limit = number_of(object_of(stream, "consumer_limits"), field);
    if (limit > 0 && number_of(consumer, field) > limit) {
      return field;
    }
  }
  return {};
}

bool gains_item(const ConfigChange& change, std::string_view list) {
  const auto items = [&](const boost::json::object& config) {
    const boost::json::value value =
        canonical_value(*find_field(change.fields, list), config.if_contains(list));
    return value.is_array() ? value.get_array() : boost::json::array();
  };
  const boost::json::array before = items(change.before);
  return std::ranges::any_of(items(change.after), [&before](const boost::json::value& each) {
    return std::ranges::count(before, each) == 0;
  });
}

// On a work queue, narrower filters free subjects for wider ones and for new consumers. On an
// interest stream, those keep the messages that the narrower ones give up.
std::multimap<int, const Declaration*> order_consumers(const ConfigChange& stream,
                                                       const ConsumerConfigs& existing) {
  std::multimap<int, const Declaration*> ordered;
  for (const Declaration& entry : stream.entry.consumers) {
    int gain = 2;
    if (const auto found = existing.find(entry.name); found != existing.end()) {
      const boost::json::object after = overlaid(found->second, entry.config);
      gain = (covers_filters(after, found->second) ? 1 : 0) -
             (covers_filters(found->second, after) ? 1 : 0);
    }
    ordered.emplace(string_of(stream.after, "retention") == "workqueue" ? gain : -gain, &entry);
  }
  return ordered;
}

class ChangePlanner {
 public:
  ChangePlanner(AccountSession& session, const std::vector<Declaration>& streams)
      : session_(session), streams_(streams) {
    for (const Declaration& stream : streams) {
      changes_.emplace(stream.name, ConfigChange{stream, stream_fields(), {}, {}});
    }
    existing_ = session.survey([this](const std::string& name) { return changes_.contains(name); });
    for (auto& [name, change] : changes_) {
      const ExistingStream* const stream = find_existing(name);
      change.before = stream == nullptr ? boost::json::object() : stream->config;
      change.after =
          overlaid(stream == nullptr ? change.entry.defaults : change.before, change.entry.config);
    }
  }

  // Updates free subjects and storage for other streams. Consumers follow their dead-letter
  // streams, and precede the updates that depend on them.
  ApplyPlan plan() {
    for (const Declaration& stream : streams_) {
      complete_stream(changes_.at(stream.name));
    }
    for (const bool frees_storage : {true, false}) {
      for (const Declaration& stream : streams_) {
        const ConfigChange& change = changes_.at(stream.name);
        if (!change.before.empty() && (change.lowered("max_bytes") > 0) == frees_storage) {
          update_stream(change);
        }
      }
    }
    for (const Declaration& stream : streams_) {
      create_stream(changes_.at(stream.name));
    }
    for (const Declaration& stream : streams_) {
      plan_consumers(changes_.at(stream.name));
    }
    std::ranges::move(last_updates_, std::back_inserter(plan_.requests));
    for (const auto& each : existing_) {
      if (!changes_.contains(each.first)) {
        plan_.undeclared.push_back("stream " + each.first);
      }
    }
    return std::move(plan_);
  }

 private:
  // Reads an undeclared stream when it is first needed.
  const ExistingStream* find_existing(const std::string& name) {
    const auto found = existing_.find(name);
    if (found == existing_.end()) {
      return nullptr;
    }
    if (found->second.config.empty()) {
      found->second = session_.read_stream(name);
    }
    return &found->second;
  }

  void refuse(const ConfigChange& change, const std::string& why) {
    plan_.refusals.push_back(change.entry.label + ": " + why);
  }
  void refuse(const ConfigChange& change, std::string_view field, const std::string& why) {
    refuse(change, change.text(field) + " " + why);
  }

  void refuse_fixed_fields(const ConfigChange& change) {
    for (const ConfigField& field : change.fields) {
      const bool is_fixed = field.is(ConfigField::fixed) ||
                            (field.is(ConfigField::one_way) && truth_of(change.before, field.name));
      if (is_fixed && change.differs(field.name)) {
        refuse(change, field.name, "is not possible without deleting it");
      }
    }
  }

  // Returns a line for each loss.
  std::string guard(const ConfigChange& change, const DataLosses& losses) {
    std::string notes;
    for (const DataLoss& loss : losses) {
      if (!change.entry.allows_data_loss) {
        refuse(change, loss.field,
               loss.text + "; set allow_data_loss: true on this entry to allow it");
      }
      notes += "  (" + change.declared_name(loss.field) + " " + loss.text + ")\n";
    }
    return notes;
  }

  std::string guard_origins(const ConfigChange& change) {
    return guard(change, origin_losses(change, [this](const std::string& name) {
                   return find_existing(name);
                 }));
  }

  void list_undeclared_values(const ConfigChange& change, const Prediction& created) {
    if (const std::string values = change.undeclared(created.config); !values.empty()) {
      plan_.undeclared.push_back(change.entry.label + ": " + values);
    }
  }

  // Takes over the values that the server would set, so that they are guarded and printed, and a
  // second run finds no difference. Defaults that depend on the server's limits stay open.
  void adopt(ConfigChange& change, const Prediction& prediction) {
    if (!prediction.problem.empty()) {
      refuse(change, prediction.problem);
      return;
    }
    for (const ConfigField& field : change.fields) {
      const boost::json::value* const value = prediction.config.if_contains(field.name);
      const boost::json::value predicted = canonical_value(field, value);
      if (field.type == FieldType::metadata ||
          predicted == canonical_value(field, change.after.if_contains(field.name))) {
        continue;
      }
      const bool is_declared = change.entry.config.contains(field.name);
      if (is_declared && field.type != FieldType::object && !field.is(ConfigField::list)) {
        refuse(change, "with its other fields, servers set " + change.declared_name(field.name) +
                           ": " + value_text(field, predicted) + "; remove the declared value");
      } else if (value != nullptr && !field.is(ConfigField::defaulted) &&
                 (is_declared || field.type != FieldType::object)) {
        change.after[field.name] = *value;
      }
    }
  }

  // Servers set these fields of a sealed stream, whatever the request says.
  void impose_seal(ConfigChange& change) {
    const boost::json::object imposed{{"max_age", 0},
                                      {"discard", "new"},
                                      {"deny_delete", true},
                                      {"deny_purge", true},
                                      {"allow_rollup_hdrs", false}};
    for (const auto& each : imposed) {
      const boost::json::value* const declared = change.entry.config.if_contains(each.key());
      if (declared != nullptr && *declared != each.value()) {
        refuse(change, "a sealed stream has " + change.declared_name(each.key()) + ": " +
                           serialize(each.value()) + "; remove the declared value");
      }
      change.after[each.key()] = each.value();
    }
  }

  // A mirror takes mirror_direct from its origin.
  void follow_origin(const ConfigChange& change, Prediction& prediction) {
    const boost::json::object& mirror = object_of(change.after, "mirror");
    if (mirror.empty() || mirror.contains("external")) {
      return;
    }
    const std::string name(string_of(mirror, "name"));
    if (const auto declared = changes_.find(name); declared != changes_.end()) {
      prediction.config["mirror_direct"] = truth_of(declared->second.after, "allow_direct");
    } else if (const ExistingStream* const origin = find_existing(name)) {
      prediction.config["mirror_direct"] = truth_of(origin->config, "allow_direct");
    }
  }

  void complete_stream(ConfigChange& change) {
    const Declaration& entry = change.entry;
    if (entry.config.empty()) {
      if (change.before.empty()) {
        plan_.refusals.push_back(entry.label + " has declared consumers, but does not exist");
      }
      return;
    }
    change.after.at("metadata").as_object().erase(unfinished_key);
    const bool is_sealed = truth_of(change.after, "sealed");
    if (is_sealed) {
      impose_seal(change);
    }
    if (const std::uint64_t age = number_of(change.after, "max_age");
        age > 0 && age < number_of(change.after, "duplicate_window") &&
        !entry.config.contains("duplicate_window")) {
      change.after["duplicate_window"] = static_cast<std::int64_t>(age);
    }
    if (!change.lines().empty()) {
      Prediction prediction = predict_stream(change.after);
      follow_origin(change, prediction);
      if (!is_sealed || !prediction.problem.empty()) {
        adopt(change, prediction);
      }
    }
    if (!change.before.empty()) {
      list_undeclared_values(change, predict_stream(overlaid(entry.defaults, entry.config)));
    }
  }

  // Plans first the updates of the streams that give up the new subjects.
  void claim_subjects(const ConfigChange& change) {
    const boost::json::value* const subjects = change.after.if_contains("subjects");
    if (subjects == nullptr || !subjects->is_array() || !change.differs("subjects")) {
      return;
    }
    std::set<std::string> owners;
    for (const boost::json::value& subject : subjects->get_array()) {
      owners.merge(session_.stream_names({{"subject", subject}}));
    }
    owners.erase(change.entry.name);
    for (const std::string& owner : owners) {
      const auto other = changes_.find(owner);
      if (other == changes_.end() || have_common_subjects(change.after, other->second.after)) {
        refuse(change, "subjects", "overlaps with stream " + owner);
        continue;
      }
      update_stream(other->second);
      if (!updated_.contains(owner)) {
        refuse(change, "subjects", "swaps subjects with stream " + owner + "; remove them first");
      }
    }
  }

  // An interest stream acknowledges and drops what arrives before its consumer.
  void plan_consumers_before_input(const ConfigChange& change) {
    const std::string_view input = gains_item(change, "subjects") ? "subjects" : "sources";
    if (string_of(change.before, "retention") != "interest" || change.differs("retention") ||
        !gains_item(change, input)) {
      return;
    }
    const std::size_t earlier = plan_.requests.size();
    plan_consumers(change);
    const bool needs_replicas =
        std::ranges::any_of(change.entry.consumers, [&](const Declaration& each) {
          return number_of(each.config, "num_replicas") > 0 &&
                 number_of(each.config, "num_replicas") != number_of(change.before, "num_replicas");
        });
    for (const std::string_view field : {"consumer_limits", "max_consumers", "num_replicas"}) {
      if (plan_.requests.size() > earlier && change.differs(field) &&
          (needs_replicas || field != "num_replicas")) {
        refuse(change, input,
               "needs its consumers first; change " + std::string(field) + " in an earlier run");
      }
    }
  }

  void update_stream(const ConfigChange& change) {
    const Declaration& entry = change.entry;
    if (change.before.empty() || !visited_.insert(entry.name).second || change.lines().empty()) {
      return;
    }
    plan_consumers_before_input(change);
    claim_subjects(change);
    updated_.insert(entry.name);
    // A mirror takes mirror_direct from its origin as that is at the time of the request.
    const std::string origin(string_of(object_of(change.after, "mirror"), "name"));
    if (const auto declared = changes_.find(origin); declared != changes_.end()) {
      update_stream(declared->second);
    }
    refuse_fixed_fields(change);
    if (change.differs("retention") && (string_of(change.before, "retention") == "workqueue" ||
                                        string_of(change.after, "retention") == "workqueue")) {
      refuse(change, "retention", "is not possible without deleting it");
    }
    for (const std::string_view field : {"num_replicas", "retention"}) {
      if (change.differs("placement") && change.differs(field)) {
        refuse(change, "placement",
               "is not possible in one run with another " + std::string(field));
      }
    }
    const ExistingStream& stream = existing_.at(entry.name);
    DataLosses losses = stream_losses(session_, change, stream);
    // Interest retention keeps only what the consumers need, and consumers must fit new limits.
    ConfigChange first = change;
    if (change.differs("retention") && string_of(change.after, "retention") == "interest" &&
        !entry.consumers.empty()) {
      first.after["retention"] = string_of(change.before, "retention");
      if (is_unfinished(change.before)) {
        mark_unfinished(first.after);
        std::erase_if(losses, [](const DataLoss& each) { return each.field == "retention"; });
      }
    }
    std::string notes = guard(change, losses);
    notes += guard_origins(change);
    if (change.differs("consumer_limits") &&
        std::ranges::any_of(stream.consumers, [&change](const auto& each) {
          return !exceeded_limit(each.second, change.after).empty();
        })) {
      first.after.erase("consumer_limits");
    }
    const ConfigChange last{entry, change.fields, first.after, change.after};
    const bool is_split = !last.lines().empty();
    const std::string endpoint = "STREAM.UPDATE." + entry.name;
    const std::string title = "update " + entry.label + "\n";
    if (const std::string lines = first.lines(); !lines.empty()) {
      plan_.requests.push_back({endpoint, first.after, title + lines + (is_split ? "" : notes)});
    }
    if (is_split) {
      last_updates_.push_back({endpoint, last.after, title + last.lines() + notes});
    }
  }

  // Creates its declared origins first.
  void create_stream(const ConfigChange& change) {
    const Declaration& entry = change.entry;
    if (!change.before.empty() || entry.config.empty() || !visited_.insert(entry.name).second) {
      return;
    }
    const auto create_origin = [this](const boost::json::object& source) {
      const auto found = changes_.find(std::string(string_of(source, "name")));
      if (found != changes_.end()) {
        create_stream(found->second);
      }
    };
    create_origin(object_of(entry.config, "mirror"));
    each_object(entry.config, "sources", create_origin);
    claim_subjects(change);
    if (truth_of(change.after, "mirror_direct") && !change.after.contains("mirror")) {
      refuse(change, "mirror_direct", "needs a mirror");
    }
    boost::json::object first = change.after;
    first.erase("sealed");  // servers create no sealed stream
    const bool awaits_consumers = string_of(first, "retention") == "interest" &&
                                  !entry.consumers.empty() && !truth_of(change.after, "sealed");
    if (awaits_consumers) {
      first["retention"] = "limits";
      mark_unfinished(first);
    }
    const std::string notes = guard_origins(change);
    plan_.requests.push_back({"STREAM.CREATE." + entry.name, first,
                              "create " + entry.label + "\n" + change.lines() + notes});
    if (awaits_consumers) {
      plan_consumers(change);
    }
    if (awaits_consumers || truth_of(change.after, "sealed")) {
      plan_.requests.push_back({"STREAM.UPDATE." + entry.name, change.after, ""});
    }
  }

  void plan_consumers(const ConfigChange& stream) {
    if (!with_consumers_.insert(stream.entry.name).second) {
      return;
    }
    const ExistingStream missing;
    const ExistingStream& existing =
        stream.before.empty() ? missing : existing_.at(stream.entry.name);
    ConsumerConfigs configs = existing.consumers;
    std::vector<std::string> changed;
    for (const auto& [rank, entry] : order_consumers(stream, existing.consumers)) {
      if (plan_consumer(stream, existing, *entry, configs[entry->name])) {
        changed.push_back(entry->name);
      }
    }
    for (const auto& [name, config] : configs) {
      const std::string label = "consumer " + stream.entry.name + "/" + name;
      if (std::ranges::count(changed, name) > 0) {
        if (const std::string why = work_queue_problem(name, configs, stream.after); !why.empty()) {
          plan_.refusals.push_back((label + ": ").append(why));
        }
      } else if (const std::string_view field = exceeded_limit(config, stream.after);
                 !field.empty() && stream.differs("consumer_limits")) {
        refuse(stream, "consumer_limits", "is below the " + std::string(field) + " of " + label);
      }
      if (std::ranges::count(stream.entry.consumers, name, &Declaration::name) == 0) {
        plan_.undeclared.push_back(label);
      }
    }
    if (const std::uint64_t limit = number_of(stream.after, "max_consumers");
        limit > 0 && configs.size() > limit &&
        (configs.size() > existing.consumers.size() || stream.lowered("max_consumers") > 0)) {
      refuse(stream, std::to_string(configs.size()) + " consumers exceed max_consumers");
    }
  }

  void check_consumer_update(const ConfigChange& change) {
    refuse_fixed_fields(change);
    if (string_of(change.before, "deliver_subject").empty() !=
        string_of(change.after, "deliver_subject").empty()) {
      refuse(change, "deliver_subject", "is not possible without deleting it");
    }
    if (change.differs("pause_until")) {
      refuse(change, "pause_until", "needs nats consumer pause or resume");
    }
  }

  // Replaces `config`, which is empty for a new consumer. Returns whether it differs.
  bool plan_consumer(const ConfigChange& stream, const ExistingStream& existing,
                     const Declaration& entry, boost::json::object& config) {
    const bool exists = !config.empty();
    // An empty setting overrides the server's policies.
    const boost::json::object created = overlaid(entry.defaults, entry.config, consumer_settings());
    ConfigChange change{entry, consumer_fields(), config,
                        exists ? overlaid(config, entry.config, consumer_settings()) : created};
    if (existing.ephemeral_consumers.contains(entry.name)) {
      refuse(change, "an ephemeral consumer has this name, and cannot become durable");
    }
    if (change.differs("priority_policy") && !entry.config.contains("priority_timeout")) {
      change.after.erase("priority_timeout");
    }
    if (const auto* const limit =
            object_of(stream.after, "consumer_limits").if_contains("max_ack_pending");
        !exists && limit != nullptr && *limit != 0) {
      change.after.emplace("max_ack_pending", *limit);  // the stream may get this limit later
    }
    if (exists) {
      list_undeclared_values(change, predict_consumer(created, stream.after));
    }
    if (const auto* const backoff = change.after.if_contains("backoff");
        exists && backoff != nullptr && backoff->is_array() && !backoff->get_array().empty() &&
        change.differs("ack_wait") && !change.differs("backoff")) {
      refuse(change, "ack_wait", "has no effect with a backoff; set backoff: []");
    } else if (!change.lines().empty()) {
      adopt(change, predict_consumer(change.after, stream.after));
    }
    std::string lines = change.lines();
    if (lines.empty()) {
      return false;
    }
    if (exists) {
      check_consumer_update(change);
      const bool retains = string_of(stream.after, "retention") != "limits";
      lines += guard(change,
                     consumer_losses(change, retains ? number_of(existing.state, "messages") : 0));
    }
    const std::string action = exists ? "update" : "create";
    plan_.requests.push_back(
        {"CONSUMER.CREATE." + stream.entry.name + "." + entry.name,
         {{"stream_name", stream.entry.name}, {"config", change.after}, {"action", action}},
         action + " " + entry.label + "\n" + lines});
    config = change.after;
    return true;
  }

  AccountSession& session_;
  const std::vector<Declaration>& streams_;
  ExistingStreams existing_;
  std::map<std::string, ConfigChange> changes_;  // of every declared stream
  std::set<std::string> visited_;
  std::set<std::string> updated_;         // visited, and no longer waiting for subjects
  std::set<std::string> with_consumers_;  // whose consumers are planned
  std::vector<PlannedRequest> last_updates_;
  ApplyPlan plan_;
};

}  // namespace

ApplyPlan plan_changes(AccountSession& session, const std::vector<Declaration>& streams) {
  return ChangePlanner(session, streams).plan();
}

}  // namespace rubus::io
