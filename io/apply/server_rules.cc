#include "io/apply/server_rules.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <vector>

#include "engine/consumer/consumer_config_rules.h"
#include "engine/routing/subject.h"
#include "engine/stream/stream_config_json.h"
#include "engine/stream/stream_config_rules.h"
#include "io/client/json_view.h"

namespace rubus::io {

namespace {

// Not strict: a newer server may report fields that this release does not know.
std::optional<ApiError> read_completed(const boost::json::object& config, StreamRequest& request) {
  if (auto error = read_stream_request(serialize(config), false, request)) {
    return error;
  }
  StreamRules rules;
  rules.is_clustered = true;
  return complete(request.config, rules);
}

std::optional<ApiError> read_consumer(const boost::json::object& config, ConsumerRequest& request) {
  boost::json::object body;
  body["config"] = config;
  return read_consumer_request(serialize(body), false, request);
}

std::vector<std::string> consumer_filters(const boost::json::object& config) {
  ConsumerRequest request;
  if (read_consumer(config, request).has_value() || request.config.filter_subjects.empty()) {
    return {request.config.filter_subject.empty() ? ">" : request.config.filter_subject};
  }
  return request.config.filter_subjects;
}

}  // namespace

bool covers_filters(const boost::json::object& consumer, const boost::json::object& other) {
  const std::vector<std::string> own = consumer_filters(consumer);
  return std::ranges::all_of(consumer_filters(other), [&own](const std::string& inner) {
    return std::ranges::any_of(own,
                               [&inner](const auto& outer) { return is_subset(inner, outer); });
  });
}

Prediction predict_stream(const boost::json::object& config) {
  StreamRequest request;
  if (const auto error = read_completed(config, request)) {
    return {error->description, {}};
  }
  return {"", object_in(client_text(request.config)).value_or(config)};
}

Prediction predict_consumer(const boost::json::object& config, const boost::json::object& stream) {
  StreamRequest parent;
  if (read_completed(stream, parent).has_value()) {
    return {"", config};  // the stream's own problem is reported, or the server accepted it
  }
  ConsumerRules rules;
  rules.is_clustered = true;
  ConsumerRequest request;
  std::optional<ApiError> error = read_consumer(config, request);
  if (!error.has_value()) {
    error = complete(request.config, parent.config, rules);
  }
  if (error.has_value()) {
    return {error->description, {}};
  }
  const boost::json::object stored =
      object_in(stored_text(request.config)).value_or(boost::json::object());
  return {"", object_of(stored, "config")};
}

std::string work_queue_problem(const std::string& name,
                               const std::map<std::string, boost::json::object>& consumers,
                               const boost::json::object& stream) {
  StreamRequest parent;
  ConsumerRequest own;
  if (read_completed(stream, parent).has_value() ||
      parent.config.retention != Retention::workqueue ||
      read_consumer(consumers.at(name), own).has_value()) {
    return "";
  }
  std::deque<ConsumerRequest> requests;
  std::vector<const ConsumerConfig*> others;
  for (const auto& [other, config] : consumers) {
    if (other != name && !read_consumer(config, requests.emplace_back()).has_value()) {
      others.push_back(&requests.back().config);
    }
  }
  return check_beside(own.config, parent.config, others).value_or(ApiError()).description;
}

bool have_common_subjects(const boost::json::object& stream, const boost::json::object& other) {
  StreamRequest first;
  StreamRequest second;
  return !read_completed(stream, first).has_value() && !read_completed(other, second).has_value() &&
         subjects_collide(first.config.subjects, second.config.subjects);
}

}  // namespace rubus::io
