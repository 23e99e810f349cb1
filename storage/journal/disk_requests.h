// DiskRequests: what the store wants of the disk, until the end of the step. Hands out the tickets.
//
// A start reads one thing after the other, and mostly knows what comes next: it asks for that
// early, so that the disk reads while the bytes before are looked at. An early answer waits here
// until read() asks the same question.
#pragma once

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/seam/disk.h"

namespace rubus {

class DiskRequests {
 public:
  DiskTicket list() { return add(DiskAction::list, {}, 0, 0); }
  DiskTicket create(DiskFile file, std::uint64_t size, bool skip_zeros = false) {
    const DiskTicket ticket = add(DiskAction::create, file, 0, size);
    list_.back().skip_zeros = skip_zeros;
    return ticket;
  }
  DiskTicket truncate(DiskFile file, std::uint64_t size) {
    return add(DiskAction::truncate, file, 0, size);
  }
  DiskTicket reload(DiskFile file) { return add(DiskAction::reload, file, 0, 0); }
  DiskTicket measure() { return add(DiskAction::measure, {}, 0, 0); }
  DiskTicket remove(DiskFile file) { return add(DiskAction::remove, file, 0, 0); }
  DiskTicket read(DiskFile file, std::uint64_t offset, std::uint64_t size) {
    const auto early = find_early(file, offset, size);
    if (early == early_.end()) {
      return add(DiskAction::read, file, offset, size);
    }
    const DiskTicket ticket = early->ticket;
    if (early->answer) {
      due_.push_back(*std::move(early->answer));
    }
    early_.erase(early);
    return ticket;
  }
  DiskTicket write(DiskFile file, std::uint64_t offset, std::vector<std::string_view> pieces,
                   bool then_sync) {
    const DiskTicket ticket = add(DiskAction::write, file, offset, 0);
    list_.back().pieces = std::move(pieces);
    list_.back().then_sync = then_sync;
    return ticket;
  }
  DiskTicket compress(std::string_view bytes, std::uint64_t size) {
    const DiskTicket ticket = add(DiskAction::compress, {}, 0, size);
    list_.back().pieces = {bytes};
    return ticket;
  }

  // Who uses these hands every answer to keeps_early() first, and looks for due ones afterwards.
  void read_early(DiskFile file, std::uint64_t offset, std::uint64_t size) {
    if (find_early(file, offset, size) == early_.end()) {
      early_.push_back({file, offset, size, add(DiskAction::read, file, offset, size), true, {}});
    }
  }
  // Whether nobody has asked yet for what is answered.
  bool keeps_early(const DiskDone& done) {
    const auto early = std::find_if(early_.begin(), early_.end(), [&done](const Early& each) {
      return each.ticket == done.ticket;
    });
    if (early == early_.end()) {
      return false;
    }
    if (early->is_wanted) {
      early->answer = done;
    } else {
      early_.erase(early);
    }
    return true;
  }
  // The answer to a question that was asked again since.
  std::optional<DiskDone> take_due() {
    std::optional<DiskDone> due;
    if (!due_.empty()) {
      due = std::move(due_.front());
      due_.erase(due_.begin());
    }
    return due;
  }
  // What was read early may be overwritten from now on.
  void forget_early() {
    std::erase_if(early_, [](const Early& each) { return each.answer.has_value(); });
    for (Early& each : early_) {
      each.is_wanted = false;
    }
  }

  // Moves them all behind what is in `disk`.
  void take(std::vector<DiskOp>& disk) {
    disk.insert(disk.end(), std::make_move_iterator(list_.begin()),
                std::make_move_iterator(list_.end()));
    list_.clear();
  }

 private:
  struct Early {
    DiskFile file;
    std::uint64_t offset = 0;
    std::uint64_t size = 0;
    DiskTicket ticket;
    bool is_wanted = true;
    std::optional<DiskDone> answer;
  };

  DiskTicket add(DiskAction action, DiskFile file, std::uint64_t offset, std::uint64_t size) {
    list_.push_back({{++last_}, action, false, file, offset, size, {}});
    return {last_};
  }
  std::vector<Early>::iterator find_early(DiskFile file, std::uint64_t offset, std::uint64_t size) {
    return std::find_if(early_.begin(), early_.end(), [&](const Early& each) {
      return each.is_wanted && each.file == file && each.offset == offset && each.size == size;
    });
  }

  std::vector<DiskOp> list_;
  std::vector<Early> early_;  // a few
  std::vector<DiskDone> due_;
  std::uint64_t last_ = 0;
};

}  // namespace rubus
