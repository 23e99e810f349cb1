// Properties of the readers of Mosquitto's files. The input serves as each of the three.
// - A password file yields only hashes, and the login never compares one as a plain password.
// - No ACL opens the JetStream API to a user of the password file.
// - A converted mosquitto.conf is a valid configuration, apart from the files that it names.
#include <algorithm>

#include "engine/auth/login.h"
#include "engine/auth/topic_acl.h"
#include "fuzz/target.h"
#include "io/config/language/config_parser.h"
#include "io/config/mosquitto/access_files.h"
#include "io/config/mosquitto/conversion.h"

namespace rubus::fuzz {

namespace {

void check_password_file(std::string_view input) {
  MosquittoAccess access;
  io::mosquitto::read_password_file(input, access);
  law(std::ranges::is_sorted(access.passwords, {}, &PasswordEntry::user), "the users are sorted");
  for (const PasswordEntry& entry : access.passwords) {
    law(compare_secret(entry.hash, entry.hash, nullptr).verdict == LoginVerdict::needs_job,
        "a hash is no password", entry.hash);
  }
}

void check_acl_file(std::string_view input) {
  MosquittoAccess access;
  access.has_acl_file = true;
  io::mosquitto::read_acl_file(input, access);
  const std::string_view user = access.rules.empty() ? "" : access.rules.back().user.c_str();
  for (const std::string_view client_id : {"$JS", "a", "+"}) {
    const TopicAcl acl(access, {user, client_id, true});
    law(!acl.may_write("$JS.API.INFO") && !acl.may_read("$JS.API.INFO"), "the API stays closed");
    law(!acl.may_write("a.b") || !access.rules.empty() || !access.patterns.empty(),
        "only a rule grants access");
  }
}

void check_conversion(std::string_view input) {
  const io::mosquitto::ConversionSource source{
      [input](const std::string& path) {
        return io::FileReading{std::string(path == "main" ? input : "listener 1"), std::nullopt};
      },
      [](const std::string&) { return std::optional(std::vector<std::string>{"a.conf"}); }};
  const io::mosquitto::Conversion result = io::mosquitto::convert("main", source, "secret");
  if (!result.error.has_value()) {
    const io::ConfigTree tree = io::parse_config_text(result.config, "converted", {});
    law(!tree.error.has_value(), "the result can be parsed", tree.error.value_or(""));
    law(tree.root.find("authorization") != nullptr && tree.root.find("mqtt") != nullptr,
        "no value escapes from its quotes", result.config);
  }
}

}  // namespace

void run_target(std::string_view input) {
  check_password_file(input);
  check_acl_file(input);
  check_conversion(input);
}

}  // namespace rubus::fuzz
