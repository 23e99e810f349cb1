// Reads and writes a file of declarations. Buckets and object stores become their streams. No I/O.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "io/apply/fields.h"

namespace rubus::io {

struct Declaration {
  std::string name;
  std::string label;             // "bucket config"
  ConfigFields fields;           // as the file names them
  boost::json::object config;    // what the file says; empty if it declares only consumers
  boost::json::object defaults;  // what a creation adds
  bool allows_data_loss = false;
  std::vector<Declaration> consumers;
};

// Throws DeclarationError.
std::vector<Declaration> read_declarations(std::string_view text);

// The metadata of a new interest stream that has limits retention until its consumers exist.
inline constexpr std::string_view unfinished_key = "rubus-apply-unfinished";

struct ExistingStream {
  boost::json::object config;
  boost::json::object state;
  std::map<std::string, boost::json::object> consumers;  // the durable ones
  std::set<std::string> ephemeral_consumers;
};
using ExistingStreams = std::map<std::string, ExistingStream>;

std::string write_declarations(const ExistingStreams& streams);

}  // namespace rubus::io
