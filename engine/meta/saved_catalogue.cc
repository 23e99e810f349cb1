#include "engine/meta/saved_catalogue.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/meta/shared_log.h"

namespace rubus {

namespace {

// Plus the stream's group. Part 0 is the catalogue without these streams.
constexpr std::uint64_t first_stream_key = std::uint64_t{3} << 56U;
// The receiver decodes a piece in one step.
constexpr std::size_t piece_streams_max = 16;

// Empty if the stream is gone.
std::string encode_assignment(const Catalogue& catalogue, GroupId group) {
  std::string bytes;
  if (catalogue.find(group) != nullptr) {
    PackWriter writer(bytes);
    catalogue.write_stream(writer, group);
  }
  return {bytes.data(), bytes.size()};  // without spare capacity
}

}  // namespace

bool is_catalogue_stream_part(const CheckpointPart& part) {
  return part.key >= first_stream_key && part.key != raft_state_key;
}

bool read_catalogue_checkpoint(std::span<const CheckpointPart> parts, Catalogue& catalogue) {
  std::string_view root;
  std::vector<std::string_view> streams;
  for (const CheckpointPart& part : parts) {
    if (part.key == 0) {
      root = part.bytes;
    } else if (is_catalogue_stream_part(part)) {
      streams.emplace_back(part.bytes);
    }
  }
  PackReader reader(root);
  for (std::uint64_t left = catalogue.read_head(reader); left > 0; --left) {
    if (!catalogue.read_stream(reader)) {
      return false;
    }
  }
  const auto read_apart = [&catalogue](std::string_view bytes) {
    PackReader apart(bytes);
    return catalogue.read_stream(apart) && apart.is_done();
  };
  return std::ranges::all_of(streams, read_apart) && catalogue.read_tail(reader);
}

void SavedCatalogue::restore(const Catalogue& catalogue, std::span<const CheckpointPart> parts) {
  *this = {};
  for (const CheckpointPart& part : parts) {
    if (is_catalogue_stream_part(part)) {
      keep_stream(GroupId{part.key - first_stream_key}, part.bytes);
    }
  }
  streams_.size() == catalogue.streams().size() ? encode_ends(catalogue) : encode_all(catalogue);
  is_split_ = std::ranges::any_of(parts, is_catalogue_stream_part);
}

void SavedCatalogue::note_change(const Catalogue& catalogue, GroupId stream) {
  if (stream != GroupId()) {
    changed_[stream] = encode_assignment(catalogue, stream);
  }
}

void SavedCatalogue::save(const Catalogue& catalogue, SaveCheckpoint& checkpoint) {
  const bool may_split = catalogue.feature_level() >= feature::catalogue_parts;
  if (is_split_) {
    for (auto& [group, bytes] : changed_) {
      keep_stream(group, bytes);
      checkpoint.parts.push_back({first_stream_key + group.value, std::move(bytes)});
    }
    changed_.clear();
    encode_ends(catalogue);
  } else {
    std::exchange(is_received_, false) ? encode_ends(catalogue) : encode_all(catalogue);
    checkpoint.is_whole = true;
    if (!may_split) {
      std::string& whole = checkpoint.parts.emplace_back(CheckpointPart{0, head_}).bytes;
      whole.reserve(size());
      for (const auto& [group, bytes] : streams_) {
        whole += bytes;
      }
      whole += tail_;
      return;
    }
    for (const auto& [group, bytes] : streams_) {
      checkpoint.parts.push_back({first_stream_key + group.value, bytes});
    }
    is_split_ = true;
  }
  std::string root;
  PackWriter writer(root);
  catalogue.write_head(writer, 0);
  checkpoint.parts.push_back({0, root + tail_});
}

std::string SavedCatalogue::piece(std::size_t offset, std::size_t size_max) const {
  std::string bytes;
  const auto append = [&](std::string_view text) {
    const std::size_t skipped = std::min(offset, text.size());
    offset -= skipped;
    bytes.append(text.substr(skipped, size_max - bytes.size()));
  };
  append(head_);
  std::size_t streams = 0;
  for (const auto& [group, stream] : streams_) {
    if (bytes.size() == size_max || streams == piece_streams_max) {
      return bytes;
    }
    streams += offset < stream.size() ? 1U : 0U;
    append(stream);
  }
  append(tail_);
  return bytes;
}

void SavedCatalogue::add_received(std::string_view stream) {
  is_received_ = true;
  keep_stream(GroupId{PackReader(stream).number()}, stream);
}

void SavedCatalogue::encode_all(const Catalogue& catalogue) {
  SortedMap<GroupId, std::string> encoded = std::exchange(changed_, {});
  *this = {};
  for (const auto& [group, stream] : catalogue.streams()) {
    const auto known = encoded.extract(group);
    keep_stream(group, known ? known.mapped() : encode_assignment(catalogue, group));
  }
  encode_ends(catalogue);
}

void SavedCatalogue::encode_ends(const Catalogue& catalogue) {
  head_.clear();
  PackWriter head(head_);
  catalogue.write_head(head, streams_.size());
  std::string().swap(tail_);
  PackWriter tail(tail_);
  catalogue.write_tail(tail);
}

void SavedCatalogue::keep_stream(GroupId group, std::string_view bytes) {
  if (const auto old = streams_.extract(group)) {
    stream_bytes_ -= old.mapped().size();
  }
  if (!bytes.empty()) {
    stream_bytes_ += bytes.size();
    streams_.emplace(group, bytes);
  }
}

}  // namespace rubus
