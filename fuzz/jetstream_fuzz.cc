// JetStream: any request, acknowledgement and publish header, and the power goes at any moment.
//
// Input: lines of a deed (one letter) and its text.
//   J SUBJECT BODY    a request to $JS.API.SUBJECT
//   M SUBJECT BODY    a message
//   H SUBJECT BODY    the same, '~' stands for a line end: the headers end at the first '~~'
//   A BODY            an answer to the newest message that a consumer brought
//   T LETTER          time passes
//   R                 the power goes, and the next shard finds what is on the disk
// Laws: no log is given up after a restart, and the client is always answered.
#include <array>
#include <memory>
#include <string>
#include <string_view>

#include "fuzz/byte_source.h"
#include "fuzz/target.h"
#include "tests/engine/shard_harness.h"

namespace rubus::fuzz {

namespace {

constexpr std::size_t lines_max = 64;
constexpr std::size_t line_size_max = 2000;

Options with_streams() {
  Options options = test::ShardHarness::default_options();
  options.jetstream.enabled = true;
  options.jetstream.max_file_bytes = 4'000'000;  // each start fills a segment: 16 KiB, not 16 MiB
  return options;
}

class Story {
 public:
  Story() { begin(); }

  void tell(std::string_view line) {
    const char deed = line.empty() ? 'R' : line.front();
    line.remove_prefix(line.empty() ? 0 : 1);
    const std::size_t blank = line.find(' ');
    const std::string_view subject = line.substr(0, blank);
    const std::string_view body =
        blank == std::string_view::npos ? std::string_view() : line.substr(blank + 1);
    switch (deed) {
      case 'J':
        return publish(std::string("$JS.API.").append(subject), body);
      case 'M':
        return publish(subject, body);
      case 'H':
        return publish_with_headers(subject, body);
      case 'A':
        return newest_.empty() ? void() : publish(newest_, line);
      case 'T':
        return let_time_pass(line.empty() ? 0 : static_cast<unsigned char>(line.front()));
      default:
        return restart();
    }
  }

  void finish() {
    note(shard_->send(client_, "PING\r\n"));
    law(heard_.find("PONG\r\n") != std::string::npos, "the client is answered", heard_);
  }

 private:
  void begin() {
    shard_ = std::make_unique<test::ShardHarness>(with_streams(), 1, disk_);
    client_ = shard_->connect(R"({"verbose":false,"headers":true,"no_responders":true})");
    shard_->send(client_, "SUB inbox 1\r\nSUB push.> 2\r\n");
  }

  void restart() {
    disk_ = shard_->disk();
    shard_.reset();
    disk_->lose_power();
    begin();
    for (const LogLine& line : shard_->logs()) {
      law(line.text.find("not served") == std::string::npos, "no log is given up", line.text);
    }
  }

  void publish(std::string_view subject, std::string_view body) {
    std::string text("PUB ");
    text.append(subject).append(" inbox ").append(std::to_string(body.size())).append("\r\n");
    note(shard_->send(client_, text.append(body).append("\r\n")));
  }

  void publish_with_headers(std::string_view subject, std::string_view body) {
    std::string text = "NATS/1.0~";
    text.append(body);
    for (std::size_t at = text.find('~'); at != std::string::npos; at = text.find('~', at)) {
      text.replace(at, 1, "\r\n");
    }
    std::size_t headers = text.find("\r\n\r\n");
    if (headers == std::string::npos) {
      headers = text.size();
      text.append("\r\n\r\n");
    }
    std::string line("HPUB ");
    line.append(subject).append(" inbox ").append(std::to_string(headers + 4)).append(" ");
    line.append(std::to_string(text.size())).append("\r\n");
    note(shard_->send(client_, line.append(text).append("\r\n")));
  }

  void let_time_pass(unsigned char choice) {
    // No longer: a consumer may want a heartbeat each millisecond.
    constexpr std::array<Duration, 4> lengths = {milliseconds(1), milliseconds(100), seconds(1),
                                                 seconds(5)};
    shard_->advance(lengths[choice % lengths.size()]);
    note(shard_->take(client_));
  }

  void note(std::string heard) {
    heard_ = std::move(heard);
    const std::size_t at = heard_.rfind("$JS.ACK.");
    if (at != std::string::npos) {
      newest_ = heard_.substr(at, heard_.find_first_of(" \r", at) - at);
    }
    if (shard_->is_closed(client_)) {  // a subject that is none ends the connection
      client_ = shard_->connect();
      shard_->send(client_, "SUB inbox 1\r\nSUB push.> 2\r\n");
    }
  }

  std::shared_ptr<SimDisk> disk_;
  std::unique_ptr<test::ShardHarness> shard_;
  int client_ = 0;
  std::string heard_;
  std::string newest_;
};

}  // namespace

void run_target(std::string_view input) {
  Story story;
  ByteSource source(input);
  for (std::size_t lines = 0; lines < lines_max && !source.is_empty(); ++lines) {
    story.tell(source.text_until('\n').substr(0, line_size_max));
  }
  story.finish();
}

}  // namespace rubus::fuzz
