#include "io/websocket/upgrade.h"

#include <arpa/inet.h>
#include <openssl/rand.h>
#include <openssl/sha.h>

#include <algorithm>
#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/parser.hpp>
#include <vector>

#include "engine/auth/nkey.h"
#include "engine/base/ensure.h"
#include "engine/text/base64_text.h"
#include "io/config/language/config_text.h"
#include "io/config/language/config_url.h"
#include "io/websocket/console.h"
#include "io/websocket/deflate.h"

namespace rubus::io::websocket {

namespace {

namespace http = boost::beast::http;
using Request = http::request<http::empty_body>;
using Items = std::vector<std::string_view>;

constexpr std::size_t key_bytes = 16;
constexpr std::string_view leaf_path = "/leafnode";
constexpr std::string_view deflate_extension =
    "permessage-deflate; server_no_context_takeover; client_no_context_takeover";

// ---- header fields ------------------------------------------------------------------------------

template <class Parser>
bool parse_head(Parser& parser, std::string_view head) {
  boost::system::error_code error;
  parser.header_limit(head_bytes_max);
  parser.put(boost::asio::const_buffer(head.data(), head.size()), error);
  return !error && parser.is_header_done();
}

std::string_view strip(std::string_view text, std::string_view letters = " \t") {
  text.remove_prefix(std::min(text.find_first_not_of(letters), text.size()));
  return text.substr(0, text.find_last_not_of(letters) + 1);
}

// At least one item.
Items split_items(std::string_view text, char separator) {
  Items items;
  for (std::size_t begin = 0; begin <= text.size();) {
    const std::size_t end = std::min(text.find(separator, begin), text.size());
    items.push_back(strip(text.substr(begin, end - begin)));
    begin = end + 1;
  }
  return items;
}

// "name=value", where the value may be quoted or absent.
std::pair<std::string_view, std::string_view> split_parameter(std::string_view text) {
  const std::size_t equals = text.find('=');
  return {strip(text.substr(0, equals)),
          equals == std::string_view::npos ? "" : strip(strip(text.substr(equals + 1)), "\"")};
}

// The items of a list that may be spread over several fields.
Items list_of(const http::fields& fields, std::string_view name, char separator = ',') {
  Items items;
  for (auto [at, end] = fields.equal_range(name); at != end; ++at) {
    const Items more = split_items(at->value(), separator);
    items.insert(items.end(), more.begin(), more.end());
  }
  return items;
}

bool has_item(const Items& items, std::string_view wanted) {
  return std::any_of(items.begin(), items.end(), [wanted](std::string_view item) {
    return boost::beast::iequals(item, wanted);
  });
}

void append_field_if_set(std::string& head, std::string_view name, std::string_view value) {
  if (!value.empty()) {
    head.append(name).append(": ").append(value).append("\r\n");
  }
}

std::string accept_value(std::string_view key) {
  const std::string text = std::string(key) + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
  std::string digest(SHA_DIGEST_LENGTH, '\0');
  SHA1(reinterpret_cast<const unsigned char*>(text.data()), text.size(),
       reinterpret_cast<unsigned char*>(digest.data()));
  return base64_text(digest);
}

// ---- requests -----------------------------------------------------------------------------------

Upgrade refusal(http::status status, std::string_view error, std::string_view explanation = {}) {
  const std::string reason(http::obsolete_reason(status));
  const std::string body = (explanation.empty() ? reason : std::string(explanation)) + "\n";
  Upgrade upgrade;
  upgrade.error = error;
  upgrade.response = "HTTP/1.1 " + std::to_string(static_cast<unsigned>(status)) + " " + reason +
                     "\r\nContent-Type: text/plain; charset=utf-8\r\nSec-Websocket-Version: 13\r\n"
                     "Connection: close\r\nContent-Length: " +
                     std::to_string(body.size()) + "\r\n\r\n" + body;
  return upgrade;
}

std::string_view mqtt_subprotocol(const Request& request) {
  const Items offered = list_of(request, "Sec-WebSocket-Protocol");
  if (has_item(offered, "mqtt")) {
    return "mqtt";
  }
  return has_item(offered, "mqttv3.1") ? "mqttv3.1" : "";
}

ConnectionKind requested_kind(const Request& request) {
  const std::string_view path = split_items(request.target(), '?').front();
  if (path.ends_with("/mqtt") || !mqtt_subprotocol(request).empty()) {
    return ConnectionKind::mqtt;
  }
  return path.ends_with(leaf_path) ? ConnectionKind::leaf : ConnectionKind::client;
}

std::string_view field_error(const Request& request) {
  if (request["Host"].empty()) {
    return "'Host' missing in request";
  }
  if (!has_item(list_of(request, "Upgrade"), "websocket")) {
    return "invalid value for header 'Upgrade'";
  }
  if (!has_item(list_of(request, "Connection"), "Upgrade")) {
    return "invalid value for header 'Connection'";
  }
  if (const std::string_view key = request["Sec-WebSocket-Key"];
      decode_base64(key).value_or("").size() != key_bytes) {
    return key.empty() ? "key missing" : "invalid websocket key";
  }
  return has_item(list_of(request, "Sec-WebSocket-Version"), "13") ? "" : "invalid version";
}

// Only browsers send an origin, and only they need protection from other sites' scripts.
std::string_view origin_error(const Request& request, const UpgradePolicy& policy) {
  const WebSocketOptions& options = policy.options;
  const std::string_view given =
      request[request["Origin"].empty() ? "Sec-WebSocket-Origin" : "Origin"];
  if (given.empty()) {
    return "";
  }
  const std::optional<std::string> origin = web_origin(given);
  const auto matches = [&origin](const std::string& url) {
    return origin.has_value() && origin == web_origin(url);
  };
  if (policy.http.serves_console) {  // a proxy may have terminated TLS
    const std::string host(request["Host"]);
    if (is_own_host(host, policy.http.console_hosts) &&
        (matches("http://" + host) || matches("https://" + host))) {
      return "";
    }
    if (options.allowed_origins.empty()) {
      return "origin not allowed: with the console, list other sites in allowed_origins, and this "
             "server's names in console_hosts";
    }
  }
  const std::string scheme = options.listener.tls.policy == TlsPolicy::off ? "http://" : "https://";
  if (options.same_origin && !matches(scheme + std::string(request["Host"]))) {
    return "origin not allowed: not same origin";
  }
  const std::vector<std::string>& allowed = options.allowed_origins;
  return allowed.empty() || std::any_of(allowed.begin(), allowed.end(), matches)
             ? ""
             : "origin not allowed: not in the allowed list";
}

// The answer to the first offer of permessage-deflate that we can honour; empty without one.
std::string accept_compression(const Request& request) {
  static_assert(Deflater::window_bits == 14);
  for (const std::string_view item : list_of(request, "Sec-WebSocket-Extensions")) {
    const std::string offer = lower_case(item);
    const Items parts = split_items(offer, ';');
    bool is_acceptable = parts.front() == "permessage-deflate";
    std::string window;
    for (const std::string_view part : std::span(parts).subspan(1)) {
      const auto [name, value] = split_parameter(part);
      if (name == "server_max_window_bits" && (value == "14" || value == "15")) {
        window = "; server_max_window_bits=14";
      } else if (name != "server_no_context_takeover" && name != "client_no_context_takeover" &&
                 name != "client_max_window_bits") {
        is_acceptable = false;
      }
    }
    if (is_acceptable) {
      return std::string(deflate_extension) + window;
    }
  }
  return {};
}

// Browsers list the cookie with the most specific path first.
std::string cookie_value(const Items& cookies, std::string_view wanted) {
  for (const std::string_view cookie : cookies) {
    if (const auto [name, value] = split_parameter(cookie); name == wanted && !wanted.empty()) {
      return std::string(value);
    }
  }
  return {};
}

std::string forwarded_address(const Request& request) {
  const std::string first(split_items(request["X-Forwarded-For"], ',').front());
  in6_addr parsed{};
  const bool is_address = inet_pton(AF_INET, first.c_str(), &parsed) == 1 ||
                          inet_pton(AF_INET6, first.c_str(), &parsed) == 1;
  return is_address ? first : "";
}

Upgrade accept_request(const Request& request, ConnectionKind kind, const UpgradePolicy& policy) {
  const std::string extension = policy.options.compression ? accept_compression(request) : "";
  Upgrade upgrade;
  upgrade.kind = kind;
  upgrade.frames.compression = !extension.empty();
  upgrade.frames.refuses_text = kind == ConnectionKind::mqtt;
  upgrade.frames.is_browser = request["User-Agent"].starts_with("Mozilla/");
  upgrade.frames.requires_mask = request["Nats-No-Masking"] != "true";
  upgrade.facts.forwarded_for = forwarded_address(request);
  if (kind != ConnectionKind::leaf) {
    const Items cookies = list_of(request, "Cookie", ';');
    upgrade.facts.cookie_jwt = cookie_value(cookies, policy.options.jwt_cookie);
    upgrade.facts.cookie_username = cookie_value(cookies, policy.http.username_cookie);
    upgrade.facts.cookie_password = cookie_value(cookies, policy.http.password_cookie);
    upgrade.facts.cookie_token = cookie_value(cookies, policy.http.token_cookie);
  }
  std::string& head = upgrade.response;
  head = "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n";
  append_field_if_set(head, "Sec-WebSocket-Accept", accept_value(request["Sec-WebSocket-Key"]));
  append_field_if_set(head, "Sec-WebSocket-Extensions", extension);
  append_field_if_set(head, "Nats-No-Masking", upgrade.frames.requires_mask ? "" : "true");
  append_field_if_set(head, "Sec-WebSocket-Protocol", mqtt_subprotocol(request));
  for (const auto& [name, value] : policy.http.headers) {
    head.append(name).append(": ").append(value).append("\r\n");
  }
  head.append("\r\n");
  return upgrade;
}

// Every path has the page, so that a proxy may put it anywhere.
Upgrade serve_console(const Request& request, const UpgradePolicy& policy) {
  const std::string_view host = request["Host"];
  if (!is_own_host(host, policy.http.console_hosts)) {
    return refusal(http::status::forbidden, "the Host is not in console_hosts",
                   "To open the console under this name, add it to websocket.console_hosts.");
  }
  Upgrade answer;
  answer.is_final = true;
  if (request.target().ends_with("?dashboard")) {
    if (policy.dashboard_port == 0) {
      return refusal(http::status::not_found, "the dashboard needs http_port",
                     "The dashboard needs http_port.");
    }
    answer.response = "HTTP/1.1 302 Found\r\nLocation: http://" + std::string(host_name_of(host)) +
                      ":" + std::to_string(policy.dashboard_port) + "/dashboard\r\n";
  } else {
    const ConsolePage page = console_page();
    const bool takes_gzip = has_item(list_of(request, "Accept-Encoding"), "gzip");
    answer.page = takes_gzip ? page.gzipped : page.html;
    answer.response = "HTTP/1.1 200 OK\r\nContent-Type: text/html; charset=utf-8\r\n";
    append_field_if_set(answer.response, "Content-Encoding", takes_gzip ? "gzip" : "");
    append_field_if_set(answer.response, "Content-Security-Policy", page.policy);
  }
  answer.response +=
      "X-Content-Type-Options: nosniff\r\nReferrer-Policy: no-referrer\r\n"
      "Cross-Origin-Opener-Policy: same-origin\r\nCache-Control: no-store\r\n"
      "Connection: close\r\nContent-Length: " +
      std::to_string(answer.page.size()) + "\r\n\r\n";
  return answer;
}

}  // namespace

Upgrade answer_upgrade(std::string_view head, const UpgradePolicy& policy) {
  if (head.size() > head_bytes_max) {
    return refusal(http::status::request_header_fields_too_large, "request larger than 32 KiB");
  }
  http::request_parser<http::empty_body> parser;
  if (!parse_head(parser, head)) {
    return refusal(http::status::bad_request, "malformed HTTP request");
  }
  const Request& request = parser.get();
  const ConnectionKind kind = policy.is_mqtt_only ? ConnectionKind::mqtt : requested_kind(request);
  if (kind == ConnectionKind::mqtt && !policy.has_mqtt) {
    return refusal(http::status::not_found, "mqtt websocket endpoint not enabled");
  }
  if (kind == ConnectionKind::leaf && !policy.has_leaf_nodes) {
    return refusal(http::status::not_found, "leaf nodes are not accepted: set leafnodes.port");
  }
  if (request.method() != http::verb::get) {
    return refusal(http::status::method_not_allowed, "request method must be GET");
  }
  if (policy.http.serves_console && kind == ConnectionKind::client && request["Upgrade"].empty()) {
    return serve_console(request, policy);
  }
  if (const std::string_view error = field_error(request); !error.empty()) {
    return refusal(http::status::bad_request, error);
  }
  if (const std::string_view error = origin_error(request, policy); !error.empty()) {
    return refusal(http::status::forbidden, error);
  }
  return accept_request(request, kind, policy);
}

Upgrade answer_mqtt_upgrade(std::string_view head) {
  UpgradePolicy policy;
  policy.has_mqtt = policy.is_mqtt_only = true;
  return answer_upgrade(head, policy);
}

std::string make_upgrade_key() {
  std::string key(key_bytes, '\0');
  const int result = RAND_bytes(reinterpret_cast<unsigned char*>(key.data()), key_bytes);
  ensure(result == 1, "OpenSSL has random bytes");
  return base64_text(key);
}

std::string upgrade_request(const DialPeer& peer, std::string_view key) {
  const WebSocketDial& dial = *peer.websocket;
  std::string head = "GET ";
  for (const char letter : dial.path.substr(0, dial.path.find_last_not_of('/') + 1)) {
    head.append(letter == ' ' ? "%20" : std::string(1, letter));
  }
  head.append(leaf_path).append(" HTTP/1.1\r\n");
  std::string host = peer.host.find(':') == std::string::npos ? peer.host : "[" + peer.host + "]";
  if (peer.address.port != (dial.tls ? 443 : 80)) {
    host.append(":").append(std::to_string(peer.address.port));
  }
  append_field_if_set(head, "Host", host);
  head.append("User-Agent: rubus\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n");
  append_field_if_set(head, "Sec-WebSocket-Key", key);
  append_field_if_set(head, "Sec-WebSocket-Version", "13");
  append_field_if_set(head, "Sec-WebSocket-Extensions", dial.compression ? deflate_extension : "");
  append_field_if_set(head, "Nats-No-Masking", dial.no_masking ? "true" : "");
  return head.append("\r\n");
}

Upgrade read_upgrade_response(std::string_view head, const WebSocketDial& dial,
                              std::string_view key) {
  Upgrade upgrade;
  upgrade.kind = ConnectionKind::leaf;
  http::response_parser<http::empty_body> parser;
  if (head.size() > head_bytes_max || !parse_head(parser, head)) {
    upgrade.error = "malformed HTTP response; check that this is a WebSocket port";
    return upgrade;
  }
  const auto& response = parser.get();
  const Items extension = list_of(response, "Sec-WebSocket-Extensions", ';');
  upgrade.frames.compression = !extension.empty();
  upgrade.frames.sends_mask = !dial.no_masking || response["Nats-No-Masking"] != "true";
  if (response.result() != http::status::switching_protocols) {
    upgrade.error = "the server answered with HTTP status " + std::to_string(response.result_int());
  } else if (!has_item(list_of(response, "Upgrade"), "websocket") ||
             !has_item(list_of(response, "Connection"), "Upgrade") ||
             response["Sec-WebSocket-Accept"] != accept_value(key)) {
    upgrade.error = "invalid websocket connection";
  } else if (!extension.empty() &&
             !(dial.compression && has_item(extension, "permessage-deflate") &&
               has_item(extension, "server_no_context_takeover"))) {
    upgrade.error = "the server chose an extension that was not offered";
  }
  return upgrade;
}

}  // namespace rubus::io::websocket
