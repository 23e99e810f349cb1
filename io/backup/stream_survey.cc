#include "io/backup/stream_survey.h"

#include <algorithm>
#include <map>

#include "engine/mqtt_state/protocol.h"
#include "engine/stream/api_error.h"
#include "io/backup/backup_checksum.h"
#include "io/backup/backup_error.h"
#include "io/client/json_view.h"

namespace rubus::io {

namespace {

using StreamsByName = std::map<std::string, ListedStream>;

ListedStream listed_stream(const boost::json::object& info) {
  const boost::json::object& config = object_of(info, "config");
  const StreamLinks links = links_of_config(config);
  return {links.name,       number_of(config, "num_replicas"),
          links.mirrored(), number_of(object_of(info, "state"), "last_seq"),
          links.origins,    links.removes_consumed,
          links.subjects};
}

StreamsByName request_stream_list(BackupClient& client) {
  StreamsByName streams;
  StreamAnswer answer = StreamApi(client.connection())
                            .list("STREAM.LIST", "streams", [&](const boost::json::object& info) {
                              const ListedStream stream = listed_stream(info);
                              streams[stream.name] = stream;
                            });
  client.check(answer);
  for (const boost::json::value& offline : answer.value["missing"].as_array()) {
    const std::string name(offline.is_string() ? offline.get_string().subview() : "");
    streams[name].name = name;
    streams[name].is_offline = true;
  }
  if (streams.size() < number_of(answer.value, "total")) {
    throw TransientBackupError("the server listed only some of the streams");
  }
  return streams;
}

void add_members(BackupChecksum& checksum, const boost::json::object& object,
                 std::initializer_list<std::string_view> keys) {
  for (const std::string_view key : keys) {
    const boost::json::value* const value = object.if_contains(key);
    checksum.add(value == nullptr ? "," : serialize(*value) + ",");
  }
}

// A replica without a leader can answer with an old state.
bool is_leaderless(const boost::json::object& info) {
  const boost::json::object& cluster = object_of(info, "cluster");
  return cluster.contains("replicas") && string_of(cluster, "leader").empty();
}

// False if some consumer's state is unknown.
bool add_consumers(BackupChecksum& checksum, BackupClient& client, StreamLinks& links) {
  bool are_all_known = true;
  std::vector<std::string> consumers;
  const auto add_consumer = [&](const boost::json::object& info) {
    BackupChecksum one;
    add_members(one, info, {"name", "created", "config", "num_ack_pending", "num_redelivered"});
    add_members(one, object_of(info, "delivered"), {"consumer_seq", "stream_seq"});
    add_members(one, object_of(info, "ack_floor"), {"consumer_seq", "stream_seq"});
    consumers.push_back(one.text());
    // An archive holds the redriven messages, which the information only counts.
    are_all_known = are_all_known && !is_leaderless(info) &&
                    number_of(object_of(info, "rubus"), "redriven") == 0;
    const std::string_view subject = string_of(object_of(info, "rubus_settings"), "dead_letter");
    if (!subject.empty()) {
      links.dead_letter_subjects.emplace(subject);
    }
  };
  const StreamAnswer answer =
      StreamApi(client.connection()).list("CONSUMER.LIST." + links.name, "consumers", add_consumer);
  client.check(answer, api_errors::stream_not_found.error_code);
  std::ranges::sort(consumers);
  for (const std::string& consumer : consumers) {
    checksum.add(consumer);
  }
  return are_all_known && answer.error == 0 && consumers.size() == number_of(answer.value, "total");
}

}  // namespace

std::vector<ListedStream> list_account_streams(BackupClient& client) {
  StreamsByName streams;
  client.retry([&](int /*attempt*/) { streams = request_stream_list(client); });
  std::vector<ListedStream> ordered;
  ordered.reserve(streams.size());
  for (const auto& [name, stream] : streams) {
    ordered.push_back(stream);
  }
  return ordered;
}

StreamLinks links_of_config(const boost::json::object& config) {
  StreamLinks links;
  links.name = string_of(config, "name");
  links.removes_consumed = string_of(config, "retention") != "limits";
  links.is_mirror = !object_of(config, "mirror").empty();
  const auto add_origin = [&links](const boost::json::object& origin) {
    if (!origin.empty() && object_of(origin, "external").empty()) {
      links.origins.emplace_back(string_of(origin, "name"));
    }
  };
  add_origin(object_of(config, "mirror"));
  each_object(config, "sources", add_origin);
  if (const boost::json::value* const subjects = config.if_contains("subjects");
      subjects != nullptr && subjects->is_array()) {
    for (const boost::json::value& subject : subjects->get_array()) {
      if (subject.is_string()) {
        links.subjects.emplace_back(subject.get_string().subview());
      }
    }
  }
  return links;
}

std::optional<StreamSurvey> survey_stream(BackupClient& client, const std::string& name) {
  const StreamAnswer info =
      client.request("STREAM.INFO." + name, {}, api_errors::stream_not_found.error_code);
  if (info.error != 0) {
    return std::nullopt;
  }
  if (is_leaderless(info.value)) {
    throw TransientBackupError("the stream has no leader");
  }
  // With the same last sequence, any deletion lowers the number of messages.
  BackupChecksum checksum;
  add_members(checksum, info.value, {"created", "config"});
  add_members(checksum, object_of(info.value, "state"),
              {"messages", "bytes", "first_seq", "last_seq", "last_ts"});
  StreamSurvey survey;
  survey.links = links_of_config(object_of(info.value, "config"));
  survey.links.name = name;
  survey.created = string_of(info.value, "created");
  survey.messages = number_of(object_of(info.value, "state"), "messages");
  survey.first_sequence = number_of(object_of(info.value, "state"), "first_seq");
  survey.last_sequence = number_of(object_of(info.value, "state"), "last_seq");
  survey.is_held = truth_of(info.value, "rubus_held");
  // MQTT sessions change without any of these.
  if (name != mqtt_state::state_stream_name && add_consumers(checksum, client, survey.links)) {
    survey.fingerprint = checksum.text();
  }
  return survey;
}

std::optional<std::string> creation_time_of(BackupClient& client, const std::string& name) {
  const StreamAnswer info =
      client.request("STREAM.INFO." + name, {}, api_errors::stream_not_found.error_code);
  if (info.error != 0) {
    return std::nullopt;
  }
  return std::string(string_of(info.value, "created"));
}

bool has_persistent_mqtt_session(BackupClient& client) {
  bool is_found = false;
  for (std::uint64_t after = 0;;) {
    const StreamAnswer page =
        client.request("MQTT.LIST." + std::string(mqtt_state::state_stream_name),
                       serialize(boost::json::object{{"after", after}}));
    each_object(page.value, "sessions", [&is_found](const boost::json::object& session) {
      is_found = is_found || truth_of(session, "persistent");
    });
    if (is_found || number_of(page.value, "next") <= after) {
      return is_found;
    }
    after = number_of(page.value, "next");
  }
}

}  // namespace rubus::io
