#include "engine/meta/catalogue.h"

#include <algorithm>
#include <limits>

#include "engine/base/ensure.h"
#include "engine/meta/config_memory.h"
#include "engine/raft/membership.h"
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
};

// In a checkpoint, any number of sections follow the feature level. Never renumbered.
enum class CatalogueSection : std::uint8_t { adopted_log = 1, move = 2, evacuated_node = 3 };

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

FeatureLevel read_feature_level(PackReader& reader) {
  const std::uint64_t level = reader.number();
  if (level == 0 || level > std::numeric_limits<FeatureLevel>::max()) {
    reader.fail();
  }
  return static_cast<FeatureLevel>(level);
}

void write_members(PackWriter& writer, const std::vector<MemberId>& members) {
  writer.number(members.size());
  for (const MemberId member : members) {
    writer.number(member.value);
  }
}

// Empty: nobody, or no set that a group can have.
std::vector<MemberId> read_members(PackReader& reader) {
  Membership members;
  std::vector<MemberId> in_order;
  for (std::uint64_t left = reader.count(); left > 0; --left) {
    in_order.push_back({reader.number()});
  }
  members.voters = in_order;
  std::sort(members.voters.begin(), members.voters.end());
  return is_sound(members) ? in_order : std::vector<MemberId>();
}

// Earlier versions knew no tags: where there are none, nothing is written.
void write_tags(PackWriter& writer, const std::vector<std::string>& tags) {
  for (const std::string& tag : tags) {
    writer.text(tag);
  }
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

// A lost server moves all its streams, and memory may not hold more copies of large configurations.
const StreamConfig& keep_placement(const StreamConfig& config, StreamMove& move) {
  move.config.name = config.name;
  move.config.replicas = config.replicas;
  move.config.has_placement = config.has_placement;
  move.config.placement = config.placement;
  move.stored_config = stored_text(move.config);
  return move.config;
}

}  // namespace

// ---- commands -----------------------------------------------------------------------------------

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
      command = FeatureLevelRaised{read_feature_level(reader)};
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
    default:
      return false;
  }
  return reader.is_done();
}

// ---- state --------------------------------------------------------------------------------------

const CatalogueStream* Catalogue::find(GroupId group) const {
  const auto found = streams_.find(group);
  return found == streams_.end() ? nullptr : &found->second;
}

GroupId Catalogue::find(std::string_view account, std::string_view stream) const {
  const auto found = names_.find({std::string(account), std::string(stream)});
  return found == names_.end() ? GroupId() : found->second;
}

const CatalogueNode* Catalogue::find(MemberId member) const {
  const auto found = nodes_.find(member);
  return found == nodes_.end() ? nullptr : &found->second;
}

MemberId Catalogue::find_node(std::string_view name_or_hash) const {
  const auto found = std::find_if(nodes_.begin(), nodes_.end(), [name_or_hash](const auto& each) {
    return each.second.server_name == name_or_hash || each.second.hash == name_or_hash;
  });
  return found == nodes_.end() ? MemberId() : found->first;
}

bool Catalogue::is_dismissed(MemberId member, std::string_view process) const {
  const auto found = dismissed_.find(member);
  return found != dismissed_.end() &&
         (found->second == process || found->second == NodeGone::every_process);
}

const StreamMove* Catalogue::find_move(GroupId group) const {
  const auto found = moves_.find(group);
  return found == moves_.end() ? nullptr : &found->second;
}

bool Catalogue::is_moving_off(MemberId member) const {
  return std::any_of(moves_.begin(), moves_.end(), [&](const auto& move) {
    const CatalogueStream* const stream = find(move.first);
    return stream != nullptr && stream->departures_of(member) > 0;
  });
}

GroupId Catalogue::find_adopted(MemberId member, LogId log) const {
  const auto found = adopted_.find({member, log});
  return found == adopted_.end() ? GroupId() : found->second;
}

GroupId Catalogue::apply(std::uint64_t index, const CatalogueCommand& command) {
  ensure(index > applied_, "commands are applied in order, each once");
  applied_ = index;
  return std::visit([&](const auto& each) { return apply_one(index, each); }, command);
}

GroupId Catalogue::apply_one(std::uint64_t /*index*/, const NodeKnown& command) {
  nodes_[command.member] = {command.server_name, command.hash, command.tags};
  dismissed_.erase(command.member);
  return {};
}

GroupId Catalogue::apply_one(std::uint64_t /*index*/, const NodeGone& command) {
  nodes_.erase(command.member);
  if (!command.process.empty()) {
    dismissed_[command.member] = command.process;
  }
  return {};
}

GroupId Catalogue::apply_one(std::uint64_t index, const StreamWanted& command) {
  const GroupId group = command.group.value == 0 ? GroupId{index} : command.group;
  const auto name = names_.find({command.account, command.config.name});
  const bool is_free = name == names_.end();
  if (command.group.value == 0 ? !is_free : is_free || name->second != group) {
    return {};
  }
  names_.emplace(std::pair(command.account, command.config.name), group);
  CatalogueStream& stream = streams_[group];
  stream_index_.remove(group, stream);
  if (feature_level_ >= feature::stream_moves && !stream.members.empty() &&
      stream.members != command.members) {
    const auto [move, is_new] = moves_.try_emplace(group, StreamMove{0, stream.members, {}});
    memory_bytes_ +=
        is_new ? catalogue_config_bytes(keep_placement(stream.config, move->second)) : 0;
    move->second.assigned_at = index;
  }
  stream.account = command.account;
  stream.created = command.created;
  const bool is_restoring = (is_free ? command.config : stream.config).is_restoring;
  memory_bytes_ -= is_free ? 0 : catalogue_config_bytes(stream.config);
  stream.config = StreamConfig(command.config);  // a plain assignment keeps larger buffers
  stream.config.is_restoring = is_restoring;     // only RestoreEnded changes it
  memory_bytes_ += catalogue_config_bytes(stream.config);
  for (const MemberId member : stream.members) {
    if (std::ranges::count(command.members, member) == 0) {
      ++stream.departures[member];
    }
  }
  stream.members = command.members;
  stream_index_.add(group, stream);
  if (stream.founders.empty()) {
    stream.founders = command.members;
  }
  return group;
}

GroupId Catalogue::apply_one(std::uint64_t /*index*/, const StreamUnwanted& command) {
  const auto found = streams_.find(command.group);
  if (found == streams_.end()) {
    return {};
  }
  names_.erase({found->second.account, found->second.config.name});
  stream_index_.remove(command.group, found->second);
  memory_bytes_ -= catalogue_config_bytes(found->second.config);
  streams_.erase(found);
  erase_move(command.group);
  return command.group;
}

void Catalogue::erase_move(GroupId group) {
  if (const auto move = moves_.find(group); move != moves_.end()) {
    memory_bytes_ -= catalogue_config_bytes(move->second.config);
    moves_.erase(move);
  }
}

GroupId Catalogue::apply_one(std::uint64_t /*index*/, const FeatureLevelRaised& command) {
  feature_level_ = std::max(feature_level_, command.level);
  return {};
}

GroupId Catalogue::apply_one(std::uint64_t index, const StreamAdopted& command) {
  if (find_adopted(command.member, command.log) != GroupId()) {
    return {};
  }
  const GroupId group = apply_one(
      index,
      StreamWanted{{}, command.account, command.created, command.config, {command.member}, {}});
  if (group != GroupId()) {
    streams_[group].adopted_log = command.log;
    adopted_[{command.member, command.log}] = group;
  }
  return group;
}

GroupId Catalogue::apply_one(std::uint64_t /*index*/, const MoveFinished& command) {
  const StreamMove* const move = find_move(command.group);
  if (move == nullptr || move->assigned_at != command.assigned_at) {
    return {};
  }
  erase_move(command.group);
  return command.group;
}

GroupId Catalogue::apply_one(std::uint64_t index, const RestoreEnded& command) {
  const auto found = streams_.find(command.group);
  if (found == streams_.end() || !found->second.config.is_restoring) {
    return {};
  }
  memory_bytes_ -= catalogue_config_bytes(found->second.config);
  found->second.config.is_restoring = false;
  memory_bytes_ += catalogue_config_bytes(found->second.config);
  return command.is_complete ? command.group
                             : apply_one(index, StreamUnwanted{command.group, {}, {}});
}

GroupId Catalogue::apply_one(std::uint64_t /*index*/, const NodeEvacuated& command) {
  if (const auto node = nodes_.find(command.member); node != nodes_.end()) {
    node->second.evacuated_process = command.process;
  }
  return {};
}

void Catalogue::write_sections(PackWriter& writer) const {
  for (const auto& [source, group] : adopted_) {
    writer.byte(static_cast<std::uint8_t>(CatalogueSection::adopted_log));
    writer.number(source.first.value);
    writer.number(source.second.value);
    writer.number(group.value);
  }
  for (const auto& [group, move] : moves_) {
    writer.byte(static_cast<std::uint8_t>(CatalogueSection::move));
    writer.number(group.value);
    writer.number(move.assigned_at);
    write_members(writer, move.members);
    writer.text(move.stored_config);
  }
  for (const auto& [member, node] : nodes_) {
    if (!node.evacuated_process.empty()) {
      writer.byte(static_cast<std::uint8_t>(CatalogueSection::evacuated_node));
      writer.number(member.value);
      writer.text(node.evacuated_process);
    }
  }
}

bool Catalogue::read_section(PackReader& reader) {
  switch (CatalogueSection{reader.byte()}) {
    case CatalogueSection::adopted_log: {
      const MemberId member{reader.number()};
      const LogId log{reader.number()};
      const GroupId group{reader.number()};
      adopted_[{member, log}] = group;
      if (const auto stream = streams_.find(group); stream != streams_.end()) {
        stream->second.adopted_log = log;
      }
      return true;
    }
    case CatalogueSection::move: {
      StreamMove& move = moves_[GroupId{reader.number()}];
      move.assigned_at = reader.number();
      move.members = read_members(reader);
      StreamConfig config;
      const bool is_config = read_stored(reader.text(), config);
      memory_bytes_ += is_config ? catalogue_config_bytes(keep_placement(config, move)) : 0;
      return is_config && !move.members.empty();
    }
    case CatalogueSection::evacuated_node:
      apply_one(0, NodeEvacuated{{reader.number()}, std::string(reader.text())});
      return true;
  }
  return false;
}

void Catalogue::write(PackWriter& writer) const {
  write_head(writer, streams_.size());
  for (const auto& [group, stream] : streams_) {
    write_stream(writer, group);
  }
  write_tail(writer);
}

void Catalogue::write_head(PackWriter& writer, std::size_t stream_count) const {
  writer.number(applied_);
  writer.number(nodes_.size());
  for (const auto& [member, node] : nodes_) {
    writer.number(member.value);
    writer.text(node.server_name);
    writer.text(node.hash);
  }
  writer.number(dismissed_.size());
  for (const auto& [member, process] : dismissed_) {
    writer.number(member.value);
    writer.text(process);
  }
  writer.number(stream_count);
}

void Catalogue::write_stream(PackWriter& writer, GroupId group) const {
  const CatalogueStream& stream = *find(group);
  writer.number(group.value);
  writer.text(stream.account);
  writer.signed_number(stream.created.nanoseconds);
  writer.text(stored_text(stream.config));
  write_members(writer, stream.members);
  write_members(writer, stream.founders);
  writer.number(stream.departures.size());
  for (const auto& [member, times] : stream.departures) {
    writer.number(member.value);
    writer.number(times);
  }
}

void Catalogue::write_tail(PackWriter& writer) const {
  for (const auto& [member, node] : nodes_) {
    if (!node.tags.empty()) {
      writer.number(member.value);
      writer.number(node.tags.size());
      write_tags(writer, node.tags);
    }
  }
  // No member has the id 0. At level 0 the checkpoint stays readable for servers without levels.
  if (feature_level_ > 0) {
    writer.number(0);
    writer.number(feature_level_);
    write_sections(writer);
  }
}

bool Catalogue::read_stream(PackReader& reader) {
  const GroupId group{reader.number()};
  CatalogueStream stream;
  stream.account = reader.text();
  stream.created = {reader.signed_number()};
  const bool is_config = read_stored(reader.text(), stream.config);
  stream.members = read_members(reader);
  stream.founders = read_members(reader);
  for (std::uint64_t more = reader.count(); more > 0; --more) {
    const MemberId member{reader.number()};
    stream.departures[member] = reader.number();
  }
  if (reader.failed() || !is_config || stream.members.empty() || stream.founders.empty() ||
      streams_.contains(group)) {
    return false;
  }
  names_.emplace(std::pair(stream.account, stream.config.name), group);
  stream_index_.add(group, stream);
  memory_bytes_ += catalogue_config_bytes(stream.config);
  streams_.emplace(group, std::move(stream));
  return true;
}

std::uint64_t Catalogue::read_head(PackReader& reader) {
  *this = {};
  applied_ = reader.number();
  for (std::uint64_t left = reader.count(); left > 0; --left) {
    const MemberId member{reader.number()};
    CatalogueNode& node = nodes_[member];
    node.server_name = reader.text();
    node.hash = reader.text();
  }
  for (std::uint64_t left = reader.count(); left > 0; --left) {
    const MemberId member{reader.number()};
    dismissed_[member] = reader.text();
  }
  return reader.number();
}

bool Catalogue::read_tags(PackReader& reader) {
  while (!reader.rest().empty()) {
    const MemberId member{reader.number()};
    if (member == MemberId()) {
      feature_level_ = read_feature_level(reader);
      break;
    }
    const auto node = nodes_.find(member);
    if (node == nodes_.end()) {
      return false;
    }
    for (std::uint64_t left = reader.count(); left > 0; --left) {
      node->second.tags.emplace_back(reader.text());
    }
  }
  return !reader.failed();
}

}  // namespace rubus
