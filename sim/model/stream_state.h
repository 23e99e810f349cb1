// StreamState: one stream that keeps to its limits, in the fewest lines that are obviously right.
//
// Takes operations one by one and says what has to be answered, in the words of answer_of()
// (sim/client/stream_words.h). Knows nothing of disks, crashes or consumers; speed does not matter.
// Source: the sheet of the JetStream API, sections 1 and 10.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "engine/base/time.h"

namespace rubus::sim {

struct StreamOperation {
  enum class Kind : std::uint8_t { create, remove, publish, purge, erase, info, clock_jump };

  Kind kind = Kind::publish;
  std::string reply;  // where the answer goes; empty: nobody wants one
  WallTime at;        // on the server's clock
  std::uint32_t connection = 0;
  bool is_connection_closed = false;  // so the answer may be lost
  bool is_admitted = false;           // publish: it is in no queue, and `at` is final
  bool has_waited = false;            // publish: it is or was in its stream's queue

  std::string config;                     // create: the request
  std::string subject;                    // publish; purge: of what, empty: of all
  std::string mark;                       // publish: what the payload begins with
  std::string id;                         // publish: Nats-Msg-Id
  bool rolls_up = false;                  // publish: takes the place of all others on its subject
  std::optional<std::uint64_t> expected;  // publish: the last sequence on its subject
  std::uint64_t sequence = 0;             // erase; purge: below this one, 0: any
  std::uint64_t keep = 0;                 // purge: so many of them
  Duration jump;                          // clock_jump: forward, which ages no id
};

class StreamState {
 public:
  struct Message {
    std::string subject;
    std::string mark;
    friend bool operator==(const Message&, const Message&) = default;
  };
  using Messages = std::map<std::uint64_t, Message>;

  // "": no answer is owed.
  std::string apply(const StreamOperation& operation);
  // The first part of a publish after the clock was set back; a crash may leave only this part.
  void follow_clock(const StreamOperation& operation);

  bool exists() const { return exists_; }
  const Messages& messages() const { return messages_; }
  std::uint64_t last() const { return last_; }
  friend bool operator==(const StreamState&, const StreamState&) = default;

 private:
  struct Known {
    std::uint64_t sequence = 0;
    WallTime at;
    friend bool operator==(const Known&, const Known&) = default;
  };

  void create(std::string_view config);
  bool has_id_after(WallTime time) const;
  void shift_ids(Duration shift, WallTime limit);
  std::string publish(const StreamOperation& operation);
  std::string judge_room(const StreamOperation& operation) const;
  std::uint64_t purge(const StreamOperation& operation);
  std::uint64_t count_on(std::string_view subject) const;
  std::uint64_t last_on(std::string_view subject) const;
  void drop_oldest_on(std::string_view subject);

  bool exists_ = false;
  std::string config_;
  std::int64_t messages_max_ = -1;
  std::int64_t on_subject_max_ = -1;
  bool refuses_new_ = false;
  bool refuses_new_on_subject_ = false;
  Duration window_;  // in which an id is known

  Messages messages_;
  std::uint64_t last_ = 0;
  WallTime last_time_;
  std::map<std::string, Known> ids_;
};

}  // namespace rubus::sim
