// The names of the queue groups that servers make up, so that a message on its way to a group takes
// no way that leads back. See ADR 124.
#pragma once

#include <string>
#include <string_view>

namespace rubus {

// The servers of one leaf cluster. The one that the hub chooses runs imports and mappings.
constexpr std::string_view cluster_queue_prefix = "_cluster_.";

inline bool is_cluster_queue(std::string_view queue) {
  return queue.starts_with(cluster_queue_prefix);
}

// A detour leads through a leaf server's stream import back to a group at its hub. A server takes
// it only if it has no other way to that group.
constexpr std::string_view detour_queue_prefix = "_detour_.";

inline bool is_detour_queue(std::string_view queue) {
  return queue.starts_with(detour_queue_prefix);
}

inline std::string_view without_detour(std::string_view queue) {
  return is_detour_queue(queue) ? queue.substr(detour_queue_prefix.size()) : queue;
}

inline std::string detour_to(std::string_view queue) {
  return std::string(detour_queue_prefix).append(without_detour(queue));
}

}  // namespace rubus
