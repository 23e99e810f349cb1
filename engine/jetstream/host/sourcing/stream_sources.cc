#include "engine/jetstream/host/sourcing/stream_sources.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "engine/jetstream/catalogue/catalogue_keeper.h"
#include "engine/jetstream/context/short_hash.h"
#include "engine/jetstream/host/publish_admission.h"
#include "engine/jetstream/host/sourcing/consumer_names.h"
#include "engine/jetstream/host/stream_replica.h"
#include "engine/text/json_writer.h"

namespace rubus {

namespace {

constexpr std::string_view mirror_prefix = "JS_MIRROR_";
constexpr std::size_t removed_sources_max = 256;  // further ones lose their consumer at once

bool is_same_origin(const SourceConfig& one, const SourceConfig& other) {
  return one.name == other.name && one.api_prefix == other.api_prefix;
}

bool uses_consumer(const SourceLink& link, const SourceConfig& source, const std::string& name) {
  return is_same_origin(link.source(), source) && link.source().consumer == source.consumer &&
         link.consumer_name() == name;
}

// The configuration of the stream that has taken the name of a deleted one, if there is one.
const StreamConfig* successor_of(const JetStreamContext& context, StreamReplica& deleted) {
  if (!deleted.log().may_fail_over()) {
    return nullptr;  // the stream is deleted before its name can be taken
  }
  const Catalogue& catalogue = context.catalogue->certain();
  const GroupId group = catalogue.find(deleted.account().name(), deleted.stream().config().name);
  const bool is_replaced = group != GroupId() && group != deleted.log().group_id();
  return is_replaced ? &catalogue.find(group)->config : nullptr;
}

bool may_share_consumer(const StreamConfig& config, const SourceLink& link) {
  return config.mirror.has_value() == link.consumer_name().starts_with(mirror_prefix) &&
         std::ranges::any_of(config.origins(), [&link](const SourceConfig& source) {
           return is_same_origin(source, link.source());
         });
}

}  // namespace

// The same on every leader, so that a durable consumer is found again.
std::vector<std::string> StreamSources::consumer_names(const StreamConfig& config,
                                                       const SourcePositions& positions) const {
  const std::string& domain = context_.step.options->jetstream.domain;
  const std::string id = short_hash(config.name + " " + replica_.account().name() +
                                    (domain.empty() ? "" : " " + domain));
  if (config.mirror.has_value()) {
    return {std::string(mirror_prefix) + id};
  }
  std::vector<std::string> names = consumer_suffixes(config, positions);
  for (std::string& name : names) {
    name = "JS_SRC_" + short_hash(name.insert(0, id));
  }
  return names;
}

void StreamSources::configure() {
  const StreamConfig& config = replica_.stream().config();
  std::vector<std::unique_ptr<SourceLink>> previous = std::exchange(links_, {});
  const std::vector<std::string> names =
      consumer_names(config, replica_.state().source_positions());
  for (const SourceConfig& source : config.origins()) {
    const std::string& name = names[links_.size()];
    const auto has_consumer = [&](const auto& link) { return uses_consumer(*link, source, name); };
    std::erase_if(removed_, has_consumer);
    const auto same = std::find_if(previous.begin(), previous.end(), has_consumer);
    const bool is_unchanged = same != previous.end() && (*same)->source() == source;
    links_.push_back(
        is_unchanged ? std::move(*same)
                     : std::make_unique<SourceLink>(context_, replica_, admission_, source, name));
    if (same != previous.end()) {
      previous.erase(same);
    }
  }
  for (const auto& link : previous) {
    if (removed_.size() == removed_sources_max) {
      link->delete_consumer();
      continue;
    }
    removed_.push_back(std::make_unique<SourceLink>(context_, replica_, admission_, link->source(),
                                                    link->consumer_name()));
  }
  delete_replaced_consumers();
  if (!config.mirror.has_value() || !config.mirror_direct) {
    direct_.reset();
  } else if (!direct_.has_value()) {
    direct_.emplace(context_, replica_);
  }
  replica_.go_on();
}

// A work queue of nats-server refuses a new consumer while an old one has the same subjects.
void StreamSources::delete_replaced_consumers() {
  std::erase_if(removed_, [this](const auto& removed) {
    const bool is_needed = std::ranges::any_of(links_, [&removed](const auto& link) {
      return !link->has_outcome() && is_same_origin(link->source(), removed->source());
    });
    if (!is_needed) {
      removed->delete_consumer();
    }
    return !is_needed;
  });
}

void StreamSources::run() {
  first_ += admission_.is_open() ? 1 : 0;
  for (std::size_t at = 0; at < links_.size(); ++at) {
    links_[(first_ + at) % links_.size()]->run();
  }
  delete_replaced_consumers();
  if (direct_.has_value()) {
    constexpr std::uint64_t current_lag_max = 10;
    const SourceLink& link = *links_.front();
    direct_->update(link.has_connected() ? link.lag() < current_lag_max : replica_.committed() > 0);
  }
}

// A server that was cut off learns of the deletion late, when a successor may use the same
// consumers.
void StreamSources::on_stream_deleted() {
  const StreamConfig* const successor = successor_of(context_, replica_);
  // After an update of its own, the successor may have other names than these.
  const std::vector<std::string> default_names =
      successor == nullptr ? std::vector<std::string>() : consumer_names(*successor, {});
  for (const auto* const links : {&links_, &removed_}) {
    for (const auto& link : *links) {
      if (successor == nullptr || !may_share_consumer(*successor, *link)) {
        link->delete_consumer();
      } else if (std::ranges::count(default_names, link->consumer_name()) == 0) {
        context_.step.log(LogLevel::warning,
                          "JetStream stream '" + replica_.account().name() + " > " +
                              successor->name + "' was replaced and may have left the consumer " +
                              link->consumer_name() + " on '" + link->source().name +
                              "'; delete that consumer if it is idle");
      }
    }
  }
}

void StreamSources::count_interest() const {
  for (const auto& link : links_) {
    link->count_interest();
  }
  if (direct_.has_value()) {
    direct_->subscriptions().count_interest();
  }
}

void StreamSources::write_info(JsonWriter& json) const {
  if (replica_.stream().config().mirror.has_value()) {
    links_.front()->write_info(json, "mirror");
  } else if (!links_.empty()) {
    json.begin_array("sources");
    for (const auto& link : links_) {
      link->write_info(json, {});
    }
    json.end_array();
  }
}

}  // namespace rubus
