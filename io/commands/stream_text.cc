#include "io/commands/stream_text.h"

#include <algorithm>
#include <cstdint>

#include "engine/text/go_text.h"
#include "io/client/json_view.h"
#include "io/config/language/config_text.h"

namespace rubus::io {

namespace {

namespace json = boost::json;

std::string shown(const json::object& object, std::string_view key) {
  return visible_text(string_of(object, key));
}

std::string count(const json::object& object, std::string_view key) {
  return std::to_string(number_of(object, key));
}

std::string bytes(const json::object& object, std::string_view key) {
  return size_text(static_cast<std::int64_t>(
      std::min<std::uint64_t>(number_of(object, key), std::uint64_t{INT64_MAX})));
}

std::string joined(const json::object& object, std::string_view key) {
  std::string text;
  const json::value* const value = object.if_contains(key);
  if (value != nullptr && value->is_array()) {
    for (const json::value& element : value->get_array()) {
      text += text.empty() ? "" : ", ";
      text += element.is_string() ? visible_text(element.get_string()) : "?";
    }
  }
  return text;
}

// "3 replicas: one leads, two follows, three is OFFLINE"
std::string replicas_text(const json::object& stream) {
  const std::uint64_t wanted = number_of(object_of(stream, "config"), "num_replicas");
  std::string text = std::to_string(wanted) + (wanted == 1 ? " replica" : " replicas");
  const json::object& cluster = object_of(stream, "cluster");
  if (cluster.empty()) {
    return text;
  }
  const std::string leader = shown(cluster, "leader");
  text += leader.empty() ? ": NO LEADER" : ": " + leader + " leads";
  each_object(cluster, "replicas", [&text](const json::object& replica) {
    text += ", " + shown(replica, "name");
    if (truth_of(replica, "offline")) {
      text += " is OFFLINE";
    } else if (!truth_of(replica, "current")) {
      text += " is behind by " + count(replica, "lag");
    } else {
      text += " follows";
    }
  });
  return text;
}

std::string limits_text(const json::object& config) {
  std::string text;
  const auto add = [&text](const std::string& part) { text += (text.empty() ? "" : ", ") + part; };
  if (const std::uint64_t age = number_of(config, "max_age")) {
    add(duration_text(nanoseconds(static_cast<std::int64_t>(age))));
  }
  if (number_of(config, "max_bytes") > 0) {
    add(bytes(config, "max_bytes"));
  }
  if (number_of(config, "max_msgs") > 0) {
    add(count(config, "max_msgs") + " messages");
  }
  if (number_of(config, "max_msgs_per_subject") > 0) {
    add(count(config, "max_msgs_per_subject") + " messages per subject");
  }
  return text.empty() ? "none" : text;
}

bool is_number(const std::string& cell) {
  return !cell.empty() && cell.front() >= '0' && cell.front() <= '9';
}

}  // namespace

std::string table_text(const std::vector<std::vector<std::string>>& rows) {
  std::vector<std::size_t> widths;
  for (const std::vector<std::string>& row : rows) {
    widths.resize(std::max(widths.size(), row.size()));
    for (std::size_t at = 0; at < row.size(); ++at) {
      widths[at] = std::max(widths[at], row[at].size());
    }
  }
  std::string text;
  for (const std::vector<std::string>& row : rows) {
    std::string line;
    for (std::size_t at = 0; at < row.size(); ++at) {
      const std::string room(widths[at] - row[at].size(), ' ');
      const bool is_right = at > 0 && rows.size() > 1 && is_number(rows[1][at]);
      line += (at == 0 ? "" : "  ") + (is_right ? room + row[at] : row[at] + room);
    }
    text += line.substr(0, line.find_last_not_of(' ') + 1) + "\n";
  }
  return text;
}

std::vector<std::string> stream_heading() {
  return {"STREAM", "MESSAGES", "BYTES", "REPLICAS", "SUBJECTS"};
}

std::vector<std::string> stream_row(const json::object& stream) {
  const json::object& config = object_of(stream, "config");
  const json::object& state = object_of(stream, "state");
  return {shown(config, "name"), count(state, "messages"), bytes(state, "bytes"),
          count(config, "num_replicas"), joined(config, "subjects")};
}

std::vector<std::string> consumer_heading() {
  return {"CONSUMER", "PENDING", "UNACKNOWLEDGED", "REDELIVERED"};
}

std::vector<std::string> consumer_row(const json::object& consumer) {
  return {shown(consumer, "name"), count(consumer, "num_pending"),
          count(consumer, "num_ack_pending"), count(consumer, "num_redelivered")};
}

std::string stream_text(const json::object& stream) {
  const json::object& config = object_of(stream, "config");
  const json::object& state = object_of(stream, "state");
  std::string text;
  const auto add = [&text](std::string name, const std::string& value) {
    name.push_back(':');
    name.resize(12, ' ');
    text += name + value + "\n";
  };
  add("Stream", shown(config, "name"));
  add("Subjects", joined(config, "subjects"));
  add("Storage", shown(config, "storage") + ", " + replicas_text(stream));
  add("Limits", limits_text(config));
  add("Messages", count(state, "messages") + ", " + bytes(state, "bytes"));
  add("Sequences", count(state, "first_seq") + " to " + count(state, "last_seq"));
  if (number_of(state, "messages") > 0) {
    add("First", shown(state, "first_ts"));
    add("Last", shown(state, "last_ts"));
  }
  return text;
}

std::string consumer_notes(const boost::json::object& consumer) {
  const boost::json::object& settings = object_of(consumer, "rubus_settings");
  const boost::json::object& state = object_of(consumer, "rubus");
  const auto count = [](const boost::json::object& of, std::string_view key) {
    return std::to_string(number_of(of, key));
  };
  const std::string name = "\n" + visible_text(string_of(consumer, "name"));
  std::string text;
  if (const std::string_view subject = string_of(settings, "dead_letter"); !subject.empty()) {
    text += name + " sends dead letters to " + visible_text(subject) + ": " +
            count(state, "dead_letters_moved") + " stored, " +
            count(state, "dead_letters_waiting") + " waiting, " +
            count(state, "dead_letters_lost") + " lost\n";
    const std::string_view error = string_of(state, "dead_letter_error");
    text += error.empty() ? "" : "They wait because " + visible_text(error) + "\n";
  }
  if (const std::string_view order = string_of(settings, "order_by"); !order.empty()) {
    text += name + " orders by " + visible_text(order) + ": " + count(state, "held_back") +
            " messages wait, " + count(state, "num_blocked_keys") + " keys are blocked" +
            (truth_of(state, "look_ahead_full") ? ", and they hold up all others\n" : "\n");
    std::vector<std::vector<std::string>> rows = {
        {"Key", "Waiting", "Blocked by", "Deliveries", "State"}};
    each_object(state, "blocked_keys", [&](const boost::json::object& key) {
      rows.push_back({visible_text(string_of(key, "key")), count(key, "waiting"),
                      count(key, "stream_seq"), count(key, "deliveries"),
                      visible_text(string_of(key, "state"))});
    });
    text += rows.size() > 1 ? table_text(rows) : "";
  }
  return text;
}

}  // namespace rubus::io
