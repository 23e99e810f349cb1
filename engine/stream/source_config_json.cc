#include "engine/stream/source_config_json.h"

#include <utility>

#include "engine/stream/source_rules.h"
#include "engine/text/go_text.h"

namespace rubus {

namespace {

// Lists keep one element more than their limit, so that validation refuses them.
SourceConfig read_source(const GoElements::Read& read) {
  SourceConfig source;
  const GoElements transforms{
      "[]server.SubjectTransformConfig", [&source](const auto& read_one) {
        TransformConfig transform;
        const GoField members[] = {{"src", &transform.source}, {"dest", &transform.destination}};
        read_one(GoObject{"SubjectTransformConfig", members});
        if (source.transforms.size() <= source_transforms_max) {
          source.transforms.push_back(std::move(transform));
        }
      }};
  const GoField external_fields[] = {{"api", &source.api_prefix},
                                     {"deliver", &source.deliver_prefix}};
  const GoObject external{"ExternalStream", external_fields, &source.is_external};
  const GoField consumer_fields[] = {{"name", &source.consumer},
                                     {"deliver_subject", &source.consumer_subject}};
  const GoObject consumer{"StreamConsumerSource", consumer_fields, &source.has_consumer};
  const GoField fields[] = {
      {"name", &source.name},
      {"opt_start_seq", &source.start_sequence},
      {"opt_start_time", GoZonedTime{&source.start_time, &source.start_zone.minutes}},
      {"filter_subject", &source.filter},
      {"subject_transforms", &transforms},
      {"external", &external},
      {"consumer", &consumer},
  };
  read({"StreamSource", fields});
  // A repeated key with the value null withdraws the object.
  if (!source.is_external) {
    source.api_prefix = source.deliver_prefix = "";
  }
  if (!source.has_consumer) {
    source.consumer = source.consumer_subject = "";
  }
  return source;
}

void write_source(JsonWriter& json, std::string_view key, const SourceConfig& source) {
  json.begin_object(key);
  json.text("name", source.name);
  json.number_if_set("opt_start_seq", source.start_sequence);
  if (source.start_time.has_value()) {
    json.text("opt_start_time", go_time_text(*source.start_time, source.start_zone.minutes));
  }
  write_source_filters(json, source);
  write_source_external(json, source);
  if (source.has_consumer) {
    json.begin_object("consumer");
    json.text_if_set("name", source.consumer);
    json.text_if_set("deliver_subject", source.consumer_subject);
    json.end_object();
  }
  json.end_object();
}

}  // namespace

GoElements mirror_reader(StreamConfig& config) {
  return {{}, [&config](const GoElements::Read& read) { config.mirror = read_source(read); }};
}

GoElements sources_reader(StreamConfig& config) {
  return {"[]*server.StreamSource", [&config](const GoElements::Read& read) {
            SourceConfig source = read_source(read);
            if (config.sources.size() <= sources_max) {
              config.sources.push_back(std::move(source));
            }
          }};
}

void write_mirror_and_sources(JsonWriter& json, const StreamConfig& config) {
  if (config.mirror.has_value()) {
    write_source(json, "mirror", *config.mirror);
  }
  if (!config.sources.empty()) {
    json.begin_array("sources");
    for (const SourceConfig& source : config.sources) {
      write_source(json, {}, source);
    }
    json.end_array();
  }
}

void write_source_filters(JsonWriter& json, const SourceConfig& source) {
  json.text_if_set("filter_subject", source.filter);
  if (source.transforms.empty()) {
    return;
  }
  json.begin_array("subject_transforms");
  for (const TransformConfig& transform : source.transforms) {
    json.begin_object({});
    json.text("src", transform.source);
    json.text("dest", transform.destination);
    json.end_object();
  }
  json.end_array();
}

void write_source_external(JsonWriter& json, const SourceConfig& source) {
  if (source.is_external) {
    json.begin_object("external");
    json.text("api", source.api_prefix);
    json.text("deliver", source.deliver_prefix);
    json.end_object();
  }
}

}  // namespace rubus
