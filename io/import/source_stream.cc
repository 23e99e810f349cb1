#include "io/import/source_stream.h"

#include <algorithm>
#include <utility>

#include "engine/jetstream/host/state/source_positions.h"
#include "engine/wire/header_read.h"
#include "io/disk/folder_listing.h"
#include "io/import/import_error.h"
#include "io/import/source_files.h"

namespace rubus::io {

namespace fs = std::filesystem;

namespace {

// `owner` is the key of the checksum.
archive::Asset read_source_asset(const fs::path& directory, const std::string& owner) {
  const fs::path file = directory / "meta.inf";
  if (!is_listed(file) || !is_listed(directory / "meta.sum")) {
    throw ImportError(directory.string() + ": meta.inf or meta.sum is missing");
  }
  const std::string json = read_source_file(file);
  std::optional<archive::Asset> asset = archive::read_asset(json);
  if (!asset.has_value() ||
      read_source_file(directory / "meta.sum") != archive::metadata_checksum(owner, json)) {
    throw ImportError(file.string() + ": metadata is corrupt");
  }
  asset->name = directory.filename().string();
  return std::move(*asset);
}

ConsumerReplica read_source_consumer(const fs::path& directory, const std::string& stream) {
  ConsumerReplica consumer;
  archive::Asset& asset = consumer.saved.asset;
  asset.name = directory.filename().string();
  try {
    asset = read_source_asset(directory, stream + "/" + asset.name);
    consumer.configured = modification_time(directory / "meta.inf");
    if (const fs::path file = directory / "o.dat"; is_listed(file)) {
      const std::string bytes = read_source_file(file);
      std::optional<archive::ConsumerState> state =
          archive::read_consumer_file(bytes, bytes.size());
      if (!state.has_value()) {
        throw ImportError(file.string() + ": consumer state is corrupt");
      }
      consumer.saved.state = std::move(*state);
      consumer.active = modification_time(file);
    }
  } catch (const ImportError& error) {
    consumer.damage = error.what();
  }
  return consumer;
}

std::map<std::uint64_t, fs::path> list_blocks(const fs::path& directory) {
  std::map<std::uint64_t, fs::path> blocks;
  for (const fs::path& file : list_folder(directory)) {
    if (const auto number = archive::block_number(file.filename().string())) {
      blocks[*number] = file;
    }
  }
  return blocks;
}

// A crash leaves zeros or the start of one record. A corrupt length looks the same, except that
// valid records follow.
bool is_torn_write(std::string_view tail, const archive::HashKey& key) {
  if (tail.find_first_not_of('\0') == std::string_view::npos) {
    return true;
  }
  archive::Record record;
  if (!archive::read_record(tail, key, record).error.empty()) {
    return false;
  }
  for (; tail.size() >= archive::record_overhead; tail.remove_prefix(1)) {
    if (archive::record_size(tail) == tail.size() &&
        archive::read_record(tail, key, record).size > 0) {
      return false;
    }
  }
  return true;
}

}  // namespace

SourceStream::SourceStream(const fs::path& directory, const Progress& progress)
    : directory_(directory), fingerprint_(fingerprint({directory})) {
  const std::string name = directory.filename().string();
  replica_.asset.name = name;
  try {
    replica_.asset = read_source_asset(directory, name);
    replica_.configured = modification_time(directory / "meta.inf");
  } catch (const ImportError& error) {
    replica_.damage = error.what();
  }
  // An interrupted purge has taken effect once its new directory has a block.
  messages_ =
      directory / (list_blocks(directory / "__new_msgs__").empty() ? "msgs" : "__new_msgs__");
  blocks_ = list_blocks(messages_);
  const std::optional<archive::StreamIndex> index = read_index();
  std::uint64_t scanned = 0;
  for (const auto& block : blocks_) {
    scan_block(block.first, index);
    progress(++scanned, blocks_.size());
  }
  archive::StreamState& state = replica_.state;
  replica_.last_stored = state.last_sequence;
  if (index.has_value()) {
    compare_with(*index);
  }
  if (!replica_.damage.empty()) {
    replica_.last_stored = state.last_sequence;  // an intact replica must reach at least this far
  }
  state.messages = live_.count();
  state.first_sequence =
      state.last_sequence == 0 ? 0 : std::min(live_.next_present(1), state.last_sequence + 1);
  read_schedules();
  read_source_positions();
  replica_.warnings = warnings_.size();
  for (const fs::path& consumer : subdirectories(directory / "obs")) {
    if (!fs::is_empty(consumer)) {
      replica_.consumers.push_back(read_source_consumer(consumer, name));
    }
  }
}

std::optional<archive::StreamIndex> SourceStream::read_index() {
  const fs::path file = messages_ / "index.db";
  if (!is_listed(file)) {
    return std::nullopt;
  }
  archive::StreamIndexReader reader(replica_.asset.name, fs::file_size(file));
  read_source_pieces(file, [&reader](std::string_view bytes) { return reader.read(bytes); });
  if (!reader.is_done()) {
    warnings_.push_back(file.string() + " is corrupt; deleted messages may reappear");
    return std::nullopt;
  }
  return std::move(reader.index());
}

void SourceStream::note_source(const archive::Message& message) {
  const std::string_view headers = message.data.substr(0, message.header_size);
  const std::optional<SourcePosition> position =
      headers.empty() ? std::nullopt
                      : read_source_header(header_value(headers, "Nats-Stream-Source"));
  if (position.has_value() && position->sequence <= archive::sequence_max &&
      (last_copies_.size() < archive::source_states_max || last_copies_.contains(position->key))) {
    last_copies_[position->key] = {message.sequence,
                                   {position->key, position->sequence, position->identity}};
  }
}

// nats-server 2.15 writes sources.db now and then. After a crash, later messages are ahead of it.
void SourceStream::read_source_positions() {
  archive::SourcesFile saved;
  if (const fs::path file = directory_ / "sources.db"; is_listed(file)) {
    if (auto content = archive::read_sources_file(read_source_file(file))) {
      saved = std::move(*content);
    } else {
      warnings_.push_back(file.string() + " is corrupt; sources may copy messages again");
    }
  }
  std::vector<archive::SourceState>& sources = replica_.state.sources;
  for (archive::SourceState& source : saved.sources) {
    const auto copy = last_copies_.find(source.key);
    if (source.sequence > 0 &&
        (copy == last_copies_.end() || copy->second.first < saved.next_sequence)) {
      last_copies_.erase(source.key);
      sources.push_back(std::move(source));
    }
  }
  for (auto& [key, copy] : std::exchange(last_copies_, {})) {
    if (sources.size() < archive::source_states_max) {
      sources.push_back(std::move(copy.second));
    }
  }
}

// After a crash the file can be behind. The restore then goes by the time of the last message.
void SourceStream::read_schedules() {
  const fs::path file = messages_ / "sched.db";
  const std::optional<archive::SchedulesFile> saved =
      is_listed(file) ? archive::read_schedules_file(read_source_file(file)) : std::nullopt;
  if (saved.has_value() && saved->first_due.has_value() &&
      saved->next_sequence > replica_.state.last_sequence) {
    replica_.state.sources.push_back(
        {std::string(schedules_note), schedules_finished_before(*saved->first_due), {}});
  }
}

void SourceStream::scan_block(std::uint64_t number,
                              const std::optional<archive::StreamIndex>& index) {
  try {
    const std::size_t torn = read_block(number, [&](const archive::Record& record) {
      const std::uint64_t sequence = record.message.sequence;
      replica_.state.extend_to(sequence, record.message.time);
      if (record.kind == archive::Record::Kind::tombstone) {
        live_.remove(sequence, sequence);
      } else if (record.kind == archive::Record::Kind::message && sequence > last_message_) {
        last_message_ = sequence;
        note_source(record.message);
        if (!index.has_value() || !index->is_deleted(sequence)) {
          live_.add(sequence, sequence);
        }
      }
    });
    if (torn > 0) {
      warnings_.push_back(blocks_.at(number).string() + " ends with an incomplete write of " +
                          std::to_string(torn) + " bytes, which is skipped");
    }
  } catch (const ImportError& error) {
    replica_.damage = error.what();
  }
}

void SourceStream::compare_with(const archive::StreamIndex& index) {
  const auto missing =
      std::count_if(index.blocks().begin(), index.blocks().end(),
                    [this](const auto& block) { return !blocks_.contains(block.number); });
  if (missing > 0) {
    warnings_.push_back(
        messages_.string() + " lacks " + std::to_string(missing) +
        " blocks that its index lists; they were lost, or emptied just before a crash");
  }
  if (index.last_sequence() > replica_.last_stored && !index.blocks().empty()) {
    warnings_.push_back(messages_.string() + " ends at sequence " +
                        std::to_string(replica_.last_stored) + ", but its index at " +
                        std::to_string(index.last_sequence()));
  }
  replica_.state.extend_to(index.last_sequence(), index.last_time());
}

std::size_t SourceStream::read_block(std::uint64_t number,
                                     const std::function<void(const archive::Record&)>& use) const {
  const fs::path& file = blocks_.at(number);
  std::string block = read_source_file(file);
  if (const auto error = archive::decompress_if_needed(block, source_file_size_max);
      !error.empty()) {
    throw ImportError(file.string() + ": " + std::string(error));
  }
  const archive::HashKey key = archive::block_key(replica_.asset.name, number);
  for (std::string_view rest = block; !rest.empty();) {
    archive::Record record;
    const archive::Parsed parsed = archive::read_record(rest, key, record);
    if (parsed.size == 0 && number == blocks_.rbegin()->first && is_torn_write(rest, key)) {
      return rest.size();
    }
    if (parsed.size == 0) {
      throw ImportError(file.string() + ": " +
                        std::string(parsed.error.empty() ? "invalid record length" : parsed.error) +
                        " at byte " + std::to_string(block.size() - rest.size()));
    }
    use(record);
    rest.remove_prefix(parsed.size);
  }
  return 0;
}

void SourceStream::for_each_message(const std::function<void(const archive::Message&)>& use,
                                    const std::function<void()>& after_block) const {
  std::uint64_t next = live_.next_present(1);
  for (const auto& block : blocks_) {
    read_block(block.first, [&](const archive::Record& record) {
      if (record.kind == archive::Record::Kind::message && record.message.sequence == next) {
        use(record.message);
        next = live_.next_present(next + 1);
      }
    });
    after_block();
  }
  if (next <= live_.last() || fingerprint({directory_}) != fingerprint_) {
    throw ImportError(directory_.string() + " changed during the import; stop nats-server first");
  }
}

}  // namespace rubus::io
