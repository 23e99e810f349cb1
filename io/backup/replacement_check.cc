#include "io/backup/replacement_check.h"

#include <string>

#include "engine/base/text_number.h"
#include "engine/jetstream/backup/backup_errors.h"
#include "io/backup/archive_check.h"
#include "io/backup/backup_error.h"
#include "io/client/client_command.h"
#include "io/client/json_view.h"

namespace rubus::io {

namespace {

// Why the server would not restore `stream` in place of `existing`; empty if it knows no reason.
std::string ask_for_refusal(BackupClient& client, const boost::json::object& stream,
                            const boost::json::object& existing, const RestoreSettings& settings) {
  const boost::json::object config = restored_config(stream, settings);
  const boost::json::object state{
      {"bytes", number_of(object_of(stream, "state"), "bytes")},
      {"rubus_replaced_bytes", number_of(object_of(existing, "state"), "bytes")}};
  try {
    client.request("STREAM.RESTORE." + std::string(string_of(config, "name")),
                   serialize(boost::json::object{{"config", config}, {"state", state}}),
                   api_errors::restore_name_in_use.error_code);
  } catch (const TransientBackupError&) {
    throw;
  } catch (const BackupError& error) {
    return error.what();
  }
  return {};
}

}  // namespace

void check_replacement(BackupClient& client, const std::filesystem::path& folder,
                       const SavedStream& stream, const RestoreSettings& settings) {
  const std::size_t payload = verify_saved_stream(folder, stream, true).largest_payload;
  if (client.is_rubus() && payload > client.connection().server().max_payload) {
    throw BackupError("the existing stream is unchanged, because an archived message of " +
                      number_text(payload) + " bytes exceeds max_payload");
  }
  const boost::json::object saved = read_saved_metadata(folder);
  client.retry([&](int /*attempt*/) {
    client.check_restore_permissions(stream.name);
    if (!client.is_rubus()) {
      remark("restore",
             visible_text(stream.name) + ": this server's limits cannot be checked first");
      return;
    }
    const boost::json::object existing = client.request("STREAM.INFO." + stream.name, {}).value;
    const std::string refusal = ask_for_refusal(client, saved, existing, settings);
    if (!refusal.empty() && !ask_for_refusal(client, existing, existing, {}).empty()) {
      throw BackupError(
          "the existing stream is unchanged, because the server would refuse both "
          "the archive and that stream: " +
          refusal + "; raise the limit, or delete the stream first");
    }
  });
}

}  // namespace rubus::io
