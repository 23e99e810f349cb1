// How log lines and health errors name a stream.
#pragma once

#include <string>
#include <string_view>

#include "engine/base/text_number.h"
#include "engine/jetstream/host/stream_table.h"

namespace rubus {

// "stream 'ACCOUNT > NAME'". If the name is unknown, "log N", as `rubus inspect` lists it.
inline std::string stream_label(LogId log, std::string_view account, std::string_view name) {
  if (name.empty()) {
    return "log " + number_text(log.value);
  }
  return std::string("stream '").append(account).append(" > ").append(name).append("'");
}

inline std::string stream_label(const StreamTable& streams, LogId log) {
  const StreamHost* const host = streams.find(log);
  return host == nullptr ? stream_label(log, {}, {})
                         : stream_label(log, host->account().name(), host->stream().config().name);
}

}  // namespace rubus
