// SystemServices: the server's side of the system account: requests it answers, events it tells,
// and what it hears of other servers.
//
// Requests are subscriptions of kind `service`; answers that need facts of the whole process come
// from the MonitorDesk, now or in a later step. They wait in a short queue of the account that
// asks; what finds it full is dropped. The system account is served first, the others in turn. One
// document is built and published before the next is begun, while the step has work left.
// Whatever is published waits until the present input has been dealt with (flush()), because a
// fan-out may be under way. An event that nobody here or on a link wants is not even built; numbers
// of accounts and of the server are gathered once for all that changed meanwhile. Shard 0 answers
// for the process; where a connection is concerned (KICK, LDM, USER.INFO) each shard listens and
// the owner answers.
// Source: monitoring.md, "$SYS requests" and "$SYS events"; samples of a running nats-server.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/monitor/monitor_desk.h"
#include "engine/routing/message_source.h"
#include "engine/routing/service.h"
#include "engine/system/early_events.h"
#include "engine/system/system_request.h"

namespace rubus {

class SystemServices {
 public:
  // Requests of one account that wait for their documents, and the bytes of all of them together.
  static constexpr std::size_t asked_max = 64;
  static constexpr std::size_t asked_bytes_max = std::size_t{1} << 20U;
  static constexpr std::size_t reloads_max = 64;

  SystemServices(StepContext& context, Accounts& accounts, Delivery& delivery, MonitorDesk& desk,
                 const Connections& connections)
      : context_(context),
        accounts_(accounts),
        delivery_(delivery),
        desk_(desk),
        connections_(connections) {}
  SystemServices(const SystemServices&) = delete;
  SystemServices& operator=(const SystemServices&) = delete;

  // In the first step, and before the accounts end.
  void start();
  void stop();

  // The accounts begin to count who wants what.
  void count_interest(Account& account) const;
  // flush() has something to do.
  bool has_waiting() const {
    return !waiting_.empty() || !kicked_.empty() || may_tell() || may_answer();
  }
  // A message for one of the subjects; false: it is none of ours.
  bool on_request(const Service& service, const MessageSource& source,
                  const PublishCommand& publish);
  void on_timer(const Timer& timer);
  // Publishes what waits; behind each input.
  void flush();

  // The shell tried what requests may have wanted.
  void on_reloaded(const ReloadDone& done);

  // Events.
  void on_connect(const ConnectionRecord& connection);
  void on_disconnect(const ConnectionRecord& closed);
  // Publishes at once, in the account of the auth callout service.
  void on_callout_refusal(const ConnectionRecord& refused, std::string_view reason);
  // The account has more connections or fewer.
  void tell_account(const std::string& account);
  void on_lame_duck() { tell_server_event("LAMEDUCK"); }
  void on_shutdown();

  template <class V>
  void visit(V& v) const {
    v("published", sequence_);
    v("events", events_);
    early_events_.visit(v);
    for (const auto& [account, line] : asked_) {
      v("asker", std::string_view(account));
      v("requests", line.requests.size());
    }
    v("requests_dropped", dropped_);
    v("reloads", reloading_.size() + reload_next_.size());
    v("changed", news_.accounts.size());
    v("servers", servers_.size());
    v("heartbeat", heartbeat_);
    v("next_heartbeat", next_heartbeat_);
  }

 private:
  struct Request {
    SystemZone zone = SystemZone::idz;
    std::string subject;
    std::string reply;
    std::string asker;    // account; empty: one that is not known here
    std::string account;  // named by the subject
    SystemOptions options;

    std::size_t size() const {
      constexpr std::size_t overhead = 512;
      return overhead + subject.size() + reply.size() + account.size() + options.query.size() +
             options.subject.size() + options.queue.size();
    }
  };
  // Requests of one account that no facts are gathered for yet.
  struct AskedLine {
    std::deque<Request> requests;
    std::size_t bytes = 0;
  };
  // Numbers that somebody wants to hear.
  struct News {
    SortedSet<std::string> accounts;
    bool all_accounts = false;  // that are in use
    bool statsz = false;

    bool is_empty() const { return accounts.empty() && !all_accounts && !statsz; }
  };
  struct Waiting {
    std::string subject;
    OriginKind origin;
    std::string payload;
  };

  Account* system_account() const { return accounts_.find(account_name_); }
  bool is_wanted(std::string_view subject) const;
  bool is_heard(std::string_view account, std::string_view subject, int imports_max) const;
  void publish(std::string subject, std::string payload);  // an event
  void answer(const Request& request, std::string payload);
  std::string envelope(std::string_view key, std::string_view value);
  std::string refusal(int code, std::string_view description, bool with_data);

  bool answer_at_once(const Request& request);
  std::string asker_of(const PublishCommand& publish) const;
  void ask_later(Request request);
  Request next_asked();
  void ask_reload(Request request);
  bool take(Request request, std::string_view json);
  bool may_tell() const { return !news_.is_empty() && !telling_.has_value(); }
  bool may_answer() const {
    return !asked_.empty() && !answering_.has_value() && !context_.work.is_spent();
  }
  // This step may see another document.
  void answer_in_slice();
  void count_turn(std::size_t bytes);
  void begin_telling();
  void begin_answering();
  void on_facts(const MonitorFacts& facts);
  void on_document(const MonitorReply& document);
  void answer_asked(const Request& request, const MonitorFacts& facts);
  void tell(const News& news, const MonitorFacts& facts);
  void publish_waiting();
  void answer_document(const Request& request, const MonitorReply& reply);
  void answer_account(const Request& request, const MonitorFacts& facts);
  void on_connection_command(const Request& request);
  void on_user_info(const Request& request, const MessageSource& source,
                    const PublishCommand& publish);
  void ask_count(Request request, std::string_view payload, const PublishCommand& publish);
  void answer_count(const Request& request, const MonitorFacts& facts);
  void on_remote(const Request& request);

  std::string statsz_subject() const;
  std::string statsz(const MonitorFacts& facts);
  std::string account_event(const AccountRecord& account);
  std::string client_event(std::string_view type, const ConnectionRecord& record,
                           std::string_view reason = {});
  void publish_client_event(std::string subject, std::string_view type,
                            const ConnectionRecord& record);
  bool are_numbers_wanted(const std::string& account) const;
  void tell_server_event(std::string_view word);
  void arm(Duration delay);

  StepContext& context_;
  Accounts& accounts_;
  Delivery& delivery_;
  MonitorDesk& desk_;
  const Connections& connections_;
  std::string account_name_;
  std::vector<std::unique_ptr<Service>> services_;  // addresses stay
  std::vector<Subscription*> subscriptions_;
  std::vector<Waiting> waiting_;             // to be published
  SortedMap<std::string, AskedLine> asked_;  // by asker, none empty
  std::string last_served_;                  // asker, but not the system account
  std::uint64_t dropped_ = 0;                // requests that found no place
  std::uint64_t dropped_told_ = 0;           // and were logged
  std::optional<Request> answering_;         // that facts are being gathered for
  News news_;                                // that nobody gathers facts for yet
  std::optional<News> telling_;              // that facts are being gathered for
  std::vector<std::uint64_t> kicked_;        // leaf connections that are to go
  std::vector<Request> reloading_;           // that the reload under way is for
  std::vector<Request> reload_next_;         // that came meanwhile
  SliceQueue::Job answer_job_{context_.slices, [this] { answer_in_slice(); }};
  EarlyEvents early_events_{context_, [this](std::string subject, std::string payload) {
                              publish(std::move(subject), std::move(payload));
                            }};
  std::uint64_t sequence_ = 0;
  std::uint64_t events_ = 0;
  SortedMap<std::string, Instant> servers_;  // others by id, when last heard of
  Duration heartbeat_ = milliseconds(250);
  Instant next_heartbeat_ = Instant::never();
  std::uint32_t quiet_heartbeats_ = 0;  // since accounts were told of
};

}  // namespace rubus
