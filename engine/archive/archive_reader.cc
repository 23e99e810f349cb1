#include "engine/archive/archive_reader.h"

#include <utility>

#include "engine/archive/archive_writer.h"
#include "engine/archive/attachment.h"
#include "engine/base/text_number.h"

namespace rubus::archive {

void ArchiveReader::feed(std::string_view chunk) {
  if (input_at_ >= unread_input()) {
    input_.erase(0, std::exchange(input_at_, 0));
  }
  input_.append(chunk);
}

std::size_t ArchiveReader::advance(std::optional<Record>& record) {
  record.reset();
  std::size_t size = error().empty() ? parse(record) : 0;
  plain_at_ += size;
  if (size == 0 && error().empty()) {
    size = decompress();
  }
  return error().empty() ? size : 0;
}

std::size_t ArchiveReader::parse(std::optional<Record>& record) {
  const std::string_view plain = std::string_view(plain_).substr(plain_at_);
  if (contents_.has_ended) {
    if (plain.find_first_not_of('\0') != std::string_view::npos) {
      contents_.error = "archive is corrupt: data after its end";
    }
    return plain.size();
  }
  if (!tar_.has_value() && !natsarc_.has_value()) {
    if (plain.size() < natsarc_magic.size()) {
      return 0;
    }
    if (plain.starts_with(natsarc_magic)) {
      natsarc_.emplace(contents_, size_max_);
      return natsarc_magic.size();
    }
    tar_.emplace(contents_, size_max_);
  }
  return tar_.has_value() ? tar_->parse(plain, record) : natsarc_->parse(plain, record);
}

std::size_t ArchiveReader::decompress() {
  const std::string_view input = std::string_view(input_).substr(input_at_);
  if (offset_ == 0 && !may_be_s2_stream(input)) {
    contents_.error = "not a stream backup: the S2 header is missing";
    return 0;
  }
  plain_.erase(0, std::exchange(plain_at_, 0));
  const std::size_t before = plain_.size();
  const Parsed frame = read_s2_frame(input, plain_);
  if (!frame.error.empty()) {
    contents_.error = "archive is corrupt: " + std::string(frame.error) + " (at byte " +
                      number_text(offset_) + ")";
  } else if (!read_attachment_frame(input.substr(0, frame.size), contents_.attachment)) {
    contents_.error =
        "archive is corrupt: invalid attachment (at byte " + number_text(offset_) + ")";
  } else if (contents_.attachment.size() > 2 * size_max_) {
    contents_.error =
        "the archive's attachment exceeds this server's limit of " + number_text(2 * size_max_);
  }
  input_at_ += frame.size;
  offset_ += frame.size;
  return frame.size + plain_.size() - before;
}

void ArchiveReader::finish() {
  if (error().empty() && (!contents_.has_ended || unread_input() > 0)) {
    contents_.error =
        "archive is truncated after " + number_text(offset_ + unread_input()) + " bytes";
  }
}

SavedConsumer ArchiveReader::take_consumer() {
  SavedConsumer consumer = std::move(contents_.consumers.front());
  contents_.consumers.pop_front();
  contents_.consumer_bytes -= consumer.memory_bytes();
  return consumer;
}

std::uint64_t ArchiveReader::memory_bytes() const {
  return input_.size() + plain_.size() + contents_.consumer_bytes + contents_.attachment.size() +
         contents_.source_bytes + (tar_.has_value() ? tar_->memory_bytes() : 0) +
         (natsarc_.has_value() ? natsarc_->memory_bytes() : 0) +
         (contents_.index.has_value() ? contents_.index->memory_bytes() : 0);
}

}  // namespace rubus::archive
