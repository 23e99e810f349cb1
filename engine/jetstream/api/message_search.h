// MessageSearch: finds the messages that a get request asks for.
//
// Each search returns nullopt after requesting an index page. Called again with the same arguments,
// it continues where it stopped.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/jetstream/api/requests.h"
#include "engine/stream/match_count.h"
#include "engine/stream/stream.h"

namespace rubus {

class MessageSearch {
 public:
  explicit MessageSearch(MessageGetRequest request) : request_(std::move(request)) {}

  const MessageGetRequest& request() const { return request_; }
  // An upper bound on the subjects and messages that it examines.
  std::uint64_t work(const MessageTable& messages) const;

  // The single message of the request; 0 if there is none.
  std::optional<std::uint64_t> find(const MessageTable& messages);
  // Where a batch begins, by sequence or time.
  std::optional<std::uint64_t> start(const MessageTable& messages);
  // The first match of `next_by_subject` from `sequence` on, which never decreases; else end().
  std::optional<std::uint64_t> next(const MessageTable& messages, std::uint64_t sequence);
  // The number of those matches.
  std::optional<std::uint64_t> count(const MessageTable& messages, std::uint64_t sequence);
  // For `multi_last`, in ascending order. More than `count_max` if there are too many.
  std::optional<std::vector<std::uint64_t>> last_of_each(const MessageTable& messages,
                                                         std::size_t count_max);

 private:
  // The search for one subject's last message up to some sequence or time.
  struct Last {
    std::uint64_t sequence = 0;  // no later message qualifies; 0: none does
    bool is_found = false;
  };

  bool find_last(const MessageTable& messages, const StreamSubject& subject, Last& last) const;

  MessageGetRequest request_;
  std::optional<std::uint64_t> start_;
  std::uint64_t position_ = 0;

  MatchCount counting_;
  std::optional<std::uint64_t> count_;
  std::uint64_t messages_before_ = 0;  // of the counted sequence, when the count began

  std::optional<std::uint64_t> up_to_;
  SortedMap<SubjectNumber, Last> lasts_;  // of the subjects whose last message is too late
};

}  // namespace rubus
