#include "storage/space/reserve_files.h"

#include <iterator>

#include "engine/base/ensure.h"

namespace rubus {

void ReserveFiles::adopt(const DiskListing& listing) {
  for (const DiskListing::File& each : listing.files) {
    // An empty one is left by a crash, and create() replaces it.
    if (each.file.kind == DiskFileKind::reserve && each.size > 0 &&
        sizes_.try_emplace(each.file.number, each.size).second) {
      bytes_ += each.size;
    }
  }
}

void ReserveFiles::create(std::uint64_t bytes) {
  ensure(!is_busy() && bytes > 0, "reserve files are created one at a time");
  number_ = 0;
  while (sizes_.contains(number_)) {
    ++number_;
  }
  creating_bytes_ = bytes;
  ticket_ = disk_.create({DiskFileKind::reserve, number_}, bytes);
}

std::uint64_t ReserveFiles::next_release() const {
  return empty() ? 0 : std::prev(sizes_.end())->second;
}

void ReserveFiles::release() {
  ensure(!is_busy() && !empty(), "reserve files are deleted one at a time");
  number_ = std::prev(sizes_.end())->first;
  creating_bytes_ = 0;
  ticket_ = disk_.remove({DiskFileKind::reserve, number_});
}

bool ReserveFiles::on(const DiskDone& done) {
  if (!is_busy() || done.ticket != ticket_) {
    return false;
  }
  if (is_releasing()) {
    // A file that could not be deleted is replaced by the next one with its number.
    bytes_ -= sizes_[number_];
    sizes_.erase(number_);
  } else if (done.status == DiskStatus::done) {
    sizes_[number_] = creating_bytes_;
    bytes_ += creating_bytes_;
  }
  ticket_ = {};
  return true;
}

}  // namespace rubus
