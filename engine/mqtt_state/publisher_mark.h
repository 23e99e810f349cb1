// Records which configured user published a retained message or a will, so that the coordinator
// can apply that user's current permissions when it sends the message later. See ADR 67.
//
// The mark is the last header, Nmqtt-Publisher. MQTT clients can neither set nor see it, and it is
// removed from the copies for NATS subscribers and streams.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/mqtt_state/session_link.h"
#include "engine/seam/options.h"

namespace rubus::mqtt_state {

// `block` is a whole header block.
void add_publisher_mark(std::string& block, std::string_view user);
// The headers of the result may lie in `buffer`.
mqtt::StateMessage without_publisher_mark(mqtt::StateMessage message, std::string& buffer);

// The configured users of one account, by their marks.
class PublisherCheck {
 public:
  explicit PublisherCheck(std::string account) : account_(std::move(account)) {}

  // True if the message has a mark, and that user has left the account or lost the subject.
  bool is_denied(const std::shared_ptr<const Options>& options, const mqtt::StateMessage& message);

 private:
  struct FileUser {
    const MosquittoAccess* access;
    std::string_view name;
  };

  void index_users();

  const std::string account_;
  std::shared_ptr<const Options> options_;  // owns the users
  SortedMap<std::uint64_t, const User*> users_;
  SortedMap<std::uint64_t, std::vector<FileUser>> file_users_;  // one for each listener
};

}  // namespace rubus::mqtt_state
