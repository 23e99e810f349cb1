#include "io/apply/data_loss.h"

#include <algorithm>

#include "io/apply/field_values.h"
#include "io/client/json_view.h"

namespace rubus::io {

namespace {

void add_loss(DataLosses& losses, std::string_view field, const char* verb, std::uint64_t amount,
              const std::string& unit = "messages") {
  if (amount > 0) {
    losses.push_back({field, verb + (" " + std::to_string(amount)) + " " + unit});
  }
}

// The mirror or the sources within the account, in canonical form.
boost::json::array local_origins(const boost::json::object& config, std::string_view field) {
  const boost::json::value value =
      canonical_value(*find_field(stream_fields(), field), config.if_contains(field));
  boost::json::array origins;
  const auto add = [&origins](const boost::json::value& origin) {
    if (origin.is_object() && !origin.get_object().contains("external")) {
      origins.push_back(origin);
    }
  };
  add(value);
  if (value.is_array()) {
    std::ranges::for_each(value.get_array(), add);
  }
  return origins;
}

// A source with other filters or transforms starts anew.
bool restarts_source(const ConfigChange& change, const boost::json::object& source) {
  const auto selection = [](boost::json::object each) {
    each.erase("opt_start_seq");
    each.erase("opt_start_time");
    return each;
  };
  const boost::json::array after = local_origins(change.after, "sources");
  bool replaces_one = false;
  for (const boost::json::value& old : local_origins(change.before, "sources")) {
    if (selection(old.get_object()) == source) {
      return false;
    }
    replaces_one =
        replaces_one || (string_of(old.get_object(), "name") == string_of(source, "name") &&
                         std::ranges::count(after, old) == 0);
  }
  return replaces_one && selection(source) == source;
}

// A full stream that has rejected new messages so far would start to remove old ones.
void add_discard_losses(DataLosses& losses, AccountSession& session, const ConfigChange& change,
                        std::uint64_t messages, std::uint64_t bytes) {
  const char* const verb = "lets new messages replace up to";
  if (change.differs("discard") && string_of(change.after, "discard") != "new") {
    const std::uint64_t max_messages = number_of(change.after, "max_msgs");
    const std::uint64_t max_bytes = number_of(change.after, "max_bytes");
    if ((max_messages > 0 && messages >= max_messages) ||
        (max_bytes > 0 && bytes + bytes / messages > max_bytes)) {
      add_loss(losses, "discard", verb, messages);
    }
  }
  if (const std::uint64_t limit = number_of(change.after, "max_msgs_per_subject");
      limit > 0 && change.differs("discard_new_per_subject") &&
      truth_of(change.before, "discard_new_per_subject")) {
    const std::uint64_t full = session.count_beyond_subject_limit(change.entry.name, limit - 1);
    add_loss(losses, "discard_new_per_subject", verb, std::min(messages, full * limit));
  }
}

// A consumer without a threshold inherits the stream's at its next update. On nats-server, a
// restart is enough.
std::uint64_t count_expiring_consumers(const ConfigChange& change, const ExistingStream& stream) {
  const auto threshold = [](const boost::json::object& config) {
    return number_of(object_of(config, "consumer_limits"), "inactive_threshold");
  };
  const std::uint64_t old = threshold(change.before);
  if (threshold(change.after) == 0 || (old != 0 && old <= threshold(change.after))) {
    return 0;
  }
  return static_cast<std::uint64_t>(std::ranges::count_if(stream.consumers, [](const auto& each) {
    return number_of(each.second, "inactive_threshold") == 0;
  }));
}

}  // namespace

DataLosses stream_losses(AccountSession& session, const ConfigChange& change,
                         const ExistingStream& stream) {
  const std::string& name = change.entry.name;
  const std::uint64_t messages = number_of(stream.state, "messages");
  const std::uint64_t bytes = number_of(stream.state, "bytes");
  DataLosses losses;
  add_loss(losses, "consumer_limits", "can delete", count_expiring_consumers(change, stream),
           "consumers with their positions");
  if (messages == 0) {
    return losses;
  }
  if (const std::uint64_t limit = change.lowered("max_msgs")) {
    add_loss(losses, "max_msgs", "removes", messages - std::min(messages, limit));
  }
  if (const std::uint64_t limit = change.lowered("max_bytes")) {
    add_loss(losses, "max_bytes", "removes at least", bytes - std::min(bytes, limit), "bytes");
  }
  if (const std::uint64_t limit = change.lowered("max_age")) {
    add_loss(losses, "max_age", "removes up to", session.count_older(name, stream, limit));
  }
  if (const std::uint64_t limit = change.lowered("max_msgs_per_subject")) {
    add_loss(losses, "max_msgs_per_subject", "removes",
             session.count_beyond_subject_limit(name, limit));
  }
  if (change.differs("retention") && string_of(change.after, "retention") != "limits") {
    add_loss(losses, "retention", "removes up to", messages);
  }
  if (change.differs("sealed") && truth_of(change.after, "sealed")) {
    add_loss(losses, "sealed", "permanently closes a stream of", messages);
  }
  // Copies keep their Nats-TTL header, and nats-server then starts to obey it.
  if (change.differs("allow_msg_ttl") && truth_of(change.after, "allow_msg_ttl") &&
      (change.before.contains("mirror") || change.before.contains("sources"))) {
    add_loss(losses, "allow_msg_ttl", "can remove up to", messages);
  }
  add_discard_losses(losses, session, change, messages, bytes);
  return losses;
}

DataLosses origin_losses(const ConfigChange& change,
                         const std::function<const ExistingStream*(const std::string&)>& find) {
  DataLosses losses;
  const auto add_missing = [&](std::string_view field, const boost::json::object& from,
                               const boost::json::object& in, std::string_view retention) {
    const boost::json::array others = local_origins(in, field);
    for (const boost::json::value& each : local_origins(from, field)) {
      const std::string name(string_of(each.get_object(), "name"));
      const ExistingStream* const origin =
          std::ranges::count(others, each) == 0 ? find(name) : nullptr;
      if (origin != nullptr && string_of(origin->config, "retention") == retention) {
        add_loss(losses, field, "can remove up to", number_of(origin->state, "messages"),
                 "messages from the " + std::string(retention) + " stream " + name);
      }
    }
  };
  for (const std::string_view field : {"mirror", "sources"}) {
    // A copy consumes a work queue, and holds the messages of an interest stream.
    add_missing(field, change.after, change.before, "workqueue");
    add_missing(field, change.before, change.after, "interest");
  }
  for (const boost::json::value& source : local_origins(change.after, "sources")) {
    const std::string name(string_of(source.get_object(), "name"));
    const ExistingStream* const origin =
        restarts_source(change, source.get_object()) ? find(name) : nullptr;
    if (origin != nullptr && string_of(origin->config, "retention") == "limits") {
      add_loss(losses, "sources", "without opt_start_seq can repeat up to",
               number_of(origin->state, "messages"), "messages of " + name);
    }
  }
  return losses;
}

DataLosses consumer_losses(const ConfigChange& change, std::uint64_t retained) {
  DataLosses losses;
  for (const std::string_view field :
       {"filter_subject", "filter_subjects", "inactive_threshold", "max_deliver"}) {
    if (field.starts_with("filter") ? change.differs(field) : change.lowered(field) > 0) {
      add_loss(losses, field, "can remove up to", retained);
    }
  }
  if (change.lowered("inactive_threshold") > 0) {
    losses.push_back({"inactive_threshold", "can delete the consumer with its position"});
  }
  return losses;
}

}  // namespace rubus::io
