#include "engine/archive/tar_parser.h"

#include <utility>

#include "engine/archive/tar.h"

namespace rubus::archive {

std::size_t TarParser::parse_record(std::string_view input, std::optional<Record>& record) {
  if (block_left_ < record_overhead || record_size(input) > block_left_) {
    return corrupt("invalid record length", path_);
  }
  if (!fits(record_size(input), "a message")) {
    return 0;
  }
  Record found;
  const Parsed parsed = read_record(input, block_key_, found);
  if (parsed.size == 0) {
    return parsed.error.empty() ? 0 : corrupt(parsed.error, path_);
  }
  block_left_ -= parsed.size;
  contents().state.extend_to(found.message.sequence, found.message.time);
  if (found.kind == Record::Kind::tombstone) {
    record = found;
  } else if (found.kind == Record::Kind::message && found.message.sequence > last_message_) {
    last_message_ = found.message.sequence;  // nats-server also skips a repeated sequence
    record = found;
  }
  return parsed.size;
}

std::size_t TarParser::parse_index(StreamIndexReader& reader, std::string_view input) {
  const std::size_t size = reader.read(input);
  if (reader.has_failed()) {
    return corrupt("invalid stream index", path_);
  }
  if (!fits(reader.memory_bytes(), "the index of deleted messages")) {
    return 0;
  }
  if (reader.is_done()) {
    contents().index = std::move(reader.index());
    index_.reset();
  }
  return size;
}

// Consumes the header of a message block or of the index, or any other file as a whole.
std::size_t TarParser::parse_file(std::string_view input) {
  using Kind = TarHeader::Kind;
  const std::size_t content_at = padding_ + tar_block_size;
  if (input.size() < content_at) {
    return 0;
  }
  const std::optional<TarHeader> header = read_tar_header(input.substr(padding_, tar_block_size));
  if (!header.has_value()) {
    return corrupt("invalid tar header", path_.empty() ? "at the start" : "after " + path_);
  }
  path_ = pax_path_.empty() ? header->path : pax_path_;
  const bool is_streamed =
      header->kind == Kind::file && (begin_block(header->size) || begin_index(header->size));
  const std::uint64_t size = is_streamed ? 0 : header->size;
  if (!fits(size, "a metadata file") || input.size() < content_at + size) {
    return 0;
  }
  const std::string_view content = input.substr(content_at, size);
  padding_ = tar_padding(header->size);
  pax_path_.clear();
  if (header->kind == Kind::pax_records) {
    const std::optional<std::string_view> path = read_pax_path(content);
    if (!path.has_value()) {
      return corrupt("invalid PAX header", path_);
    }
    pax_path_ = *path;
  } else if (header->kind == Kind::end_of_archive) {
    end();
  } else if (header->kind != Kind::file) {
    return corrupt("not a regular file", path_);
  } else if (!is_streamed) {
    read_file(content);
  }
  return content_at + size;
}

bool TarParser::begin_block(std::uint64_t size) {
  constexpr std::string_view folder = "msgs/";
  const std::optional<std::uint64_t> number =
      path_.starts_with(folder) ? block_number(path_.substr(folder.size())) : std::nullopt;
  if (!number.has_value()) {
    return false;
  }
  if (stream_.empty() || *number <= block_number_) {
    corrupt("file out of order", path_);
  }
  block_number_ = *number;
  block_left_ = size;
  block_key_ = block_key(stream_, *number);
  return true;
}

bool TarParser::begin_index(std::uint64_t size) {
  if (path_ == "msgs/index.db" && !contents().index.has_value()) {
    index_.emplace(stream_, size);
  }
  return index_.has_value();
}

std::optional<Asset> TarParser::read_metadata(std::string_view content) {
  std::optional<Asset> asset = read_asset(content);
  if (!asset.has_value()) {
    corrupt("invalid JSON", path_);
  }
  return asset;
}

void TarParser::read_file(std::string_view content) {
  constexpr std::string_view consumers = "obs/";
  const std::string_view path = path_;
  if (path == "errors.txt") {
    corrupt("the server that wrote it reported an error", content);
  } else if (path == "meta.inf" && stream_.empty()) {
    stream_ = read_metadata(content).value_or(Asset()).name;
    checksum_ = metadata_checksum(stream_, content);
  } else if (path == "meta.sum" || (consumer_.has_value() && path.ends_with("/meta.sum"))) {
    if (checksum_.empty() || content != std::exchange(checksum_, {})) {
      corrupt("metadata checksum mismatch", path);
    }
  } else if (path == "sources.db") {
    if (std::optional<SourcesFile> file = read_sources_file(content)) {
      contents().state.sources = std::move(file->sources);
      contents().source_bytes = content.size();
    } else {
      corrupt("invalid source positions", path);
    }
  } else if (const std::size_t slash = path.rfind('/');
             path.starts_with(consumers) && slash > consumers.size()) {
    read_consumer_part(path.substr(consumers.size(), slash - consumers.size()),
                       path.substr(slash + 1), content);
  } else {
    corrupt("unexpected file", path);
  }
}

void TarParser::read_consumer_part(std::string_view name, std::string_view file,
                                   std::string_view content) {
  if (file == "meta.inf" && !consumer_.has_value()) {
    consumer_ = read_metadata(content).value_or(Asset());
    consumer_->name = name;
    checksum_ = metadata_checksum(stream_ + "/" + consumer_->name, content);
  } else if (file != "o.dat" || !consumer_.has_value() || consumer_->name != name) {
    corrupt("unexpected file", path_);
  } else if (std::optional<ConsumerState> state =
                 read_consumer_file(content, consumer_entries_max())) {
    add_consumer({*std::exchange(consumer_, std::nullopt), std::move(*state)});
  } else {
    corrupt("invalid or oversized consumer state", path_);
  }
}

void TarParser::end() {
  if (stream_.empty() || consumer_.has_value()) {
    corrupt("a file is missing", stream_.empty() ? "meta.inf" : "o.dat");
    return;
  }
  std::optional<StreamIndex>& index = contents().index;
  if (index.has_value()) {
    contents().has_newer_index = index->last_sequence() > contents().state.last_sequence;
    contents().state.extend_to(index->last_sequence(), index->last_time());
  }
  if (contents().has_newer_index) {
    // The stream grew during the backup. The index may list a key's value as replaced by a message
    // that the archive lacks.
    index.reset();
  }
  contents().has_ended = true;
}

}  // namespace rubus::archive
