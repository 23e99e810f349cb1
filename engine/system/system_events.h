// SystemEvents: what the server publishes about itself, its accounts and its clients.
//
// An event without a subscriber, here or on a link, is not built. The numbers of accounts and of
// the server are gathered once for all changes since the last gathering.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "engine/base/sorted.h"
#include "engine/monitor/monitor_desk.h"
#include "engine/system/early_events.h"
#include "engine/system/system_outbox.h"

namespace rubus {

class SystemEvents {
 public:
  SystemEvents(StepContext& context, Accounts& accounts, Delivery& delivery, MonitorDesk& desk,
               SystemOutbox& outbox)
      : context_(context), accounts_(accounts), delivery_(delivery), desk_(desk), outbox_(outbox) {}
  SystemEvents(const SystemEvents&) = delete;
  SystemEvents& operator=(const SystemEvents&) = delete;

  void start_heartbeat();
  void on_timer(const Timer& timer);
  // Another server has sent its heartbeat, or has announced its shutdown.
  void on_remote(std::string_view id, bool is_shutdown);

  void on_connect(const ConnectionRecord& connection);
  void on_disconnect(const ConnectionRecord& closed);
  // Publishes in the account of the auth callout service.
  void on_callout_refusal(const ConnectionRecord& refused, std::string_view reason);
  void on_lame_duck() { tell_server_event("LAMEDUCK"); }
  void on_shutdown();

  // These two note that numbers have changed. begin_telling() gathers and publishes them.
  void tell_account(const std::string& account);
  void tell_statsz();
  bool may_tell() const { return !news_.is_empty() && !telling_.has_value(); }
  void begin_telling();

  // The same documents also answer requests.
  std::string statsz(const MonitorFacts& facts);
  std::string account_event(const AccountRecord& account);

  template <class V>
  void visit(V& v) const {
    v("events", events_);
    early_events_.visit(v);
    v("changed", news_.accounts.size());
    v("servers", servers_.size());
    v("heartbeat", heartbeat_);
    v("next_heartbeat", next_heartbeat_);
  }

 private:
  // Numbers that have a subscriber.
  struct News {
    SortedSet<std::string> accounts;
    bool all_accounts = false;  // that are in use
    bool statsz = false;

    bool is_empty() const { return accounts.empty() && !all_accounts && !statsz; }
  };

  void arm(Duration delay);
  void tell(const News& news, const MonitorFacts& facts);
  std::string statsz_subject() const;
  std::string client_event(std::string_view type, const ConnectionRecord& record,
                           std::string_view reason = {});
  void publish_client_event(std::string subject, std::string_view type,
                            const ConnectionRecord& record);
  bool may_be_exported() const;
  void publish(EarlyEvents::Event event);
  bool are_numbers_wanted(const std::string& account) const;
  void tell_server_event(std::string_view word);

  StepContext& context_;
  Accounts& accounts_;
  Delivery& delivery_;
  MonitorDesk& desk_;
  SystemOutbox& outbox_;
  News news_;                    // not being gathered yet
  std::optional<News> telling_;  // being gathered
  EarlyEvents early_events_{context_,
                            [this](EarlyEvents::Event event) { publish(std::move(event)); }};
  std::uint64_t events_ = 0;
  SortedMap<std::string, Instant> servers_;  // the last heartbeat of each other server, by id
  Duration heartbeat_ = milliseconds(250);
  Instant next_heartbeat_ = Instant::never();
  std::uint32_t quiet_heartbeats_ = 0;  // since the numbers of all accounts were published
};

}  // namespace rubus
