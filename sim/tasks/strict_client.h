// StrictClient: a client that stays on one node, repeats nothing, and checks every answer.
//
// It publishes numbered messages with and without a reply subject, sends atomic batches, reads its
// last message, calls the API, and consumes its own messages by pull and by push. Without a crash
// it also keeps a pin, stays within a rate limit, and gets republished messages in order. A failed
// check throws TaskFailure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "sim/world/load_connection.h"
#include "sim/world/task/task_world.h"

namespace rubus::sim {

class StrictClient {
 public:
  // The stream must have this max_msg_size, and may republish to `A.>`.
  static constexpr std::uint64_t message_size_max = 256;

  // Creates its consumers. No request may wait longer than `wait_max`. With `expects_crash`,
  // consumers may deliver a message again.
  StrictClient(TaskWorld& world, Node& node, std::string stream, Duration wait_max,
               bool expects_crash);

  void send_something();
  void end_batch();
  void read();
  // What is unanswered now, or is sent before `until`, may have reached a leader that dies.
  void excuse_until(Instant until);
  // Ends the open batch, and publishes the message for which one pull has waited from the start.
  void finish();
  // Empty once everything has been answered and delivered.
  std::string missing() const;
  // `stored` is the whole stream.
  void check_stored(const std::vector<Frame>& stored) const;
  const std::set<std::string>& leaders_seen() const { return leaders_seen_; }
  void close();

 private:
  struct Request {
    std::string subject;
    Instant sent;
    bool is_excused = false;
    std::uint64_t number = 0;  // of a publish; of a get, the least that it may return
  };

  std::string subject_for(const std::string& kind) const;
  void create_consumer(const std::string& kind, const std::string& settings);
  std::string expect_answer(const std::string& subject, std::uint64_t number = 0);
  void request(const std::string& subject, const std::string& payload = {},
               std::uint64_t number = 0);
  void publish(bool has_reply);
  void continue_batch();
  void pull();
  void pull_with_pin();
  void on_paced(const Frame& frame);
  void on_pinned(const Frame& frame);
  void on_answer(const Frame& frame);
  void on_delivery(const Frame& frame);
  void check(bool is_true, const std::string& otherwise) const;

  TaskWorld& world_;
  const std::string name_;
  const std::string stream_;
  const std::string api_;
  const Duration wait_max_;
  const bool expects_crash_;
  LoadConnection connection_;
  LoadConnection subscriber_;  // an ordinary one, to the subjects of the stream and of its copies

  std::map<std::string, Request> waiting_;  // by reply subject
  std::set<std::string> excused_;           // reply subjects that need no answer
  std::uint64_t requests_ = 0;
  Instant excused_until_;
  std::uint64_t published_ = 0;
  std::uint64_t acknowledged_ = 0;
  std::set<std::uint64_t> maybe_lost_;
  std::uint64_t batch_messages_ = 0;

  std::map<std::string, std::uint64_t> overheard_;  // the last number on each subject
  std::uint64_t pushed_ = 0;
  std::uint64_t pulled_ = 0;  // deliveries
  std::uint64_t highest_pulled_ = 0;
  std::uint64_t asked_for_ = 0;
  const Instant created_;
  std::uint64_t paced_bytes_ = 0;
  std::string pin_;
  std::uint64_t pinned_ = 0;  // deliveries
  std::uint64_t republished_ = 0;
  bool has_late_message_ = false;
  bool is_finishing_ = false;
  std::set<std::string> leaders_seen_;
};

}  // namespace rubus::sim
