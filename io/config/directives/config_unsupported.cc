// Trusted proxies and OCSP: checked, but not supported.
#include "engine/auth/nkey.h"
#include "io/config/directives/config_reading.h"
#include "io/config/language/config_text.h"

namespace rubus::io {

// ---- proxies ------------------------------------------------------------------------------------

namespace {

bool is_public_nkey(const std::string& key) {
  for (const NkeyKind kind : {NkeyKind::user, NkeyKind::server, NkeyKind::account, NkeyKind::curve,
                              NkeyKind::operator_key}) {
    if (decode_nkey(kind, key)) {
      return true;
    }
  }
  return false;
}

void check_trusted_proxies(Checked& block, const Field& field) {
  static constexpr Directive<Checked> table[] = {
      {"key public_key",
       [](Checked&, const Field& key_field) {
         const std::optional<std::string> key = key_field.text();
         if (key && !is_public_nkey(*key)) {
           key_field.error("invalid proxy key " + go_quote(*key));
         }
       }},
  };
  if (field.value.kind != ConfigKind::array) {
    return field.error("expected proxies' trusted field to be an array, got " +
                       std::string(go_type_name(field.value.kind)));
  }
  for (const ConfigValue& item : field.value.items) {
    ++block.remotes;
    if (item.kind != ConfigKind::map) {
      field.report.error(item.place, "expected proxies' trusted entry to be a map/struct, got " +
                                         std::string(go_type_name(item.kind)));
      continue;
    }
    read_map(table, block, item, field.report, field.source);
  }
}

}  // namespace

void read_proxies(ConfigReading&, const Field& field) {
  static constexpr Directive<Checked> table[] = {{"trusted", check_trusted_proxies}};
  if (!expect_map(field, "expected proxies to be a map/struct")) {
    return;
  }
  Checked block;
  read_map(table, block, field.value, field.report, field.source);
  if (block.remotes > 0) {
    field.refuse();
  }
}

// ---- OCSP ---------------------------------------------------------------------------------------

void read_ocsp(ConfigReading&, const Field& field) {
  if (field.value.kind == ConfigKind::boolean) {
    if (field.value.boolean) {
      field.refuse();
    }
    return;
  }
  if (field.value.kind != ConfigKind::map) {
    return field.error("error parsing ocsp config: unsupported type " +
                       std::string(go_type_name(field.value.kind)));
  }
  bool never = false;
  for (const ConfigEntry& entry : field.value.entries) {
    if (entry.key == "mode") {
      const Field mode_field{entry.key, entry.value, field.report, field.source};
      const std::optional<std::string> mode = mode_field.text();
      const std::string word = mode ? lower_case(*mode) : "auto";
      never = word == "never";
      if (!has_name("always must never auto", word)) {
        mode_field.error("error parsing ocsp config: unsupported ocsp mode string");
      }
    } else if (entry.key != "urls" && entry.key != "url") {
      field.report.error(entry.value.place, "error parsing ocsp config: unsupported field string");
    }
  }
  if (!never) {
    field.refuse();
  }
}

void read_ocsp_cache(ConfigReading&, const Field& field) {
  if (field.value.kind != ConfigKind::boolean && field.value.kind != ConfigKind::map) {
    return field.error("error parsing tags: unsupported type " +
                       std::string(go_type_name(field.value.kind)));
  }
  field.remark("has no effect without ocsp");
}

}  // namespace rubus::io
