// DuplicateWindow: the ids (Nats-Msg-Id) of the messages of the last minutes, and what became of
// them.
//
// An id is remembered until the window has passed since its message. Time is that of the messages,
// so every replica forgets alike. Each id is stored once, packed into chunks in order of arrival,
// and the index points into them. add() never refuses: the leader checks its quota first.
// Source: jetstream_api.md section 10.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/lookup.h"
#include "engine/base/packed.h"
#include "engine/base/time.h"

namespace rubus {

class DuplicateWindow {
 public:
  explicit DuplicateWindow(std::uint64_t seed) : seed_(seed), by_id_(Hash{seed}) {}

  // The text, its record header and its share of the index; 0 for a message without an id.
  static std::size_t cost_of(std::string_view id) { return id.empty() ? 0 : id.size() + 36; }

  // The sequence of the message with this id; 0: none within `window`.
  std::uint64_t find(std::string_view id, WallTime now, Duration window) const;
  void add(std::string_view id, std::uint64_t sequence, WallTime time);
  void forget_before(WallTime time);
  // Whether forget_before(time) would lower bytes() by at least `bytes`.
  bool would_free(WallTime time, std::size_t bytes) const;
  // Ids with a later time count from `time` on.
  void limit_times_to(WallTime time) { shift_times({}, time); }
  // The same, after making every id younger by `shift`.
  void shift_times(Duration shift, WallTime limit);
  bool has_id_after(WallTime time) const { return size_ > 0 && last_time_ > time; }
  void clear();
  std::size_t size() const { return size_; }
  std::size_t bytes() const { return bytes_; }                    // the sum of cost_of()
  std::uint64_t last_sequence() const { return last_sequence_; }  // of the id added last

  // For checkpoints. A large table saves each chunk as a part of its own, and only when it has
  // changed. A small one, or any if parts are not allowed, is saved whole by write().
  struct Part {
    std::uint64_t number = 0;
    std::string bytes;  // empty: the part is deleted
  };
  std::vector<Part> take_changed_parts(bool allows_parts);
  void write(PackWriter& writer) const;  // after take_changed_parts()
  // Parts come back in ascending order, before read(). False: the bytes are wrong.
  bool restore_part(std::uint64_t number, std::string_view bytes);
  bool read(PackReader& reader);

 private:
  // Points at a record in a chunk: time (8 bytes), sequence (8), size of the id (4), the id.
  struct Record {
    char* bytes = nullptr;

    WallTime time() const;
    std::uint64_t sequence() const;
    std::string_view id() const;
    std::size_t size() const;
  };
  struct Hash {
    using is_transparent = void;
    std::uint64_t seed = 0;
    std::size_t operator()(std::string_view id) const { return hash_of(id, seed); }
    std::size_t operator()(Record record) const { return hash_of(record.id(), seed); }
  };
  struct Equal {
    using is_transparent = void;
    bool operator()(Record a, Record b) const { return a.id() == b.id(); }
    bool operator()(Record a, std::string_view b) const { return a.id() == b; }
    bool operator()(std::string_view a, Record b) const { return a == b.id(); }
  };
  struct Chunk {
    std::vector<char> storage;  // never resized, so records do not move
    char* begin = nullptr;      // of the records that are still remembered
    char* end = nullptr;
    std::size_t records = 0;
    bool is_changed = true;  // since its part was saved
  };

  // Oldest first, until `use` returns false.
  template <class Use>
  void for_each(const Use& use) const;
  static void write_chunk(PackWriter& writer, const Chunk& chunk);
  void add_chunk(std::size_t size);
  Record allocate(std::size_t size);
  void index(Record record);

  std::uint64_t seed_;
  std::size_t size_ = 0;
  std::size_t bytes_ = 0;
  std::size_t peak_size_ = 0;  // since the index was built
  std::uint64_t last_sequence_ = 0;
  WallTime last_time_;
  std::vector<Chunk> chunks_;  // oldest first, none empty
  LookupSet<Record, Hash, Equal> by_id_;
  std::uint64_t first_number_ = 0;  // of the oldest chunk; the others follow without gaps
  std::uint64_t saved_first_ = 0;   // the last checkpoint has the parts [saved_first_, saved_end_)
  std::uint64_t saved_end_ = 0;
};

}  // namespace rubus
