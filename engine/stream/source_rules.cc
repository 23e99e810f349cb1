#include "engine/stream/source_rules.h"

#include <algorithm>
#include <tuple>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/base/text_number.h"
#include "engine/routing/subject.h"
#include "engine/stream/asset_name.h"
#include "engine/stream/stream_feature_rules.h"
#include "engine/text/go_text.h"

namespace rubus {

namespace {

// The same mistake has one code for a mirror and another for a source.
struct SourceErrors {
  ApiErrorKind name;
  ApiErrorKind two_filters;
  ApiErrorKind filter;
  ApiErrorKind destination;
  ApiErrorKind overlap;
  ApiErrorKind consumer;
  ApiErrorKind message_size;
};
constexpr SourceErrors mirror_errors{
    {400, 10142, "mirrored stream name is invalid"},
    {400, 10150,
     "mirror with multiple subject transforms cannot also have a single subject filter"},
    {400, 10151, "mirror transform source: {err}"},
    {400, 10154, "mirror transform: {err}"},
    {400, 10152, "mirror subject filters can not overlap"},
    {400, 10213, "stream mirror consumer config is invalid"},
    {400, 10030, "stream mirror must have max message size >= source"}};
constexpr SourceErrors source_errors{
    {400, 10141, "sourced stream name is invalid"},
    {400, 10144,
     "source with multiple subject transforms cannot also have a single subject filter"},
    {400, 10145, "source transform source: {err}"},
    {400, 10146, "source transform: {err}"},
    {400, 10147, "source filters can not overlap"},
    {400, 10215, "stream source consumer config is invalid"},
    {400, 10046, "stream source must have max message size >= target"}};

// These end up in protocol lines, whose length is limited.
constexpr std::size_t source_subject_size_max = 1024;

bool is_plain_subject(std::string_view subject) {
  return subject.size() <= source_subject_size_max && is_valid_subject(subject) &&
         subject.find_first_of(" \t\r\n\f") == std::string_view::npos;
}

bool is_plain_literal(std::string_view subject) {
  return is_plain_subject(subject) && !has_wildcard(subject);
}

bool is_plain_name(std::string_view name) {
  return is_valid_asset_name(name) && name.size() <= asset_name_size_max;
}

std::string or_all(std::string pattern) {
  std::erase_if(pattern, [](char each) { return static_cast<unsigned char>(each) <= ' '; });
  return pattern.empty() ? ">" : pattern;
}

std::optional<ApiError> check_copy_conflicts(const StreamConfig& config) {
  const bool is_mirror = config.mirror.has_value();
  const std::pair<bool, ApiErrorKind> conflicts[] = {
      {is_mirror && config.first_sequence > 0,
       {400, 10143, "stream mirrors can not have first sequence configured"}},
      {is_mirror && !config.subjects.empty(),
       {400, 10034, "stream mirrors can not contain subjects"}},
      {is_mirror && !config.sources.empty(),
       {400, 10031, "stream mirrors can not also contain other sources"}},
      {is_mirror && config.allow_counters,
       {400, 10173, "stream mirrors can not also calculate counters"}},
      {is_mirror && config.allow_atomic,
       {400, 10198, "stream mirrors can not also use atomic publishing"}},
      {is_mirror && config.allow_batched,
       {400, 10209, "stream mirrors can not also use batch publishing"}},
      {is_mirror && config.allow_schedules,
       {400, 10186, "stream mirrors can not also schedule messages"}},
      {is_mirror && config.delete_marker_ttl > Duration(),
       {500, 10052, "subject delete markers forbidden on mirrors"}},
      {!config.sources.empty() && config.allow_schedules,
       {400, 10187, "stream source can not also schedule messages"}},
  };
  for (const auto& [is_found, error] : conflicts) {
    if (is_found) {
      return error;
    }
  }
  if (config.sources.size() > sources_max) {
    return api_errors::stream_invalid_config.with("more than " + number_text(sources_max) +
                                                  " sources are not supported");
  }
  return std::nullopt;
}

std::optional<ApiError> check_source_filters(const SourceConfig& source, bool is_mirror) {
  const SourceErrors& errors = is_mirror ? mirror_errors : source_errors;
  if (!source.filter.empty() && !source.transforms.empty()) {
    return errors.two_filters;
  }
  if (!source.filter.empty() && !is_plain_subject(source.filter)) {
    return errors.filter.with("invalid subject " + source.filter);
  }
  if (source.transforms.size() > source_transforms_max) {
    return errors.destination.with("more than " + number_text(source_transforms_max) +
                                   " transforms are not supported");
  }
  for (const TransformConfig& transform : source.transforms) {
    if (!transform.source.empty() && !is_plain_subject(transform.source)) {
      return errors.filter.with("invalid subject " + transform.source);
    }
    if (std::string error; !is_valid_transform(transform, error)) {
      return errors.destination.with(error);
    }
    for (const TransformConfig& other : source.transforms) {
      const auto conflicts = is_mirror ? subjects_overlap : is_subset;
      if (&other != &transform &&
          (other.source.empty() || conflicts(transform.source, other.source))) {
        return errors.overlap;
      }
    }
  }
  return std::nullopt;
}

std::optional<ApiError> check_source(const SourceConfig& source, bool is_mirror) {
  const SourceErrors& errors = is_mirror ? mirror_errors : source_errors;
  if (!is_plain_name(source.name)) {
    return errors.name;
  }
  if (source.has_consumer &&
      (!is_plain_name(source.consumer) || !is_plain_literal(source.consumer_subject) ||
       subject_matches("$JS.API.>", source.consumer_subject) ||
       subject_matches("$JS.*.API.>", source.consumer_subject) || source.start_sequence != 0 ||
       source.start_time.has_value() || !source.filter.empty())) {
    return errors.consumer;
  }
  if (source.start_sequence > chosen_sequence_max) {
    return api_errors::stream_invalid_config.with("opt_start_seq can not be above " +
                                                  number_text(chosen_sequence_max));
  }
  if (!source.deliver_prefix.empty() && !is_plain_literal(source.deliver_prefix)) {
    return ApiErrorKind{400, 10024,
                        "stream external delivery prefix {prefix} must not contain wildcards"}
        .with(source.deliver_prefix);
  }
  if (!source.api_prefix.empty() && !is_plain_literal(source.api_prefix)) {
    return api_errors::stream_invalid_config.with("stream external api prefix " +
                                                  go_quoted(source.api_prefix) +
                                                  " must be a valid subject without wildcards");
  }
  if (source.api_prefix == "$JS.API") {
    return ApiErrorKind{400, 10021,
                        "stream external api prefix $JS.API must not overlap with $JS.API"};
  }
  return check_source_filters(source, is_mirror);
}

bool may_select(const SourceConfig& source, const StreamConfig& stream) {
  return source.filter.empty() || subjects_collide(stream.subjects, {&source.filter, 1});
}

// Streams may source each other if their filters keep a message from coming back.
bool has_source_cycle(const StreamConfig& config, const FindStream& find) {
  struct Path {
    const StreamConfig* stream;
    std::string_view filter;  // the last one on the way from `config`
    bool is_passable;         // successive filters overlap
  };
  std::vector<Path> open{{&config, {}, true}};
  SortedSet<std::string_view> seen{config.name};
  while (!open.empty()) {
    const Path path = open.back();
    open.pop_back();
    for (const SourceConfig& source : path.stream->origins()) {
      if (!source.api_prefix.empty()) {
        continue;
      }
      const bool is_passable = path.is_passable && (path.filter.empty() || source.filter.empty() ||
                                                    subjects_overlap(path.filter, source.filter));
      if (source.name == config.name &&
          (path.stream->mirror.has_value() || may_select(source, *path.stream) ||
           (is_passable && (path.stream == &config || may_select(source, config))))) {
        return true;
      }
      if (const StreamConfig* const origin = find(source.name);
          origin != nullptr && seen.insert(source.name).second) {
        open.push_back({origin, source.filter.empty() ? path.filter : source.filter, is_passable});
      }
    }
  }
  return false;
}

// Finds a stream that is copied on two paths, such as a source and its mirror. Like nats-server, it
// searches breadth first, and notices only a path to a stream whose own origins it has examined.
bool copies_twice(const StreamConfig& config, const FindStream& find) {
  std::vector<const StreamConfig*> queue{&config};
  SortedSet<std::string_view> queued{config.name};
  SortedSet<std::string_view> examined;
  for (std::size_t at = 0; at < queue.size(); ++at) {
    const StreamConfig& stream = *queue[at];
    examined.insert(stream.name);
    for (const SourceConfig& source : stream.origins()) {
      if (source.is_external) {
        continue;
      }
      if (examined.contains(source.name) &&
          (stream.mirror.has_value() || may_select(source, stream))) {
        return true;
      }
      if (const StreamConfig* const origin = find(source.name);
          origin != nullptr && queued.insert(source.name).second) {
        queue.push_back(origin);
      }
    }
  }
  return false;
}

ApiError cycle_error() { return api_errors::stream_invalid_config.with("detected cycle"); }

}  // namespace

std::string source_selection(const SourceConfig& source) {
  std::string filters;
  std::string destinations;
  for (const TransformConfig& transform : source.transforms) {
    const std::string_view separator = filters.empty() ? "" : "\f";
    filters.append(separator).append(or_all(transform.source));
    destinations.append(separator).append(or_all(transform.destination));
  }
  return filters.empty() ? or_all(source.filter) + " >" : filters + " " + destinations;
}

std::optional<ApiError> check_mirror_and_sources(StreamConfig& config,
                                                 const StreamRules& /*rules*/) {
  if (std::optional<ApiError> error = check_copy_conflicts(config)) {
    return error;
  }
  SortedSet<std::string> selections;
  SortedSet<std::string> consumers;
  for (const SourceConfig& source : config.origins()) {
    if (std::optional<ApiError> error = check_source(source, config.mirror.has_value())) {
      return error;
    }
    const std::string origin = source.name + " " + source.api_prefix + " " + source.consumer;
    if (!selections.insert(origin + " " + source_selection(source)).second) {
      return ApiErrorKind{400, 10140, "duplicate source configuration detected"};
    }
    if (source.has_consumer && !consumers.insert(origin).second) {
      return ApiErrorKind{400, 10216, "duplicate stream source consumer detected"};
    }
  }
  return std::nullopt;
}

std::optional<ApiError> check_mirror_update(const StreamConfig& now, const StreamConfig& wanted) {
  if (wanted.mirror.has_value() && wanted.mirror != now.mirror) {
    return ApiErrorKind{400, 10055, "stream mirror configuration can not be updated"};
  }
  return std::nullopt;
}

std::optional<ApiError> check_source_cycle(const StreamConfig& config, const FindStream& find) {
  return has_source_cycle(config, find) ? std::optional(cycle_error()) : std::nullopt;
}

std::optional<ApiError> complete_from_origins(StreamConfig& config, const FindStream& find,
                                              bool is_pedantic) {
  for (const SourceConfig& source : config.origins()) {
    const StreamConfig* const origin = source.is_external ? nullptr : find(source.name);
    if (origin == nullptr) {
      continue;
    }
    if (config.max_message_size > 0 && config.max_message_size < origin->max_message_size) {
      return (config.mirror.has_value() ? mirror_errors : source_errors).message_size;
    }
    if (config.mirror.has_value()) {
      if (is_pedantic && config.mirror_direct != origin->allow_direct) {
        return api_errors::pedantic.with(
            "origin stream has direct get set, mirror has it disabled");
      }
      config.mirror_direct = origin->allow_direct;
    }
  }
  // Earlier releases accepted such streams, and they can still be updated and copied.
  const StreamConfig* const current = find(config.name);
  if (config.sources.size() > 1 && copies_twice(config, find) &&
      (current == nullptr || !copies_twice(*current, find))) {
    return cycle_error();
  }
  return check_source_cycle(config, find);
}

}  // namespace rubus
