#include "engine/history/event_ring.h"

#include <algorithm>
#include <utility>

#include "engine/history/event_codec.h"

namespace rubus {

void EventRing::add(const HistoryEvent& event) {
  std::vector<Chunk>& chunks = classes_[static_cast<std::size_t>(class_of(event.kind))];
  if (!chunks.empty() && event.sequence <= chunks.back().last_sequence) {
    return;
  }
  std::string record;
  append_event_record(event, record);
  if (chunks.empty() || chunks.back().records.size() + record.size() > chunk_bytes) {
    if (chunks.size() == event_class_bytes / chunk_bytes) {
      chunks.erase(chunks.begin());
    }
    chunks.emplace_back().records.reserve(chunk_bytes);
  }
  chunks.back().records.append(record);
  chunks.back().last_sequence = event.sequence;
  last_sequence_ = std::max(last_sequence_, event.sequence);
}

std::vector<HistoryEvent> EventRing::page(std::int64_t after, std::size_t limit) const {
  std::vector<HistoryEvent> events;
  for (const std::vector<Chunk>& chunks : classes_) {
    const std::size_t enough = events.size() + limit;
    for (const Chunk& chunk : chunks) {
      std::string_view rest = chunk.records;
      while (chunk.last_sequence > after && !rest.empty() && events.size() < enough) {
        if (auto event = take_event_record(rest); event && event->sequence > after) {
          events.push_back(std::move(*event));
        }
      }
    }
    std::sort(events.begin(), events.end(), [](const HistoryEvent& a, const HistoryEvent& b) {
      return std::pair(a.sequence, a.kind) < std::pair(b.sequence, b.kind);
    });
    events.resize(std::min(events.size(), limit));
  }
  return events;
}

std::size_t EventRing::sealed_bytes() const {
  std::size_t bytes = 0;
  for (const std::vector<Chunk>& chunks : classes_) {
    bytes += chunks.empty() ? 0 : (chunks.size() - 1) * chunk_bytes;
  }
  return bytes;
}

}  // namespace rubus
