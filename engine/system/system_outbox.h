// SystemOutbox: the events and answers that the server publishes in the system account.
//
// They wait here until the current input has been handled, because a fan-out may be under way.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/system/system_request.h"
#include "engine/wire/publish_command.h"

namespace rubus {

class Accounts;
class Delivery;

class SystemOutbox {
 public:
  SystemOutbox(StepContext& context, Accounts& accounts, Delivery& delivery)
      : context_(context), accounts_(accounts), delivery_(delivery) {}

  // The account exists from open() until close().
  void open(std::string account_name);
  void close() { is_open_ = false; }
  const std::string& account_name() const { return account_name_; }

  // Whether a client, a link or an import would receive an event on this subject.
  bool is_wanted(std::string_view subject) const;
  void publish(std::string subject, std::string payload);
  // The events that the function publishes go before everything that waits.
  void publish_first(const std::function<void()>& publish_events);
  void answer(const SystemRequest& request, std::string payload);
  void flush();

  bool is_empty() const { return waiting_.empty(); }
  std::size_t last_payload_size() const { return is_empty() ? 0 : waiting_.back().payload.size(); }

  // Each document that names this server takes the next sequence.
  std::uint64_t next_sequence() { return ++sequence_; }
  std::string envelope(std::string_view key, std::string_view value);
  std::string refusal(int code, std::string_view description, bool with_data);

  template <class V>
  void visit(V& v) const {
    v("published", sequence_);
  }

 private:
  struct Waiting {
    std::string subject;
    OriginKind origin;
    std::string payload;
  };

  StepContext& context_;
  Accounts& accounts_;
  Delivery& delivery_;
  std::string account_name_;
  bool is_open_ = false;
  std::vector<Waiting> waiting_;
  std::uint64_t sequence_ = 0;
};

}  // namespace rubus
