// HeldAnswers: what is not said before the log that it was computed from is durable.
//
// An acknowledgement promises that a message is on the disks of a quorum; an error may rest on a
// message that is not there yet either. So everything that a stream says waits here for its entry.
// Answers leave in the order in which they were given. One text holds all that wait, so that one of
// many allocates nothing.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>
#include <utility>

#include "engine/base/ensure.h"
#include "engine/base/scratch_text.h"

namespace rubus {

class HeldAnswers {
 public:
  [[gnu::always_inline]] void hold(std::uint64_t index, std::string_view subject,
                                   std::string_view payload) {
    ensure(empty() || last_index_ <= index, "answers are given in order");
    const Head head{index, static_cast<std::uint32_t>(subject.size()),
                    static_cast<std::uint32_t>(payload.size())};
    const std::size_t begin = std::exchange(end_, end_ + head.bytes());
    if (end_ > text_.size()) [[unlikely]] {
      grow(begin);
    }
    char* const place = text_.data() + begin;
    std::memcpy(place, &head, sizeof head);
    put_short_text(put_short_text(place + sizeof head, subject), payload);
    last_index_ = index;
    ++size_;
  }
  bool empty() const { return size_ == 0; }
  std::size_t size() const { return size_; }
  std::size_t bytes() const { return end_ - first_; }
  // Nobody will be told.
  void clear() {
    std::string().swap(text_);  // an assignment would keep the memory
    first_ = end_ = size_ = 0;
  }

  // Calls say(subject, payload) for those that hang on entries up to `index`. It may call hold().
  template <class Say>
  void release(std::uint64_t index, const Say& say) {
    if (first_ == end_ || head_at(text_.data() + first_).index > index) {
      return;
    }
    std::string text;
    text.swap(text_);
    std::size_t at = std::exchange(first_, 0);
    const std::size_t end = std::exchange(end_, 0);
    last_run_bytes_ = std::min(end, expected_bytes_max);
    while (at < end) {
      const Head head = head_at(text.data() + at);
      if (head.index > index) {
        put_back(std::move(text), at, end);
        return;
      }
      const char* const subject = text.data() + at + sizeof head;
      at += head.bytes();
      --size_;
      say(std::string_view(subject, head.subject_size),
          std::string_view(subject + head.subject_size, head.payload_size));
    }
  }

 private:
  // The subject and the payload follow it.
  struct Head {
    std::uint64_t index = 0;
    std::uint32_t subject_size = 0;
    std::uint32_t payload_size = 0;

    std::size_t bytes() const { return sizeof(Head) + subject_size + payload_size; }
  };
  static constexpr std::size_t spare_bytes_max = 1024;
  static constexpr std::size_t expected_bytes_max = std::size_t{32} << 10U;

  // A second answer is likely to begin a run as long as the last one.
  [[gnu::noinline]] void grow(std::size_t used) {
    if (used > 0 && text_.capacity() < last_run_bytes_) {
      text_.reserve(last_run_bytes_ + spare_bytes_max);
    }
    text_.resize(end_ + std::min(used, spare_bytes_max));
  }
  static Head head_at(const char* place) {
    Head head;
    std::memcpy(&head, place, sizeof head);
    return head;
  }
  // The answers from `first` to `end` of `older` precede those that were held meanwhile.
  void put_back(std::string older, std::size_t first, std::size_t end) {
    older.resize(end);
    older.append(text_, 0, end_);
    if (first * 2 >= older.size()) {  // what has been said is the greater part
      older.erase(0, std::exchange(first, 0));
    }
    text_ = std::move(older);
    first_ = first;
    end_ = text_.size();
  }

  std::string text_;
  std::size_t first_ = 0;  // the answers lie from here to end_
  std::size_t end_ = 0;
  std::size_t size_ = 0;
  std::size_t last_run_bytes_ = 0;
  std::uint64_t last_index_ = 0;
};

}  // namespace rubus
