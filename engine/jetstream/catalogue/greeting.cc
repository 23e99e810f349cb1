#include "engine/jetstream/catalogue/greeting.h"

#include <utility>

#include "engine/base/packed.h"
#include "engine/jetstream/catalogue/node_frames.h"

namespace rubus {

namespace {

void write_pair(PackWriter& writer, std::int64_t first, std::int64_t second) {
  std::string text(1, '\0');
  PackWriter inner(text);
  inner.signed_number(first);
  inner.signed_number(second);
  writer.text(text);
}

}  // namespace

std::string greeting_frame(const Greeting& greeting) {
  std::string frame = begin_node_frame(NodeFrame::greeting);
  PackWriter writer(frame);
  writer.number(greeting.nodes);
  writer.number(greeting.named);
  writer.truth(greeting.is_founded);
  writer.number(greeting.chosen.value);
  writer.text(greeting.hash);
  for (const std::string& tag : greeting.tags) {
    writer.text(tag);
  }
  const bool has_identity = greeting.cluster_id != 0 || greeting.origin != 0;
  if (greeting.supported_level > 0 || has_identity) {
    write_pair(writer, greeting.supported_level, greeting.committed_level);
  }
  if (has_identity) {
    write_pair(writer, greeting.cluster_id, static_cast<std::int64_t>(greeting.origin));
  }
  write_pair(writer, greeting.room.memory, greeting.room.file);
  return frame;
}

std::optional<Greeting> read_greeting(std::string_view frame) {
  PackReader reader(frame);
  const bool is_known =
      reader.byte() == node_frame_version && NodeFrame{reader.byte()} == NodeFrame::greeting;
  Greeting greeting;
  greeting.nodes = reader.number();
  greeting.named = reader.number();
  greeting.is_founded = reader.truth();
  greeting.chosen = {reader.number()};
  greeting.hash = reader.text();
  std::size_t pairs = 0;
  while (!reader.rest().empty()) {
    const std::string_view text = reader.text();
    if (!text.starts_with('\0')) {
      greeting.tags.emplace_back(text);
      continue;
    }
    if (++pairs == 2) {  // so the first pair held the levels
      if (!std::in_range<FeatureLevel>(greeting.room.memory) ||
          !std::in_range<FeatureLevel>(greeting.room.file)) {
        return std::nullopt;
      }
      greeting.supported_level = static_cast<FeatureLevel>(greeting.room.memory);
      greeting.committed_level = static_cast<FeatureLevel>(greeting.room.file);
    } else if (pairs == 3) {
      greeting.cluster_id = greeting.room.memory;
      greeting.origin = static_cast<std::uint64_t>(greeting.room.file);
    }
    PackReader room(text.substr(1));
    greeting.room.memory = room.signed_number();
    greeting.room.file = room.signed_number();
    if (!room.is_done()) {
      return std::nullopt;
    }
  }
  return is_known && reader.is_done() ? std::optional(std::move(greeting)) : std::nullopt;
}

}  // namespace rubus
