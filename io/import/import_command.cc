#include "io/import/import_command.h"

#include <algorithm>
#include <set>
#include <utility>

#include "engine/text/go_text.h"
#include "io/client/client_command.h"
#include "io/import/import_error.h"
#include "io/import/peer_exchange.h"
#include "io/import/source_files.h"
#include "io/import/stream_upload.h"
#include "io/process/clock_source.h"

namespace rubus::io {

namespace {

struct ImportOptions {
  std::string directory;
  std::string account;
  std::uint64_t peers = 0;  // 0: no exchange
  std::string name;
  Duration wait = seconds(60);
  std::set<std::string> skipped;  // "STREAM" or "STREAM/CONSUMER"
  ConfigOverrides overrides;
};

void report_stream(const std::string& stream, const std::string& text) {
  print(visible_text(stream + ": " + text) + "\n");
}

void warn_of_larger_replicas(const StreamPlan& plan) {
  for (const auto& [peer, messages] : plan.larger_replicas) {
    remark("import", visible_text("warning: " + plan.stream.asset.name + ": " + peer + " has " +
                                  std::to_string(messages) + " messages, but the chosen replica " +
                                  std::to_string(plan.stream.state.messages) +
                                  "; keep that store unless they were deleted or consumed"));
  }
}

SourceStream::Progress progress_printer(const std::string& activity) {
  return [activity, printed = now_monotonic()](std::uint64_t done, std::uint64_t total) mutable {
    if (now_monotonic() - printed >= seconds(2)) {
      printed = now_monotonic();
      remark("import", visible_text(activity) + ": " +
                           std::to_string(done * 100 / std::max(done, total)) + "%");
    }
  };
}

class Importer {
 public:
  Importer(const ImportOptions& options, const ServerLogin& login)
      : options_(options),
        client_(login, options.wait),
        directories_(find_source_streams(options.directory, options.account)) {}

  // Returns the number of streams that failed.
  std::size_t run() {
    std::vector<StreamPlan> plans = choose_replicas(inventories());
    if (plans.empty() && !exchange_.has_value()) {
      throw ImportError("no nats-server streams found in " + options_.directory);
    }
    // This importer's streams come first; the others may be waiting for them.
    std::stable_partition(plans.begin(), plans.end(),
                          [this](const StreamPlan& plan) { return plan.peer == options_.name; });
    std::size_t failures = 0;
    for (StreamPlan& plan : plans) {
      const std::string& name = plan.stream.asset.name;
      if (options_.skipped.contains(name)) {
        report_stream(name, "skipped");
      } else if (name.starts_with("$MQTT_")) {
        report_stream(name, "skipped: MQTT sessions and retained messages do not carry over");
      } else if (plan.peer == options_.name) {
        warn_of_larger_replicas(plan);
        failures += try_import(plan.stream) ? 0U : 1U;
      } else if (failures == 0) {
        wait_for_peer(plan);
      }
    }
    if (failures == 0) {
      print("Import complete. File streams found: " + std::to_string(plans.size()) +
            ". Memory streams and memory consumers are not in a store.\n");
    }
    return failures;
  }

 private:
  const SourceStream& source(const std::string& stream) {
    const auto [found, is_new] = sources_.try_emplace(
        stream, directories_.at(0).parent_path() / stream, progress_printer("reading " + stream));
    if (is_new) {
      for (const std::string& warning : found->second.warnings()) {
        remark("import", "warning: " + visible_text(warning));
      }
    }
    return found->second;
  }

  Inventory own_inventory() {
    Inventory inventory;
    for (const std::filesystem::path& directory : directories_) {
      if (directory.filename() != import_stream_name) {
        inventory.push_back(source(directory.filename().string()).replica());
      }
    }
    return inventory;
  }

  std::map<std::string, Inventory> inventories() {
    if (options_.peers == 0) {
      return {{options_.name, own_inventory()}};
    }
    const std::uint64_t replicas = options_.overrides.replicas;
    exchange_.emplace(client_, options_.peers,
                      replicas != 0 ? replicas : std::min<std::uint64_t>(options_.peers, 3));
    const std::string store = fingerprint(directories_);
    const std::optional<std::string> announced = exchange_->announced_store(options_.name);
    if (!announced.has_value()) {
      exchange_->announce(options_.name, store, own_inventory());
    } else if (*announced != store) {
      throw ImportError(
          options_.directory + " is not the store that " + options_.name +
          " announced earlier, or has changed. To start again, delete the imported streams and " +
          import_stream_name);
    }
    return exchange_->inventories();
  }

  bool try_import(StreamReplica& stream) {
    const std::string& name = stream.asset.name;
    try {
      const bool is_recorded = exchange_.has_value() && exchange_->is_imported(name);
      const bool is_new = !is_recorded && import_stream(stream);
      if (exchange_.has_value() && !is_recorded) {
        exchange_->mark_imported(name);
      }
      report_stream(name, !is_new ? "already imported"
                                  : "imported: messages=" + std::to_string(stream.state.messages) +
                                        " last_seq=" + std::to_string(stream.state.last_sequence) +
                                        " consumers=" + std::to_string(stream.consumers.size()));
      return true;
    } catch (const TransientImportError&) {
      throw;  // the next stream would wait just as long
    } catch (const ImportError& error) {
      remark("import", visible_text(name + ": " + error.what()));
      return false;
    }
  }

  // False if the target had it already.
  bool import_stream(StreamReplica& stream) {
    const std::string& name = stream.asset.name;
    std::erase_if(stream.consumers, [&](const ConsumerReplica& consumer) {
      return options_.skipped.contains(name + "/" + consumer.saved.asset.name);
    });
    stream.state.consumers = stream.consumers.size();
    std::string damage = is_asset_name(name) ? stream.damage : "invalid stream name";
    for (const ConsumerReplica& consumer : stream.consumers) {
      damage = damage.empty() ? consumer.damage : damage;
    }
    if (!damage.empty()) {
      throw ImportError(damage);
    }
    bool has_uploaded = false;
    client_.retry([&] {
      if (is_on_target(client_, stream.asset)) {
        require_consumers(client_, stream);
      } else {
        has_uploaded = true;
        upload_stream(client_, stream, source(name), options_.overrides,
                      progress_printer("importing " + name));
      }
    });
    return has_uploaded;
  }

  void wait_for_peer(const StreamPlan& plan) {
    const std::string& name = plan.stream.asset.name;
    client_.retry([&] {
      if (!exchange_->is_imported(name)) {
        throw TransientImportError(plan.peer + " has not imported " + name + " yet");
      }
    });
    report_stream(name, "imported by " + plan.peer);
  }

  const ImportOptions& options_;
  ImportClient client_;
  const std::vector<std::filesystem::path> directories_;
  std::map<std::string, SourceStream> sources_;
  std::optional<PeerExchange> exchange_;
};

ClientCommand import_syntax(ImportOptions& options) {
  const FlagTaker skip = [&options](const std::string& name) {
    options.skipped.insert(name);
    return std::nullopt;
  };
  return {"import",
          "DIR",
          "Copy the streams and consumers in the store_dir of a stopped nats-server to a running\n"
          "Rubus. DIR is only read. Run the command again to resume with the unfinished streams.\n"
          "For a cluster, run one importer per store, each with --peers and its own --name.\n",
          {{"", "--account", "NAME", "Account in DIR, if several have streams",
            text_into(options.account)},
           {"", "--peers", "N", "Number of importers that compare their replicas",
            number_into(options.peers, 1, 255)},
           {"", "--name", "NAME", "This importer's name among its peers", text_into(options.name)},
           {"", "--wait", "DURATION", "How long to wait for the server or a peer (default: 1m)",
            duration_into(options.wait)},
           {"", "--replicas", "N", "Change the replica count of all streams",
            number_into(options.overrides.replicas, 1, 5)},
           {"", "--no-placement", "", "Remove placement constraints",
            truth_into(options.overrides.drops_placement)},
           {"", "--skip", "NAME", "Leave out STREAM or STREAM/CONSUMER; repeatable", skip}},
          1,
          1};
}

}  // namespace

int run_import(const std::vector<std::string>& arguments) {
  ImportOptions options;
  ServerLogin login;
  const ClientCommand command = import_syntax(options);
  const CommandStart start = start_command(command, arguments, login);
  if (start.exit_code.has_value()) {
    return *start.exit_code;
  }
  if (options.peers != 0 ? !is_asset_name(options.name) : !options.name.empty()) {
    return refuse_arguments(
        command, "--peers and --name go together, and the name has no dots, spaces or wildcards");
  }
  options.directory = start.words.front();
  try {
    const std::size_t failures = Importer(options, login).run();
    return failures == 0 ? exit_done
                         : complain("import",
                                    "streams not imported: " + std::to_string(failures) +
                                        "; fix the cause or use --skip, and run the command again",
                                    exit_failed);
  } catch (const std::runtime_error& error) {
    return complain("import", visible_text(error.what()), exit_failed);
  }
}

}  // namespace rubus::io
