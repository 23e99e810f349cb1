#include "io/backup/replacement_check.h"

#include <algorithm>
#include <string>

#include "engine/base/text_number.h"
#include "engine/jetstream/backup/backup_errors.h"
#include "io/backup/archive_check.h"
#include "io/backup/backup_error.h"
#include "io/client/client_command.h"
#include "io/client/json_view.h"

namespace rubus::io {

namespace {

// What a stream takes of its account, over all replicas.
struct StreamClaim {
  explicit StreamClaim(const boost::json::object& stream)
      : config(object_of(stream, "config")),
        bytes(replicas * number_of(object_of(stream, "state"), "bytes")) {}

  boost::json::object config;
  std::uint64_t replicas = std::max<std::uint64_t>(number_of(config, "num_replicas"), 1);
  std::string field = string_of(config, "storage") == "memory" ? "memory" : "storage";
  std::uint64_t reserved = replicas * number_of(config, "max_bytes");
  std::uint64_t bytes;
};

bool fits_account(const StreamClaim& stream, const StreamClaim& existing,
                  const boost::json::object& account) {
  const bool has_tiers = account.contains("tiers");
  const boost::json::object& tier =
      has_tiers ? object_of(object_of(account, "tiers"), "R" + number_text(stream.replicas))
                : account;
  const bool shares_tier = !has_tiers || stream.replicas == existing.replicas;
  const std::uint64_t streams_max = number_of(object_of(tier, "limits"), "max_streams");
  if (streams_max > 0 && number_of(tier, "streams") + (shares_tier ? 0 : 1) > streams_max) {
    return false;
  }
  // A tier gives its limit and its reservations for one replica.
  const std::uint64_t scale = has_tiers ? stream.replicas : 1;
  const std::uint64_t limit = scale * number_of(object_of(tier, "limits"), "max_" + stream.field);
  const auto fits = [&](std::uint64_t used, std::uint64_t added, std::uint64_t freed) {
    return limit == 0 || added == 0 ||
           used + added <= limit + (shares_tier && stream.field == existing.field ? freed : 0);
  };
  return fits(number_of(tier, stream.field), stream.bytes, existing.bytes) &&
         fits(scale * number_of(tier, "reserved_" + stream.field), stream.reserved,
              existing.reserved);
}

// Why the server would not restore `stream` in place of `existing`; empty if no reason is known.
std::string predict_refusal(BackupClient& client, const StreamClaim& stream,
                            const StreamClaim& existing, const boost::json::object& account) {
  if (!fits_account(stream, existing, account)) {
    return "the account's limits are exceeded; raise them, or delete the stream first";
  }
  if (!client.is_rubus()) {
    return {};
  }
  const boost::json::object& config = stream.config;
  // Rubus checks the configuration before it finds that the name is in use.
  try {
    client.request("STREAM.RESTORE." + std::string(string_of(config, "name")),
                   serialize(boost::json::object{{"config", config}}),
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
                       const SavedStream& stream, std::uint64_t replicas) {
  const std::size_t payload = verify_saved_stream(folder, stream, true);
  if (client.is_rubus() && payload > client.connection().server().max_payload) {
    throw BackupError("the existing stream is unchanged, because an archived message of " +
                      number_text(payload) + " bytes exceeds max_payload");
  }
  boost::json::object saved = read_saved_metadata(folder);
  if (boost::json::object* const config = saved["config"].if_object();
      config != nullptr && replicas != 0) {
    set_replicas(*config, replicas);
  }
  client.retry([&](int /*attempt*/) {
    client.check_restore_permissions(stream.name);
    const boost::json::object account = client.account_info();
    if (!account.contains("limits")) {
      remark("restore",
             "the account's limits are not checked; allow the user to request $JS.API.INFO");
    }
    const StreamClaim existing(client.request("STREAM.INFO." + stream.name, {}).value);
    const std::string refusal = predict_refusal(client, StreamClaim(saved), existing, account);
    if (!refusal.empty() && !predict_refusal(client, existing, existing, account).empty()) {
      throw BackupError(
          "the existing stream is unchanged, because the server may refuse both "
          "the archive and that stream: " +
          refusal);
    }
  });
}

}  // namespace rubus::io
