#include "io/commands/stream_commands.h"

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <optional>
#include <utility>

#include "engine/base/text_number.h"
#include "engine/routing/mqtt_topic.h"
#include "engine/routing/subject.h"
#include "engine/text/go_text.h"
#include "engine/text/json_writer.h"
#include "io/client/client_command.h"
#include "io/client/json_view.h"
#include "io/client/stream_api.h"
#include "io/commands/message_text.h"
#include "io/commands/stream_copy.h"
#include "io/commands/stream_export.h"
#include "io/commands/stream_redrive.h"
#include "io/commands/stream_text.h"
#include "io/config/language/config_text.h"

namespace rubus::io {

namespace {

namespace json = boost::json;

constexpr int error_no_consumer = 10014;
constexpr int error_name_in_use = 10058;
constexpr std::uint64_t count_max = 1'000'000'000;

int complain_of(const ClientCommand& command, const StreamAnswer& answer) {
  return complain(command.name, answer.problem, answer.is_missing ? exit_nothing : exit_failed);
}

// Names of streams and consumers become parts of subjects.
std::optional<std::string> fault_in_name(const std::string& name) {
  return is_asset_name(name)
             ? std::nullopt
             : std::optional(go_quoted(name) +
                             " is not a valid name: no dots, spaces, slashes, '*', '>'");
}

int run_list(const std::vector<std::string>& arguments) {
  bool as_json = false;
  ServerLogin login;
  const ClientCommand command{"stream ls",
                              "",
                              "Lists the streams of the account.\n",
                              {{"", "--json", "", "As JSON", truth_into(as_json)}},
                              0,
                              0};
  if (const CommandStart start = start_command(command, arguments, login); start.exit_code) {
    return *start.exit_code;
  }
  ServerConnection server(login);
  std::vector<std::vector<std::string>> rows = {stream_heading()};
  json::array streams;
  const StreamAnswer answer =
      StreamApi(server).list("STREAM.LIST", "streams", [&](const json::object& stream) {
        rows.push_back(stream_row(stream));
        if (as_json) {
          streams.push_back(stream);
        }
      });
  if (!answer.problem.empty()) {
    return complain_of(command, answer);
  }
  std::string text = rows.size() > 1 ? table_text(rows) : "";
  for (const json::value& name : answer.value.at("missing").get_array()) {
    text += "Offline: " + json::serialize(name) + "\n";
    if (as_json) {
      remark(command.name, json::serialize(name) + " is offline, and not listed");
    }
  }
  if (as_json) {
    return print(json::serialize(streams) + "\n");
  }
  return print(text.empty() ? "No streams.\n" : text);
}

int run_info(const std::vector<std::string>& arguments) {
  bool as_json = false;
  ServerLogin login;
  const ClientCommand command{
      "stream info",
      "STREAM",
      "Shows a stream and its consumers.\n",
      {{"", "--json", "", "Print the server's JSON response", truth_into(as_json)}},
      1,
      1};
  const CommandStart start = start_command(command, arguments, login);
  if (start.exit_code) {
    return *start.exit_code;
  }
  const std::string& name = start.words[0];
  if (const auto fault = fault_in_name(name)) {
    return refuse_arguments(command, *fault);
  }
  ServerConnection server(login);
  StreamApi api(server);
  const StreamAnswer stream = api.ask("STREAM.INFO." + name, "");
  if (!stream.problem.empty()) {
    return complain_of(command, stream);
  }
  if (as_json) {
    return print(stream.text + "\n");
  }
  std::vector<std::vector<std::string>> rows = {consumer_heading()};
  std::string notes;
  const StreamAnswer consumers =
      api.list("CONSUMER.LIST." + name, "consumers", [&](const json::object& consumer) {
        rows.push_back(consumer_row(consumer));
        notes += consumer_notes(consumer);
      });
  if (!consumers.problem.empty()) {
    return complain_of(command, consumers);
  }
  return print(stream_text(stream.value) +
               (rows.size() > 1 ? "\n" + table_text(rows) : "Consumers:  none\n") + notes);
}

struct NewStream {
  std::vector<std::string> subjects;
  std::string storage = "file";
  std::uint64_t replicas = 1;
  Duration max_age;
  std::int64_t max_bytes = -1;
};

// A stream would take an MQTT topic for a literal subject, and store nothing from the device.
std::string stored_subject(const std::string& text) {
  if (const std::optional<std::string> subject = subject_of_topic_filter(text)) {
    remark("stream add",
           "the MQTT filter " + go_quoted(text) + " is the subject " + go_quoted(*subject));
    return *subject;
  }
  if (std::string subject; text.find('/') != std::string::npos &&
                           text.find('.') == std::string::npos &&
                           mqtt::topic_to_subject(text, subject)) {
    remark("stream add", "to store the MQTT topic " + go_quoted(text) + ", use the subject " +
                             go_quoted(subject));
  }
  return text;
}

std::vector<CommandFlag> flags_of(NewStream& stream) {
  return {
      {"", "--subjects", "A,B", "Subjects or MQTT filters to store (default: the stream name)",
       [&stream](const std::string& list) -> std::optional<std::string> {
         for (std::size_t begin = 0; begin <= list.size();) {
           const std::size_t end = std::min(list.find(',', begin), list.size());
           stream.subjects.push_back(stored_subject(list.substr(begin, end - begin)));
           begin = end + 1;
           if (!is_valid_subject(stream.subjects.back())) {
             return "not a comma-separated list of subjects";
           }
         }
         return std::nullopt;
       }},
      {"", "--replicas", "COUNT", "Number of replicas (default 1)",
       number_into(stream.replicas, 1, 5)},
      {"", "--storage", "KIND", "file or memory (default file)",
       [&stream](const std::string& kind) {
         stream.storage = kind;
         return kind == "file" || kind == "memory" ? std::nullopt
                                                   : std::optional<std::string>("file or memory");
       }},
      {"", "--max-age", "TIME", "Maximum message age, such as 12h, 30d", age_into(stream.max_age)},
      {"", "--max-bytes", "SIZE", "Maximum stream size, such as 500M, 2G",
       [&stream](const std::string& size) {
         const IntegerReading reading = parse_storage_size(size);
         stream.max_bytes = reading.value;
         return !reading.error && reading.value > 0
                    ? std::nullopt
                    : std::optional<std::string>("not a size like 500M or 2G");
       }},
  };
}

std::string request_for(const std::string& name, const NewStream& stream, bool allows_direct) {
  std::string request;
  JsonWriter config(request, JsonStyle::compact);
  config.begin_object({});
  config.text("name", name);
  config.texts("subjects", stream.subjects);
  config.text("storage", stream.storage);
  config.text("retention", "limits");
  config.number("num_replicas", stream.replicas);
  config.number("max_age", stream.max_age.nanoseconds);
  config.number("max_bytes", stream.max_bytes);
  config.truth("allow_direct", allows_direct);
  config.end_object();
  return request;
}

int run_add(const std::vector<std::string>& arguments) {
  NewStream stream;
  ServerLogin login;
  const ClientCommand command{
      "stream add",     "STREAM", "Adds a stream. Succeeds if an identical stream exists.\n",
      flags_of(stream), 1,        1};
  const CommandStart start = start_command(command, arguments, login);
  if (start.exit_code) {
    return *start.exit_code;
  }
  const std::string& name = start.words[0];
  if (const auto fault = fault_in_name(name)) {
    return refuse_arguments(command, *fault);
  }
  if (stream.subjects.empty()) {
    stream.subjects.push_back(name);
  }
  ServerConnection server(login);
  StreamApi api(server);
  StreamAnswer answer = api.ask("STREAM.CREATE." + name, request_for(name, stream, true));
  if (answer.error == error_name_in_use) {  // up to release 0.2.0 this command left direct get off
    answer = api.ask("STREAM.CREATE." + name, request_for(name, stream, false));
  }
  return answer.problem.empty() ? print(stream_text(answer.value)) : complain_of(command, answer);
}

int run_remove(const std::vector<std::string>& arguments) {
  bool is_sure = false;
  ServerLogin login;
  const ClientCommand command{
      "stream rm",
      "STREAM",
      "Removes a stream with all its messages.\n",
      {{"-f", "--force", "", "Required to confirm the removal", truth_into(is_sure)}},
      1,
      1};
  const CommandStart start = start_command(command, arguments, login);
  if (start.exit_code) {
    return *start.exit_code;
  }
  const std::string& name = start.words[0];
  if (const auto fault = fault_in_name(name)) {
    return refuse_arguments(command, *fault);
  }
  ServerConnection server(login);
  StreamApi api(server);
  const StreamAnswer answer = api.ask((is_sure ? "STREAM.DELETE." : "STREAM.INFO.") + name, "");
  if (!answer.problem.empty()) {
    return complain_of(command, answer);
  }
  if (!is_sure) {
    return complain(command.name,
                    name + " holds " +
                        std::to_string(number_of(object_of(answer.value, "state"), "messages")) +
                        " messages; --force removes them",
                    exit_failed);
  }
  return print("Removed " + name + "\n");
}

int run_get(const std::vector<std::string>& arguments) {
  bool raw = false;
  std::string subject = ">";
  ServerLogin login;
  const ClientCommand command{
      "stream get",
      "STREAM [NUMBER]",
      "Prints the message with this sequence number, or the last message.\n",
      {{"", "--subject", "SUBJECT", "Last message on this subject (wildcards allowed)",
        text_into(subject)},
       {"", "--raw", "", "Print only the payload, followed by a newline", truth_into(raw)}},
      1,
      2};
  const CommandStart start = start_command(command, arguments, login);
  if (start.exit_code) {
    return *start.exit_code;
  }
  const bool has_number = start.words.size() == 2;
  const std::uint64_t number =
      has_number ? parse_unsigned(start.words[1]).value_or(0) : std::uint64_t{0};
  std::optional<std::string> fault = fault_in_name(start.words[0]);
  if (!fault && has_number && number == 0) {
    fault = go_quoted(start.words[1]) + " is not a sequence number (1 or higher)";
  } else if (!fault && has_number && subject != ">") {
    fault = "give a sequence number or --subject, not both";
  }
  if (fault) {
    return refuse_arguments(command, *fault);
  }
  std::string request;
  JsonWriter wish(request, JsonStyle::compact);
  wish.begin_object({});
  wish.number_if_set("seq", number);
  wish.text_if_set("last_by_subj", has_number ? "" : subject);
  wish.end_object();
  ServerConnection server(login);
  const StreamAnswer answer = StreamApi(server).ask("STREAM.MSG.GET." + start.words[0], request);
  if (!answer.problem.empty()) {
    return complain_of(command, answer);
  }
  const json::object& told = object_of(answer.value, "message");
  const ClientMessage message = stored_message(told);
  return print(raw ? message.body + "\n"
                   : "[#" + std::to_string(number_of(told, "seq")) + "] " +
                         visible_text(string_of(told, "time")) + " on " +
                         go_quoted(message.subject) + "\n" + message_text(message));
}

// Makes the consumer unless it is there.
StreamAnswer ensure_consumer(StreamApi& api, const std::string& stream, const std::string& name) {
  StreamAnswer answer = api.ask("CONSUMER.INFO." + stream + "." + name, "");
  if (answer.error != error_no_consumer) {
    return answer;
  }
  std::string request;
  JsonWriter wish(request, JsonStyle::compact);
  wish.begin_object({});
  wish.text("stream_name", stream);
  wish.begin_object("config");
  wish.text("durable_name", name);
  wish.text("ack_policy", "explicit");
  wish.text("deliver_policy", "all");
  wish.end_object();
  wish.end_object();
  return api.ask("CONSUMER.DURABLE.CREATE." + stream + "." + name, request);
}

struct Reading {
  bool raw = false;
  bool create = false;
  std::uint64_t count = 1;
};

// Acknowledged once it is printed, and the server has said that it knows.
int take_next(ServerConnection& server, const ClientCommand& command, const std::string& subject,
              bool raw) {
  const std::optional<ClientMessage> message = server.ask(subject, R"({"batch":1,"no_wait":true})");
  if (!message) {
    return complain(command.name,
                    server.is_well() ? "timed out waiting for a reply" : server.trouble(),
                    server.is_well() ? exit_nothing : exit_failed);
  }
  if (message->status() == 503) {
    return complain(command.name, "consumer not found; use --create to create it", exit_nothing);
  }
  if (message->status() != 0) {
    return complain(command.name, visible_text(message->status_text()), exit_nothing);
  }
  const std::string heading = "On " + go_quoted(message->subject) + "\n";
  if (print(raw ? message->body + "\n" : heading + message_text(*message)) != exit_done) {
    return exit_failed;
  }
  if (!message->reply.empty() && !server.ask(message->reply, "+ACK")) {
    return complain(command.name, "the acknowledgement was not confirmed: " + server.trouble(),
                    exit_failed);
  }
  return exit_done;
}

int run_next(const std::vector<std::string>& arguments) {
  Reading wish;
  ServerLogin login;
  const ClientCommand command{
      "stream next",
      "STREAM CONSUMER",
      "Fetches the next message for a pull consumer, prints it and acknowledges it.\n",
      {{"-n", "--count", "COUNT", "Number of messages (default 1)",
        number_into(wish.count, 1, count_max)},
       {"", "--create", "", "Create the consumer if needed, starting at the first message",
        truth_into(wish.create)},
       {"", "--raw", "", "Print only the payloads, each followed by a newline",
        truth_into(wish.raw)}},
      2,
      2};
  const CommandStart start = start_command(command, arguments, login);
  if (start.exit_code) {
    return *start.exit_code;
  }
  for (const std::string& name : start.words) {
    if (const auto fault = fault_in_name(name)) {
      return refuse_arguments(command, *fault);
    }
  }
  ServerConnection server(login);
  StreamApi api(server);
  if (wish.create) {
    const StreamAnswer answer = ensure_consumer(api, start.words[0], start.words[1]);
    if (!answer.problem.empty()) {
      return complain_of(command, answer);
    }
  }
  const std::string subject = "$JS.API.CONSUMER.MSG.NEXT." + start.words[0] + "." + start.words[1];
  int exit_code = exit_done;
  for (std::uint64_t taken = 0; taken < wish.count && exit_code == exit_done; ++taken) {
    exit_code = take_next(server, command, subject, wish.raw);
  }
  return exit_code;
}

struct Verb {
  std::string_view name;
  int (*run)(const std::vector<std::string>& arguments);
  std::string_view help;
};

constexpr Verb verbs[] = {
    {"ls", run_list, "ls                    Lists the streams"},
    {"info", run_info, "info STREAM           Shows a stream and its consumers"},
    {"add", run_add, "add STREAM            Adds a stream"},
    {"rm", run_remove, "rm STREAM             Removes a stream"},
    {"get", run_get, "get STREAM [NUMBER]   Prints a message by sequence number, or the last one"},
    {"next", run_next, "next STREAM CONSUMER  Fetches the next message for a consumer"},
    {"export", run_stream_export, "export STREAM         Writes messages as CSV or JSON lines"},
    {"copy", run_stream_copy, "copy STREAM           Copies a stream from another server"},
    {"redrive", run_stream_redrive,
     "redrive STREAM        Sends dead letters back to their consumers"},
};

}  // namespace

int run_stream(const std::vector<std::string>& arguments) {
  const std::string asked = arguments.empty() ? "" : arguments.front();
  for (const Verb& verb : verbs) {
    if (verb.name == asked) {
      return verb.run({arguments.begin() + 1, arguments.end()});
    }
  }
  std::string help = "Usage: rubus stream COMMAND [options]\n\n";
  for (const Verb& verb : verbs) {
    help += "    " + std::string(verb.help) + "\n";
  }
  help +=
      "\nRun 'rubus stream COMMAND --help' for details.\n"
      "To edit or purge a stream, or to manage consumers, use the nats CLI.\n";
  if (asked == "-h" || asked == "--help") {
    return print(help);
  }
  complain("stream", asked.empty() ? "missing command" : "unknown command " + go_quoted(asked),
           exit_misused);
  std::fputs(help.c_str(), stderr);
  return exit_misused;
}

}  // namespace rubus::io
