// The files of a nats-server store, and the importers' inventory. The input is read as each of them
// for the stream EVENTS; an index gets a correct checksum first. Property: any bytes are either
// rejected or give a value that survives being written and read again.
#include <optional>
#include <string>
#include <string_view>

#include "engine/archive/consumer_json.h"
#include "engine/archive/little_endian.h"
#include "engine/archive/message_block.h"
#include "engine/archive/stream_index.h"
#include "fuzz/target.h"
#include "io/import/inventory.h"

namespace rubus::fuzz {

namespace {

void check_block(std::string block) {
  if (!archive::decompress_if_needed(block, 1U << 20U).empty()) {
    return;
  }
  const archive::HashKey key = archive::block_key("EVENTS", 1);
  archive::Record record;
  std::string_view rest = block;
  while (const std::size_t size = archive::read_record(rest, key, record).size) {
    rest.remove_prefix(size);
    std::string written;
    archive::append_record(written, key, record);
    archive::Record again;
    law(archive::read_record(written, key, again).size == written.size() &&
            again.kind == record.kind && again.message.sequence == record.message.sequence &&
            again.message.data == record.message.data,
        "a record survives");
  }
}

void check_index(std::string file) {
  archive::append(file, archive::highway_hash(archive::sha256("EVENTS"), {file}));
  const std::optional<archive::StreamIndex> index = archive::StreamIndex::read("EVENTS", file);
  if (!index.has_value()) {
    return;
  }
  std::uint64_t next = 1;
  for (const archive::StreamIndex::Block& block : index->blocks()) {
    const bool is_known = next <= index->last_sequence();
    law(index->is_deleted(next) ? is_known : !is_known || next == block.first,
        "sequences between blocks are deleted");
    law(!index->is_deleted(block.last) || block.last <= index->last_sequence(),
        "an index deletes nothing after its end");
    next = block.last + 1;
  }
}

std::optional<archive::SavedConsumer> read_json_in_pieces(std::string_view json) {
  archive::ConsumerJsonReader reader("C", SIZE_MAX, SIZE_MAX);
  const std::size_t half = json.size() / 2;
  const bool is_valid = reader.feed(json.substr(0, half)) && reader.feed(json.substr(half));
  return is_valid ? reader.finish() : std::nullopt;
}

void check_consumer(const archive::ConsumerState& state) {
  law(archive::read_consumer_file(archive::consumer_file(state), SIZE_MAX) == state,
      "consumer state survives as a file");
  const archive::SavedConsumer consumer{{"C", {}, "{}"}, state};
  std::string json;
  for (archive::ConsumerJsonWriter writer; writer.write(consumer, json);) {
  }
  const std::optional<archive::SavedConsumer> again = read_json_in_pieces(json);
  law(again.has_value() && again->state == state, "consumer state survives as JSON");
  io::Inventory inventory(1);
  inventory[0].consumers.emplace_back().saved = consumer;
  const auto decoded = io::decode_inventory(io::encode_inventory(inventory));
  law(decoded.has_value() && decoded->at(0).consumers.at(0).saved.state == state,
      "consumer state survives in an inventory");
}

}  // namespace

void run_target(std::string_view input) {
  check_block(std::string(input));
  check_index(std::string(input));
  if (const std::optional<archive::SourcesFile> file = archive::read_sources_file(input)) {
    const auto again = archive::read_sources_file(archive::sources_file(*file));
    law(again.has_value() && again->sources == file->sources, "source positions survive");
  }
  if (archive::read_schedules_file(input).has_value()) {
    law(!archive::read_schedules_file(input.substr(0, input.size() - 1)).has_value(),
        "a truncated file of schedules is rejected");
  }
  if (const auto state = archive::read_consumer_file(input, input.size())) {
    check_consumer(*state);
  }
  if (const std::optional<archive::SavedConsumer> consumer = read_json_in_pieces(input)) {
    archive::SavedConsumer whole;
    law(!archive::read_consumer_json(input, SIZE_MAX, whole) ||
            whole.state.pending.size() == consumer->state.pending.size(),
        "a consumer has the same pending messages whole and in pieces");
  }
  if (const std::optional<archive::Asset> asset = archive::read_asset(input)) {
    const auto again = archive::read_asset(archive::stream_metadata(*asset));
    law(again.has_value() && again->name == asset->name && again->created == asset->created,
        "metadata survives");
  }
  if (const std::optional<io::Inventory> inventory = io::decode_inventory(input)) {
    law(io::choose_replicas({{"a", *inventory}}).empty() == inventory->empty(),
        "a replica is chosen");
  }
}

}  // namespace rubus::fuzz
