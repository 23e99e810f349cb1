// A consumer in a NATSARC1 archive. Its JSON takes about 60 bytes for each pending message, so it
// is written and read in pieces. Rubus adds "created", which nats-server ignores.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/archive/metadata.h"

namespace rubus::archive {

class ConsumerJsonWriter {
 public:
  // The size of the whole text.
  static std::uint64_t size_of(const SavedConsumer& consumer);
  // Appends the next piece, and returns false after the last. Each call gets the same consumer.
  bool write(const SavedConsumer& consumer, std::string& json);

 private:
  enum class Stage : std::uint8_t { head, pending, redelivered };

  Stage stage_ = Stage::head;
  DeliveryList::Cursor cursor_;
};

// Takes the rows of the two lists out of the text as it arrives, and parses the rest at the end.
class ConsumerJsonReader {
 public:
  // `text_max` limits the text outside the lists, and `entries_max` each list.
  ConsumerJsonReader(std::string_view name, std::size_t text_max, std::size_t entries_max);

  // False if the text is invalid or over a limit.
  bool feed(std::string_view json);
  std::optional<SavedConsumer> finish();
  std::uint64_t memory_bytes() const {
    return consumer_.memory_bytes() + outline_.size() + rows_.size();
  }

 private:
  bool take(char next);
  void take_quoted(char next);
  bool begins_list() const;
  bool read_rows();
  std::string& text() { return is_in_list_ ? rows_ : outline_; }

  const std::size_t text_max_;
  const std::size_t entries_max_;
  SavedConsumer consumer_;
  std::string outline_;  // the text so far, with empty lists
  std::string rows_;     // of the current list, not parsed yet
  // The start of the last string at depths 1 and 2. Before an object, that is its key.
  std::array<std::string, 2> keys_;
  std::size_t depth_ = 0;
  bool is_in_list_ = false;
  bool is_in_string_ = false;
  bool is_escaped_ = false;
};

}  // namespace rubus::archive
