// SystemServices: the server's side of the system account. It subscribes to the $SYS requests and
// reads them, and owns the SystemAnswers, the SystemEvents and their SystemOutbox.
//
// Requests are subscriptions of kind `service`. Shard 0 answers for the process; where a connection
// is concerned (KICK, LDM, USER.INFO) each shard listens and the owner answers.
// Source: monitoring.md, "$SYS requests" and "$SYS events"; samples of a running nats-server.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "engine/routing/message_source.h"
#include "engine/routing/service.h"
#include "engine/system/system_answers.h"
#include "engine/system/system_events.h"
#include "engine/system/system_outbox.h"
#include "engine/system/system_request.h"

namespace rubus {

class SystemServices {
 public:
  static constexpr std::size_t reloads_max = 64;

  SystemServices(StepContext& context, Accounts& accounts, Delivery& delivery, MonitorDesk& desk,
                 const Connections& connections)
      : context_(context),
        accounts_(accounts),
        connections_(connections),
        outbox_(context, accounts, delivery),
        events_(context, accounts, delivery, desk, outbox_),
        answers_(context, accounts, desk, outbox_, events_) {}
  SystemServices(const SystemServices&) = delete;
  SystemServices& operator=(const SystemServices&) = delete;

  // In the first step, and before the accounts end.
  void start();
  void stop();

  // The accounts begin to count who wants what.
  void count_interest(Account& account) const;
  // flush() has something to do.
  bool has_waiting() const {
    return !outbox_.is_empty() || !kicked_.empty() || events_.may_tell() || answers_.may_answer();
  }
  // A message for one of the subjects; false: it is none of ours.
  bool on_request(const Service& service, const MessageSource& source,
                  const PublishCommand& publish);
  void on_timer(const Timer& timer);
  // Publishes what waits; behind each input.
  void flush();

  // The shell tried what requests may have wanted.
  void on_reloaded(const ReloadDone& done);

  SystemEvents& events() { return events_; }

  template <class V>
  void visit(V& v) const {
    outbox_.visit(v);
    events_.visit(v);
    answers_.visit(v);
    v("reloads", reloading_.size() + reload_next_.size());
  }

 private:
  std::string asker_of(const PublishCommand& publish) const;
  bool take(SystemRequest request, std::string_view json);
  void ask_reload(SystemRequest request);
  void ask_count(SystemRequest request, std::string_view payload, const PublishCommand& publish);
  void on_connection_command(const SystemRequest& request);
  void on_user_info(const SystemRequest& request, const MessageSource& source,
                    const PublishCommand& publish);

  StepContext& context_;
  Accounts& accounts_;
  const Connections& connections_;
  SystemOutbox outbox_;
  SystemEvents events_;
  SystemAnswers answers_;
  std::vector<std::unique_ptr<Service>> services_;  // addresses stay
  std::vector<Subscription*> subscriptions_;
  std::vector<std::uint64_t> kicked_;       // leaf connections that are to go
  std::vector<SystemRequest> reloading_;    // that the reload under way is for
  std::vector<SystemRequest> reload_next_;  // that came meanwhile
};

}  // namespace rubus
