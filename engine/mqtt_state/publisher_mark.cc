#include "engine/mqtt_state/publisher_mark.h"

#include <algorithm>

#include "engine/auth/permissions.h"
#include "engine/base/checksum.h"
#include "engine/base/text_number.h"

namespace rubus::mqtt_state {

namespace {

constexpr std::string_view publisher_line_start = "\r\nNmqtt-Publisher:";
constexpr std::string_view publisher_line_end = "\r\n\r\n";

// Empty if there is no mark.
std::string_view publisher_line(std::string_view block) {
  return block.substr(std::min(block.size(), block.rfind(publisher_line_start)));
}

}  // namespace

// A hash has a fixed size, needs no escapes, and shows no name if an older server passes it on.
void add_publisher_mark(std::string& block, std::string_view user) {
  block.resize(block.size() - publisher_line_end.size());
  block.append(publisher_line_start).append(number_text(hash_of(user))).append(publisher_line_end);
}

mqtt::StateMessage without_publisher_mark(mqtt::StateMessage message, std::string& buffer) {
  if (const std::string_view line = publisher_line(message.headers); !line.empty()) {
    message.headers.remove_suffix(line.size());
    message.headers = buffer.assign(message.headers).append(publisher_line_end);
  }
  return message;
}

bool PublisherCheck::is_denied(const std::shared_ptr<const Options>& options,
                               const mqtt::StateMessage& message) {
  std::string_view line = publisher_line(message.headers);
  if (line.empty()) {
    return false;
  }
  if (options_ != options) {
    options_ = options;
    users_.clear();
    for (const User& user : options_->authorization.users) {
      if (account_ == (user.account.empty() ? "$G" : std::string_view(user.account))) {
        users_.emplace(hash_of(user.name), &user);
      }
    }
  }
  line.remove_prefix(publisher_line_start.size());
  const auto found = users_.find(parse_unsigned(line.substr(0, line.find('\r'))).value_or(0));
  if (found == users_.end()) {
    return true;
  }
  const std::optional<Permissions>& permissions = found->second->permissions;
  return permissions.has_value() &&
         !PermissionSet(*permissions, DollarSubjects::must_be_named).may_publish(message.subject);
}

}  // namespace rubus::mqtt_state
