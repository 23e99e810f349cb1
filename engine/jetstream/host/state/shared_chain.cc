#include "engine/jetstream/host/state/shared_chain.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

namespace rubus {

namespace {

// A stored format.
std::uint64_t pending_table_id(const Consumer& consumer) {
  return std::uint64_t{2} * consumer.number();
}
std::uint64_t dead_table_id(const Consumer& consumer) { return pending_table_id(consumer) + 1; }

void write_table_section(std::uint64_t id, bool is_whole, std::string_view rows,
                         std::string& part) {
  PackWriter writer(part);
  writer.number(id);
  writer.truth(is_whole);
  writer.text(rows);
}

template <class Table>
void write_whole_table(std::uint64_t id, const Table& table, std::string& part) {
  std::string rows;
  rows.reserve(table.row_bytes());
  table.copy_rows(0, UINT64_MAX, rows);
  write_table_section(id, true, rows, part);
}

std::uint64_t copy_member_tables(std::span<Consumer* const> members, std::uint64_t from,
                                 std::uint64_t size, std::string& part) {
  auto at = std::ranges::lower_bound(members, from, {}, &Consumer::number);
  for (; at != members.end() && part.size() < size; ++at) {
    const Consumer& member = **at;
    if (!member.pending().empty()) {
      write_whole_table(pending_table_id(member), member.pending(), part);
    }
    if (!member.dead_letters().empty()) {
      write_whole_table(dead_table_id(member), member.dead_letters(), part);
    }
  }
  return at == members.end() ? 0 : (*at)->number();
}

}  // namespace

template <class Table>
void SharedChain::record(std::uint64_t id, Table& table, std::uint64_t total_bytes) {
  if (!table.changes().is_recording()) {
    changes_.record(total_bytes, [&](std::string& part) { write_whole_table(id, table, part); });
  }
  for (const std::string& rows : table.changes().restart(table.row_bytes(), true)) {
    changes_.record(total_bytes,
                    [&](std::string& part) { write_table_section(id, false, rows, part); });
  }
}

void SharedChain::save(std::vector<Consumer*> members, const ChangeLimit& limit,
                       std::vector<CheckpointPart>& parts) {
  std::uint64_t bytes = 0;
  for (const Consumer* const member : members) {
    bytes += table_bytes(*member);
  }
  if (bytes <= whole_bytes_max(limit) / (is_used() ? 2 : 1)) {
    if (is_used()) {
      chain_.discard(parts);
      parts.push_back({manifest_key_, {}});
    }
    changes_.stop();
    return;
  }
  piece_limit_ = limit;
  changes_.set_limit(piece_limit_);
  if (shrinkage(bytes) > 0) {
    // A member that has left records nothing, and the chain drops old rows only after a change.
    changes_.record(bytes, [](std::string& /*part*/) {});
  }
  for (Consumer* const member : members) {
    record(pending_table_id(*member), member->pending(), bytes);
    record(dead_table_id(*member), member->dead_letters(), bytes);
  }
  std::ranges::sort(members, {}, &Consumer::number);
  chain_.save({changes_, bytes, std::bind_front(copy_member_tables, std::span(members))}, limit,
              parts);
  PackWriter manifest(parts.emplace_back(CheckpointPart{manifest_key_, {}}).bytes);
  chain_.write_manifest(manifest);
}

bool SharedChain::restore(TableLoader& loader) {
  const std::string* const manifest = loader.find(manifest_key_);
  if (manifest == nullptr) {
    return true;
  }
  PackReader reader(*manifest);
  const auto index = [this](std::string_view part, bool /*are_rows*/) { return index_part(part); };
  return chain_.restore(reader, loader, index) && reader.is_done();
}

bool SharedChain::index_part(std::string_view part) {
  PackReader reader(part);
  while (!reader.failed() && !reader.is_done()) {
    std::vector<std::string_view>& sections = sections_[reader.number()];
    if (reader.truth()) {
      sections.clear();
    }
    const std::size_t capacity = sections.capacity();
    sections.push_back(reader.text());
    section_memory_.add((sections.capacity() - capacity) * sizeof(std::string_view));
  }
  return !reader.failed();
}

void SharedChain::load(Consumer& member, TableLoader& loader) {
  for (const std::string_view rows : std::exchange(sections_[pending_table_id(member)], {})) {
    loader.add(rows.size(), [this, &member, rows] {
      return member.pending().apply_rows(rows, step_.now, step_.wall);
    });
  }
  for (const std::string_view rows : std::exchange(sections_[dead_table_id(member)], {})) {
    loader.add(rows.size(), [&member, rows] { return member.dead_letters().apply_rows(rows); });
  }
  loader.add(0, [this, &member] {
    loaded_bytes_ += table_bytes(member);
    return true;
  });
}

void SharedChain::end_restore() {
  sections_.clear();
  section_memory_.set(0);
  changes_.restart(loaded_bytes_, is_used());
}

}  // namespace rubus
