#include "io/resolver/account_url.h"

#include <array>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>

#include "engine/auth/jwt.h"
#include "engine/text/base64_text.h"
#include "io/client/server_wire.h"
#include "io/process/clock_source.h"

namespace rubus::io {

namespace {

using AccountResponse = boost::beast::http::response_parser<boost::beast::http::string_body>;

std::string account_request(const RemoteUrl& url, const std::string& key) {
  const std::string host =
      url.host.find(':') == std::string::npos ? url.host : "[" + url.host + "]";
  std::string request = "GET " + url.path + key + " HTTP/1.1\r\nHost: " + host;
  if (url.port != (url.tls ? 443 : 80)) {
    request += ":" + std::to_string(url.port);
  }
  if (!url.username.empty()) {
    request += "\r\nAuthorization: Basic " + base64_text(url.username + ":" + url.password);
  }
  return request + "\r\nUser-Agent: rubus\r\nConnection: close\r\n\r\n";
}

// Returns the error, or empty text.
std::string read_account_response(ServerWire& wire, AccountResponse& response, Instant deadline) {
  std::array<char, 16'384> received{};
  std::string unparsed;
  boost::system::error_code error;
  while (!response.is_done() && (!error || error == boost::beast::http::error::need_more)) {
    const std::size_t count = wire.receive(received.data(), received.size(), deadline);
    if (now_monotonic() >= deadline) {
      return "timed out";
    }
    if (count == 0) {
      // A body without a length ends here. If it was cut short, its signature fails.
      return response.is_header_done() && response.need_eof() ? ""
                                                              : "no response: " + wire.trouble();
    }
    if (unparsed.append(received.data(), count).size() > 4 * received.size()) {
      return "a header is too long";
    }
    error.clear();
    while (!error && !unparsed.empty() && !response.is_done()) {
      unparsed.erase(0, response.put(boost::asio::buffer(unparsed), error));
    }
  }
  return error ? error.message() : "";
}

}  // namespace

JobDone fetch_account_jwt(const RemoteUrl& url, const std::shared_ptr<const TlsContext>& tls,
                          const std::string& key, Instant deadline) {
  ServerWire wire;
  wire.connect(url.host, url.port, deadline);
  if (tls != nullptr) {
    wire.begin_tls(tls, url.host, deadline);
  }
  wire.send(account_request(url, key), deadline);
  AccountResponse response;
  response.body_limit(jwt_bytes_max);
  std::string error = read_account_response(wire, response, deadline);
  const std::string_view jwt = find_jwt(response.get().body());
  if (error.empty() && (response.get().result_int() != 200 || jwt.empty())) {
    error = "HTTP status " + std::to_string(response.get().result_int()) + " without a JWT";
  }
  return {{},
          error.empty(),
          error.empty() ? std::string(jwt) : "could not fetch from " + url.host + ": " + error};
}

}  // namespace rubus::io
