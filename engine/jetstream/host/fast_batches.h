// FastBatches: publishers who send many messages and want a word now and then instead of an answer
// to each.
//
// What they want stands in the reply subject:
// <prefix>.<batch>.<flow>.<gap>.<sequence>.<operation>.$FI. A message that is missing, or that the
// stream refuses, is told; whether the batch goes on is said by <gap>. How often a word comes
// adapts to how many send at once. Source: jetstream_api.md section 10 (fast batch).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/base/sorted.h"
#include "engine/base/time.h"
#include "engine/stream/api_error.h"
#include "engine/stream/stream_config.h"

namespace rubus {

struct JetStreamContext;
class StreamReplica;

class FastBatches {
 public:
  static constexpr std::string_view ending = ".$FI";

  enum class Operation : std::uint8_t { start, append, commit, end, ping, unknown };
  struct Request {
    std::string_view batch;
    std::uint64_t flow = 0;
    bool goes_on = true;  // past gaps and refusals
    std::uint64_t sequence = 0;
    Operation operation = Operation::unknown;
  };
  struct Batch {
    std::uint64_t expected = 1;  // sequence
    std::uint64_t last = 0;      // of the stream, that was stored
    std::uint64_t interval = 1;  // messages from word to word
    std::uint64_t next_word = 1;
    std::uint64_t told = 0;  // sequence of the last word
    Instant until;
    bool began_trim = false;  // by a large rollup
  };

  FastBatches(const JetStreamContext& context, const StreamConfig& config)
      : context_(context), config_(config) {}
  FastBatches(const FastBatches&) = delete;
  FastBatches& operator=(const FastBatches&) = delete;

  static bool is_for(std::string_view reply) {
    return reply.size() > ending.size() && reply.substr(reply.size() - ending.size()) == ending;
  }
  static Request read(std::string_view reply);
  static std::string word(const Batch& batch);
  static std::string gap(std::uint64_t expected, std::uint64_t sequence);
  static std::string refusal(std::uint64_t sequence, const ApiError& error);

  bool empty() const { return batches_.empty(); }
  // Null: `error` says why. A new one expects its first message.
  Batch* find(const Request& request, ApiError& error);
  // The message is stored, or refused: the word that is due now, or nothing.
  std::string word_after(const Request& request, Batch& batch) const;
  void end(std::string_view id) { batches_.erase(std::string(id)); }
  // Forgets those whose publisher has given up. When the next one may have.
  Instant look();
  void clear() { batches_.clear(); }

  // Logs the open batches for the next leader. They stay open here, in case the transfer fails.
  void hand_over(StreamReplica& replica);
  // Continues the batches that the previous leader has handed over.
  void take_over(StreamReplica& replica);
  // After a failed transfer, so that no later leader continues from the positions of that time.
  void cancel_handover(StreamReplica& replica);

 private:
  std::uint64_t interval_max(const Request& request) const;
  Instant deadline() const;

  const JetStreamContext& context_;
  const StreamConfig& config_;
  SortedMap<std::string, Batch> batches_;  // by id
  bool has_handed_over_ = false;
};

}  // namespace rubus
