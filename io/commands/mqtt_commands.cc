#include "io/commands/mqtt_commands.h"

#include <array>
#include <cstdio>
#include <filesystem>
#include <optional>

#include "engine/base/text_number.h"
#include "engine/mqtt_state/filter_table.h"
#include "engine/mqtt_state/protocol.h"
#include "engine/routing/mqtt_topic.h"
#include "engine/text/base64_text.h"
#include "engine/text/go_text.h"
#include "io/client/client_command.h"
#include "io/client/json_view.h"
#include "io/client/stream_api.h"
#include "io/commands/message_text.h"
#include "io/commands/stream_text.h"
#include "io/config/language/config_world.h"
#include "io/config/mosquitto/conversion.h"
#include "io/process/entropy_source.h"

namespace rubus::io {

namespace {

// One command that talks to the server.
struct MqttCall {
  // `operation` is the part of the API subject before the stream's name.
  StreamAnswer ask(std::string_view operation, const boost::json::object& body) {
    return api.ask(std::string(operation).append(".").append(mqtt_state::state_stream_name),
                   boost::json::serialize(body));
  }
  int fail(const StreamAnswer& answer) const {
    constexpr int stream_not_found = 10059;
    return complain(
        command.name,
        answer.error == stream_not_found ? "no MQTT client has used this account" : answer.problem,
        answer.is_missing ? exit_nothing : exit_failed);
  }
  int show(const boost::json::value& document, const std::string& text) const {
    return print(as_json ? boost::json::serialize(document) + "\n" : text);
  }

  const ClientCommand& command;
  StreamApi api;
  std::string word;  // the argument, if there is one
  bool as_json = false;
};

std::vector<std::string> mqtt_session_heading() {
  return {"CLIENT ID", "STATE", "EXPIRY", "FILTERS", "QUEUED", "BYTES"};
}

std::vector<std::string> mqtt_session_row(const boost::json::object& session) {
  const std::string since(string_of(session, "disconnected").substr(0, 19));
  const bool is_persistent = truth_of(session, "persistent");
  const std::string expiry =
      session.contains("expiry") ? number_text(number_of(session, "expiry")) + " s" : "never";
  return {
      visible_text(string_of(session, "client_id")),
      truth_of(session, "connected") ? "connected" : "offline since " + visible_text(since) + "Z",
      is_persistent ? expiry : "clean",
      is_persistent ? number_text(number_of(session, "subscriptions")) : "-",
      number_text(number_of(session, "queued_messages")),
      number_text(number_of(session, "queued_bytes"))};
}

int list_sessions(MqttCall& call) {
  std::vector<std::vector<std::string>> rows = {mqtt_session_heading()};
  boost::json::array sessions;
  for (std::uint64_t after = 0;;) {
    const StreamAnswer page = call.ask("MQTT.LIST", {{"after", after}});
    if (!page.problem.empty()) {
      return call.fail(page);
    }
    each_object(page.value, "sessions", [&](const boost::json::object& session) {
      rows.push_back(mqtt_session_row(session));
      sessions.emplace_back(session);
    });
    if (number_of(page.value, "next") <= after) {
      return call.show(sessions, table_text(rows));
    }
    after = number_of(page.value, "next");
  }
}

int show_session(MqttCall& call) {
  std::vector<std::vector<std::string>> rows = {{"FILTER", "QOS"}};
  boost::json::array filters;
  for (;;) {
    const std::size_t offset = filters.size();
    const StreamAnswer page = call.ask("MQTT.INFO", {{"client_id", call.word}, {"offset", offset}});
    if (!page.problem.empty()) {
      return call.fail(page);
    }
    each_object(page.value, "filters", [&](const boost::json::object& filter) {
      rows.push_back(
          {visible_text(string_of(filter, "filter")), number_text(number_of(filter, "qos"))});
      filters.emplace_back(filter);
    });
    if (filters.size() == offset || filters.size() >= number_of(page.value, "total")) {
      boost::json::object session = object_of(page.value, "session");
      const std::string text = table_text({mqtt_session_heading(), mqtt_session_row(session)}) +
                               (truth_of(session, "has_will") ? "\nIt has a will.\n" : "") +
                               (filters.empty() ? "" : "\n" + table_text(rows));
      session["filters"] = std::move(filters);
      return call.show(session, text);
    }
  }
}

int delete_session(MqttCall& call) {
  const StreamAnswer answer = call.ask("MQTT.DELETE", {{"client_id", call.word}});
  return answer.problem.empty()
             ? call.show({{"deleted", 1}}, "Deleted the session " + go_quoted(call.word) + "\n")
             : call.fail(answer);
}

// The state stream keeps topics that begin with '$' apart, so that wildcards do not match them.
std::string in_state_stream(const std::string& subject) {
  return (subject.starts_with('$') ? "reserved." : "retained.") + subject;
}

// Empty if the filter is invalid.
std::vector<std::string> retained_patterns(const std::string& filter) {
  const std::optional<mqtt::ParsedFilter> parsed = mqtt::parse_filter(filter);
  std::vector<std::string> patterns;
  if (parsed.has_value() && parsed->group.empty()) {
    for (const std::string& pattern : mqtt_state::patterns_of(parsed->subject)) {
      patterns.push_back(in_state_stream(pattern));
    }
  }
  return patterns;
}

int refuse_filter(const MqttCall& call) {
  return refuse_arguments(call.command, go_quoted(call.word) + " is not a valid topic filter");
}

int list_retained(MqttCall& call) {
  const std::vector<std::string> patterns =
      call.word.empty() ? std::vector<std::string>{"retained.>", "reserved.>"}
                        : retained_patterns(call.word);
  if (patterns.empty()) {
    return refuse_filter(call);
  }
  boost::json::array topics;
  std::string text;
  for (const std::string& pattern : patterns) {
    for (std::uint64_t offset = 0, total = 1; offset < total;) {
      const StreamAnswer page =
          call.ask("STREAM.INFO", {{"subjects_filter", pattern}, {"offset", offset}});
      if (!page.problem.empty()) {
        return call.fail(page);
      }
      const boost::json::object& subjects = object_of(object_of(page.value, "state"), "subjects");
      for (const auto& each : subjects) {
        const std::string_view subject = each.key();
        if (std::string topic;
            mqtt::subject_to_topic(subject.substr(subject.find('.') + 1), topic)) {
          text += visible_text(topic) + "\n";
          topics.emplace_back(topic);
        }
      }
      offset += subjects.size();
      total = subjects.empty() ? 0 : number_of(page.value, "total");
    }
  }
  return call.show(topics, text);
}

int show_retained(MqttCall& call) {
  std::string subject;
  if (!mqtt::topic_to_subject(call.word, subject)) {
    return refuse_arguments(call.command, go_quoted(call.word) + " is not a valid topic");
  }
  const StreamAnswer answer =
      call.ask("STREAM.MSG.GET", {{"last_by_subj", in_state_stream(subject)}});
  if (!answer.problem.empty()) {
    return call.fail(answer);
  }
  const boost::json::object& found = object_of(answer.value, "message");
  const ClientMessage stored = stored_message(found);
  mqtt::StateMessage message;
  if (!mqtt_state::decode(stored.body, message)) {
    return complain(call.command.name, "the stored message cannot be decoded", exit_failed);
  }
  ClientMessage shown;
  shown.body = message.payload;
  const std::string time(string_of(found, "time"));
  return call.show({{"topic", call.word},
                    {"qos", message.qos},
                    {"time", time},
                    {"payload_base64", base64_text(message.payload)}},
                   visible_text(call.word) + "  QoS " + number_text(message.qos) + "  " +
                       visible_text(time) + "\n" + message_text(shown));
}

int delete_retained(MqttCall& call) {
  const std::vector<std::string> patterns = retained_patterns(call.word);
  if (patterns.empty()) {
    return refuse_filter(call);
  }
  std::uint64_t deleted = 0;
  for (const std::string& pattern : patterns) {
    const StreamAnswer answer = call.ask("STREAM.PURGE", {{"filter", pattern}});
    if (!answer.problem.empty()) {
      return call.fail(answer);
    }
    deleted += number_of(answer.value, "purged");
  }
  return deleted == 0 ? complain(call.command.name, "no retained message matches", exit_nothing)
                      : call.show({{"deleted", deleted}},
                                  "Retained messages deleted: " + number_text(deleted) + "\n");
}

std::optional<std::vector<std::string>> list_conf_directory(const std::string& path) {
  std::error_code error;
  std::vector<std::string> paths;
  for (std::filesystem::directory_iterator at(path, error), end; !error && at != end;
       at.increment(error)) {
    paths.push_back(at->path().string());
  }
  return error ? std::nullopt : std::optional(paths);
}

int convert_mosquitto_conf(const std::vector<std::string>& arguments) {
  constexpr int exit_incomplete = 3;
  constexpr std::string_view usage = "Usage: rubus mqtt convert MOSQUITTO.CONF > rubus.conf\n";
  const CommandWords read = read_command_words(arguments, {});
  if (read.wants_help) {
    return print(
        std::string(usage) +
        "\nPrints a Rubus configuration, and names on standard error each line that is not\n"
        "carried over.\n\nExit codes: 0 success, 1 the file cannot be read, 2 invalid "
        "arguments,\n3 converted, but some behaviour is lost.\n");
  }
  if (read.error.has_value() || read.words.size() != 1) {
    complain("mqtt convert", read.error.value_or("name one file"), exit_misused);
    std::fputs(std::string(usage).c_str(), stderr);
    return exit_misused;
  }
  std::array<std::uint8_t, 16> secret{};
  EntropySource().fill(secret);
  const mosquitto::Conversion result =
      mosquitto::convert(read.words[0], {world_config_source().read_file, list_conf_directory},
                         encode_digits(secret, "0123456789abcdef", 4));
  if (result.error.has_value()) {
    return complain("mqtt convert", visible_text(*result.error), exit_failed);
  }
  int exit_code = exit_done;
  for (const mosquitto::ConversionNote& note : result.notes) {
    std::fputs((note.text + "\n").c_str(), stderr);
    exit_code = note.is_loss ? exit_incomplete : exit_code;
  }
  return print(result.config) == exit_done ? exit_code : exit_failed;
}

struct MqttVerb {
  std::string_view name;
  std::string_view argument;  // in brackets if it is optional
  std::string_view about;
  int (*run)(MqttCall& call);
};

constexpr MqttVerb mqtt_verbs[] = {
    {"session ls", "", "Lists the sessions of the account, also offline ones", list_sessions},
    {"session info", "CLIENT_ID", "Shows a session and its stored filters", show_session},
    {"session rm", "CLIENT_ID", "Deletes a session with its queue and will", delete_session},
    {"retained ls", "[FILTER]", "Lists the topics that have a retained message", list_retained},
    {"retained get", "TOPIC", "Prints a retained message", show_retained},
    {"retained rm", "FILTER", "Deletes retained messages; subscribers are not told",
     delete_retained},
};

int run_mqtt_verb(const MqttVerb& verb, const std::vector<std::string>& arguments) {
  bool as_json = false;
  ServerLogin login;
  const std::size_t words_max = verb.argument.empty() ? 0 : 1;
  const ClientCommand command{"mqtt " + std::string(verb.name),
                              std::string(verb.argument),
                              std::string(verb.about) + ".\n",
                              {{"", "--json", "", "As JSON", truth_into(as_json)}},
                              verb.argument.starts_with('[') ? 0 : words_max,
                              words_max};
  const CommandStart start = start_command(command, arguments, login);
  if (start.exit_code.has_value()) {
    return *start.exit_code;
  }
  ServerConnection server(login);
  MqttCall call{command, StreamApi(server), start.words.empty() ? "" : start.words[0], as_json};
  return verb.run(call);
}

}  // namespace

int run_mqtt(const std::vector<std::string>& arguments) {
  const std::string first = arguments.empty() ? "" : arguments[0];
  if (first == "convert") {
    return convert_mosquitto_conf({arguments.begin() + 1, arguments.end()});
  }
  const std::string asked = arguments.size() < 2 ? first : first + " " + arguments[1];
  std::string help = "Usage: rubus mqtt COMMAND [options]\n\n";
  for (const MqttVerb& verb : mqtt_verbs) {
    if (arguments.size() >= 2 && verb.name == asked) {
      return run_mqtt_verb(verb, {arguments.begin() + 2, arguments.end()});
    }
    std::string line = "    " + std::string(verb.name) + " " + std::string(verb.argument);
    line.resize(28, ' ');
    help.append(line).append(verb.about).append("\n");
  }
  help +=
      "    convert MOSQUITTO.CONF  Prints a Rubus configuration with the same meaning\n"
      "\nRun 'rubus mqtt COMMAND --help' for details.\n";
  if (asked.ends_with("-h") || asked.ends_with("--help")) {
    return print(help);
  }
  complain("mqtt", asked.empty() ? "missing command" : "unknown command " + go_quoted(asked),
           exit_misused);
  std::fputs(help.c_str(), stderr);
  return exit_misused;
}

}  // namespace rubus::io
