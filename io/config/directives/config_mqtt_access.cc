#include "io/config/directives/config_mqtt_access.h"

#include <algorithm>

#include "io/config/mosquitto/access_files.h"
#include "io/config/mosquitto/text_lines.h"

namespace rubus::io {

namespace {

// An empty path cancels the file that the listener would inherit.
template <bool MosquittoAccess::*is_set, auto parse>
void read_access_file(ListenerReading& block, const Field& field) {
  MosquittoAccess& access = block.options.mosquitto;
  const std::string path = field.text().value_or("");
  access.is_enabled = true;
  access.*is_set = !path.empty();
  FileReading file;
  if (!path.empty()) {
    file = field.source.read_file ? field.source.read_file(path)
                                  : FileReading{{}, "open " + path + ": no such file or directory"};
  }
  if (const auto error = file.error ? file.error : mosquitto::text_error(file.text)) {
    return field.error("error reading " + field.lower_key() + ": " + *error);
  }
  for (const mosquitto::FileProblem& problem : parse(file.text, access)) {
    const std::string text = path + ":" + std::to_string(problem.line) + ": " + problem.text;
    problem.is_error ? field.error(text) : field.remark("reads " + text);
  }
}

template <CertificateName kind>
void read_certificate_name(ListenerReading& block, const Field& field) {
  MosquittoAccess& access = block.options.mosquitto;
  if (field.boolean().value_or(false)) {
    access.is_enabled = true;
    access.certificate_name = kind;
  } else if (access.certificate_name == kind) {
    access.certificate_name = CertificateName::none;
  }
}

// An ESP8266 computes for several seconds.
void read_mqtt_tls(ListenerReading& block, const Field& field) {
  read_listener_tls(block, field);
  if (std::ranges::none_of(field.value.entries, [](const ConfigEntry& each) {
        return lowered(each.key) == "timeout";
      })) {
    block.options.tls.timeout = seconds(30);
  }
}

constexpr Directive<ListenerReading> mqtt_access_table[] = {
    {"tls", read_mqtt_tls},
    {"websocket", [](ListenerReading& b, const Field& f) { f.into(b.options.is_mqtt_websocket); }},
    {"password_file",
     read_access_file<&MosquittoAccess::has_password_file, mosquitto::read_password_file>},
    {"acl_file", read_access_file<&MosquittoAccess::has_acl_file, mosquitto::read_acl_file>},
    {"allow_anonymous",
     [](ListenerReading& b, const Field& f) {
       b.options.mosquitto.is_enabled = true;
       f.into(b.options.mosquitto.allows_anonymous);
     }},
    {"use_identity_as_username", read_certificate_name<CertificateName::common_name>},
    {"use_subject_as_username", read_certificate_name<CertificateName::subject>},
    {"account", [](ListenerReading& b, const Field& f) { f.into(b.options.mosquitto.account); }},
};

}  // namespace

std::span<const Directive<ListenerReading>> mqtt_access_directives() { return mqtt_access_table; }

}  // namespace rubus::io
