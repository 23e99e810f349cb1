#include "engine/archive/archive_writer.h"

#include <utility>

#include "engine/archive/attachment.h"
#include "engine/archive/tar.h"
#include "engine/base/ensure.h"
#include "engine/base/packed.h"
#include "engine/base/text_number.h"

namespace rubus::archive {

namespace {

constexpr std::size_t written_block_bytes = std::size_t{1} << 20U;
// nats-server spends time and memory on every sequence that a block spans, deleted or not.
constexpr std::uint64_t written_block_span = 65'536;
constexpr std::size_t compression_batch_bytes = std::size_t{250} << 10U;

}  // namespace

ArchiveWriter::ArchiveWriter(Format format, const Asset& stream, const StreamState& state)
    : format_(format), stream_(stream.name), state_(state) {
  if (format_ == Format::tar) {
    add_metadata("", stream_, stream_metadata(stream));
    if (!state.sources.empty()) {
      append_tar_file(plain_, "sources.db", sources_file({state.last_sequence + 1, state.sources}));
    }
  } else {
    plain_ = natsarc_magic;
    add_entry({0, {}, natsarc_state_name, stream_state_json(state)});
  }
}

void ArchiveWriter::add(const SavedConsumer& consumer) {
  while (add_piece(consumer)) {
  }
}

bool ArchiveWriter::add_piece(const SavedConsumer& consumer) {
  ensure(last_added_ == 0, "consumers precede messages in an archive");
  const std::string& name = consumer.asset.name;
  if (format_ == Format::tar) {
    const std::string folder = "obs/" + name + "/";
    add_metadata(folder, stream_ + "/" + name, consumer_metadata(consumer.asset));
    append_tar_file(plain_, folder + "o.dat", consumer_file(consumer.state));
    compress_batch();
    return false;
  }
  if (!consumer_.has_value()) {
    begin_entry({0, {}, std::string(natsarc_consumer_prefix) + name},
                ConsumerJsonWriter::size_of(consumer));
    consumer_ = ConsumerJsonWriter();
  }
  if (!consumer_->write(consumer, plain_)) {
    consumer_.reset();
  }
  compress_batch();
  return consumer_.has_value();
}

void ArchiveWriter::add(const Message& message) {
  ensure(message.sequence > last_added_, "an archive has ascending sequences");
  last_added_ = message.sequence;
  if (format_ == Format::natsarc) {
    add_entry(message);
    return;
  }
  if (block_.size() >= written_block_bytes ||
      message.sequence - block_first_ >= written_block_span) {
    end_block();
  }
  add_record({Record::Kind::message, message});
}

void ArchiveWriter::attach(std::string_view attachment) {
  append_attachment_frames(output_, attachment);
}

void ArchiveWriter::finish() {
  if (format_ == Format::natsarc) {
    add_entry({});
  } else {
    end_block();
    if (state_.last_sequence > last_added_) {
      // nats-server takes the last sequence from a final block that has only a tombstone.
      add_record({Record::Kind::tombstone, {state_.last_sequence, state_.last_time}});
      end_block();
    }
    plain_.append(2 * tar_block_size, '\0');
  }
  compress(plain_);
}

void ArchiveWriter::add_entry(const Message& entry) {
  begin_entry(entry, entry.data.size());
  plain_.append(entry.data);
  compress_batch();
}

void ArchiveWriter::begin_entry(const Message& entry, std::uint64_t data_size) {
  PackWriter writer(plain_);
  writer.number(entry.subject.size());
  writer.signed_number(entry.time.nanoseconds);
  writer.number(entry.sequence);
  writer.number(entry.header_size);
  writer.number(data_size - entry.header_size);
  plain_.append(entry.subject);
}

void ArchiveWriter::compress_batch() {
  if (plain_.size() >= compression_batch_bytes) {
    compress(plain_);
  }
}

void ArchiveWriter::add_metadata(const std::string& folder, std::string_view owner,
                                 std::string_view json) {
  append_tar_file(plain_, folder + "meta.inf", json);
  append_tar_file(plain_, folder + "meta.sum", metadata_checksum(owner, json));
}

void ArchiveWriter::add_record(const Record& record) {
  if (block_.empty()) {
    block_key_ = block_key(stream_, ++block_number_);
    block_first_ = record.message.sequence;
  }
  append_record(block_, block_key_, record);
}

void ArchiveWriter::end_block() {
  if (block_.empty()) {
    return;
  }
  append_tar_header(plain_, "msgs/" + number_text(block_number_) + ".blk", block_.size());
  compress(plain_);
  plain_.append(tar_padding(block_.size()), '\0');
  compress(block_);
}

void ArchiveWriter::compress(std::string& bytes) {
  output_.erase(0, std::exchange(consumed_, 0));
  append_s2_frames(output_, bytes);
  bytes.clear();
}

}  // namespace rubus::archive
