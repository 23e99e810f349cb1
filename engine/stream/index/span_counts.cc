#include "engine/stream/index/span_counts.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <numeric>
#include <string>
#include <utility>

#include "engine/base/ensure.h"
#include "engine/base/packed.h"

namespace rubus {

static_assert(std::endian::native == std::endian::little, "counts are saved as they are in memory");

void SpanCounts::set_span_sequences(std::uint64_t length) {
  ensure(spans_.empty(), "all spans have one length");
  length_ = static_cast<std::uint16_t>(std::clamp<std::uint64_t>(length, 1, span_sequences_max));
}

void SpanCounts::add(std::uint64_t sequence, SubjectNumber subject) {
  ensure(subject < subjects_max, "only low subject numbers are counted");
  if (spans_.empty() || sequence >= spans_.back().end()) {
    if (!spans_.empty()) {
      erase_if_thin(spans_.end() - 1);
    }
    spans_.emplace_back().number = sequence / length_;
    spans_.back().length = length_;
    span_bytes_ += spans_.back().memory_bytes();
  }
  Span& span = spans_.back();
  if (subject >= span.counts.size()) {
    span_bytes_ -= span.memory_bytes();
    span.counts.resize(subject + 1);
    span_bytes_ += span.memory_bytes();
  }
  ++span.counts[subject];
  ++span.total;
  span.is_changed = true;
}

void SpanCounts::remove(std::uint64_t sequence, SubjectNumber subject) {
  const std::uint64_t number = sequence / length_;
  const auto span = std::ranges::lower_bound(spans_, number, {}, &Span::number);
  if (span == spans_.end() || span->number != number || subject >= span->counts.size() ||
      span->counts[subject] == 0) {
    return;
  }
  --span->counts[subject];
  --span->total;
  span->is_changed = true;
  if (span + 1 != spans_.end()) {
    erase_if_thin(span);
  }
}

// So the counts of full-length spans take at most a byte per message.
void SpanCounts::erase_if_thin(std::vector<Span>::iterator span) {
  if (span->total * (span_sequences_max / length_) <
      span->counts.size() * sizeof(std::uint16_t) + sizeof(Span)) {
    changed_parts_.insert(span->number / spans_per_part);
    span_bytes_ -= span->memory_bytes();
    spans_.erase(span);
  }
}

void SpanCounts::clear() {
  span_bytes_ = 0;
  for (const Span& span : std::exchange(spans_, {})) {
    changed_parts_.insert(span.number / spans_per_part);
  }
}

const SpanCounts::Span* SpanCounts::find(std::uint64_t sequence) const {
  const std::uint64_t number = sequence / length_;
  const auto span = std::ranges::lower_bound(spans_, number, {}, &Span::number);
  return span == spans_.end() || span->number != number ? nullptr : &*span;
}

bool SpanCounts::covers(std::uint64_t first, std::uint64_t last) const {
  const Span* const from = find(first);
  const Span* const to = find(last);
  return from != nullptr && to != nullptr &&
         to->number - from->number == static_cast<std::uint64_t>(to - from);
}

std::uint32_t SpanCounts::Span::memory_bytes() const {
  return static_cast<std::uint32_t>(2 * sizeof(Span) +
                                    std::bit_ceil(counts.size()) * sizeof(std::uint16_t));
}

std::uint64_t SpanCounts::memory_bytes() const {
  ensure(spans_.empty() == (span_bytes_ == 0), "the total follows the spans");
  return span_bytes_ + changed_parts_.size() * 2 * sizeof(std::uint64_t);
}

void SpanCounts::save(std::vector<CheckpointPart>& parts, std::uint64_t first_key) {
  for (Span& span : spans_) {
    if (std::exchange(span.is_changed, false)) {
      changed_parts_.insert(span.number / spans_per_part);
    }
  }
  for (const std::uint64_t part : std::exchange(changed_parts_, {})) {
    std::string bytes;
    PackWriter writer(bytes);
    for (auto span = std::ranges::lower_bound(spans_, part * spans_per_part, {}, &Span::number);
         span != spans_.end() && span->number / spans_per_part == part; ++span) {
      std::string counts(span->counts.size() * sizeof(std::uint16_t), '\0');
      std::memcpy(counts.data(), span->counts.data(), counts.size());
      writer.number(span->number % spans_per_part);
      writer.text(counts);
    }
    parts.push_back({first_key + part, std::move(bytes)});
  }
}

bool SpanCounts::restore(std::span<const CheckpointPart> parts, std::uint64_t first_key) {
  was_restored_ = !parts.empty();
  return std::ranges::all_of(parts, [&](const CheckpointPart& part) {
    return restore_part(part.key - first_key, part.bytes);
  });
}

bool SpanCounts::restore_part(std::uint64_t part, std::string_view bytes) {
  if (part >= UINT64_MAX / length_ / spans_per_part) {
    return false;
  }
  for (PackReader reader(bytes); !reader.is_done();) {
    const std::uint64_t offset = reader.number();
    const std::string_view counts = reader.text();
    Span span;
    span.number = part * spans_per_part + offset;
    span.length = length_;
    if (reader.failed() || offset >= spans_per_part || counts.empty() ||
        counts.size() % sizeof(std::uint16_t) != 0 ||
        counts.size() > subjects_max * sizeof(std::uint16_t) ||
        (!spans_.empty() && spans_.back().number >= span.number)) {
      return false;
    }
    span.counts.resize(counts.size() / sizeof(std::uint16_t));
    std::memcpy(span.counts.data(), counts.data(), counts.size());
    span.total = std::accumulate(span.counts.begin(), span.counts.end(), std::uint32_t{0});
    span_bytes_ += span.memory_bytes();
    spans_.push_back(std::move(span));
  }
  return true;
}

}  // namespace rubus
