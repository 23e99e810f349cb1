// RetentionCheck: walks the messages of a range that no consumer may need any longer. If only a few
// subjects are concerned, it skips the backlog of the others.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/stream/subject_filter.h"

namespace rubus {

class RetentionCheck {
 public:
  RetentionCheck() = default;
  // Without `subjects` it visits every message of the range.
  RetentionCheck(const MessageTable& messages, std::uint64_t first, std::uint64_t end,
                 std::vector<std::string> subjects)
      : position_(first), end_(end) {
    if (!subjects.empty()) {
      search_ = std::make_unique<Search>(Search{{messages, std::move(subjects)}, {}});
    }
  }

  // Moves to the next message to check. False: call it again after a page, or in the next slice.
  bool seek(const MessageTable& messages) {
    if (search_ == nullptr) {
      position_ = messages.next(position_);
      return true;
    }
    while (std::max(position_, search_->cursor.position()) < std::min(end_, messages.end())) {
      if (const std::optional<std::uint64_t> match =
              search_->cursor.next(search_->filter, position_)) {
        position_ = *match;
        return true;
      }
      messages.pages().charge(MessagePage::rows_max);
      if (!messages.pages().wanted().empty() || !messages.pages().may_work()) {
        return false;
      }
    }
    position_ = end_;
    return true;
  }
  bool is_done(const MessageTable& messages) const {
    return position_ >= std::min(end_, messages.end());
  }
  std::uint64_t position() const { return position_; }
  void pass() { ++position_; }

 private:
  struct Search {
    MessageFilter filter;
    MatchCursor cursor;
  };

  std::uint64_t position_ = 0;
  std::uint64_t end_ = 0;
  std::unique_ptr<Search> search_;
};

}  // namespace rubus
