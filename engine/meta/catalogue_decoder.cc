#include "engine/meta/catalogue_decoder.h"

#include <algorithm>
#include <utility>

namespace rubus {

void CatalogueDecoder::add(std::string_view piece, bool has_memory) {
  pieces_.push_back(std::string(piece));
  received_bytes_ += piece.size();
  if (has_memory) {
    decode_pieces();
  } else {
    result_.copy.reset();
  }
}

std::optional<CatalogueDecoder::Result> CatalogueDecoder::finish() {
  decode_pieces();
  const auto read_tail = [this](Catalogue& catalogue) {
    PackReader reader(unread_);
    return catalogue.read_tail(reader);
  };
  if (streams_left_ != 0U || !read_tail(result_.catalogue) ||
      (result_.copy.has_value() && !read_tail(*result_.copy))) {
    return std::nullopt;
  }
  return std::move(result_);
}

bool CatalogueDecoder::add_checkpoint(std::span<const CheckpointPart> parts, WorkBudget& work) {
  constexpr std::uint64_t work_per_stream = 1500;
  if (!is_in_checkpoint_) {
    *this = {};
    is_in_checkpoint_ = true;
    const auto root = std::ranges::find(parts, 0U, &CheckpointPart::key);
    add(root == parts.end() ? std::string_view() : root->bytes, true);
  }
  while (next_part_ < parts.size() && streams_left_ == 0U) {
    const CheckpointPart& part = parts[next_part_++];
    if (is_catalogue_stream_part(part)) {
      PackReader reader(part.bytes);
      streams_left_ = 1;
      streams_left_ = decode_next(reader) && reader.is_done() ? 0 : 1;
      work.charge(work_per_stream + part.bytes.size() / 2);
    }
    if (work.is_spent()) {
      return false;
    }
  }
  if (next_part_ == parts.size() && streams_left_ == 0U) {
    ++next_part_;
    decode_tail(&Catalogue::read_tags);
  }
  // Each unfinished move has a configuration.
  while (!unread_.empty() && streams_left_ == 0U) {
    decode_tail(&Catalogue::read_section);
    work.charge(2 * work_per_stream);
    if (work.is_spent()) {
      return false;
    }
  }
  is_in_checkpoint_ = false;
  return true;
}

void CatalogueDecoder::decode_tail(bool (Catalogue::*read)(PackReader&)) {
  PackReader reader(unread_);
  PackReader again = reader;
  const bool is_valid = (result_.catalogue.*read)(reader) && !reader.failed() &&
                        (!result_.copy.has_value() || (*result_.copy.*read)(again));
  streams_left_ = is_valid ? 0 : 1;
  unread_.erase(0, unread_.size() - reader.rest().size());
}

bool CatalogueDecoder::finish_checkpoint(Catalogue& catalogue, Catalogue& copy) {
  Result result = finish().value_or(Result{{}, std::nullopt, {}});
  const bool is_valid = result.copy.has_value();
  catalogue = std::move(result.catalogue);
  copy = std::move(result.copy).value_or(Catalogue());
  return is_valid;
}

// A stream that is cut off looks like a malformed one, so only finish() can report a fault.
void CatalogueDecoder::decode_pieces() {
  for (; !pieces_.empty(); pieces_.pop_front()) {
    unread_ += std::exchange(pieces_.front(), {});
    std::string_view rest = unread_;
    for (PackReader reader(rest); streams_left_ != 0U && decode_next(reader);) {
      rest = reader.rest();
    }
    unread_.erase(0, unread_.size() - rest.size());
  }
}

bool CatalogueDecoder::decode_next(PackReader& reader) {
  PackReader again = reader;
  const std::string_view bytes = reader.rest();
  if (!streams_left_.has_value()) {
    const std::uint64_t count = result_.catalogue.read_head(reader);
    if (result_.copy.has_value()) {
      result_.copy->read_head(again);
    }
    streams_left_ = reader.failed() ? std::nullopt : std::optional(count);
    return !reader.failed();
  }
  if (!result_.catalogue.read_stream(reader) ||
      (result_.copy.has_value() && !result_.copy->read_stream(again))) {
    return false;
  }
  result_.saved.add_received(bytes.substr(0, bytes.size() - reader.rest().size()));
  --*streams_left_;
  return true;
}

}  // namespace rubus
