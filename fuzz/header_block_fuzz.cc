// Headers through the broker: core messaging never reads a header block, so whatever bytes a
// publisher calls headers must arrive untouched, or not at all.
//
// One publisher sends an HPUB to two subscribers, one with headers and one without:
// - the first gets HMSG with the publisher's sizes and bytes, or MSG if the header size is 0;
// - the second gets MSG with exactly the bytes behind the header block;
// - neither the cuts of the input nor the size of the payload (copied or referenced) matter.
// The exception is Nats-Request-Info, which must not arrive in any spelling.
//
// Input: share of header bytes, cut size, flags, then the bytes of header block and payload.
#include <algorithm>
#include <cctype>
#include <string>
#include <string_view>

#include "engine/accounts/request_info.h"
#include "fuzz/byte_source.h"
#include "fuzz/target.h"
#include "tests/engine/shard_harness.h"

namespace rubus::fuzz {

namespace {

struct Message {
  std::string reply;  // empty, or with a blank behind it
  std::string header_digits;
  std::string total_digits;
  std::size_t header_size = 0;
  std::string body;
};

Message message_of(ByteSource& source) {
  Message message;
  const std::size_t share = source.byte();
  const std::uint8_t flags = source.byte();
  message.body = source.rest();
  if ((flags & 1U) != 0) {
    // Above the size up to which payloads are copied.
    message.body.resize(message.body.size() + 1500, '+');
  }
  message.header_size = (message.body.size() * share + 127) / 255;
  const char* zeros = (flags & 2U) != 0 ? "00" : "";
  message.header_digits = zeros + std::to_string(message.header_size);
  message.total_digits = zeros + std::to_string(message.body.size());
  message.reply = (flags & 4U) != 0 ? "answer.here " : "";
  return message;
}

void send_in_cuts(test::ShardHarness& shard, int client, std::string_view bytes, std::size_t cut) {
  while (!bytes.empty()) {
    shard.send_only(client, bytes.substr(0, cut));
    bytes.remove_prefix(std::min(cut, bytes.size()));
  }
}

std::string in_lower_case(std::string text) {
  for (char& letter : text) {
    letter = static_cast<char>(std::tolower(static_cast<unsigned char>(letter)));
  }
  return text;
}

// `seen` is a whole HMSG or MSG, whose payload may contain anything.
void check_request_info_is_gone(const std::string& seen, const std::string& payload) {
  law(seen.ends_with(payload + "\r\n"), "the payload passes through unchanged", seen, payload);
  const std::string head = in_lower_case(seen.substr(0, seen.size() - payload.size() - 2));
  for (const char* line : {"\nnats-request-info:", "\rnats-request-info:"}) {
    law(head.find(line) == std::string::npos, "a client cannot send Nats-Request-Info", seen, line);
  }
}

// A leaf node or a route may send any text as the header's value.
void check_request_info_is_read(std::string_view value) {
  const auto rewritten = [](std::string_view text) {
    return read_request_info("NATS/1.0\r\nNats-Request-Info: " + std::string(text) + "\r\n\r\n")
        .json();
  };
  const std::string block = "NATS/1.0\r\nNats-Request-Info: " + std::string(value) + "\r\n\r\n";
  if (!read_request_info(block).account.empty()) {
    const std::string anonymous = with_anonymous_request_info(block);
    law(read_request_info(anonymous).account.empty() && anonymous.size() <= block.size(),
        "a leaf's request loses its account and does not grow", anonymous, block);
  }
  const std::string once = rewritten(value);
  law(once.find_first_of("\r\n") == std::string::npos, "the header stays on one line", once, "");
  // The first pass may replace invalid UTF-8, and the replacement has two spellings.
  const std::string twice = rewritten(once);
  law(rewritten(twice) == twice, "the header is read as it was written", rewritten(twice), twice);
}

}  // namespace

void run_target(std::string_view input) {
  ByteSource source(input);
  // Byte by byte only while that is cheap.
  const std::size_t cut =
      std::max<std::size_t>(source.byte() * std::size_t{8} + 1, input.size() > 400 ? 64 : 1);
  const Message message = message_of(source);
  check_request_info_is_read(message.body);
  test::ShardHarness shard;
  const int whole = shard.connect(R"({"verbose":false,"pedantic":false,"headers":true})");
  const int stripped = shard.connect(R"({"verbose":false,"pedantic":false})");
  const int publisher = shard.connect(R"({"verbose":false,"pedantic":false,"headers":true})");
  shard.send(whole, "SUB a.* 1\r\n");
  shard.send(stripped, "SUB a.b q 22\r\n");
  shard.take(publisher);

  std::string bytes = "HPUB a.b " + message.reply + message.header_digits + " ";
  bytes.append(message.total_digits).append("\r\n").append(message.body).append("\r\nPING\r\n");
  send_in_cuts(shard, publisher, bytes, cut);

  const bool has_headers = message.header_size > 0;
  const std::string kept_sizes =
      (has_headers ? message.header_digits + " " : "") + message.total_digits;
  const std::string wanted_whole = std::string(has_headers ? "HMSG" : "MSG") + " a.b 1 " +
                                   message.reply + kept_sizes + "\r\n" + message.body + "\r\n";
  const std::string payload = message.body.substr(message.header_size);
  const std::string stripped_size =
      has_headers ? std::to_string(payload.size()) : message.total_digits;
  const std::string wanted_stripped =
      "MSG a.b 22 " + message.reply + stripped_size + "\r\n" + payload + "\r\n";
  const std::string seen_whole = shard.take(whole);
  const std::string seen_stripped = shard.take(stripped);
  const std::string seen_publisher = shard.take(publisher);
  if (in_lower_case(message.body.substr(0, message.header_size)).find("nats-request-info") !=
      std::string::npos) {
    check_request_info_is_gone(seen_whole, payload);
    return;
  }
  law(seen_whole == wanted_whole, "headers pass through unchanged", seen_whole, wanted_whole);
  law(seen_stripped == wanted_stripped, "a receiver without headers gets the payload alone",
      seen_stripped, wanted_stripped);
  law(seen_publisher == "PONG\r\n", "the publisher is told nothing", seen_publisher, "PONG\r\n");
  law(!shard.is_closed(publisher), "no header block closes a connection");
}

}  // namespace rubus::fuzz
