// The rows of `rubus stream export`. The console's export has the same columns and escapes.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "io/client/stream_reader.h"

namespace rubus::io {

std::string json_line(const StreamRecord& record);

// CSV with a column for each field of the JSON objects in the payloads, such as `battery.level`.
// All columns must be added before the first line is written.
class CsvColumns {
 public:
  static constexpr std::size_t fields_max = 256;

  void add(const std::string& field);
  void add_fields_of(const StreamRecord& record);
  bool has_omitted_fields() const { return has_omitted_fields_; }

  std::string heading() const;
  std::string line(const StreamRecord& record) const;

 private:
  std::vector<std::string> fields_;
  std::map<std::string, std::size_t> positions_;
  bool has_omitted_fields_ = false;
};

}  // namespace rubus::io
