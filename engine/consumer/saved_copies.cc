#include "engine/consumer/saved_copies.h"

#include <utility>

namespace rubus {

void append_saved_copies(std::string& attachment, std::string_view consumer,
                         const DeferredMessages& deferred) {
  SortedMap<std::uint64_t, std::uint64_t> by_number;
  for (const auto& [sequence, copy] : deferred.all_copies()) {
    by_number[copy.number] = sequence;
  }
  PackWriter writer(attachment);
  for (const auto& [number, sequence] : by_number) {
    const MessageView message =
        read_message(deferred.find_copy(sequence)->bytes).value_or(MessageView());
    writer.text(consumer);
    writer.text(dead_letter_headers(message, {{}, {}, {}, sequence, 0, false, {}}));
    writer.text(message.payload());
  }
}

std::optional<std::vector<RedrivenMessage>> read_saved_copies(std::string_view attachment,
                                                              std::string_view consumer) {
  std::vector<RedrivenMessage> copies;
  for (PackReader reader(attachment); !reader.is_done();) {
    const std::string_view owner = reader.text();
    const std::string_view headers = reader.text();
    const std::string_view payload = reader.text();
    if (reader.failed()) {
      return std::nullopt;
    }
    if (owner == consumer) {
      std::optional<RedrivenMessage> copy = read_dead_letter(headers, payload);
      if (!copy.has_value() || copies.size() == DeferredMessages::copies_max) {
        return std::nullopt;
      }
      copies.push_back(*std::move(copy));
    }
  }
  return copies;
}

}  // namespace rubus
