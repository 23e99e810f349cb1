#include "io/client/server_connection.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "engine/base/text_number.h"
#include "engine/text/go_text.h"
#include "engine/text/json_writer.h"
#include "io/client/json_view.h"
#include "io/process/clock_source.h"
#include "io/process/entropy_source.h"
#include "io/socket/socket_address.h"
#include "io/version.h"

namespace rubus::io {

namespace {

constexpr std::size_t gathered_bytes = std::size_t{64} << 10U;
constexpr std::size_t read_bytes = std::size_t{64} << 10U;
constexpr std::size_t kept_bytes_max = std::size_t{64} << 20U;
constexpr std::uint16_t standard_port = 4222;

ServerFacts read_info(const boost::json::object& info) {
  ServerFacts facts;
  facts.name = visible_text(string_of(info, "server_name"));
  facts.version = visible_text(string_of(info, "version"));
  facts.toolchain = visible_text(string_of(info, "go"));
  facts.cluster = visible_text(string_of(info, "cluster"));
  facts.nonce = string_of(info, "nonce");
  facts.max_payload = facts.publish_max = number_of(info, "max_payload");
  facts.has_headers = truth_of(info, "headers");
  facts.has_streams = truth_of(info, "jetstream");
  facts.wants_tls = truth_of(info, "tls_required");
  return facts;
}

// "NATS/1.0 404 No Messages\r\n…": what stands behind the version.
std::string_view status_line(std::string_view headers) {
  constexpr std::string_view version = "NATS/1.0";
  const std::string_view line = headers.substr(0, headers.find('\r'));
  return line.starts_with(version) && line.size() > version.size() ? line.substr(version.size() + 1)
                                                                   : std::string_view();
}

// What a server says of a client, and not of itself.
bool is_about_rights(std::string_view error) {
  return error.find("Authorization") != std::string_view::npos ||
         error.find("Authentication") != std::string_view::npos ||
         error.find("Permissions") != std::string_view::npos;
}

}  // namespace

int ClientMessage::status() const {
  const std::string_view line = status_line(headers);
  return static_cast<int>(parse_size(line.substr(0, line.find(' '))).value_or(0));
}

std::string_view ClientMessage::status_text() const {
  const std::string_view line = status_line(headers);
  return line.substr(std::min(line.find(' '), line.size() - 1) + 1);
}

ServerConnection::ServerConnection(const ServerLogin& login) : patience_(login.patience) {
  std::string refusals;
  bool is_unwanted = true;
  for (const ParsedUrl& server : login.servers) {
    trouble_.clear();
    is_unwanted_ = false;
    open(server, login);
    if (is_well()) {
      return;
    }
    is_unwanted = is_unwanted && is_unwanted_;
    refusals += (refusals.empty() ? "" : "; ") + address_ + ": " + trouble_;
  }
  trouble_ = refusals;
  is_unwanted_ = is_unwanted;
}

void ServerConnection::open(const ParsedUrl& server, const ServerLogin& login) {
  const auto port = static_cast<std::uint16_t>(parse_unsigned(server.port).value_or(standard_port));
  address_ = host_port_text(server.host, port);
  wire_ = std::make_unique<ServerWire>();
  begin_ = end_ = 0;
  is_greeted_ = false;
  const Instant until = now_monotonic() + patience_;
  wire_->connect(server.host, port, until);
  if (login.tls_first) {
    begin_tls(server, login);
  }
  while (!is_greeted_ && take_word(until)) {
  }
  if (!is_greeted_) {
    fail("not a NATS server: it sent no valid INFO");
  } else if (!login.tls_first && (facts_.wants_tls || server.scheme == "tls")) {
    begin_tls(server, login);
  }
  if (is_well()) {
    introduce(credentials_for(login, server), login.name);
  }
}

void ServerConnection::begin_tls(const ParsedUrl& server, const ServerLogin& login) {
  TlsFiles files;
  files.present = true;
  files.ca_file = login.ca_file;
  if (!login.certificate_file.empty()) {
    files.certificates.emplace_back(login.certificate_file, login.key_file);
  }
  std::string problem;
  std::shared_ptr<TlsContext> context = TlsContext::make_dialing(files, problem);
  if (context == nullptr) {
    fail(problem);
    return;
  }
  wire_->begin_tls(std::move(context), server.host, now_monotonic() + patience_);
  if (!wire_->trouble().empty()) {
    fail(wire_->trouble());
  }
}

void ServerConnection::introduce(const ServerCredentials& credentials, const std::string& name) {
  outgoing_ = "CONNECT ";
  JsonWriter connect(outgoing_, JsonStyle::compact);
  connect.begin_object({});
  connect.truth("verbose", false);
  connect.truth("pedantic", false);
  connect.truth("headers", true);
  connect.truth("no_responders", true);
  connect.number("protocol", std::uint64_t{1});
  connect.text("name", name);
  connect.text("lang", "rubus");
  connect.text("version", own_version);
  connect.text_if_set("user", credentials.user);
  connect.text_if_set("pass", credentials.password);
  connect.text_if_set("auth_token", credentials.token);
  if (const UserKey& key = credentials.key; key.is_given()) {
    const bool has_jwt = !key.jwt().empty();
    connect.text(has_jwt ? "jwt" : "nkey", has_jwt ? key.jwt() : key.public_key());
    connect.text_if_set("sig", facts_.nonce.empty() ? "" : key.sign(facts_.nonce));
  }
  connect.end_object();
  outgoing_ += "\r\n";
  sync();
}

void ServerConnection::fail(const std::string& why) {
  if (trouble_.empty()) {
    trouble_ = why;
  }
}

void ServerConnection::publish(std::string_view subject, std::string_view body,
                               std::string_view reply, std::string_view headers) {
  outgoing_.append(headers.empty() ? "PUB " : "HPUB ").append(subject).push_back(' ');
  if (!reply.empty()) {
    outgoing_.append(reply).push_back(' ');
  }
  if (!headers.empty()) {
    append_number(outgoing_, std::uint64_t{headers.size()});
    outgoing_.push_back(' ');
  }
  append_number(outgoing_, std::uint64_t{headers.size() + body.size()});
  outgoing_.append("\r\n").append(headers).append(body).append("\r\n");
  if (outgoing_.size() >= gathered_bytes) {
    flush();
  }
}

void ServerConnection::subscribe(std::uint64_t subscription, std::string_view subject,
                                 std::string_view queue) {
  outgoing_.append("SUB ").append(subject).push_back(' ');
  if (!queue.empty()) {
    outgoing_.append(queue).push_back(' ');
  }
  append_number(outgoing_, subscription);
  outgoing_.append("\r\n");
}

void ServerConnection::unsubscribe(std::uint64_t subscription) {
  append_number(outgoing_.append("UNSUB "), subscription);
  outgoing_.append("\r\n");
}

void ServerConnection::flush() {
  if (!outgoing_.empty() && is_well()) {
    wire_->send(outgoing_, now_monotonic() + patience_);
  }
  outgoing_.clear();
}

std::optional<Duration> ServerConnection::sync() {
  const std::uint64_t wanted = pongs_ + 1;
  outgoing_ += "PING\r\n";
  const Instant begin = now_monotonic();
  while (pongs_ < wanted && take_word(begin + patience_)) {
  }
  if (pongs_ < wanted) {
    fail("timed out waiting for a reply");
    return std::nullopt;
  }
  return is_well() ? std::optional<Duration>(now_monotonic() - begin) : std::nullopt;
}

std::optional<ClientMessage> ServerConnection::next(Instant until) {
  while (kept_.empty()) {
    if (!take_word(until)) {
      return std::nullopt;
    }
  }
  return next_received();
}

std::optional<ClientMessage> ServerConnection::next_received() {
  while (kept_.empty()) {
    if (!take_received()) {
      return std::nullopt;
    }
  }
  ClientMessage message = std::move(kept_.front());
  kept_.pop_front();
  kept_bytes_ -= message.headers.size() + message.body.size();
  return message;
}

std::string ServerConnection::answer_subject() {
  if (inbox_.empty()) {
    EntropySource entropy;
    inbox_ = "_INBOX." + number_text(entropy.seed()) + number_text(entropy.seed()) + ".";
    subscribe(0, inbox_ + "*", {});
  }
  return inbox_ + number_text(++last_question_);
}

std::optional<ClientMessage> ServerConnection::ask(std::string_view subject, std::string_view body,
                                                   std::string_view headers) {
  const std::string reply = answer_subject();
  publish(subject, body, reply, headers);
  const Instant until = now_monotonic() + patience_;
  std::optional<ClientMessage> answer = next(until);
  // A late answer to an earlier question. That of a consumer has the subject of the stored message.
  while (answer && answer->subject != reply && answer->subject.starts_with(inbox_)) {
    answer = next(until);
  }
  return answer;
}

bool ServerConnection::take_word(Instant until) {
  flush();
  while (!take_received()) {
    if (!is_well() || !receive(until)) {
      return false;
    }
  }
  return is_well();
}

bool ServerConnection::take_received() {
  if (!is_well()) {
    return false;
  }
  const ServerWord word = read_server_word({received_.data() + begin_, end_ - begin_});
  if (word.kind == ServerWordKind::partial) {
    bytes_wanted_ = word.size;
    return false;
  }
  begin_ += word.size;
  heed(word);
  return true;
}

void ServerConnection::heed(const ServerWord& word) {
  switch (word.kind) {
    case ServerWordKind::message:
      keep(word);
      break;
    case ServerWordKind::ping:
      outgoing_ += "PONG\r\n";
      flush();
      break;
    case ServerWordKind::pong:
      ++pongs_;
      break;
    case ServerWordKind::info:
      if (!is_greeted_) {
        const std::optional<boost::json::object> info = object_in(word.text);
        is_greeted_ = info.has_value();
        facts_ = read_info(info.value_or(boost::json::object()));
      } else if (const std::uint64_t limit = number_of(
                     object_in(word.text).value_or(boost::json::object()), "max_payload")) {
        facts_.publish_max = std::min(facts_.publish_max, limit);
      }
      break;
    case ServerWordKind::error:
      is_unwanted_ = is_about_rights(word.text);
      fail(visible_text(word.text));
      break;
    case ServerWordKind::fault:
      fail("the server sent " + std::string(word.text));
      break;
    case ServerWordKind::ok:
    case ServerWordKind::partial:
      break;
  }
}

void ServerConnection::keep(const ServerWord& word) {
  kept_bytes_ += word.headers.size() + word.body.size();
  if (kept_bytes_ > kept_bytes_max && !kept_.empty()) {
    fail("slow consumer: messages arrive faster than they are processed");
    return;
  }
  kept_.push_back({std::string(word.subject), std::string(word.reply), std::string(word.headers),
                   std::string(word.body), word.subscription});
}

// The reader of words has found bytes_wanted_ to be within its bounds.
bool ServerConnection::receive(Instant until) {
  if (begin_ > 0) {
    std::memmove(received_.data(), received_.data() + begin_, end_ - begin_);
    end_ -= std::exchange(begin_, 0);
  }
  const std::size_t room = std::max(bytes_wanted_, end_ + read_bytes / 2);
  if (received_.size() < room) {
    received_.resize(std::max(room, read_bytes));
  }
  const std::size_t count = wire_->receive(received_.data() + end_, received_.size() - end_, until);
  end_ += count;
  if (!wire_->trouble().empty()) {
    fail(wire_->trouble());
  }
  return count > 0;
}

}  // namespace rubus::io
