#include "engine/jetstream/host/sourcing/stream_sources.h"

#include <algorithm>
#include <utility>

#include "engine/jetstream/context/short_hash.h"
#include "engine/jetstream/host/publish_admission.h"
#include "engine/jetstream/host/sourcing/consumer_names.h"
#include "engine/jetstream/host/stream_replica.h"

namespace rubus {

// The same on every leader, so that a durable consumer is found again.
std::vector<std::string> StreamSources::consumer_names() const {
  const StreamConfig& config = replica_.stream().config();
  const std::string& domain = context_.step.options->jetstream.domain;
  const std::string id = short_hash(config.name + " " + replica_.account().name() +
                                    (domain.empty() ? "" : " " + domain));
  if (config.mirror.has_value()) {
    return {"JS_MIRROR_" + id};
  }
  std::vector<std::string> names = consumer_suffixes(config, replica_.state().source_positions());
  for (std::string& name : names) {
    name = "JS_SRC_" + short_hash(name.insert(0, id));
  }
  return names;
}

void StreamSources::configure() {
  const StreamConfig& config = replica_.stream().config();
  std::vector<std::unique_ptr<SourceLink>> previous = std::exchange(links_, {});
  const std::vector<std::string> names = consumer_names();
  for (const SourceConfig& source : config.origins()) {
    const std::string& name = names[links_.size()];
    const auto same = std::find_if(previous.begin(), previous.end(), [&](const auto& link) {
      return link->source().name == source.name && link->source().api_prefix == source.api_prefix &&
             link->source().consumer == source.consumer && link->consumer_name() == name;
    });
    const bool is_unchanged = same != previous.end() && (*same)->source() == source;
    links_.push_back(
        is_unchanged ? std::move(*same)
                     : std::make_unique<SourceLink>(context_, replica_, admission_, source, name));
    if (same != previous.end()) {
      previous.erase(same);
    }
  }
  for (const auto& removed : previous) {
    removed->delete_consumer();
  }
  if (!config.mirror.has_value() || !config.mirror_direct) {
    direct_.reset();
  } else if (!direct_.has_value()) {
    direct_.emplace(context_, replica_);
  }
  replica_.go_on();
}

void StreamSources::run() {
  first_ += admission_.is_open() ? 1 : 0;
  for (std::size_t at = 0; at < links_.size(); ++at) {
    links_[(first_ + at) % links_.size()]->run();
  }
  if (direct_.has_value()) {
    constexpr std::uint64_t current_lag_max = 10;
    const SourceLink& link = *links_.front();
    direct_->update(link.has_connected() ? link.lag() < current_lag_max : replica_.committed() > 0);
  }
}

void StreamSources::on_stream_deleted() {
  for (const auto& link : links_) {
    link->delete_consumer();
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
