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
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "engine/base/ensure.h"
#include "engine/base/scratch_text.h"

namespace rubus {

class HeldAnswers {
 public:
  struct Answer {
    std::uint64_t index = 0;
    // Only if its request may be refused: that wrote no entry up to this index.
    std::optional<std::uint64_t> wrote_after;
    std::string_view subject;
    std::string_view payload;
  };

  // With a `ticket`, the answer also waits for that ReadIndex request.
  [[gnu::always_inline]] void hold(std::uint64_t index, std::string_view subject,
                                   std::string_view payload, std::uint64_t ticket = 0) {
    ensure(empty() || last_index_ <= index, "answers are given in order");
    const Head head{index, ticket & ticket_max, 0, static_cast<std::uint32_t>(subject.size()),
                    static_cast<std::uint32_t>(payload.size())};
    const std::size_t begin = std::exchange(end_, end_ + head.bytes());
    if (end_ > text_.size()) [[unlikely]] {
      grow(begin);
    }
    char* const place = text_.data() + begin;
    std::memcpy(place, &head, sizeof head);
    put_short_text(put_short_text(place + sizeof head, subject), payload);
    last_index_ = index;
    last_bytes_ = head.bytes();
    ++size_;
  }
  // Directly after hold(): sets Answer::wrote_after, unless it lies far back.
  void set_wrote_after(std::uint64_t index) {
    char* const place = text_.data() + end_ - last_bytes_;
    Head head = head_at(place);
    if (const std::uint64_t entries = head.index - std::min(index, head.index);
        entries < span_max) {
      head.span = (entries + 1) & span_max;
      std::memcpy(place, &head, sizeof head);
    }
  }
  bool empty() const { return size_ == 0; }
  std::size_t size() const { return size_; }
  std::size_t bytes() const { return end_ - first_; }
  // Removes the answers that wait for a later ticket, and returns them.
  HeldAnswers take_unconfirmed(std::uint64_t granted_ticket) {
    HeldAnswers kept;
    HeldAnswers taken;
    for (std::size_t at = first_; at < end_;) {
      const Head head = head_at(text_.data() + at);
      HeldAnswers& to = head.ticket <= granted_ticket ? kept : taken;
      to.end_ = to.text_.append(text_, at, head.bytes()).size();
      to.last_index_ = head.index;
      ++to.size_;
      at += head.bytes();
    }
    std::swap(*this, kept);  // an assignment would keep the memory
    return taken;
  }
  // `visit(const Answer&)` must not change this.
  template <class Visit>
  void for_each(const Visit& visit) const {
    for (std::size_t at = first_; at < end_;) {
      const Head head = head_at(text_.data() + at);
      const char* const subject = text_.data() + at + sizeof head;
      visit(Answer{head.index,
                   head.span == 0 ? std::nullopt : std::optional(head.index + 1 - head.span),
                   {subject, head.subject_size},
                   {subject + head.subject_size, head.payload_size}});
      at += head.bytes();
    }
  }

  // Calls say(subject, payload) for those that hang on entries up to `index`. It may call hold().
  template <class Say>
  void release(std::uint64_t index, const Say& say, std::uint64_t granted_ticket = 0) {
    if (first_ == end_ || head_at(text_.data() + first_).waits(index, granted_ticket)) {
      return;
    }
    std::string text;
    text.swap(text_);
    std::size_t at = std::exchange(first_, 0);
    const std::size_t end = std::exchange(end_, 0);
    last_run_bytes_ = std::min(end, expected_bytes_max);
    while (at < end) {
      const Head head = head_at(text.data() + at);
      if (head.waits(index, granted_ticket)) {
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
    std::uint64_t ticket : 56 = 0;
    std::uint64_t span : 8 = 0;  // 0: Answer::wrote_after has no value
    std::uint32_t subject_size = 0;
    std::uint32_t payload_size = 0;

    std::size_t bytes() const { return sizeof(Head) + subject_size + payload_size; }
    bool waits(std::uint64_t committed, std::uint64_t granted_ticket) const {
      return index > committed || ticket > granted_ticket;
    }
  };
  static constexpr std::uint64_t ticket_max = (std::uint64_t{1} << 56U) - 1;
  static constexpr std::uint64_t span_max = 255;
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
  std::size_t last_bytes_ = 0;
  std::size_t last_run_bytes_ = 0;
  std::uint64_t last_index_ = 0;
};

}  // namespace rubus
