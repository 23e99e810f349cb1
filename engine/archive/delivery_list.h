// DeliveryList: the pending or the redelivered messages of a saved consumer, in the order in which
// they were added. A row takes about eight bytes, so a backup can hold a copy of every consumer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

#include "engine/base/packed.h"
#include "engine/base/time.h"

namespace rubus::archive {

class DeliveryList {
 public:
  struct Row {
    std::uint64_t sequence = 0;  // in the stream
    std::uint64_t number = 0;    // the consumer sequence, or the count of redeliveries
    WallTime since = {};         // only of a pending message; not before 1970
    friend bool operator==(const Row&, const Row&) = default;
  };
  // A position in the list, which starts at its first row.
  struct Cursor {
    std::size_t offset = 0;
    Row row;
  };

  DeliveryList() = default;
  DeliveryList(std::initializer_list<Row> rows) {
    for (const Row& row : rows) {
      add(row);
    }
  }

  void add(const Row& row) {
    PackWriter writer(bytes_);
    writer.signed_number(static_cast<std::int64_t>(row.sequence - last_.sequence));
    writer.signed_number(static_cast<std::int64_t>(row.number - last_.number));
    writer.signed_number(row.since.nanoseconds - last_.since.nanoseconds);
    last_ = row;
    ++size_;
  }
  // Reads the next row into `cursor.row`. False at the end.
  bool next(Cursor& cursor) const {
    if (cursor.offset == bytes_.size()) {
      return false;
    }
    PackReader reader(std::string_view(bytes_).substr(cursor.offset));
    cursor.row.sequence += static_cast<std::uint64_t>(reader.signed_number());
    cursor.row.number += static_cast<std::uint64_t>(reader.signed_number());
    cursor.row.since.nanoseconds += reader.signed_number();
    cursor.offset = bytes_.size() - reader.rest().size();
    return true;
  }

  std::size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  std::uint64_t memory_bytes() const { return bytes_.size() + bytes_.size() / 2; }
  friend bool operator==(const DeliveryList&, const DeliveryList&) = default;

 private:
  std::string bytes_;  // each field as the difference from the row before
  Row last_;
  std::size_t size_ = 0;
};

}  // namespace rubus::archive
