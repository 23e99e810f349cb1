#include "sim/disk/sim_disk.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "engine/base/ensure.h"
#include "storage/journal/compression.h"

namespace rubus {

void SimDisk::ask(const DiskOp& op) {
  Asked asked{op, {}};
  for (const std::string_view piece : op.pieces) {
    asked.bytes.append(piece);
  }
  queue_.push_back(std::move(asked));
}

DiskDone SimDisk::carry_out(BlockPool& pool) {
  ensure(!queue_.empty(), "something was asked for");
  const Asked asked = take_next();
  std::string now;
  for (const std::string_view piece : asked.op.pieces) {
    now.append(piece);
  }
  ensure(now == asked.bytes, "the bytes of a write stay as they are until it is done");
  DiskDone done;
  done.ticket = asked.op.ticket;
  done.status = act(asked, done, pool);
  return done;
}

// Reads pass everything, changes those of other files. Segments are deleted by a thread of their
// own, so a write that follows their removal can always pass it.
SimDisk::Asked SimDisk::take_next() {
  const auto is_deletion = [](const Asked& each) {
    return each.op.action == DiskAction::remove && each.op.file.kind == DiskFileKind::segment;
  };
  const auto other =
      static_cast<std::size_t>(std::ranges::find_if_not(queue_, is_deletion) - queue_.begin());
  std::vector<std::size_t> ready{0};
  for (std::size_t at = 1; at < queue_.size() && (may_overtake_ || at <= other); ++at) {
    const DiskOp& op = queue_[at].op;
    if (!may_overtake_ && (at < other || op.action != DiskAction::write)) {
      continue;
    }
    const auto end = queue_.begin() + static_cast<std::ptrdiff_t>(at);
    if (op.action == DiskAction::read || op.action == DiskAction::compress ||
        std::none_of(queue_.begin(), end, [&op](const Asked& earlier) {
          return earlier.op.action != DiskAction::read &&
                 earlier.op.action != DiskAction::compress && earlier.op.file == op.file;
        })) {
      ready.push_back(at);
    }
  }
  const std::size_t at = ready.size() == 1 ? 0 : ready[random_.below(ready.size())];
  Asked next = std::move(queue_[at]);
  queue_.erase(queue_.begin() + static_cast<std::ptrdiff_t>(at));
  return next;
}

DiskStatus SimDisk::act(const Asked& asked, DiskDone& done, BlockPool& pool) {
  const DiskOp& op = asked.op;
  if (failure_ && failure_->first == op.action && well_before_failure_-- == 0) {
    return fail(asked, std::exchange(failure_, std::nullopt)->second);
  }
  if (is_out_ && op.action != DiskAction::compress) {
    const bool is_gone = is_mount_lost_ && op.action == DiskAction::probe;
    return fail(asked, is_gone ? DiskStatus::not_found : DiskStatus::failed);
  }
  if (op.action == DiskAction::read && read_status_ != DiskStatus::done &&
      files_.contains(op.file) &&
      read(op.file, op.offset, op.size).find(unreadable_text_) != std::string::npos) {
    return read_status_;
  }
  if (const std::optional<DiskStatus> status = act_on_directory(op.action)) {
    return *status;
  }
  if (op.action == DiskAction::compress) {
    std::string smaller(static_cast<std::size_t>(op.size), '\0');
    smaller.resize(compress(asked.bytes, smaller.data(), smaller.size()));
    done.bytes = Slice::copy_of(pool, smaller);
    return DiskStatus::done;
  }
  if (op.action == DiskAction::list || op.action == DiskAction::measure) {
    auto report = std::make_shared<DiskReport>();
    for (const auto& [name, file] : files_) {
      report->listing.files.push_back({name, file.size});
    }
    report->listing.free_bytes = room_ - std::min(room_, used_bytes());
    done.report = std::move(report);
    return DiskStatus::done;
  }
  if (op.action == DiskAction::create) {
    if (used_bytes() + op.size > room_ || quota_bytes() + op.size > quota_) {
      return DiskStatus::no_space;
    }
    ensure(op.file.kind != DiskFileKind::segment || op.size > 0 || !files_.contains(op.file) ||
               size_of(op.file) == 0,
           "the store creates no append-only segment that has content, which the shell refuses");
    files_[op.file] = {};
    files_[op.file].size = op.size;
    return DiskStatus::done;
  }
  const auto found = files_.find(op.file);
  if (found == files_.end()) {
    return DiskStatus::not_found;
  }
  if (op.action == DiskAction::remove) {
    if (garbage_bytes_.has_value()) {
      *garbage_bytes_ += found->second.size;
    }
    files_.erase(found);
  } else if (op.action == DiskAction::read) {
    done.bytes = Slice::copy_of(pool, read_with_faults(op));
  } else if (op.action == DiskAction::truncate) {
    shorten(op.file, op.size);
    sync(found->second);
  } else if (op.action == DiskAction::reload) {
    reload(op.file);
  } else {
    return write(asked);
  }
  return DiskStatus::done;
}

void SimDisk::zero_reads() {
  zeroed_files_ = random_.below(2) == 0 ? 0 : random_.next();
  const bool is_everywhere = zeroed_files_ != 0 || random_.below(2) == 0;
  hole_bytes_ = is_everywhere ? usual_room : sector_bytes + random_.below(100'000);
  hole_shift_ = is_everywhere ? 0 : random_.below(2 * hole_bytes_);
  is_damaged_ = true;
}

std::string SimDisk::read_with_faults(const DiskOp& op) {
  const bool is_segment = op.file.kind == DiskFileKind::segment;
  const bool is_short = is_segment && are_reads_short_;
  std::string bytes = read(op.file, op.offset, is_short ? random_.below(2) * op.size / 2 : op.size);
  const std::uint32_t bit = is_segment ? 2 + op.file.number % 62 : op.file.number % 2;
  const bool has_holes =
      hole_bytes_ > 0 && (zeroed_files_ == 0 ? is_segment : (zeroed_files_ >> bit & 1U) != 0);
  for (std::size_t at = 0; has_holes && at < bytes.size(); ++at) {
    if ((op.offset + at + hole_shift_) / hole_bytes_ % 2 == 0) {
      bytes[at] = '\0';
    }
  }
  if (is_segment && zeros_from_.has_value() && zeros_from_->first <= op.file) {
    const std::uint64_t from = zeros_from_->first == op.file ? zeros_from_->second : 0;
    const std::size_t size = bytes.size();
    bytes.resize(std::min(size, from - std::min(from, op.offset)));
    bytes.resize(size);
  }
  wrong_reads_ += is_damaged_ && bytes != read(op.file, op.offset, op.size) ? 1U : 0U;
  return bytes;
}

DiskStatus SimDisk::write(const Asked& asked) {
  File& file = files_.at(asked.op.file);
  const std::uint64_t end = asked.op.offset + asked.bytes.size();
  if (end > file.size && used_bytes() + end - file.size > room_) {
    return DiskStatus::no_space;
  }
  if (end > file.size && quota_bytes() + end - file.size > quota_) {
    return DiskStatus::sync_lacks_space;
  }
  written_bytes_ += asked.bytes.size();
  if (is_chunked_ && !asked.bytes.empty()) {
    add_chunk(file, asked);
  }
  switch (std::exchange(write_fault_, WriteFault::none)) {
    case WriteFault::none:
      write(file, asked.op.offset, asked.bytes);
      break;
    case WriteFault::misdirected:
      write(file, asked.op.offset + page_bytes * (random_.below(8) + 1), asked.bytes);
      break;
    case WriteFault::lost:
      break;
  }
  if (asked.op.then_sync) {
    ++synced_writes_;
    sync(file);
  }
  return DiskStatus::done;
}

void SimDisk::add_chunk(File& file, const Asked& asked) {
  longest_chunk_list_ = std::max(longest_chunk_list_, ++file.chunks);
  if (asked.op.offset < file.size) {
    ++overlapping_writes_;
    if (random_.below(2) == 0) {
      file.stale.try_emplace(asked.op.offset,
                             read(asked.op.file, asked.op.offset, asked.bytes.size()));
    }
  }
}

std::uint64_t SimDisk::chunks_of_next() const {
  if (queue_.empty() || !queue_.front().op.then_sync) {
    return 0;
  }
  const auto found = files_.find(queue_.front().op.file);
  return found == files_.end() ? 0 : found->second.chunks;
}

// The pages that are still unsynced after a sync are those of a failed one.
void SimDisk::reload(DiskFile name) {
  File& file = files_.at(name);
  sync(file);
  std::map<std::uint64_t, std::string> written;
  for (auto& [number, before] : std::exchange(file.unsynced, {})) {
    written[number] = std::exchange(file.pages[number], std::move(before));
  }
  file.forgotten.clear();
  end_at_first_loss(name, written);
}

void SimDisk::end_at_first_loss(DiskFile name,
                                const std::map<std::uint64_t, std::string>& written) {
  for (const auto& [number, page] : written) {
    const std::string kept = read(name, number * page_bytes, page_bytes);
    const auto lost = std::ranges::mismatch(kept, page).in1;
    // Other old bytes than zeros mean that planted damage was undone, not an append.
    if (has_exact_sizes_ && lost != kept.end() && *lost == '\0') {
      shorten(name, number * page_bytes + static_cast<std::uint64_t>(lost - kept.begin()));
      return;
    }
  }
}

void SimDisk::sync(File& file) {
  file.synced_size.reset();
  file.last_flush.clear();
  for (auto page = file.unsynced.begin(); page != file.unsynced.end();) {
    const auto next = std::next(page);
    if (!file.forgotten.contains(page->first)) {
      file.last_flush.insert(file.unsynced.extract(page));
    }
    page = next;
  }
}

std::optional<DiskStatus> SimDisk::act_on_directory(DiskAction action) {
  if (action == DiskAction::quarantine) {
    ++quarantines_;
    quarantined_bytes_ = used_bytes();
    files_.clear();
    return DiskStatus::done;
  }
  if (action == DiskAction::discard_quarantine) {
    return std::exchange(quarantined_bytes_, 0) > 0 ? DiskStatus::done : DiskStatus::not_found;
  }
  return action == DiskAction::probe ? std::optional(DiskStatus::done) : std::nullopt;
}

DiskStatus SimDisk::fail(const Asked& asked, DiskStatus status) {
  const auto found = files_.find(asked.op.file);
  if (asked.op.action == DiskAction::write && status == DiskStatus::failed &&
      found != files_.end()) {
    File& file = found->second;
    write(file, asked.op.offset, asked.bytes);
    for (const auto& [number, before] : file.unsynced) {
      file.forgotten.insert(number);
    }
  }
  return status;
}

std::uint64_t SimDisk::used_bytes() const {
  std::uint64_t bytes = quarantined_bytes_;
  for (const auto& [name, file] : files_) {
    bytes += file.size;
  }
  return bytes;
}

void SimDisk::write(File& file, std::uint64_t offset, std::string_view bytes) {
  if (!file.synced_size && offset + bytes.size() > file.size) {
    file.synced_size = file.size;
  }
  while (!bytes.empty()) {
    const std::uint64_t number = offset / page_bytes;
    const std::uint64_t at = offset % page_bytes;
    const std::size_t size = std::min<std::size_t>(bytes.size(), page_bytes - at);
    std::string& page = file.pages.try_emplace(number, std::string(page_bytes, '\0')).first->second;
    file.unsynced.try_emplace(number, page);
    file.forgotten.erase(number);
    file.older[number] = page;
    page.replace(at, size, bytes.substr(0, size));
    bytes.remove_prefix(size);
    offset += size;
    file.size = std::max(file.size, offset);
  }
}

std::string SimDisk::read(DiskFile name, std::uint64_t offset, std::uint64_t size) const {
  const File& file = files_.at(name);
  const std::uint64_t end = std::min(file.size, offset + size);
  std::string bytes;
  while (offset < end) {
    const std::uint64_t at = offset % page_bytes;
    const std::uint64_t some = std::min(end - offset, page_bytes - at);
    const auto page = file.pages.find(offset / page_bytes);
    if (page == file.pages.end()) {
      bytes.append(some, '\0');
    } else {
      bytes.append(page->second, at, some);
    }
    offset += some;
  }
  return bytes;
}

std::uint64_t SimDisk::size_of(DiskFile file) const {
  const auto found = files_.find(file);
  return found == files_.end() ? 0 : found->second.size;
}

void SimDisk::flip_bit(DiskFile file, std::uint64_t bit) {
  is_damaged_ = true;
  const std::uint64_t byte = bit / 8;
  std::string& page = files_.at(file)
                          .pages.try_emplace(byte / page_bytes, std::string(page_bytes, '\0'))
                          .first->second;
  char& place = page[byte % page_bytes];
  place = static_cast<char>(static_cast<unsigned char>(place) ^ (1U << bit % 8));
}

void SimDisk::shorten(DiskFile name, std::uint64_t size) {
  File& file = files_.at(name);
  file.size = std::min(file.size, size);
  file.stale.erase(file.stale.lower_bound(size), file.stale.end());
  file.chunks = size == 0 ? 0 : file.chunks;
  const std::uint64_t first_lost = (size + page_bytes - 1) / page_bytes;
  for (auto* pages : {&file.pages, &file.unsynced, &file.older, &file.last_flush}) {
    pages->erase(pages->lower_bound(first_lost), pages->end());
  }
  const auto last = file.pages.find(size / page_bytes);
  if (last != file.pages.end()) {
    last->second.replace(size % page_bytes, std::string::npos, page_bytes - size % page_bytes,
                         '\0');
  }
}

void SimDisk::roll_back(DiskFile name, std::uint64_t page) {
  is_damaged_ = true;
  File& file = files_.at(name);
  const auto older = file.older.find(page);
  if (older != file.older.end()) {
    file.pages[page] = older->second;
  }
}

std::vector<DiskFile> SimDisk::files() const {
  std::vector<DiskFile> names;
  for (const auto& [name, file] : files_) {
    names.push_back(name);
  }
  return names;
}

std::vector<std::uint64_t> SimDisk::pages_of(DiskFile name) const {
  std::vector<std::uint64_t> numbers;
  for (const auto& [number, page] : files_.at(name).pages) {
    numbers.push_back(number);
  }
  return numbers;
}

bool SimDisk::is_of_last_flush(DiskFile name, std::uint64_t page) const {
  return files_.at(name).last_flush.contains(page);
}

// Some operations were carried out without anybody hearing of it, one was in the middle.
void SimDisk::end_process() {
  BlockPool pool;
  while (!queue_.empty() && random_.below(2) == 0) {
    DiskDone done;
    act(take_next(), done, pool);
  }
  if (!queue_.empty()) {
    do_in_part(take_next());
  }
  queue_.clear();
  for (auto& [name, file] : files_) {
    for (const auto& [offset, bytes] : std::exchange(file.stale, {})) {
      write(file, offset, bytes);
    }
  }
}

void SimDisk::do_in_part(const Asked& asked) {
  const auto found = files_.find(asked.op.file);
  if (asked.op.action == DiskAction::create && found == files_.end()) {
    if (random_.below(2) == 0) {
      files_[asked.op.file].size = random_.below(asked.op.size + 1);
    }
  } else if (asked.op.action == DiskAction::write && found != files_.end()) {
    const std::size_t written = random_.below(asked.bytes.size() + 1);
    write(found->second, asked.op.offset, std::string_view(asked.bytes).substr(0, written));
  }
}

void SimDisk::tear_unit() {
  const DiskOp& op = queue_.front().op;
  if (op.action != DiskAction::write || op.file.kind != DiskFileKind::segment ||
      op.pieces.empty() || op.offset >= size_of(op.file) ||
      read(op.file, op.offset, size_of(op.file)).find_first_not_of('\0') != std::string::npos) {
    return;
  }
  const char filler = random_.below(2) == 0 ? '\0' : '\xFF';
  overwrite(op.file, op.offset / torn_unit_ * torn_unit_, std::string(torn_unit_, filler));
  queue_.clear();
}

void SimDisk::lose_power() {
  if (torn_unit_ != 0 && !queue_.empty() && random_.below(2) == 0) {
    tear_unit();
  }
  end_process();
  const std::uint64_t unit = random_.below(2) == 0 ? sector_bytes : page_bytes;
  for (auto& [name, file] : files_) {
    std::map<std::uint64_t, std::string> written;
    for (const auto& [number, before] : file.unsynced) {
      std::string& page = file.pages.at(number);
      written[number] = page;
      for (std::uint64_t at = 0; at < page_bytes; at += unit) {
        if (random_.below(2) == 0) {
          page.replace(at, unit, before, at, unit);
        }
      }
    }
    file.unsynced.clear();
    file.forgotten.clear();
    const std::uint64_t synced = std::exchange(file.synced_size, {}).value_or(file.size);
    if (synced < file.size && random_.below(2) == 0) {
      shorten(name, synced + random_.below(file.size - synced));
    }
    end_at_first_loss(name, written);
  }
}

}  // namespace rubus
