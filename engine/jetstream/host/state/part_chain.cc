#include "engine/jetstream/host/state/part_chain.h"

#include <algorithm>
#include <utility>

namespace rubus {

void PartChain::save(const Table& table, const ChangeLimit& limit,
                     std::vector<CheckpointPart>& parts) {
  std::uint64_t stored = 0;
  for (const Link& link : links_) {
    stored += link.bytes;
  }
  const bool is_out_of_keys = next_number_ > key_count / 2;
  // A restart reads the whole chain into memory, so it must not be much larger than the table.
  const bool begins_anew = empty() || !table.changes.is_recording() || is_out_of_keys ||
                           stored > 3 * table.bytes + limit.bytes;
  const std::uint64_t outdated = table.changes.outdated_bytes(table.bytes);
  const std::vector<std::string> changes = table.changes.restart(table.bytes, true);
  if (begins_anew) {
    discard(parts);
    next_number_ = is_out_of_keys ? 0 : next_number_;
    do {
      copy_rows(table, limit.piece_bytes(), parts);
    } while (cursor_ != 0);
  } else if (!changes.empty()) {
    for (const std::string& piece : changes) {
      append(Kind::changes, 0, piece, parts);
    }
    // At twice the pace of the changes, the chain has about 1.5 times the size of the table.
    const std::uint64_t wanted = std::clamp(2 * outdated, limit.piece_bytes(), 2 * limit.bytes);
    std::uint64_t copied = 0;
    do {
      copied += copy_rows(table, limit.piece_bytes(), parts);
    } while (copied < wanted && cursor_ != 0);
  }
}

// A part begins with a byte that carries nothing, because the store deletes an empty one.
void PartChain::append(Kind kind, std::uint64_t end, std::string_view bytes,
                       std::vector<CheckpointPart>& parts) {
  std::string part;
  part.reserve(1 + bytes.size());
  part.append(1, '\0').append(bytes);
  links_.push_back({next_number_, kind, end, part.size()});
  parts.push_back({first_key_ + next_number_++, std::move(part)});
}

std::uint64_t PartChain::copy_rows(const Table& table, std::uint64_t size,
                                   std::vector<CheckpointPart>& parts) {
  std::string rows;
  cursor_ = table.copy(cursor_, size, rows);
  append(Kind::rows, cursor_, rows, parts);
  const auto is_needed = [this](const Link& link) {
    return link.kind == Kind::rows || (link.kind == Kind::rows_of_last_cycle && cursor_ != 0 &&
                                       (link.end == 0 || link.end > cursor_));
  };
  const auto first_needed = std::ranges::find_if(links_, is_needed);
  for (auto link = links_.begin(); link != first_needed; ++link) {
    parts.push_back({first_key_ + link->number, {}});
  }
  links_.erase(links_.begin(), first_needed);
  for (Link& link : links_) {
    link.kind = cursor_ == 0 && link.kind == Kind::rows ? Kind::rows_of_last_cycle : link.kind;
  }
  return rows.size();
}

void PartChain::discard(std::vector<CheckpointPart>& parts) {
  for (const Link& link : std::exchange(links_, {})) {
    parts.push_back({first_key_ + link.number, {}});
  }
  cursor_ = 0;
}

// The parts have consecutive numbers.
void PartChain::write_manifest(PackWriter& writer) const {
  writer.number(cursor_);
  writer.number(next_number_ - links_.size());
  writer.number(links_.size());
  for (const Link& link : links_) {
    writer.byte(static_cast<std::uint8_t>(link.kind));
    writer.number(link.end);
  }
}

bool PartChain::restore(PackReader& manifest, TableLoader& loader, const Apply& apply) {
  cursor_ = manifest.number();
  next_number_ = manifest.number();
  for (std::uint64_t left = manifest.count(); left > 0; --left) {
    const Kind kind{manifest.byte()};
    const std::uint64_t end = manifest.number();
    const std::string* const part = loader.find(first_key_ + next_number_);
    if (manifest.failed() || kind > Kind::rows_of_last_cycle || next_number_ >= key_count ||
        part == nullptr || part->empty()) {
      return false;
    }
    const std::string_view bytes = std::string_view(*part).substr(1);
    loader.add(bytes.size(), [=] { return apply(bytes, kind != Kind::changes); });
    links_.push_back({next_number_++, kind, end, part->size()});
  }
  return !manifest.failed() && !empty();
}

}  // namespace rubus
