#include "io/client/server_login.h"

#include <algorithm>
#include <cstdlib>

namespace rubus::io {

namespace {

constexpr const char* default_server = "nats://127.0.0.1:4222";

std::string environment(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

}  // namespace

std::optional<std::string> read_servers(const std::string& text, std::vector<ParsedUrl>& servers) {
  servers.clear();
  for (std::size_t begin = 0; begin <= text.size();) {
    const std::size_t end = std::min(text.find(',', begin), text.size());
    const std::string one = text.substr(begin, end - begin);
    begin = end + 1;
    const bool has_scheme = one.find("://") != std::string::npos;
    const UrlReading reading = parse_url(has_scheme ? one : "nats://" + one);
    const ParsedUrl& url = reading.url;
    if (reading.error || url.host.empty() || !has_dialable_port(url) || url.port == "0" ||
        (url.scheme != "nats" && url.scheme != "tls")) {
      return "not of the form nats://[USER:PASSWORD@]HOST[:PORT] or tls://...";
    }
    servers.push_back(url);
  }
  return std::nullopt;
}

std::vector<CommandFlag> login_flags(ServerLogin& login) {
  const FlagTaker take_key = [&login](const std::string& path) {
    return login.credentials.key.read(path);
  };
  return {
      {"-s", "--server", "URL", "Default: $NATS_URL, or nats://127.0.0.1:4222; several: a,b",
       [&login](const std::string& value) { return read_servers(value, login.servers); }, true},
      {"", "--user", "NAME", "Default: from the URL, or $NATS_USER",
       text_into(login.credentials.user)},
      {"", "--password", "TEXT", "Default: from the URL, or $NATS_PASSWORD",
       text_into(login.credentials.password)},
      {"", "--token", "TEXT", "Default: from the URL, or $NATS_TOKEN",
       text_into(login.credentials.token)},
      {"", "--creds", "FILE", "User credentials file; default: $NATS_CREDS", take_key},
      {"", "--nkey", "FILE", "User NKey seed file; default: $NATS_NKEY", take_key},
      {"", "--tlsca", "FILE", "CA certificate to verify the server with", text_into(login.ca_file)},
      {"", "--tlscert", "FILE", "Client certificate", text_into(login.certificate_file)},
      {"", "--tlskey", "FILE", "Client private key", text_into(login.key_file)},
      {"", "--tlsfirst", "", "Perform the TLS handshake before INFO", truth_into(login.tls_first)},
      {"", "--timeout", "TIME", "Timeout for each reply (default 5s)",
       duration_into(login.patience)},
  };
}

std::optional<std::string> complete_login(ServerLogin& login) {
  if (login.certificate_file.empty() != login.key_file.empty()) {
    return "--tlscert and --tlskey must be given together";
  }
  if (login.credentials.user.empty() && !login.credentials.password.empty()) {
    return "--password needs --user";
  }
  login.environment = {environment("NATS_USER"), environment("NATS_PASSWORD"),
                       environment("NATS_TOKEN")};
  for (const char* const name : {"NATS_NKEY", "NATS_CREDS"}) {
    const std::string path = login.credentials.is_given() ? "" : environment(name);
    if (const auto wrong = path.empty() ? std::nullopt : login.environment.key.read(path)) {
      return std::string(name) + " in the environment: " + path + " " + *wrong;
    }
  }
  if (login.servers.empty()) {
    const std::string url = environment("NATS_URL");
    if (const auto wrong = read_servers(url.empty() ? default_server : url, login.servers)) {
      return "NATS_URL in the environment: " + *wrong;
    }
  }
  return std::nullopt;
}

// As clients of NATS read a URL: a name without a password is a token.
ServerCredentials credentials_for(const ServerLogin& login, const ParsedUrl& server) {
  if (login.credentials.is_given()) {
    return login.credentials;
  }
  if (!server.has_user) {
    return login.environment;
  }
  return server.has_password ? ServerCredentials{server.username, server.password, ""}
                             : ServerCredentials{"", "", server.username};
}

}  // namespace rubus::io
