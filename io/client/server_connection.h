// ServerConnection: a client of any NATS server that does one thing at a time and waits for it.
//
// What is published is gathered until something is waited for, or 64 KiB are together. The first
// trouble stays, whether the server said -ERR or went away: afterwards nothing happens any more,
// and every wait ends at once. Messages that arrive while something else is waited for are kept, up
// to 64 MiB. Not here: reconnecting; whoever wants that makes another one.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "io/client/server_login.h"
#include "io/client/server_wire.h"
#include "io/client/server_words.h"

namespace rubus::io {

struct ClientMessage {
  std::string subject;
  std::string reply;
  std::string headers;  // as on the wire: "NATS/1.0\r\nName: value\r\n\r\n", or empty
  std::string body;
  std::uint64_t subscription = 0;

  // What a server says instead of a message: 503, nobody listens; 404, there is none. 0: a message.
  int status() const;
  std::string_view status_text() const;  // "No Messages"
};

struct ServerFacts {
  std::string name;
  std::string version;
  std::string toolchain;  // "go1.25.1"; a Rubus says who it is
  std::string cluster;
  std::string nonce;  // to be signed by who has a key; empty: the server knows no keys
  std::uint64_t max_payload = 0;
  std::uint64_t publish_max = 0;  // the same, or the account's lower limit once that has arrived
  bool has_headers = false;
  bool has_streams = false;
  bool wants_tls = false;
};

class ServerConnection {
 public:
  // Tries the servers in their order; see trouble().
  explicit ServerConnection(const ServerLogin& login);
  ServerConnection(const ServerConnection&) = delete;
  ServerConnection& operator=(const ServerConnection&) = delete;

  const std::string& trouble() const { return trouble_; }  // empty: none
  bool is_well() const { return trouble_.empty(); }
  // The trouble is that no server wants this client: trying again is of no use.
  bool is_unwanted() const { return is_unwanted_; }
  const ServerFacts& server() const { return facts_; }
  const std::string& address() const { return address_; }  // "host:port"

  // Subjects and headers are without blanks and line ends where they must be: the caller checks.
  void publish(std::string_view subject, std::string_view body, std::string_view reply = {},
               std::string_view headers = {});
  // Numbers from 1 on; 0 is that of answers.
  void subscribe(std::uint64_t subscription, std::string_view subject, std::string_view queue);
  void unsubscribe(std::uint64_t subscription);

  // Waits until the server has read all that was said; how long that took. Nothing: trouble.
  std::optional<Duration> sync();
  // Nothing: none came until then, or trouble.
  std::optional<ClientMessage> next(Instant until);
  // Only of what has arrived: asks neither the server nor the kernel.
  std::optional<ClientMessage> next_received();
  // Publishes with a reply subject of its own and waits for the first answer. Nothing: as above.
  std::optional<ClientMessage> ask(std::string_view subject, std::string_view body,
                                   std::string_view headers = {});
  // A subject for answers that is heard from now on; they come out of next() with subscription 0.
  std::string answer_subject();

 private:
  void open(const ParsedUrl& server, const ServerLogin& login);
  void begin_tls(const ParsedUrl& server, const ServerLogin& login);
  void introduce(const ServerCredentials& credentials, const std::string& name);
  void fail(const std::string& why);
  void flush();
  bool receive(Instant until);
  // Takes one word; false: none was whole until then, or trouble.
  bool take_word(Instant until);
  bool take_received();
  void heed(const ServerWord& word);
  void keep(const ServerWord& word);

  std::unique_ptr<ServerWire> wire_;
  Duration patience_;
  std::string trouble_;
  bool is_unwanted_ = false;
  std::string address_;
  ServerFacts facts_;
  bool is_greeted_ = false;
  std::string outgoing_;
  std::vector<char> received_;  // from begin_ to end_
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
  std::size_t bytes_wanted_ = 0;  // for the word that begins at begin_
  std::deque<ClientMessage> kept_;
  std::size_t kept_bytes_ = 0;
  std::uint64_t pongs_ = 0;
  std::string inbox_;  // empty: not heard yet
  std::uint64_t last_question_ = 0;
};

}  // namespace rubus::io
