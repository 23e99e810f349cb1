#include "io/commands/stream_redrive.h"

#include <chrono>
#include <cstdint>
#include <limits>
#include <optional>
#include <thread>
#include <utility>

#include "engine/consumer/dead_letter_headers.h"
#include "engine/routing/subject.h"
#include "engine/stream/api_error.h"
#include "engine/text/go_text.h"
#include "engine/wire/added_headers.h"
#include "engine/wire/header_read.h"
#include "io/client/client_command.h"
#include "io/client/json_view.h"
#include "io/client/stream_api.h"
#include "io/commands/message_text.h"

namespace rubus::io {

namespace {

constexpr std::string_view redrive_name = "stream redrive";
constexpr int error_no_message = 10037;

struct RedriveOptions {
  std::string subject = ">";
  std::string stream;
  std::string consumer;
  std::uint64_t first = 1;
  std::uint64_t last = std::numeric_limits<std::int64_t>::max();
  std::uint64_t count = std::numeric_limits<std::int64_t>::max();
  std::uint64_t rate = 100;
  bool keeps = false;
  bool is_dry_run = false;
};

std::vector<CommandFlag> redrive_flags(RedriveOptions& options) {
  constexpr std::uint64_t most = std::numeric_limits<std::int64_t>::max();
  return {
      {"", "--filter", "SUBJECT", "Only this original subject (wildcards allowed)",
       text_into(options.subject)},
      {"", "--stream", "NAME", "Only dead letters from this stream", text_into(options.stream)},
      {"", "--consumer", "NAME", "Only dead letters of this consumer", text_into(options.consumer)},
      {"", "--from", "NUMBER", "First sequence in STREAM", number_into(options.first, 1, most)},
      {"", "--to", "NUMBER", "Last sequence in STREAM", number_into(options.last, 1, most)},
      {"-n", "--count", "COUNT", "At most this many", number_into(options.count, 1, most)},
      {"", "--rate", "COUNT", "At most this many per second (default 100)",
       number_into(options.rate, 1, 1'000'000)},
      {"", "--keep", "", "Leave them in STREAM as well", truth_into(options.keeps)},
      {"", "--dry-run", "", "List them and change nothing", truth_into(options.is_dry_run)},
  };
}

struct RedriveRequest {
  std::string subject;  // after "$JS.API."
  std::string body = {};
  std::string headers = {};
};

// The original message fitted max_payload, so the compact form leaves out what a server has added.
RedriveRequest redrive_request(const std::string& consumer, const ClientMessage& letter,
                               std::uint64_t max_payload) {
  RedriveRequest request{"CONSUMER.REDRIVE." + consumer, letter.body, letter.headers};
  if (letter.headers.size() + letter.body.size() <= max_payload) {
    return request;
  }
  if (const std::optional<RedrivenMessage> original = read_dead_letter(letter.headers, {})) {
    const MessageView view = read_message(original->bytes).value_or(MessageView());
    const std::string headers = view.header_size + letter.body.size() <= max_payload
                                    ? std::string(view.headers())
                                    : without_added_headers(view.headers());
    request.subject += "." + std::to_string(original->sequence) + "." +
                       std::to_string(view.time.nanoseconds) + "." +
                       std::to_string(headers.size()) + "." + std::string(view.subject);
    request.body.insert(0, headers);
    request.headers.clear();
  }
  return request;
}

// Repeats requests across leader changes and server restarts, and while a backup runs. Each request
// of a redrive is safe to repeat.
class PatientApi {
 public:
  explicit PatientApi(const ServerLogin& login) : login_(login), server_(std::in_place, login) {}

  std::uint64_t max_payload() const { return server_->server().publish_max; }

  StreamAnswer ask(const RedriveRequest& request) {
    constexpr std::chrono::seconds patience{30};
    auto deadline = std::chrono::steady_clock::now() + patience;
    for (;;) {
      StreamAnswer answer = StreamApi(*server_).read(
          server_->ask("$JS.API." + request.subject, request.body, request.headers));
      has_answered_ = has_answered_ || answer.problem.empty();
      if (answer.problem.starts_with(redrive_waits_for_backup)) {
        deadline = std::chrono::steady_clock::now() + patience;
        if (!std::exchange(has_met_backup_, true)) {
          print("Waiting for a backup to end\n");
        }
      }
      if (!is_transient(answer) || std::chrono::steady_clock::now() >= deadline) {
        return answer;
      }
      std::this_thread::sleep_for(std::chrono::milliseconds(100));
      if (!server_->is_well()) {
        server_.emplace(login_);
      }
    }
  }

 private:
  bool is_transient(const StreamAnswer& answer) const {
    if (answer.error != 0) {
      return answer.error == api_errors::cluster_not_available.error_code ||
             answer.error == api_errors::too_many_requests.error_code;
    }
    // Before the first answer, the address or the account is more likely wrong.
    return !answer.problem.empty() && has_answered_ && !server_->is_unwanted() &&
           server_->trouble().find("Violation") == std::string::npos;
  }

  const ServerLogin& login_;
  std::optional<ServerConnection> server_;
  bool has_answered_ = false;
  bool has_met_backup_ = false;
};

class Redrive {
 public:
  Redrive(const ServerLogin& login, std::string stream, const RedriveOptions& options)
      : api_(login), stream_(std::move(stream)), options_(options) {}

  int run() {
    const StreamAnswer info = api_.ask({"STREAM.INFO." + stream_});
    if (!info.problem.empty()) {
      return complain(redrive_name, info.problem, info.is_missing ? exit_nothing : exit_failed);
    }
    if (truth_of(object_of(info.value, "config"), "deny_delete") && !options_.keeps &&
        !options_.is_dry_run) {
      return complain(redrive_name, stream_ + " has deny_delete; use --keep", exit_failed);
    }
    // Messages that fail again during the run are not sent back a second time.
    const std::uint64_t last =
        std::min(options_.last, number_of(object_of(info.value, "state"), "last_seq"));
    for (std::uint64_t at = options_.first; at <= last && sent_ < options_.count; ++at) {
      const StreamAnswer found = find_from(at);
      const boost::json::object& stored = object_of(found.value, "message");
      at = std::max(at, number_of(stored, "seq"));
      if (found.error == error_no_message || at > last) {
        break;
      }
      if (!found.problem.empty()) {
        report_failure(at, found.problem);
        break;
      }
      if (const ClientMessage letter = stored_message(stored);
          is_selected(letter) && !send_back(at, letter, string_of(stored, "time"))) {
        break;
      }
    }
    const int printed = print((options_.is_dry_run ? "Would redrive " : "Redrove ") +
                              std::to_string(sent_) + (sent_ == 1 ? " message" : " messages") +
                              (failed_ > 0 ? "; " + std::to_string(failed_) + " failed\n" : "\n"));
    return failed_ > 0 ? exit_failed : printed;
  }

 private:
  bool is_selected(const ClientMessage& letter) const {
    const auto has = [&letter](std::string_view header, const std::string& wanted) {
      const std::string_view value = header_value(letter.headers, header);
      return is_asset_name(value) && (wanted.empty() || wanted == value);
    };
    return has(dead_letter_header::stream, options_.stream) &&
           has(dead_letter_header::consumer, options_.consumer) &&
           subject_matches(options_.subject,
                           header_value(letter.headers, dead_letter_header::subject));
  }

  void report_failure(std::uint64_t sequence, const std::string& problem) {
    ++failed_;
    complain(redrive_name, "#" + std::to_string(sequence) + ": " + problem, exit_failed);
  }

  StreamAnswer find_from(std::uint64_t sequence) {
    return api_.ask({"STREAM.MSG.GET." + stream_,
                     R"({"next_by_subj":">","seq":)" + std::to_string(sequence) + "}"});
  }

  // The stream may have been restored or created again while the redrive waited, so this checks
  // that the sequence still names the letter. One that is gone needs no deletion.
  StreamAnswer remove(std::uint64_t sequence, const ClientMessage& letter, std::string_view time) {
    const auto is_gone = [&](const StreamAnswer& found) {
      const boost::json::object& stored = object_of(found.value, "message");
      return found.error == error_no_message ||
             (found.problem.empty() &&
              (number_of(stored, "seq") != sequence || string_of(stored, "time") != time ||
               stored_message(stored).headers != letter.headers));
    };
    StreamAnswer answer = find_from(sequence);
    if (is_gone(answer)) {
      return {};
    }
    if (answer.problem.empty()) {
      answer = api_.ask({"STREAM.MSG.DELETE." + stream_,
                         R"({"no_erase":true,"seq":)" + std::to_string(sequence) + "}"});
    }
    // The answer to an earlier attempt may have been lost.
    return answer.error != 0 && is_gone(find_from(sequence)) ? StreamAnswer() : answer;
  }

  // Returns false if later messages would fail too.
  bool send_back(std::uint64_t sequence, const ClientMessage& letter, std::string_view time) {
    const auto header = [&letter](std::string_view name) {
      return std::string(header_value(letter.headers, name));
    };
    const std::string consumer =
        header(dead_letter_header::stream) + "." + header(dead_letter_header::consumer);
    std::string note;
    if (!options_.is_dry_run) {
      const RedriveRequest request = redrive_request(consumer, letter, api_.max_payload());
      if (request.headers.size() + request.body.size() > api_.max_payload()) {
        report_failure(sequence, "the message exceeds the server's max_payload");
        return true;
      }
      std::this_thread::sleep_until(next_at_);
      next_at_ =
          std::chrono::steady_clock::now() + std::chrono::microseconds(1'000'000 / options_.rate);
      StreamAnswer answer = api_.ask(request);
      if (answer.error == api_errors::too_many_requests.error_code) {
        report_failure(sequence,
                       "the consumer has not processed the earlier ones; start its workers");
        return false;
      }
      if (truth_of(answer.value, "mem_storage")) {
        note = "; kept, because the consumer has mem_storage";
      } else if (answer.problem.empty() && !options_.keeps) {
        answer = remove(sequence, letter, time);
        answer.problem.insert(0, answer.problem.empty() ? "" : "redriven, but not deleted: ");
      }
      if (!answer.problem.empty()) {
        report_failure(sequence, answer.problem);
        return answer.error != 0 && answer.error != api_errors::cluster_not_available.error_code;
      }
    }
    ++sent_;
    const int printed = print(visible_text("#" + std::to_string(sequence) + " to " + consumer +
                                           ": " + header(dead_letter_header::subject) +
                                           ", sequence " + header(dead_letter_header::sequence) +
                                           ", " + header(dead_letter_header::reason)) +
                              note + "\n");
    if (printed != exit_done) {
      report_failure(sequence, "stopped after this one, because the output cannot be written");
    }
    return printed == exit_done;
  }

  PatientApi api_;
  const std::string stream_;
  const RedriveOptions& options_;
  std::chrono::steady_clock::time_point next_at_;
  std::uint64_t sent_ = 0;
  std::uint64_t failed_ = 0;
};

}  // namespace

int run_stream_redrive(const std::vector<std::string>& arguments) {
  RedriveOptions options;
  ServerLogin login;
  const ClientCommand command{
      std::string(redrive_name),
      "STREAM",
      "Sends the dead letters in STREAM back to their consumers, and deletes them from STREAM.\n"
      "No other consumer or subscriber gets them.\n",
      redrive_flags(options),
      1,
      1};
  const CommandStart start = start_command(command, arguments, login);
  if (start.exit_code) {
    return *start.exit_code;
  }
  if (!is_asset_name(start.words[0])) {
    return refuse_arguments(command, go_quoted(start.words[0]) + " is not a stream name");
  }
  if (!is_valid_subject(options.subject)) {
    return refuse_arguments(command,
                            "--filter: " + go_quoted(options.subject) + " is not a subject");
  }
  return Redrive(login, start.words[0], options).run();
}

}  // namespace rubus::io
