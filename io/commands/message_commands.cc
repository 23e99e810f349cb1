#include "io/commands/message_commands.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <thread>

#include "engine/routing/subject.h"
#include "engine/text/go_text.h"
#include "io/client/client_command.h"
#include "io/commands/message_text.h"
#include "io/config/language/config_text.h"
#include "io/doctor/disk_verdict.h"
#include "io/process/clock_source.h"

namespace rubus::io {

namespace {

constexpr std::uint64_t count_max = 1'000'000'000;

struct Letter {
  std::string reply;
  std::string headers;
};

CommandFlag header_flag(Letter& letter) {
  return {"-H", "--header", "LINE", "'Name: value'; may be given several times",
          [&letter](const std::string& line) { return add_header(line, letter.headers); }};
}

// What is wrong with a message before it is sent, in the words of who wrote it.
std::optional<std::string> fault_of(const ServerConnection& server, const std::string& body,
                                    const Letter& letter) {
  if (!letter.headers.empty() && !server.server().has_headers) {
    return "this server does not support headers";
  }
  const std::uint64_t size = letter.headers.size() + body.size();
  if (server.server().publish_max > 0 && size > server.server().publish_max) {
    return "the message has " + std::to_string(size) + " bytes, the server's max_payload is " +
           std::to_string(server.server().publish_max);
  }
  return std::nullopt;
}

// "[#7] Received on "a.b" with reply "c"", as `nats sub` has it.
std::string heading(std::uint64_t number, const ClientMessage& message) {
  return "[#" + std::to_string(number) + "] Received on " + go_quoted(message.subject) +
         (message.reply.empty() ? "" : " with reply " + go_quoted(message.reply)) + "\n";
}

struct Listening {
  std::string subject;
  std::string queue;
  std::uint64_t count = count_max;
  Duration time;  // 0: for ever
  bool raw = false;
};

// A subscriber that outlives its server: when one answers again, it listens there.
class Listener {
 public:
  Listener(const ServerLogin& login, const Listening& wish)
      : login_(login),
        wish_(wish),
        until_(wish.time == Duration{} ? Instant::never() : now_monotonic() + wish.time) {}

  bool begin() {
    server_ = std::make_unique<ServerConnection>(login_);
    server_->subscribe(1, wish_.subject, wish_.queue);
    return server_->sync().has_value();
  }
  const std::string& trouble() const { return server_->trouble(); }

  int listen() {
    for (std::uint64_t number = 1; number <= wish_.count; ++number) {
      const std::optional<ClientMessage> message = next();
      if (!message && !server_->is_unwanted()) {
        return wish_.count == count_max ? exit_done : exit_nothing;
      }
      if (!message) {
        return complain("sub", trouble(), exit_failed);
      }
      if (print(wish_.raw
                    ? message->body + "\n"
                    : heading(number, *message) + message_text(*message) + "\n") != exit_done) {
        return exit_failed;
      }
    }
    return exit_done;
  }

 private:
  // Nothing: the time is over, or nobody wants this client any more.
  std::optional<ClientMessage> next() {
    std::optional<ClientMessage> message = server_->next(until_);
    while (!message && now_monotonic() < until_ && (server_->is_well() || come_back())) {
      message = server_->next(until_);
    }
    return message;
  }
  bool come_back() {
    remark("sub", trouble() + "; reconnecting, messages published meanwhile are missed");
    while (!server_->is_unwanted() && now_monotonic() < until_) {
      if (begin()) {
        remark("sub", "listening again, on " + server_->address());
        return true;
      }
      std::this_thread::sleep_for(pause);
    }
    return false;
  }

  static constexpr std::chrono::milliseconds pause{250};

  const ServerLogin& login_;
  const Listening& wish_;
  const Instant until_;
  std::unique_ptr<ServerConnection> server_;
};

}  // namespace

int run_pub(const std::vector<std::string>& arguments) {
  Letter letter;
  ServerLogin login;
  const ClientCommand command{
      "pub",
      "SUBJECT BODY",
      "Publishes one message and waits until the server has received it. To get a "
      "stream's\nacknowledgement, use 'rubus request'.\n",
      {header_flag(letter), {"", "--reply", "SUBJECT", "Reply subject", text_into(letter.reply)}},
      2,
      2};
  const CommandStart start = start_command(command, arguments, login);
  if (start.exit_code) {
    return *start.exit_code;
  }
  if (!is_valid_literal(start.words[0]) ||
      (!letter.reply.empty() && !is_valid_literal(letter.reply))) {
    return refuse_arguments(
        command, "invalid subject: use tokens separated by dots, without spaces or wildcards");
  }
  ServerConnection server(login);
  const std::string& body = start.words[1];
  if (const auto fault = fault_of(server, body, letter); fault && server.is_well()) {
    return complain("pub", *fault, exit_failed);
  }
  server.publish(start.words[0], body, letter.reply, letter.headers);
  if (!server.sync()) {
    return complain("pub", server.trouble(), exit_failed);
  }
  return print("Published " + std::to_string(body.size()) + " bytes to " +
               go_quoted(start.words[0]) + "\n");
}

int run_sub(const std::vector<std::string>& arguments) {
  Listening wish;
  ServerLogin login;
  const ClientCommand command{
      "sub",
      "SUBJECT",
      "Prints the messages on a subject until interrupted. '*' matches one token, a final "
      "'>'\nmatches the rest. Reconnects when the connection is lost.\n",
      {{"-q", "--queue", "NAME", "Join this queue group", text_into(wish.queue)},
       {"-n", "--count", "COUNT", "Exit after this many messages",
        number_into(wish.count, 1, count_max - 1)},
       {"", "--for", "TIME", "Exit after this time, with code 3 if --count was not reached",
        duration_into(wish.time)},
       {"", "--raw", "", "Print only the payloads, each followed by a newline",
        truth_into(wish.raw)}},
      1,
      1};
  const CommandStart start = start_command(command, arguments, login);
  if (start.exit_code) {
    return *start.exit_code;
  }
  if (!is_valid_subject(start.words[0])) {
    return refuse_arguments(command, go_quoted(start.words[0]) + " is not a valid subject");
  }
  if (wish.queue.find_first_of(" \t\r\n") != std::string::npos) {
    return refuse_arguments(command, "a queue group name cannot contain spaces");
  }
  wish.subject = start.words[0];
  Listener listener(login, wish);
  if (!listener.begin()) {
    return complain("sub", listener.trouble(), exit_failed);
  }
  remark("sub", "listening on " + go_quoted(wish.subject));
  return listener.listen();
}

int run_request(const std::vector<std::string>& arguments) {
  Letter letter;
  bool raw = false;
  ServerLogin login;
  const ClientCommand command{
      "request",
      "SUBJECT BODY",
      "Sends a request and prints the first reply.\n",
      {header_flag(letter),
       {"", "--raw", "", "Print only the payload, followed by a newline", truth_into(raw)}},
      2,
      2};
  const CommandStart start = start_command(command, arguments, login);
  if (start.exit_code) {
    return *start.exit_code;
  }
  const std::string& subject = start.words[0];
  if (!is_valid_literal(subject)) {
    return refuse_arguments(command, go_quoted(subject) + " is not a valid request subject");
  }
  ServerConnection server(login);
  if (const auto fault = fault_of(server, start.words[1], letter); fault && server.is_well()) {
    return complain("request", *fault, exit_failed);
  }
  const Instant begin = now_monotonic();
  const std::optional<ClientMessage> answer = server.ask(subject, start.words[1], letter.headers);
  if (!server.is_well()) {
    return complain("request", server.trouble(), exit_failed);
  }
  if (!answer) {
    return complain("request", "no reply within " + duration_text(login.patience), exit_nothing);
  }
  if (answer->status() == 503 && answer->body.empty()) {
    return complain("request", "no responders on " + go_quoted(subject), exit_nothing);
  }
  remark("request", "answered in " + milliseconds_text(now_monotonic() - begin));
  if (answer->status() != 0) {
    remark("request", "status " + std::to_string(answer->status()) + " " +
                          visible_text(answer->status_text()));
  }
  return print(raw ? answer->body + "\n" : message_text(*answer));
}

}  // namespace rubus::io
