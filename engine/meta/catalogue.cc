#include "engine/meta/catalogue.h"

#include <algorithm>

#include "engine/base/ensure.h"
#include "engine/meta/catalogue_fields.h"
#include "engine/meta/config_memory.h"
#include "engine/stream/stream_config_json.h"

namespace rubus {

namespace {

// In a checkpoint, any number of sections follow the feature level. Never renumbered.
enum class CatalogueSection : std::uint8_t {
  adopted_log = 1,
  move = 2,
  evacuated_node = 3,
  saved_consumers = 4,
  origin = 5
};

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
  consumers_.erase_stream(command.group);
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
  origin_ = origin_ == 0 ? command.origin : origin_;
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

// The assignment of the stream is unchanged, so no group is returned.
GroupId Catalogue::apply_one(std::uint64_t /*index*/, const MemoryConsumerSaved& command) {
  if (streams_.contains(command.group)) {
    consumers_.apply(command);
  }
  return {};
}

void Catalogue::write_sections(PackWriter& writer) const {
  if (origin_ != 0) {
    writer.byte(static_cast<std::uint8_t>(CatalogueSection::origin));
    writer.number(origin_);
  }
  if (!consumers_.empty()) {
    writer.byte(static_cast<std::uint8_t>(CatalogueSection::saved_consumers));
    consumers_.write(writer);
  }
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
    case CatalogueSection::saved_consumers:
      return consumers_.read(reader);
    case CatalogueSection::origin:
      origin_ = read_cluster_origin(reader);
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
