// StreamUsers: what clients do with streams: requests, messages with acknowledgements, pulls.
//
// They behave as client libraries do. Each request has an inbox; one that was not answered is said
// again, with another inbox, and with the same Nats-Msg-Id if it is a message. A message without an
// id is said once: nobody knows then what became of it. Each pull has a subscription of its own and
// ends with the connection. At the end everybody reads everything, and consumers are worked off.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/random.h"
#include "sim/client/server_frames.h"
#include "sim/client/speech.h"
#include "sim/client/stream_words.h"
#include "sim/world/clients.h"
#include "sim/world/stage.h"

namespace rubus::sim {

class StreamUsers {
 public:
  StreamUsers(Stage& stage, Clients& clients);

  void play(const ScenarioStep& step);
  void on_message(std::uint32_t client, const Frame& frame);

  // By every client that is there. Done when waits_for() says nothing.
  void finish_everything();
  std::string waits_for() const;

 private:
  using Number = std::uint64_t;
  struct Request {
    std::uint32_t client = 0;
    ClientMessage message;    // its reply is made anew for each try
    std::uint32_t tries = 0;  // left; the last is not followed by another
    std::function<void(const Frame&)> then;
  };
  struct Pull {
    std::uint32_t client = 0;
    std::string consumer;  // "stream.name"
    AckWish ack = AckWish::sync;
    std::int64_t left = 0;
    std::uint64_t got = 0;
    std::function<void(const Pull& ended)> then;
    bool is_at_end = false;  // it was said that there is nothing more
  };

  void ask(Request request);
  void say(Number number);
  void store(const ScenarioStep& step);
  void learn(std::uint32_t client, const std::string& subject, const Frame& answer);
  void pull(Pull pull, std::int64_t expires_ms, const std::string& members = {});
  void take_pulled(Number number, const Frame& frame);
  void acknowledge(const Pull& pull, const std::string& subject);
  void look_for_done(std::uint32_t client, const Delivery& done);
  void end_pull(Number number);
  void read(std::uint32_t client, const std::string& stream);
  void read_elsewhere(std::uint32_t client, const std::string& stream);
  void read_on(std::uint32_t client, const std::string& consumer);
  void work_off(std::uint32_t client, const std::string& consumer, std::int64_t patience_ms);
  // Streams have other leaders in between.
  bool has_others() const { return stage_.scenario.nodes.size() > 1; }
  void listen(std::uint32_t client, const std::string& subject, const std::string& sid);

  Stage& stage_;
  Clients& clients_;
  RandomStream patience_;
  std::map<Number, Request> requests_;
  std::map<Number, Pull> pulls_;
  Number made_ = 0;
  std::uint64_t marks_ = 0;
  std::uint64_t reading_ = 0;  // of what is done at the end: still under way
  // The last sequence on a subject that a client has heard of.
  std::map<std::pair<std::uint32_t, std::string>, std::uint64_t> known_;
};

}  // namespace rubus::sim
