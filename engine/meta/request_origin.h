// RequestOrigin: what is needed to answer an API request later, possibly on another server.
#pragma once

#include <string>

namespace rubus {

struct RequestOrigin {
  std::string account;  // that gets the reply; empty: the stream's
  // For the audit advisory; all empty if it has no subscriber.
  std::string subject;
  std::string body;
  std::string client;  // JSON

  bool empty() const { return account.empty() && client.empty(); }
};

}  // namespace rubus
