// StreamsStage: a shard that keeps streams on a simulated disk, a client that makes and fills them
// and listens on inbox.*, and somebody who reads the monitoring port.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "tests/engine/shard_harness.h"

namespace rubus::test {

class StreamsStage {
 public:
  static Options default_options() {
    Options options = ShardHarness::default_options();
    options.identity.server_name = "s1";
    options.jetstream.enabled = true;
    options.jetstream.max_memory_bytes = 64'000'000;
    options.jetstream.max_file_bytes = 256'000'000;
    options.jetstream.store_dir = "data/jetstream";
    return options;
  }

  explicit StreamsStage(const Options& options = default_options(),
                        std::shared_ptr<SimDisk> disk = nullptr, Duration clock_error = {},
                        std::string_view connect = R"({"verbose":false,"pedantic":false})")
      : shard(options, disk == nullptr ? 1 : 2, disk), client([&] {
          shard.set_clock_error(clock_error);
          return shard.connect(connect);
        }()) {
    send("SUB inbox.* 1\r\n");
  }

  // Each of them returns what the client was told by then.
  std::string send(std::string_view text) { return shard.send(client, text); }
  std::string publish(std::string_view subject, std::string_view reply, std::string_view body) {
    return send("PUB " + std::string(subject) + " " + std::string(reply) + " " +
                std::to_string(body.size()) + "\r\n" + std::string(body) + "\r\n");
  }

  std::string ask(std::string_view subject, std::string_view body) {
    return publish(subject, "inbox.a", body);
  }
  // Without the line before it.
  std::string answer(std::string_view subject, std::string_view body) {
    const std::string text = ask(subject, body);
    const std::size_t begin = text.find("\r\n");
    return begin == std::string::npos ? text : text.substr(begin + 2, text.size() - begin - 4);
  }
  void add_stream(const std::string& name, std::string_view more = {}) {
    ask("$JS.API.STREAM.CREATE." + name,
        R"({"name":")" + name + R"(","subjects":[")" + name + R"(.>"])" + std::string(more) + "}");
  }
  void add_consumer(const std::string& stream, const std::string& name) {
    ask("$JS.API.CONSUMER.CREATE." + stream + "." + name,
        R"({"stream_name":")" + stream + R"(","config":{"durable_name":")" + name +
            R"(","ack_policy":"explicit"}})");
  }
  std::string document(std::string_view path, std::string_view query) {
    return shard.ask_monitor(path, query).body;
  }

  ShardHarness shard;
  const int client;
};

}  // namespace rubus::test
