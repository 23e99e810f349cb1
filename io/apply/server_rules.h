// Predicts a server's answer to a configuration, with the engine's own rules. nats-server has the
// same ones. The limits of the server and the account are unknown here, and count as absent.
#pragma once

#include <boost/json.hpp>
#include <map>
#include <string>

namespace rubus::io {

struct Prediction {
  std::string problem;         // empty if the server accepts the configuration
  boost::json::object config;  // with defaults and implied values; empty after a problem
};

Prediction predict_stream(const boost::json::object& config);
Prediction predict_consumer(const boost::json::object& config, const boost::json::object& stream);

// Why the consumer `name` cannot join the others on a work queue; empty if it can.
std::string work_queue_problem(const std::string& name,
                               const std::map<std::string, boost::json::object>& consumers,
                               const boost::json::object& stream);

// True if the consumer's filters match every subject that those of `other` match.
bool covers_filters(const boost::json::object& consumer, const boost::json::object& other);

// True if some subject of one stream overlaps with a subject of the other.
bool have_common_subjects(const boost::json::object& stream, const boost::json::object& other);

}  // namespace rubus::io
