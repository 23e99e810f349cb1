#include "engine/stream/duplicate_window.h"

#include <algorithm>
#include <cstring>
#include <limits>
#include <utility>

#include "engine/base/ensure.h"

namespace rubus {

namespace {

constexpr std::size_t sequence_at = 8;
constexpr std::size_t id_size_at = 16;
constexpr std::size_t id_at = 20;

template <class Number>
Number load(const char* from) {
  Number value = 0;
  std::memcpy(&value, from, sizeof value);
  return value;
}

template <class Number>
void put(char* to, Number value) {
  std::memcpy(to, &value, sizeof value);
}

}  // namespace

WallTime DuplicateWindow::Record::time() const { return {load<std::int64_t>(bytes)}; }

std::uint64_t DuplicateWindow::Record::sequence() const {
  return load<std::uint64_t>(bytes + sequence_at);
}

std::string_view DuplicateWindow::Record::id() const {
  return {bytes + id_at, load<std::uint32_t>(bytes + id_size_at)};
}

std::size_t DuplicateWindow::Record::size() const { return id_at + id().size(); }

template <class Use>
void DuplicateWindow::for_each(const Use& use) const {
  for (const Chunk& chunk : chunks_) {
    for (Record record{chunk.begin}; record.bytes != chunk.end; record.bytes += record.size()) {
      if (!use(record)) {
        return;
      }
    }
  }
}

std::uint64_t DuplicateWindow::find(std::string_view id, WallTime now, Duration window) const {
  const Record* const known = by_id_.find(id);
  return known == nullptr || now - known->time() >= window ? 0 : known->sequence();
}

void DuplicateWindow::clear() {
  first_number_ += chunks_.size();
  chunks_ = std::vector<Chunk>();
  by_id_ = LookupSet<Record, Hash, Equal>(Hash{seed_});
  size_ = bytes_ = peak_size_ = 0;
}

void DuplicateWindow::add_chunk(std::size_t size) {
  Chunk& chunk = chunks_.emplace_back();
  chunk.storage.resize(size);
  chunk.begin = chunk.end = chunk.storage.data();
}

// Chunks grow with the table, so that a stream with few ids stays small.
DuplicateWindow::Record DuplicateWindow::allocate(std::size_t size) {
  const auto spare = [](const Chunk& chunk) {
    return chunk.storage.size() - static_cast<std::size_t>(chunk.end - chunk.storage.data());
  };
  if (chunks_.empty() || spare(chunks_.back()) < size) {
    const std::size_t usual = std::clamp<std::size_t>(bytes_ / 8, 256, 32'768);
    add_chunk(std::max(size, usual / size * size));
  }
  ++chunks_.back().records;
  chunks_.back().is_changed = true;
  return {std::exchange(chunks_.back().end, chunks_.back().end + size)};
}

// An earlier record with the same id stays in its chunk until its time has come.
void DuplicateWindow::index(Record record) {
  if (!by_id_.insert(record)) {
    by_id_.erase(record.id());
    by_id_.insert(record);
  }
}

void DuplicateWindow::add(std::string_view id, std::uint64_t sequence, WallTime time) {
  ensure(sequence > 0, "a remembered message has a sequence");
  ensure(size_ == 0 || last_time_ <= time, "ids are remembered in order");
  const Record record = allocate(id_at + id.size());
  put(record.bytes, time.nanoseconds);
  put(record.bytes + sequence_at, sequence);
  put(record.bytes + id_size_at, static_cast<std::uint32_t>(id.size()));
  std::copy(id.begin(), id.end(), record.bytes + id_at);
  index(record);
  bytes_ += cost_of(id);
  peak_size_ = std::max(peak_size_, ++size_);
  last_sequence_ = sequence;
  last_time_ = time;
}

void DuplicateWindow::forget_before(WallTime time) {
  if (size_ > 0 && last_time_ <= time) {
    clear();
  }
  while (size_ > 0 && Record{chunks_.front().begin}.time() <= time) {
    Chunk& chunk = chunks_.front();
    const Record oldest{chunk.begin};
    const Record* const known = by_id_.find(oldest.id());
    if (known != nullptr && known->bytes == oldest.bytes) {
      by_id_.erase(oldest.id());
    }
    bytes_ -= cost_of(oldest.id());
    --size_;
    chunk.begin += oldest.size();
    chunk.is_changed = true;
    if (--chunk.records == 0) {
      chunks_.erase(chunks_.begin());
      ++first_number_;
    }
  }
  if (size_ < peak_size_ / 4) {  // a hash table never shrinks by itself
    peak_size_ = size_;
    by_id_ = LookupSet<Record, Hash, Equal>(Hash{seed_});
    for_each([this](Record record) {
      index(record);
      return true;
    });
  }
}

bool DuplicateWindow::would_free(WallTime time, std::size_t bytes) const {
  std::size_t freed = 0;
  for_each([&](Record record) {
    freed += record.time() <= time ? cost_of(record.id()) : 0;
    return record.time() <= time && freed < bytes;
  });
  return freed >= bytes;
}

void DuplicateWindow::shift_times(Duration shift, WallTime limit) {
  const auto shifted = [=](WallTime time) { return std::min(time, limit - shift) + shift; };
  last_time_ = shifted(last_time_);
  for (Chunk& chunk : chunks_) {
    chunk.is_changed = true;
  }
  for_each([&shifted](Record record) {
    put(record.bytes, shifted(record.time()).nanoseconds);
    return true;
  });
}

void DuplicateWindow::write_chunk(PackWriter& writer, const Chunk& chunk) {
  for (Record record{chunk.begin}; record.bytes != chunk.end; record.bytes += record.size()) {
    writer.signed_number(record.time().nanoseconds);
    writer.number(record.sequence());
    writer.text(record.id());
  }
}

std::vector<DuplicateWindow::Part> DuplicateWindow::take_changed_parts(bool allows_parts) {
  constexpr std::size_t whole_bytes_max = 1024;
  const bool uses_parts = allows_parts && bytes_ > whole_bytes_max;
  std::vector<Part> parts;
  for (std::uint64_t number = saved_first_; number < saved_end_; ++number) {
    if (!uses_parts || number < first_number_) {
      parts.push_back({number, {}});
    }
  }
  saved_first_ = saved_end_ = first_number_;
  for (Chunk& chunk : chunks_) {
    if (std::exchange(chunk.is_changed, !uses_parts) && uses_parts) {
      PackWriter writer(parts.emplace_back(Part{saved_end_, {}}).bytes);
      writer.number(chunk.records);
      write_chunk(writer, chunk);
    }
    saved_end_ += uses_parts ? 1 : 0;
  }
  return parts;
}

void DuplicateWindow::write(PackWriter& writer) const {
  if (saved_end_ > saved_first_) {
    writer.number(0);
    return;
  }
  writer.number(size_);
  for (const Chunk& chunk : chunks_) {
    write_chunk(writer, chunk);
  }
}

bool DuplicateWindow::restore_part(std::uint64_t number, std::string_view bytes) {
  if (chunks_.empty()) {
    first_number_ = saved_first_ = saved_end_ = number;
  }
  PackReader sizes(bytes);
  std::size_t size = 0;
  for (std::uint64_t left = sizes.count(); left > 0; --left) {
    sizes.signed_number();
    sizes.number();
    size += id_at + sizes.text().size();
  }
  if (!sizes.is_done() || size == 0 || number != saved_end_) {
    return false;
  }
  ++saved_end_;
  add_chunk(size);
  PackReader reader(bytes);
  const bool is_right = read(reader);
  chunks_.back().is_changed = false;
  return is_right;
}

bool DuplicateWindow::read(PackReader& reader) {
  const std::uint64_t count = reader.count();
  WallTime newest = size_ > 0 ? last_time_ : WallTime{std::numeric_limits<std::int64_t>::min()};
  for (std::uint64_t i = 0; i < count; ++i) {
    const WallTime time{reader.signed_number()};
    const std::uint64_t sequence = reader.number();
    const std::string_view id = reader.text();
    if (reader.failed() || time < newest || sequence == 0) {
      return false;
    }
    newest = time;
    add(id, sequence, time);
  }
  return !reader.failed();
}

}  // namespace rubus
