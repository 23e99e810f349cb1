// ChangeRecorder: the encoded changes of a large table since its last checkpoint, so that the next
// one need not encode the table. See ADR 136.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace rubus {

// Shared by the tables of one stream.
struct ChangeLimit {
  std::uint64_t bytes = ~std::uint64_t{0};
  bool is_reached = false;         // since the last checkpoint
  std::uint64_t changed_rows = 0;  // of all tables, since their changes were last added up

  // A restart decodes about this much at once.
  std::uint64_t piece_bytes() const { return bytes / 16; }
};

class ChangeRecorder {
 public:
  void set_limit(ChangeLimit& limit) { limit_ = &limit; }
  // False: the next checkpoint has to encode the whole table.
  bool is_recording() const { return is_recording_; }

  // `table_bytes` estimates the encoded table after the change, which `encode` appends to a string.
  template <class Encode>
  void record(std::uint64_t table_bytes, const Encode& encode) {
    if (is_recording_) [[unlikely]] {
      append(table_bytes, encode);
    }
    if (limit_ == nullptr) {
      return;
    }
    ++limit_->changed_rows;
    // Once only, because no checkpoint saves some tables.
    if (!has_reported_ && outdated_bytes(table_bytes) > limit_->bytes) {
      has_reported_ = limit_->is_reached = true;
    }
  }
  // For a change that cannot be encoded briefly.
  void stop() {
    is_recording_ = false;
    changes_ = std::vector<std::string>();
    change_bytes_ = 0;
  }

  // About how much of the saved table the changes have made obsolete.
  std::uint64_t outdated_bytes(std::uint64_t table_bytes) const {
    return is_recording_ ? change_bytes_ + saved_bytes_ - std::min(saved_bytes_, table_bytes)
                         : table_bytes;
  }
  // Call at each checkpoint. Returns the changes since the last one, in pieces.
  std::vector<std::string> restart(std::uint64_t table_bytes, bool will_record) {
    saved_bytes_ = table_bytes;
    is_recording_ = will_record;
    has_reported_ = false;
    change_bytes_ = 0;
    return std::exchange(changes_, {});
  }

 private:
  template <class Encode>
  [[gnu::noinline]] void append(std::uint64_t table_bytes, const Encode& encode) {
    if (changes_.empty() || (limit_ != nullptr && changes_.back().size() > limit_->piece_bytes())) {
      changes_.emplace_back();
    }
    const std::uint64_t before = changes_.back().size();
    encode(changes_.back());
    change_bytes_ += changes_.back().size() - before;
    if (change_bytes_ > table_bytes) {
      stop();
    }
  }

  std::vector<std::string> changes_;
  std::uint64_t change_bytes_ = 0;
  ChangeLimit* limit_ = nullptr;
  std::uint64_t saved_bytes_ = 0;
  bool is_recording_ = false;
  bool has_reported_ = false;
};

}  // namespace rubus
