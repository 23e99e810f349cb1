#include "io/commands/stream_export.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <functional>
#include <optional>

#include "engine/base/text_number.h"
#include "engine/routing/mqtt_topic.h"
#include "engine/routing/subject.h"
#include "engine/text/go_text.h"
#include "io/client/client_command.h"
#include "io/client/json_view.h"
#include "io/client/stream_reader.h"
#include "io/commands/export_format.h"
#include "io/commands/message_text.h"
#include "io/process/clock_source.h"

namespace rubus::io {

namespace {

struct ExportOptions {
  StreamSelection selection;
  bool is_csv = true;
  bool has_named_fields = false;
  CsvColumns columns;
  std::optional<WallTime> since;
  std::optional<WallTime> until;
};

FlagTaker export_time_into(std::optional<WallTime>& into) {
  return [&into](const std::string& text) -> std::optional<std::string> {
    WallTime time;
    if (Duration age; !age_into(age)(text).has_value()) {
      into = now_wall() - age;
    } else if (go_parse_time(text, time).empty() ||
               go_parse_time(text + "T00:00:00Z", time).empty()) {
      into = time;
    } else {
      return "not an age like 7d, a UTC date like 2026-03-01, or a time like "
             "2026-03-01T08:00:00+01:00";
    }
    return std::nullopt;
  };
}

std::vector<CommandFlag> export_flags(ExportOptions& options) {
  using Fault = std::optional<std::string>;
  return {
      {"", "--format", "FORMAT", "csv or jsonl (default csv)",
       [&options](const std::string& format) {
         options.is_csv = format == "csv";
         return options.is_csv || format == "jsonl" ? Fault() : Fault("csv or jsonl");
       }},
      {"", "--subject", "SUBJECT", "Only this subject (wildcards allowed)",
       [&options](const std::string& subject) {
         options.selection.filter = subject_of_topic_filter(subject).value_or(subject);
         return is_valid_subject(options.selection.filter) ? Fault() : Fault("not a subject");
       }},
      {"", "--topic", "FILTER", "Only this MQTT topic (wildcards allowed)",
       [&options](const std::string& topic) {
         const std::optional<mqtt::ParsedFilter> filter = mqtt::parse_filter(topic);
         options.selection.filter = filter.has_value() ? filter->subject : "";
         return filter.has_value() ? Fault() : Fault("not a topic filter");
       }},
      {"", "--since", "TIME", "From this time: an age like 7d, a UTC date, or RFC 3339",
       export_time_into(options.since)},
      {"", "--until", "TIME", "Before this time", export_time_into(options.until)},
      {"", "--fields", "A,B", "JSON fields that get CSV columns (default: all, in a second pass)",
       [&options](const std::string& list) {
         options.has_named_fields = true;
         for (std::size_t begin = 0; begin < list.size();) {
           const std::size_t end = std::min(list.find(',', begin), list.size());
           options.columns.add(list.substr(begin, end - begin));
           begin = end + 1;
         }
         return options.columns.has_omitted_fields() ? Fault("too many fields") : Fault();
       }},
  };
}

// On a connection of its own, because a permission violation ends a ServerConnection.
bool may_use_direct_get(const ServerLogin& login, const std::string& stream) {
  ServerConnection probe(login);
  const std::optional<ClientMessage> response =
      probe.ask("$JS.API.DIRECT.GET." + stream, R"({"seq":1,"next_by_subj":">","batch":1})");
  return response.has_value() && response->headers.find("Nats-Num-Pending") != std::string::npos;
}

// Turns the times into sequences. Messages that are stored from now on stay outside.
StreamAnswer select_sequences(StreamApi& api, const ServerLogin& login, ExportOptions& options) {
  constexpr int no_such_message = 10037;
  StreamSelection& selection = options.selection;
  StreamAnswer info = api.ask("STREAM.INFO." + selection.stream, "");
  if (!info.problem.empty()) {
    return info;
  }
  const boost::json::object& state = object_of(info.value, "state");
  selection.first = std::max<std::uint64_t>(1, number_of(state, "first_seq"));
  selection.last = number_of(state, "last_seq");
  selection.uses_direct_get = truth_of(object_of(info.value, "config"), "allow_direct") &&
                              may_use_direct_get(login, selection.stream);
  const auto first_since = [&](WallTime time) -> std::uint64_t {
    const StreamAnswer found =
        api.ask("STREAM.MSG.GET." + selection.stream,
                R"({"next_by_subj":">","start_time":")" + go_time_text(time) + "\"}");
    if (found.problem.empty()) {
      return number_of(object_of(found.value, "message"), "seq");
    }
    if (found.error != no_such_message) {
      info.problem = found.problem;
    }
    return selection.last + 1;
  };
  if (options.since.has_value()) {
    selection.first = first_since(*options.since);
  }
  if (options.until.has_value()) {
    selection.last = std::min(selection.last, first_since(*options.until) - 1);
  }
  return info;
}

// Prints what `text_of` makes of each selected message. Returns why it failed, or an empty string.
std::string export_pass(StreamReader reader, const StreamSelection& selection, const char* activity,
                        const std::function<std::string(const StreamRecord&)>& text_of) {
  const bool shows_progress = isatty(STDERR_FILENO) == 1 && isatty(STDOUT_FILENO) == 0;
  while (!reader.is_done()) {
    if (shows_progress) {
      const double share = static_cast<double>(reader.position() - selection.first) /
                           static_cast<double>(selection.last - selection.first + 1);
      std::fprintf(stderr, "%s: %.0f%%\x1b[K\r", activity, 100 * share);
    }
    std::string text;
    for (const StreamRecord& record : reader.read()) {
      text += text_of(record);
    }
    if (print(text) != exit_done) {
      return "cannot write the output";
    }
  }
  std::fputs(shows_progress ? "\x1b[K" : "", stderr);
  return reader.problem();
}

// A key that is updated before the export reaches it has left the selected sequences. Returns why
// the export is wrong, or an empty string.
std::string check_for_changes(StreamApi& api, const ExportOptions& options,
                              const StreamAnswer& before, std::uint64_t exported) {
  const StreamAnswer after = api.ask("STREAM.INFO." + options.selection.stream, "");
  if (after.problem.empty() &&
      string_of(after.value, "created") != string_of(before.value, "created")) {
    return "the stream was replaced during the export";
  }
  const std::uint64_t held = number_of(object_of(before.value, "state"), "messages");
  if (exported < held && options.selection.filter == ">" && !options.since.has_value() &&
      !options.until.has_value()) {
    remark("stream export",
           number_text(held - exported) + " of " + number_text(held) +
               " messages were removed or replaced before the export reached them");
  }
  return {};
}

}  // namespace

int run_stream_export(const std::vector<std::string>& arguments) {
  ExportOptions options;
  ServerLogin login;
  const ClientCommand command{
      "stream export",
      "STREAM",
      "Writes stored messages to standard output. It creates no consumer and removes nothing.\n",
      export_flags(options),
      1,
      1};
  const CommandStart start = start_command(command, arguments, login);
  if (start.exit_code.has_value()) {
    return *start.exit_code;
  }
  options.selection.stream = start.words[0];
  if (!is_asset_name(start.words[0])) {
    return refuse_arguments(command, go_quoted(start.words[0]) + " is not a valid stream name");
  }
  if (options.has_named_fields && !options.is_csv) {
    return refuse_arguments(command, "--fields applies only to CSV");
  }
  ServerConnection server(login);
  StreamApi api(server);
  const StreamAnswer info = select_sequences(api, login, options);
  if (!info.problem.empty()) {
    return complain(command.name, info.problem, info.is_missing ? exit_nothing : exit_failed);
  }
  const StreamReader reader(server, login.patience, options.selection);
  std::string problem;
  if (options.is_csv && !options.has_named_fields) {
    problem = export_pass(reader, options.selection, "Finding the fields",
                          [&options](const StreamRecord& record) {
                            options.columns.add_fields_of(record);
                            return std::string();
                          });
  }
  if (problem.empty() && options.is_csv && print(options.columns.heading()) != exit_done) {
    problem = "cannot write the output";
  }
  std::uint64_t count = 0;
  if (problem.empty()) {
    problem = export_pass(reader, options.selection, "Exporting", [&](const StreamRecord& record) {
      ++count;
      return options.is_csv ? options.columns.line(record) : json_line(record);
    });
  }
  if (problem.empty()) {
    problem = check_for_changes(api, options, info, count);
  }
  if (!problem.empty()) {
    return complain(command.name, "stopped after " + number_text(count) + " messages: " + problem,
                    exit_failed);
  }
  if (options.columns.has_omitted_fields()) {
    remark(command.name, "only the first " + std::to_string(CsvColumns::fields_max) +
                             " fields have columns; the payload column has all");
  }
  remark(command.name, "exported " + number_text(count) + (count == 1 ? " message" : " messages"));
  return exit_done;
}

}  // namespace rubus::io
