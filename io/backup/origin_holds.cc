#include "io/backup/origin_holds.h"

#include "engine/stream/api_error.h"
#include "engine/text/go_text.h"
#include "io/backup/backup_checksum.h"
#include "io/backup/backup_error.h"
#include "io/client/client_command.h"
#include "io/client/json_view.h"

namespace rubus::io {

namespace {

// One for each copy, so that a restore does not release the hold of another.
std::string hold_consumer_of(const std::string& copy) {
  BackupChecksum checksum;
  checksum.add(copy);
  return "rubus-restore-" + (copy.size() <= 200 ? copy : checksum.text());
}

}  // namespace

void OriginHolds::add(const std::string& origin, const std::string& copy) {
  StreamAnswer info;
  try {
    client_.retry([&](int /*attempt*/) {
      info = client_.request("STREAM.INFO." + origin, {}, api_errors::stream_not_found.error_code);
    });
  } catch (const BackupError& error) {
    remark("restore",
           visible_text(origin + ": if it has interest retention, it may drop messages that " +
                        copy + " lacks: " + error.what()));
  }
  if (string_of(object_of(info.value, "config"), "retention") != "interest") {
    return;
  }
  const std::string hold_consumer = hold_consumer_of(copy);
  const boost::json::object config{{"durable_name", hold_consumer}, {"ack_policy", "explicit"}};
  const std::string body =
      serialize(boost::json::object{{"stream_name", origin}, {"config", config}});
  try {
    client_.retry([&](int /*attempt*/) {
      client_.request("CONSUMER.CREATE." + origin + "." + hold_consumer, body);
    });
    adopt(origin, copy);
  } catch (const BackupError& error) {
    if (number_of(object_of(info.value, "state"), "messages") > 0) {
      throw BackupError(
          "the existing stream is unchanged, because no consumer can hold the messages of its "
          "origin " +
          origin + ": " + error.what());
    }
  }
}

void OriginHolds::require_connected(const std::string& origin, const std::string& copy) {
  const StreamAnswer info = client_.request("STREAM.INFO." + copy, {});
  const auto check = [&](const boost::json::object& link) {
    const boost::json::value* const active = link.if_contains("active");
    if (string_of(link, "name") == origin && !link.contains("external") &&
        (active == nullptr || *active == -1)) {
      throw TransientBackupError(copy + " has not connected to " + origin + " yet");
    }
  };
  check(object_of(info.value, "mirror"));
  each_object(info.value, "sources", check);
}

void OriginHolds::release(const std::string& origin, const std::string& copy) {
  const std::string hold_consumer = hold_consumer_of(copy);
  try {
    client_.retry([&](int /*attempt*/) {
      if (client_
              .request("CONSUMER.INFO." + origin + "." + hold_consumer, {},
                       api_errors::consumer_not_found.error_code)
              .error != 0) {
        return;
      }
      require_connected(origin, copy);
      client_.request("CONSUMER.DELETE." + origin + "." + hold_consumer, {},
                      api_errors::consumer_not_found.error_code);
    });
  } catch (const BackupError& error) {
    remark("restore", visible_text(origin + ": the consumer " + hold_consumer +
                                   " may keep all its messages; delete that once the copy works: " +
                                   error.what()));
  }
}

void OriginHolds::release_all() {
  for (const auto& [origin, copy] : holds_) {
    release(origin, copy);
  }
  holds_.clear();
}

}  // namespace rubus::io
