// PublishHeaders: what a publisher asks of the stream by the headers of its message.
//
// Views into the header block. Names are compared as they are written, the first of repeated
// headers counts, an empty value counts as absent. Source: jetstream_api.md section 10.
#pragma once

#include <string>
#include <string_view>

namespace rubus {

struct PublishHeaders {
  std::string_view message_id;
  std::string_view expected_stream;
  std::string_view expected_last_sequence;
  std::string_view expected_last_subject_sequence;
  std::string_view expected_last_subject_sequence_subject;
  std::string_view expected_last_message_id;
  std::string_view rollup;
  std::string_view time_to_live;
  std::string_view marker_reason;
  std::string_view key_operation;  // KV-Operation
  std::string_view batch_id;
  std::string_view batch_sequence;
  std::string_view batch_commit;
  std::string_view required_api_level;
  std::string_view increment;
  std::string_view schedule;
  std::string_view schedule_next;
  std::string_view scheduler;
  std::string_view stream_source;
};

// Calls visit(name, value) for each line behind the first, until it returns false.
template <class Visit>
void for_each_header(std::string_view block, const Visit& visit) {
  std::size_t end = block.find("\r\n");
  while (end != std::string_view::npos) {
    block.remove_prefix(end + 2);
    end = block.find("\r\n");
    const std::string_view line = block.substr(0, end);
    const std::size_t colon = line.find(':');
    if (colon == std::string_view::npos) {
      continue;
    }
    std::string_view value = line.substr(colon + 1);
    while (!value.empty() && (value.front() == ' ' || value.front() == '\t')) {
      value.remove_prefix(1);
    }
    while (!value.empty() && (value.back() == ' ' || value.back() == '\t')) {
      value.remove_suffix(1);
    }
    if (!visit(line.substr(0, colon), value)) {
      return;
    }
  }
}

PublishHeaders read_publish_headers(std::string_view block);

// The block with this value for a header that it had; it stands last.
std::string replace_header(std::string_view block, std::string_view name, std::string_view value);

// The value of one header, as the message bears it; empty: none.
std::string_view header_value(std::string_view block, std::string_view name);

}  // namespace rubus
