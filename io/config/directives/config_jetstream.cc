// jetstream {}, of the server and of an account.
//
// Refused is what would leave data otherwise than asked for (encryption, placement by tag); what
// tunes the insides of the reference has no effect, and that is said.
#include <algorithm>

#include "io/config/directives/config_reading.h"
#include "io/config/language/config_text.h"

namespace rubus::io {

namespace {

struct JetStreamBlock {
  ServerConfig& config;
  bool enabled = true;
};

std::optional<std::int64_t> read_size(const Field& field, std::string_view name) {
  if (field.value.kind == ConfigKind::integer) {
    return field.value.integer;
  }
  if (field.value.kind != ConfigKind::text) {
    field.error(std::string(name) + " must be int64 or string");
    return std::nullopt;
  }
  const IntegerReading size = parse_storage_size(field.value.text);
  if (size.error) {
    field.error(std::string(name) + " " + *size.error);
    return std::nullopt;
  }
  return size.value;
}

// Negative, as configured by nobody: as much as the machine gives.
void read_room(const Field& field, std::string_view name, std::int64_t& target) {
  if (const std::optional<std::int64_t> size = read_size(field, name)) {
    target = std::max<std::int64_t>(*size, -1);
  }
}

void remark_tuning(const Field& field) {
  field.remark("has no effect: it tunes nats-server internals that Rubus does not have");
}

void check_named_size(JetStreamBlock&, const Field& field) {
  if (read_size(field, field.lower_key())) {
    remark_tuning(field);
  }
}

std::optional<std::int64_t> read_count(const Field& field) {
  if (field.value.kind != ConfigKind::integer) {
    field.error("Expected a parseable size for " + go_quote(field.key) + ", got " +
                go_print(field.value));
    return std::nullopt;
  }
  return field.value.integer;
}

void check_any_count(JetStreamBlock&, const Field& field) {
  if (read_count(field)) {
    remark_tuning(field);
  }
}

void check_absolute(JetStreamBlock&, const Field& field) {
  if (field.value.kind != ConfigKind::integer || field.value.integer < 0) {
    return field.error("Expected an absolute size for " + go_quote(field.key) + ", got " +
                       go_print(field.value));
  }
  remark_tuning(field);
}

void check_concurrency(JetStreamBlock&, const Field& field) {
  constexpr std::int64_t least = 4;
  constexpr std::int64_t most = 8192;
  if (field.value.kind != ConfigKind::integer || field.value.integer < least ||
      field.value.integer > most) {
    return field.error("Expected an absolute size for " + go_quote(field.key) +
                       " between 4 and 8192, got " + go_print(field.value));
  }
  remark_tuning(field);
}

void check_cipher(const Field& field) {
  const std::optional<std::string> name = field.text();
  if (name && !has_name("chacha chachapoly aes", lower_case(*name))) {
    return field.error("Unknown cipher type: " + go_quote(*name));
  }
  field.refuse();
}

// What cannot be honoured; an empty text asks for nothing.
void refuse_text(JetStreamBlock&, const Field& field) {
  if (!field.text().value_or("").empty()) {
    field.refuse();
  }
}

void refuse_extension(JetStreamBlock&, const Field& field) {
  if (!field.text().value_or("").empty()) {
    field.error(
        "directive \"extension_hint\" is known but not supported: Rubus does not extend a hub's "
        "JetStream over a leaf connection; remove it, and give each side its own domain");
  }
}

void read_sync(JetStreamBlock& block, const Field& field) {
  JetstreamOptions& options = block.config.engine.jetstream;
  options.sync_always =
      field.value.kind == ConfigKind::text && lower_case(field.value.text) == "always";
  if (!options.sync_always) {
    field.into(options.sync_interval, field.key);
  }
  field.remark("has no effect: Rubus always calls fsync before it acknowledges a message");
}

void read_journal_mode(JetStreamBlock& block, const Field& field) {
  const std::string name = field.value.kind == ConfigKind::text ? lower_case(field.value.text) : "";
  if (name == "auto") {
    block.config.journal_mode = JournalMode::automatic;
  } else if (name == "in_place") {
    block.config.journal_mode = JournalMode::in_place;
  } else if (name == "append_only") {
    block.config.journal_mode = JournalMode::append_only;
  } else {
    field.error("journal_mode must be auto, in_place or append_only, got " +
                go_quote(go_print(field.value)));
  }
}

void read_backup_format(JetStreamBlock& block, const Field& field) {
  const std::string name = field.value.kind == ConfigKind::text ? lower_case(field.value.text) : "";
  if (name != "natsarc" && name != "tar") {
    field.error("backup_format must be natsarc or tar, got " + go_quote(go_print(field.value)));
  }
  block.config.engine.jetstream.writes_tar_backups = name == "tar";
}

// ---- limits -------------------------------------------------------------------------------------

using L = JetstreamLimits;

void read_batch(L& limits, const Field& field) {
  static constexpr Directive<L> table[] = {
      {"max_inflight_per_stream",
       [](L& l, const Field& f) { f.into(l.max_batch_inflight_per_stream); }},
      {"max_inflight_total", [](L& l, const Field& f) { f.into(l.max_batch_inflight_total); }},
      {"max_msgs", [](L& l, const Field& f) { f.into(l.max_batch_size); }},
      {"timeout",
       [](L& l, const Field& f) {
         l.max_batch_timeout = f.text_duration("").value_or(l.max_batch_timeout);
       }},
  };
  if (expect_map(field, "Expected a map to define batch limits")) {
    read_map(table, limits, field.value, field.report, field.source);
  }
}

void read_window(L& limits, const Field& field) {
  const std::optional<std::string> written = field.text();
  if (!written) {
    return;
  }
  const DurationReading window = parse_duration(*written);
  if (window.error) {
    return field.report.error_without_place(*window.error);
  }
  limits.max_duplicate_window = window.value;
}

void read_limits(JetStreamBlock& block, const Field& field) {
  static constexpr Directive<L> table[] = {
      {"max_ack_pending", [](L& l, const Field& f) { f.into(l.max_ack_pending); }},
      {"max_ha_assets", [](L& l, const Field& f) { f.into(l.max_ha_assets); }},
      {"max_request_batch", [](L& l, const Field& f) { f.into(l.max_request_batch); }},
      {"default_max_consumers", [](L& l, const Field& f) { f.into(l.default_max_consumers); }},
      {"duplicate_window", read_window},
      {"batch", read_batch},
  };
  if (expect_map(field, "Expected a map to define JetStreamLimits")) {
    read_map(table, block.config.engine.jetstream.limits, field.value, field.report, field.source);
  }
}

void check_tpm(JetStreamBlock&, const Field& field) {
  static constexpr Directive<Checked> table[] = {
      {"keys_file", check_text},
      {"encryption_password", check_text},
      {"srk_password", check_text},
      {"pcr", check_integer},
      {"cipher", [](Checked&, const Field& cipher) { check_cipher(cipher); }},
  };
  Checked checked;
  if (expect_map(field, "Expected a map to define JetStreamLimits")) {
    read_map(table, checked, field.value, field.report, field.source);
    field.refuse();
  }
}

constexpr Directive<JetStreamBlock> jetstream_table[] = {
    {"enabled enable",
     [](JetStreamBlock& block, const Field& field) { field.into(block.enabled); }},
    {"strict",
     [](JetStreamBlock& block, const Field& field) {
       if (field.value.kind != ConfigKind::boolean) {
         return field.error("Expected 'true' or 'false' for bool value, got '" +
                            go_print(field.value) + "'");
       }
       block.config.engine.jetstream.strict = field.value.boolean;
     }},
    {"store_dir store storedir",
     [](JetStreamBlock& block, const Field& field) { read_store_dir(block.config, field); }},
    {"sync_interval sync", read_sync},
    {"journal_mode", read_journal_mode},
    {"backup_format", read_backup_format},
    {"balance_leaders",
     [](JetStreamBlock& block, const Field& field) {
       field.into(block.config.engine.jetstream.balances_leaders);
     }},
    {"policies",
     [](JetStreamBlock& block, const Field& field) {
       block.config.engine.jetstream.policies = read_stream_policies(field);
     }},
    {"max_memory_store max_mem_store max_mem",
     [](JetStreamBlock& block, const Field& field) {
       read_room(field, "max_mem_store", block.config.engine.jetstream.max_memory_bytes);
     }},
    {"max_file_store max_file",
     [](JetStreamBlock& block, const Field& field) {
       read_room(field, "max_file_store", block.config.engine.jetstream.max_file_bytes);
     }},
    {"domain", [](JetStreamBlock& block,
                  const Field& field) { field.into(block.config.engine.jetstream.domain); }},
    {"key ek encryption_key", refuse_text},
    {"prev_key prev_ek prev_encryption_key", refuse_text},
    {"cipher", [](JetStreamBlock&, const Field& field) { check_cipher(field); }},
    {"extension_hint", refuse_extension},
    {"limits", read_limits},
    {"tpm", check_tpm},
    {"unique_tag",
     [](JetStreamBlock& block, const Field& field) {
       field.into(block.config.engine.jetstream.unique_tag);
     }},
    {"max_outstanding_catchup", check_named_size},
    {"max_buffered_size", check_named_size},
    {"max_buffered_msgs", check_any_count},
    {"request_queue_limit", check_any_count},
    {"info_queue_limit", check_any_count},
    {"meta_compact", check_absolute},
    {"meta_compact_size", check_named_size},
    {"meta_compact_sync",
     [](JetStreamBlock&, const Field& field) {
       if (field.boolean()) {
         remark_tuning(field);
       }
     }},
    {"max_concurrent_io", check_concurrency},
};

// "enabled", "disabled": true, false; otherwise nothing, with a complaint.
std::optional<bool> enabling_word(const Field& field) {
  const std::string word = lower_case(field.value.text);
  if (has_name("enabled enable", word)) {
    return true;
  }
  if (has_name("disabled disable", word)) {
    return false;
  }
  field.error("Expected 'enabled' or 'disabled' for string value, got '" + field.value.text + "'");
  return std::nullopt;
}

// ---- the block of an account --------------------------------------------------------------------

using A = AccountJetstream;

void read_into(const Field& field, std::int64_t& target) {
  target = read_count(field).value_or(target);
}

constexpr Directive<A> account_jetstream_table[] = {
    {"max_memory max_mem mem memory",
     [](A& account, const Field& field) { read_into(field, account.max_memory); }},
    {"max_file max_store max_disk store disk",
     [](A& account, const Field& field) { read_into(field, account.max_file); }},
    {"max_streams streams",
     [](A& account, const Field& field) { read_into(field, account.max_streams); }},
    {"max_consumers consumers",
     [](A& account, const Field& field) { read_into(field, account.max_consumers); }},
    {"max_bytes_required max_stream_bytes max_bytes",
     [](A& account, const Field& field) {
       if (field.value.kind != ConfigKind::boolean) {
         return field.error("Expected a parseable bool for " + go_quote(field.key) + ", got " +
                            go_print(field.value));
       }
       account.max_bytes_required = field.value.boolean;
     }},
    {"memory_max_stream_bytes mem_max_stream_bytes",
     [](A& account, const Field& field) { read_into(field, account.memory_max_stream_bytes); }},
    {"disk_max_stream_bytes store_max_stream_bytes",
     [](A& account, const Field& field) { read_into(field, account.disk_max_stream_bytes); }},
    {"max_ack_pending",
     [](A& account, const Field& field) { read_into(field, account.max_ack_pending); }},
    {"cluster_traffic",
     [](A&, const Field& field) {
       if (field.value.kind != ConfigKind::text) {
         return field.error("Expected either 'system' or 'owner' string value for " +
                            go_quote(field.key) + ", got " + go_print(field.value));
       }
       if (!field.value.text.empty() && !has_name("system owner", field.value.text)) {
         return field.error("Expected 'system' or 'owner' string value for " + go_quote(field.key) +
                            ", got " + go_print(field.value));
       }
       field.remark("has no effect: replication uses its own connection, outside any account");
     }},
};

}  // namespace

void read_store_dir(ServerConfig& config, const Field& field) {
  if (!config.store_dir.empty()) {  // also by a flag
    return field.error("Duplicate 'store_dir' configuration");
  }
  field.into(config.store_dir);
}

void read_memory_budget(ConfigReading& reading, const Field& field) {
  constexpr std::int64_t least = std::int64_t{16} << 20U;
  const std::optional<std::int64_t> bytes = read_size(field, "memory_budget");
  if (bytes.has_value() && *bytes < least) {
    field.error("memory_budget must be at least 16MB");
  } else if (bytes.has_value()) {
    reading.config.engine.memory_budget = static_cast<std::uint64_t>(*bytes);
  }
}

void read_jetstream(ConfigReading& reading, const Field& field) {
  bool& enabled = reading.config.engine.jetstream.enabled;
  if (field.value.kind == ConfigKind::boolean) {
    enabled = field.value.boolean;
  } else if (field.value.kind == ConfigKind::text) {
    enabled = enabling_word(field).value_or(false);
  } else if (expect_map(field, "Expected map, bool or string to define JetStream")) {
    JetStreamBlock block{reading.config};
    // The same word twice in one block is no duplicate: the parser kept the last.
    read_map(jetstream_table, block, field.value, field.report, field.source);
    enabled = block.enabled;
  }
}

std::optional<AccountJetstream> read_account_jetstream(const Field& field) {
  if (field.value.kind == ConfigKind::boolean) {
    return field.value.boolean ? std::optional(AccountJetstream{}) : std::nullopt;
  }
  if (field.value.kind == ConfigKind::text) {
    return enabling_word(field).value_or(false) ? std::optional(AccountJetstream{}) : std::nullopt;
  }
  if (!expect_map(field, "Expected map, bool or string to define JetStream")) {
    return std::nullopt;
  }
  AccountJetstream account;
  read_map(account_jetstream_table, account, field.value, field.report, field.source);
  return account;
}

}  // namespace rubus::io
