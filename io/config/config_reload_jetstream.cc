#include "io/config/config_reload_jetstream.h"

#include <tuple>

#include "io/config/config_reload_peers.h"
#include "io/config/language/config_text.h"

namespace rubus::io {

namespace {

auto all_of(const JetstreamLimits& l) {
  return std::tie(l.max_ack_pending, l.max_request_batch, l.max_duplicate_window,
                  l.default_max_consumers, l.max_batch_inflight_per_stream,
                  l.max_batch_inflight_total, l.max_batch_size, l.max_batch_timeout,
                  l.max_ha_assets);
}

bool is_dynamic(std::int64_t bytes) { return bytes < 0; }

}  // namespace

std::optional<std::string> jetstream_reload_refusal(const ServerConfig& old,
                                                    const ServerConfig& fresh) {
  const JetstreamOptions& was = old.engine.jetstream;
  const JetstreamOptions& now = fresh.engine.jetstream;
  const std::string refused = "config reload not supported for ";
  const auto changed = [&refused](const char* what, const auto& before, const auto& after) {
    return refused + what + ": old=" + shown(before) + ", new=" + shown(after);
  };
  if (was.enabled != now.enabled) {
    return changed("JetStream", was.enabled, now.enabled);
  }
  if (!was.enabled) {
    return std::nullopt;
  }
  if (old.store_dir != fresh.store_dir) {
    return refused + "jetstream storage directory";
  }
  if (old.journal_mode != fresh.journal_mode) {
    return refused + "jetstream journal_mode";
  }
  if (was.domain != now.domain) {
    return changed("JetStreamDomain", was.domain, now.domain);
  }
  if (was.unique_tag != now.unique_tag) {
    return changed("JetStreamUniqueTag", was.unique_tag, now.unique_tag);
  }
  if (was.has_scoped_acks != now.has_scoped_acks) {
    return changed("js_ack_fc_v2", was.has_scoped_acks, now.has_scoped_acks);
  }
  if (was.strict != now.strict) {
    return changed("NoJetStreamStrict", !was.strict, !now.strict);
  }
  if (was.sync_always != now.sync_always) {
    return changed("SyncAlways", was.sync_always, now.sync_always);
  }
  if (was.sync_interval != now.sync_interval) {
    return changed("SyncInterval", was.sync_interval, now.sync_interval);
  }
  if (is_dynamic(was.max_memory_bytes) != is_dynamic(now.max_memory_bytes) ||
      is_dynamic(was.max_file_bytes) != is_dynamic(now.max_file_bytes)) {
    return refused + "jetstream dynamic max memory and store";
  }
  if (now.max_memory_bytes < was.max_memory_bytes || now.max_file_bytes < was.max_file_bytes) {
    return refused + "decreasing jetstream max memory and store";
  }
  return std::nullopt;
}

std::vector<std::string> jetstream_reload_lines(const ServerConfig& old,
                                                const ServerConfig& fresh) {
  const JetstreamOptions& was = old.engine.jetstream;
  const JetstreamOptions& now = fresh.engine.jetstream;
  std::vector<std::string> lines;
  if (was.max_memory_bytes != now.max_memory_bytes) {
    lines.push_back("Reloaded: JetStream max_mem_store = " + size_text(now.max_memory_bytes));
  }
  if (was.max_file_bytes != now.max_file_bytes) {
    lines.push_back("Reloaded: JetStream max_file_store = " + size_text(now.max_file_bytes));
  }
  if (was.writes_tar_backups != now.writes_tar_backups) {
    lines.push_back(std::string("Reloaded: JetStream backup_format = ") +
                    (now.writes_tar_backups ? "tar" : "natsarc"));
  }
  if (was.balances_leaders != now.balances_leaders) {
    lines.push_back(std::string("Reloaded: JetStream balance_leaders = ") +
                    (now.balances_leaders ? "true" : "false"));
  }
  if (was.policies != now.policies) {
    lines.emplace_back("Reloaded: JetStream policies, for streams created or updated from now on");
  }
  if (all_of(was.limits) != all_of(now.limits)) {
    lines.emplace_back("Reloaded: JetStream limits");
  }
  return lines;
}

}  // namespace rubus::io
