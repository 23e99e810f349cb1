// Streams and their consumers, as JetStream describes them, in words.
#pragma once

#include <boost/json.hpp>
#include <string>
#include <vector>

namespace rubus::io {

// Columns as wide as their longest cell, two blanks between them; the first row is the heading.
// Cells of numbers stand on the right.
std::string table_text(const std::vector<std::vector<std::string>>& rows);

std::vector<std::string> stream_heading();
std::vector<std::string> stream_row(const boost::json::object& stream);
std::vector<std::string> consumer_heading();
std::vector<std::string> consumer_row(const boost::json::object& consumer);
// Its dead letters and blocked keys; empty without such settings.
std::string consumer_notes(const boost::json::object& consumer);

// Several lines: "Name:  value".
std::string stream_text(const boost::json::object& stream);

}  // namespace rubus::io
