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

void PublisherCheck::index_users() {
  const auto is_own = [this](std::string_view account) {
    return account_ == (account.empty() ? "$G" : account);
  };
  users_.clear();
  for (const User& user : options_->authorization.users) {
    if (is_own(user.account)) {
      users_.emplace(hash_of(user.name), &user);
    }
  }
  file_users_.clear();
  for (std::size_t at = 0; at <= options_->more_mqtt_listeners.size(); ++at) {
    const MosquittoAccess& access = options_->mqtt_listener_at(at).mosquitto;
    for (const PasswordEntry& entry : access.passwords) {
      if (is_own(access.account)) {
        file_users_[hash_of(entry.user)].push_back({&access, entry.user});
      }
    }
  }
}

bool PublisherCheck::is_denied(const std::shared_ptr<const Options>& options,
                               const mqtt::StateMessage& message) {
  std::string_view line = publisher_line(message.headers);
  if (line.empty()) {
    return false;
  }
  if (options_ != options) {
    options_ = options;
    index_users();
  }
  line.remove_prefix(publisher_line_start.size());
  const std::uint64_t mark = parse_unsigned(line.substr(0, line.find('\r'))).value_or(0);
  const auto may_write = [&](const FileUser& user) {
    return TopicAcl(*user.access, {user.name, std::nullopt, true}).may_write(message.subject);
  };
  if (const auto listed = file_users_.find(mark);
      listed != file_users_.end() && std::ranges::any_of(listed->second, may_write)) {
    return false;
  }
  const auto found = users_.find(mark);
  if (found == users_.end()) {
    return true;
  }
  const std::optional<Permissions>& permissions = found->second->permissions;
  return permissions.has_value() &&
         !PermissionSet(*permissions, DollarSubjects::must_be_named).may_publish(message.subject);
}

}  // namespace rubus::mqtt_state
