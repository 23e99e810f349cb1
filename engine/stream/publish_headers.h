// PublishHeaders: what a publisher asks of the stream by the headers of its message.
//
// Views into the header block. Names are compared as they are written, the first of repeated
// headers counts, an empty value counts as absent. Source: jetstream_api.md section 10.
#pragma once

#include <string>
#include <string_view>

#include "engine/wire/header_read.h"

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
  // message_id is from mqtt_id_header. It is remembered, but only the MQTT intake looks it up: a
  // client that forwards the header publishes a new message (ADR 169).
  bool is_mqtt_id = false;
  bool is_in_fast_batch = false;  // which the reply subject says

  std::string_view checked_id() const { return is_mqtt_id ? std::string_view() : message_id; }
};

inline constexpr std::string_view mqtt_id_header = "Nmqtt-Id";
inline constexpr PublishHeaders no_publish_headers;

PublishHeaders read_publish_headers(std::string_view block);

// The block with this value for a header that it had; it stands last.
std::string replace_header(std::string_view block, std::string_view name, std::string_view value);

}  // namespace rubus
