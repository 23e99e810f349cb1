#include "storage/replicated_memory_log.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "engine/base/ensure.h"

namespace rubus {

void ReplicatedMemoryLog::append(const AppendEntry& request, std::string_view text,
                                 Events& events) {
  ensure(request.index == last_index_ + 1, "entries have no gaps");
  Entry entry{request.term, request.sequence, {}};
  entry.bytes.reserve(text.size() + request.body.size());
  entry.bytes.append(text).append(request.body.view());
  entries_.push_back(std::move(entry));
  last_index_ = request.index;
  if (request.sequence != 0) {
    messages_.add(*pool_, request.sequence, text, request.body.view());
  }
  auto* const last = events.empty() ? nullptr : std::get_if<EntriesDurable>(&events.back());
  if (last != nullptr && last->log == id_) {
    *last = {id_, last_index_, cuts_};
  } else {
    events.emplace_back(EntriesDurable{id_, last_index_, cuts_});
  }
}

void ReplicatedMemoryLog::perform(const ReadMessages& request, Events& events) const {
  MessagesRead read{request.ticket, id_, {}, 0};
  messages_.read(request, read);
  events.emplace_back(std::move(read));
}

void ReplicatedMemoryLog::perform(const DropMessages& request, Events& /*events*/) {
  messages_.drop(request.first, request.last);
}

void ReplicatedMemoryLog::perform(const EraseMessage& request, Events& /*events*/) {
  messages_.drop(request.sequence, request.sequence);
}

void ReplicatedMemoryLog::perform(const AdoptMessage& request, Events& /*events*/) {
  messages_.add(*pool_, request.sequence, request.bytes.view(), {});
  adopted_until_ = std::max(adopted_until_, request.sequence);
}

void ReplicatedMemoryLog::perform(const SaveCheckpoint& request, Events& events) {
  ensure(request.index >= checkpoint_, "checkpoints go forward");
  if (request.is_whole) {
    erase_if(parts_, [&request](const auto& part) {
      return !std::ranges::binary_search(request.spared, part.first);
    });
  }
  for (const CheckpointPart& part : request.parts) {
    if (part.bytes.empty()) {
      parts_.erase(part.key);
    } else {
      parts_[part.key] = part.bytes;
    }
  }
  const std::uint64_t obsolete = request.is_whole ? request.index : checkpoint_;
  while (request.index > checkpoint_ && !entries_.empty() && first_index() <= obsolete) {
    std::string().swap(entries_.front().bytes);  // pop_front() would keep the capacity
    entries_.pop_front();
  }
  checkpoint_ = request.index;
  last_index_ = std::max(last_index_, checkpoint_);
  if (request.is_whole) {
    events.emplace_back(EntriesDurable{id_, checkpoint_, cuts_});
  }
}

void ReplicatedMemoryLog::perform(const ReadCheckpoint& request, Events& events) const {
  CheckpointRead read{request.ticket, id_, checkpoint_, {}};
  if (request.defer == ReadCheckpoint::Defer::everything) {
    for (const auto& [key, bytes] : parts_) {
      read.deferred.push_back({key, static_cast<std::uint32_t>(bytes.size())});
    }
  } else {
    read.parts = copy_parts();
  }
  events.emplace_back(std::move(read));
}

void ReplicatedMemoryLog::perform(const ReadParts& request, Events& events) const {
  PartsRead read{request.ticket, id_, checkpoint_, {}};
  std::uint64_t bytes = 0;
  for (const std::uint64_t key : request.keys) {
    const auto found = parts_.find(key);
    const std::string_view part = found == parts_.end() ? std::string_view() : found->second;
    bytes += part.size();
    if (bytes > request.bytes_max && !read.parts.empty()) {
      break;
    }
    read.parts.push_back({key, std::string(part)});
  }
  events.emplace_back(std::move(read));
}

// If `after` is past the end, the whole checkpoint that follows moves the end there.
void ReplicatedMemoryLog::perform(const DropSuffix& request, Events& /*events*/) {
  ensure(request.after >= checkpoint_, "a checkpoint covers committed entries only");
  cuts_ = request.cuts;
  for (; last_index_ > request.after; --last_index_) {
    if (const std::uint64_t sequence = entries_.back().sequence; sequence > adopted_until_) {
      messages_.drop(sequence, sequence);
    }
    entries_.pop_back();
  }
}

void ReplicatedMemoryLog::perform(const ReadEntries& request, Events& events) const {
  events.emplace_back(EntriesRead{request.ticket, id_,
                                  copy_entries(request.first, request.last, request.bytes_max), 0});
}

EntriesFound ReplicatedMemoryLog::reopen(LogFound& found) {
  cuts_ = 0;
  found.checkpoint = checkpoint_;
  found.parts = copy_parts();
  found.vote = vote_;
  return {id_, copy_entries(checkpoint_ + 1, last_index_, ~std::size_t{0})};
}

// The copies share one block.
std::vector<StoredEntry> ReplicatedMemoryLog::copy_entries(std::uint64_t first, std::uint64_t last,
                                                           std::size_t bytes_max) const {
  std::vector<StoredEntry> copies;
  last = std::min(last, last_index_);
  if (first < first_index() || first > last) {
    return copies;
  }
  std::string bytes;
  for (std::uint64_t index = first; index <= last; ++index) {
    const Entry& entry = entry_at(index);
    if (index > first && bytes.size() + entry.bytes.size() + copies.size() * 64 > bytes_max) {
      break;
    }
    bytes += entry.bytes;
    copies.push_back({index, entry.term, entry.sequence, {}});
  }
  const Slice block = Slice::copy_of(*pool_, bytes);
  std::size_t offset = 0;
  for (StoredEntry& copy : copies) {
    copy.bytes = block.part(offset, entry_at(copy.index).bytes.size());
    offset += copy.bytes.size();
  }
  return copies;
}

std::vector<CheckpointPart> ReplicatedMemoryLog::copy_parts() const {
  std::vector<CheckpointPart> parts;
  parts.reserve(parts_.size());
  for (const auto& [key, bytes] : parts_) {
    parts.push_back({key, bytes});
  }
  return parts;
}

}  // namespace rubus
