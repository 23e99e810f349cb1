#include "engine/wire/added_headers.h"

#include <algorithm>
#include <array>

#include "engine/wire/header_read.h"

namespace rubus {

std::string without_added_headers(std::string_view block) {
  constexpr auto added = std::to_array<std::string_view>(
      {"Nats-Stream-Source", "Nats-Stream", "Nats-Subject", "Nats-Sequence", "Nats-Time-Stamp",
       "Nats-Last-Sequence", "Nats-Num-Pending", "Nats-Pin-Id", "Rubus-Redriven-Sequence"});
  const bool is_dead_letter = !header_value(block, "Rubus-Dead-Letter-Stream").empty();
  std::string kept(block.substr(0, block.find("\r\n")));
  for_each_header(block, [&](std::string_view name, std::string_view value) {
    const bool is_of_letter = name == "Nats-Msg-Id" || name.starts_with("Rubus-Dead-Letter-") ||
                              name.starts_with("Rubus-Original-");
    if (!(is_dead_letter && is_of_letter) && std::ranges::count(added, name) == 0) {
      kept.append("\r\n").append(name).append(":").append(value);
    }
    return true;
  });
  return kept.empty() || kept == "NATS/1.0" ? std::string() : kept + "\r\n\r\n";
}

}  // namespace rubus
