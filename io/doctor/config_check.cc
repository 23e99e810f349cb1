#include "io/doctor/config_check.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <optional>
#include <utility>

#include "engine/accounts/account.h"
#include "engine/auth/nkey.h"
#include "engine/jetstream/host/state/stream_entries.h"
#include "engine/meta/shared_log.h"
#include "engine/text/go_text.h"
#include "io/config/command_line.h"
#include "io/config/config_start_checks.h"
#include "io/config/language/config_world.h"
#include "io/disk/data_directory.h"
#include "io/disk/stored_logs.h"

namespace rubus::io {

namespace {

bool has_named_accounts(const Options& options) {
  return std::ranges::any_of(options.accounts, [&options](const AccountOptions& each) {
    return each.name != global_account_name && each.name != options.system_account;
  });
}

bool is_served(const Options& options, const std::string& account) {
  if (options.authorization.operators.is_enabled()) {
    return decode_nkey(NkeyKind::account, account).has_value();  // its JWT decides
  }
  const auto found = std::ranges::find(options.accounts, account, &AccountOptions::name);
  return (found != options.accounts.end() && found->jetstream.has_value()) ||
         (account == global_account_name && !has_named_accounts(options));
}

// A stream's checkpoint begins with its identity, and so does its log. Empty: the store is open.
std::string read_identities(const std::string& folder, std::map<LogId, StreamIdentity>& streams) {
  StoreSettings settings;
  settings.passes_over_damage = true;
  settings.eager_index_bytes = 0;
  StoredLogs logs(folder, settings);
  const auto note = [&streams](LogId log, std::string_view bytes) {
    if (log != log_of(catalogue_group) && !streams.contains(log)) {
      if (std::optional<StreamIdentity> identity = read_stream_identity(bytes)) {
        streams.emplace(log, *std::move(identity));
      }
    }
  };
  logs.open([&note](const StoreEvent& event) {
    if (const auto* const found = std::get_if<LogFound>(&event)) {
      for (const CheckpointPart& part : found->parts) {
        note(found->log, part.key == 0 ? std::string_view(part.bytes) : std::string_view());
      }
    } else if (const auto* const more = std::get_if<EntriesFound>(&event)) {
      for (const StoredEntry& entry : more->entries) {
        note(more->log, entry.bytes.view());
      }
    }
  });
  return logs.is_open() ? "" : "the store cannot be read; see 'rubus inspect'";
}

Finding check_streams(const ServerConfig& config) {
  DataDirectory data;
  if (const auto trouble = data.open_to_read(config.store_dir);
      trouble && trouble->kind != DataTroubleKind::in_use) {
    const std::optional<DataTrouble> fatal =
        data.shards() == 0 ? DataDirectory::check_unused(config.store_dir + "/jetstream") : trouble;
    // The server may run as another user.
    return fatal && fatal->kind != DataTroubleKind::not_writable
               ? Finding{FindingLevel::wrong, "streams", fatal->text}
               : Finding{FindingLevel::note, "streams", trouble->text};
  }
  std::map<LogId, StreamIdentity> streams;
  if (std::string trouble = read_identities(data.shard_folder(0), streams); !trouble.empty()) {
    return {FindingLevel::wrong, "streams", std::move(trouble)};
  }
  std::vector<std::string> unreachable;
  for (const auto& [log, stream] : streams) {
    if (!is_served(config.engine, stream.account)) {
      unreachable.push_back(visible_text(stream.account + " > " + stream.config.name));
    }
  }
  return judge_unreachable_streams(unreachable);
}

void check_ports(const ServerConfig& config, std::vector<Finding>& findings) {
  std::vector<std::pair<std::string, ListenAddress>> seen;
  const auto add = [&](const std::string& name, const std::optional<ListenAddress>& address) {
    if (!address.has_value() || address->port <= 0) {
      return;
    }
    const auto is_wildcard = [](const std::string& host) {
      return host.empty() || host == "0.0.0.0" || host == "::";
    };
    for (const auto& [other, at] : seen) {
      if (other != name && at.port == address->port &&
          (at.host == address->host || is_wildcard(at.host) || is_wildcard(address->host))) {
        findings.push_back({FindingLevel::wrong, "ports",
                            std::string(other).append(" and ").append(name) + " both use port " +
                                std::to_string(at.port)});
      }
    }
    seen.emplace_back(name, *address);
  };
  add("clients", config.client);
  add("http", config.monitor.http);
  add("https", config.monitor.https);
  add("prometheus", config.metrics);
  add("cluster", config.cluster_listen);
  add("leafnodes", config.leaf_listen);
  add("websocket", config.websocket.address);
  // These may share a port on different interfaces.
  for (std::size_t index = 0; index < config.mqtt_listener_count(); ++index) {
    add("mqtt", config.mqtt_at(index).address);
  }
}

// Only a note, because a service manager or a volume may supply the directory.
void check_output_files(const ServerConfig& config, std::vector<Finding>& findings) {
  for (const std::string& file : {config.log.file, config.pid_file}) {
    const std::filesystem::path folder = std::filesystem::path(file).parent_path();
    if (std::error_code error; !folder.empty() && !std::filesystem::is_directory(folder, error)) {
      findings.push_back({FindingLevel::note, "directory",
                          "the server needs the missing directory of " + visible_text(file)});
    }
  }
}

}  // namespace

Finding judge_unreachable_streams(const std::vector<std::string>& streams) {
  if (streams.empty()) {
    return {FindingLevel::well, "streams", "all belong to accounts with JetStream"};
  }
  std::string text;
  for (const std::string& stream : streams) {
    text.append(text.empty() ? "" : ", ").append(stream);
  }
  return {FindingLevel::wrong, "streams",
          "kept, but in an account without JetStream: " + text +
              "; move them with 'rubus stream copy NAME --from-store DIR', or restore the previous "
              "accounts"};
}

FindingLevel extension_level(bool has_jetstream, const std::string& domain) {
  return has_jetstream && !domain.empty() ? FindingLevel::note : FindingLevel::wrong;
}

std::vector<Finding> check_config(const std::string& file) {
  const ConfigOutcome outcome = configure({{"c", file}}, world_config_source());
  std::vector<Finding> findings;
  findings.reserve(outcome.errors.size());
  for (const std::string& error : outcome.errors) {
    findings.push_back({FindingLevel::wrong, "file", error});
  }
  if (!findings.empty()) {
    return findings;
  }
  const ServerConfig& config = outcome.config;
  const JetstreamOptions& jetstream = config.engine.jetstream;
  const std::optional<StartRefusal> refusal = start_refusal(config);
  findings.push_back(refusal ? Finding{FindingLevel::wrong, "file", refusal->text}
                             : Finding{FindingLevel::well, "file", "valid"});
  check_ports(config, findings);
  check_output_files(config, findings);
  if (std::optional<std::string> warning = extension_warning(config.engine)) {
    findings.push_back(
        {extension_level(jetstream.enabled, jetstream.domain), "leaf nodes", *std::move(warning)});
  }
  for (const ConfigWarning& warning : config.warnings) {
    findings.push_back({FindingLevel::note, "warning", visible_text(warning.text)});
  }
  if (jetstream.enabled) {
    if (std::optional<std::string> error = reservation_error(config.engine, jetstream)) {
      findings.push_back({FindingLevel::wrong, "account limits", *std::move(error)});
    }
    findings.push_back(config.store_dir.empty()
                           ? Finding{FindingLevel::note, "streams", "the file names no store_dir"}
                           : check_streams(config));
  }
  return findings;
}

}  // namespace rubus::io
