// Republisher: publishes a copy of each stored message once it is committed, at most once.
// The copies are bounded by the stream's window of uncommitted bytes.
#pragma once

#include <cstdint>

#include "engine/jetstream/context/jetstream_context.h"
#include "engine/jetstream/host/held_answers.h"
#include "engine/jetstream/host/subject_rewriter.h"
#include "engine/stream/stream.h"

namespace rubus {

class Republisher {
 public:
  // Call before the stream stores the message.
  void add(JetStreamContext& context, const Account& account, const Stream& stream,
           const MessageView& message, std::uint64_t sequence);
  // Call after add() if the stream applies the message later.
  void note_deferred(std::string_view subject, std::uint64_t sequence) {
    deferred_[std::string(subject)] = sequence;
  }
  void on_commit(JetStreamContext& context, Account& account, std::uint64_t sequence);
  std::uint64_t bytes() const { return held_.bytes(); }
  bool empty() const { return held_.empty(); }
  std::uint64_t sent() const { return sent_; }

 private:
  SubjectRewriter rewriter_;
  HeldAnswers held_;                                // by sequence: packed headers, then the payload
  SortedMap<std::string, std::uint64_t> deferred_;  // the last sequence of each subject
  std::uint64_t sent_ = 0;
  bool has_warned_ = false;
};

}  // namespace rubus
