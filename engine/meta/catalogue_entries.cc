// The commands of the catalogue as log entries. A stored format.
#include <utility>

#include "engine/meta/catalogue.h"
#include "engine/meta/catalogue_fields.h"
#include "engine/stream/stream_config_json.h"

namespace rubus {

namespace {

// The first byte of an entry. Never renumbered; 0 is the group's own.
enum class CommandKind : std::uint8_t {
  node_known = 1,
  node_gone = 2,
  stream_wanted = 3,
  stream_unwanted = 4,
  feature_level_raised = 5,
  stream_adopted = 6,
  move_finished = 7,
  node_evacuated = 8,
  barrier_reached = 9,
  memory_stream_reseeded = 10,
  restore_ended = 15,
  memory_consumer_saved = 16,
};

// The origin ends a command and may be absent.
void write_origin(PackWriter& writer, const RequestOrigin& origin) {
  if (!origin.empty()) {
    writer.text(origin.account);
    writer.text(origin.subject);
    writer.text(origin.body);
    writer.text(origin.client);
  }
}

RequestOrigin read_origin(PackReader& reader) {
  RequestOrigin origin;
  if (!reader.rest().empty()) {
    origin.account = reader.text();
    origin.subject = reader.text();
    origin.body = reader.text();
    origin.client = reader.text();
  }
  return origin;
}

NodeKnown read_known_node(PackReader& reader) {
  NodeKnown known;
  known.member = {reader.number()};
  known.server_name = reader.text();
  known.hash = reader.text();
  while (!reader.rest().empty()) {
    known.tags.emplace_back(reader.text());
  }
  return known;
}

StreamAdopted read_adoption(PackReader& reader) {
  StreamAdopted command;
  command.member = {reader.number()};
  command.log = {reader.number()};
  command.account = reader.text();
  command.created = {reader.signed_number()};
  if (!read_stored(reader.text(), command.config) || command.member == MemberId() ||
      command.log == LogId()) {
    reader.fail();
  }
  return command;
}

void write_one(PackWriter& writer, const NodeKnown& command) {
  writer.byte(static_cast<std::uint8_t>(CommandKind::node_known));
  writer.number(command.member.value);
  writer.text(command.server_name);
  writer.text(command.hash);
  write_tags(writer, command.tags);
}
void write_one(PackWriter& writer, const NodeGone& command) {
  writer.byte(static_cast<std::uint8_t>(CommandKind::node_gone));
  writer.number(command.member.value);
  writer.text(command.process);
}
void write_one(PackWriter& writer, const StreamWanted& command) {
  writer.byte(static_cast<std::uint8_t>(CommandKind::stream_wanted));
  writer.number(command.group.value);
  writer.text(command.account);
  writer.signed_number(command.created.nanoseconds);
  writer.text(stored_text(command.config));
  write_members(writer, command.members);
  writer.text(command.reply);
  writer.byte(static_cast<std::uint8_t>(command.answer));
  write_origin(writer, command.origin);
}
void write_one(PackWriter& writer, const StreamUnwanted& command) {
  writer.byte(static_cast<std::uint8_t>(CommandKind::stream_unwanted));
  writer.number(command.group.value);
  writer.text(command.account);
  writer.text(command.reply);
  write_origin(writer, command.origin);
}
void write_one(PackWriter& writer, const FeatureLevelRaised& command) {
  writer.byte(static_cast<std::uint8_t>(CommandKind::feature_level_raised));
  writer.number(command.level);
  if (command.origin != 0) {
    writer.number(command.origin);
  }
}
void write_one(PackWriter& writer, const StreamAdopted& command) {
  writer.byte(static_cast<std::uint8_t>(CommandKind::stream_adopted));
  writer.number(command.member.value);
  writer.number(command.log.value);
  writer.text(command.account);
  writer.signed_number(command.created.nanoseconds);
  writer.text(stored_text(command.config));
}
void write_one(PackWriter& writer, const MoveFinished& command) {
  writer.byte(static_cast<std::uint8_t>(CommandKind::move_finished));
  writer.number(command.group.value);
  writer.number(command.assigned_at);
}
void write_one(PackWriter& writer, const MemoryStreamReseeded& command) {
  writer.byte(static_cast<std::uint8_t>(CommandKind::memory_stream_reseeded));
  writer.number(command.group.value);
  writer.number(command.term);
  writer.number(command.survivor.value);
}
void write_one(PackWriter& writer, const RestoreEnded& command) {
  writer.byte(static_cast<std::uint8_t>(CommandKind::restore_ended));
  writer.number(command.group.value);
  writer.truth(command.is_complete);
}
void write_one(PackWriter& writer, const BarrierReached& command) {
  writer.byte(static_cast<std::uint8_t>(CommandKind::barrier_reached));
  writer.number(command.token);
}
void write_one(PackWriter& writer, const NodeEvacuated& command) {
  writer.byte(static_cast<std::uint8_t>(CommandKind::node_evacuated));
  writer.number(command.member.value);
  writer.text(command.process);
}
void write_one(PackWriter& writer, const MemoryConsumerSaved& command) {
  writer.byte(static_cast<std::uint8_t>(CommandKind::memory_consumer_saved));
  writer.number(command.group.value);
  writer.text(command.name);
  writer.text(command.config);
  writer.number(command.position.term);
  writer.number(command.position.index);
}

FeatureLevelRaised read_raised_level(PackReader& reader) {
  const FeatureLevel level = read_feature_level(reader);
  return {level, reader.rest().empty() ? 0 : read_cluster_origin(reader)};
}

}  // namespace

std::string catalogue_entry(const CatalogueCommand& command) {
  std::string bytes;
  PackWriter writer(bytes);
  std::visit([&writer](const auto& each) { write_one(writer, each); }, command);
  return bytes;
}

bool read_catalogue_entry(std::string_view bytes, CatalogueCommand& command) {
  PackReader reader(bytes);
  switch (static_cast<CommandKind>(reader.byte())) {
    case CommandKind::node_known:
      command = read_known_node(reader);
      break;
    case CommandKind::node_gone: {
      NodeGone gone;
      gone.member = {reader.number()};
      gone.process = reader.text();
      command = std::move(gone);
      break;
    }
    case CommandKind::stream_wanted: {
      StreamWanted wanted;
      wanted.group = {reader.number()};
      wanted.account = reader.text();
      wanted.created = {reader.signed_number()};
      const bool is_config = read_stored(reader.text(), wanted.config);
      wanted.members = read_members(reader);
      wanted.reply = reader.text();
      wanted.answer = static_cast<StreamAnswer>(reader.byte());
      wanted.origin = read_origin(reader);
      if (!is_config || wanted.members.empty() || wanted.answer > StreamAnswer::move_cancelled) {
        return false;
      }
      command = std::move(wanted);
      break;
    }
    case CommandKind::stream_unwanted: {
      StreamUnwanted unwanted;
      unwanted.group = {reader.number()};
      unwanted.account = reader.text();
      unwanted.reply = reader.text();
      unwanted.origin = read_origin(reader);
      command = std::move(unwanted);
      break;
    }
    case CommandKind::feature_level_raised:
      command = read_raised_level(reader);
      break;
    case CommandKind::stream_adopted:
      command = read_adoption(reader);
      break;
    case CommandKind::move_finished:
      command = MoveFinished{{reader.number()}, reader.number()};
      break;
    case CommandKind::restore_ended:
      command = RestoreEnded{{reader.number()}, reader.truth()};
      break;
    case CommandKind::memory_stream_reseeded:
      command = MemoryStreamReseeded{{reader.number()}, reader.number(), {reader.number()}};
      break;
    case CommandKind::barrier_reached:
      command = BarrierReached{reader.number()};
      break;
    case CommandKind::node_evacuated:
      command = NodeEvacuated{{reader.number()}, std::string(reader.text())};
      break;
    case CommandKind::memory_consumer_saved:
      command = MemoryConsumerSaved{{reader.number()},
                                    std::string(reader.text()),
                                    std::string(reader.text()),
                                    {reader.number(), reader.number()}};
      break;
    default:
      return false;
  }
  return reader.is_done();
}

}  // namespace rubus
