// Delivery: the one way for a message to reach those who want it, seen from below.
//
// Clients, peers and accounts publish through this class and know nothing of each other; what it
// does stands in engine/delivery/, which knows sessions, links and accounts. One message crosses
// at a time to its end: what a service does with it may publish further ones from within.
// Invariant: between two fan-outs nothing waits here.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/routing/leader_router.h"
#include "engine/routing/match_cache.h"
#include "engine/routing/message_source.h"
#include "engine/step_context.h"
#include "engine/wire/rewritten_publish.h"

namespace rubus {

class Account;
struct RequestInfo;
struct Service;
class ServiceLatency;
class Tracer;

// What the fan-out under way keeps, so that none of them allocates.
struct FanOutState {
  // What an import brought for a peer of `importer`, under its name there.
  struct Imported {
    PeerLink* link = nullptr;
    Account* importer = nullptr;
    std::string subject;
    std::vector<std::string_view> queues;  // groups that the peer shall serve
    bool allows_trace = false;
  };

  std::uint64_t asked = 0;                  // receivers, in this step
  std::uint64_t check_at = 0;               // of `asked`: when load and memory are looked at again
  std::uint64_t stamp = 0;                  // counts fan-outs that reach a link
  std::vector<PeerLink*> links;             // that get the message
  std::vector<std::string_view> queues;     // those that a peer lists, sorted if they are many
  std::vector<const QueueMatch*> unserved;  // those of them that have no receiver here
  std::vector<Imported> imported;           // for leaf nodes
  std::vector<Subscription*> expired;       // had their last message
  std::vector<ClientConnection*> unfinished;  // see Delivery::finish_later()
};

class Delivery {
 public:
  // Some ten milliseconds on a small machine.
  static constexpr std::uint64_t asked_max = 50'000;

  explicit Delivery(StepContext& step) : step_(step) {}
  Delivery(const Delivery&) = delete;
  Delivery& operator=(const Delivery&) = delete;

  // Hands a message to those of `wanted` that may have it. Whether anybody took it.
  bool fan_out(Account& account, const MessageSource& source, const PublishCommand& publish,
               const MatchResult& wanted) {
    return fan_out_as(account, source, publish, publish, wanted);
  }
  // A message out of a stream, for those who listen on `target`. Clients see it as `stored`, with
  // the subject that it was published on; peers are told both.
  bool hand_out(Account& account, std::string_view target, const PublishCommand& stored,
                const MatchResult& wanted);
  // What a peer brought, which may be such a message.
  bool pass_on(Account& account, const MessageSource& source, const PublishCommand& publish,
               const MatchResult& wanted);
  // The same for a copy that only the listed queue groups get.
  void pass_on_rerouted(Account& account, const MessageSource& source,
                        const PublishCommand& publish);
  // Hands a message of LeaderScope::only to this server's JetStream. Whether that took it.
  bool call_leader(const MessageSource& source, const PublishCommand& publish,
                   const MatchResult& wanted);
  // Shows the relay what a route has brought. True if it was for JetStream alone, which has it now.
  bool is_for_relay(Account& account, const MessageSource& source, const PublishCommand& publish) {
    return (source.scope == LeaderScope::only || publish.has_headers || !publish.reply.empty()) &&
           pass_to_relay(account, source, publish);
  }
  // A reader among them, on any server, has more waiting than one that keeps up. Wider
  // subscriptions than the reader's do not count.
  bool is_filling(const MatchResult& wanted,
                  const MessageSource& source = MessageSource::of_engine()) const;
  // Each reader among them is on or behind a paused server.
  static bool has_only_paused_readers(const MatchResult& wanted);
  // Counts output that reaches remote readers of `wanted` under another subject.
  static void count_output(const MatchResult& wanted, std::size_t bytes);
  // The path of a message that leaves `account` through an import. `departure` holds its nodes.
  using Departure = std::array<VisitedPlace, 2>;
  const VisitedPlace* leave(const Account& account, const MessageSource& source,
                            std::string_view subject, Departure& departure) const;
  std::uint64_t subject_space_of(const Account& account) const;
  // Whether the message has been on `subject` in this cluster's `account` before.
  bool has_been_in(const Account& account, const MessageSource& source,
                   std::string_view subject) const {
    return source.path != nullptr && has_visited(source.path, place_of(account, subject));
  }
  // A message that goes on in an account under a new name, as if published there: the account's
  // mappings apply once more.
  bool republish(Account& account, const MessageSource& source, RewrittenPublish& message);
  // Publishes in the server's name, without mappings. Not for use during a fan-out.
  bool publish_internal(Account& account, OriginKind origin, std::string_view subject,
                        std::string_view payload, std::string_view reply = {},
                        std::string_view headers = {});

  // A client that publishes goes on in the next step once this one has asked `asked_max` receivers:
  // others are not to wait for one that reaches thousands with each message.
  void begin_step() {
    state_.asked = 0;
    state_.check_at = check_interval;
  }

  void pause_if_closed(const MessageSource& source, std::uint64_t gate) const;
  // The subscription had its last message: it is dropped when the present fan-out is over.
  void expire(Subscription& subscription) { state_.expired.push_back(&subscription); }
  // Calls an MQTT session's finish_delivery() once all subscriptions have been offered the message.
  void finish_later(ClientConnection& session) { state_.unfinished.push_back(&session); }

  // What services of other accounts are told of who asks: the server that took the request in, and
  // the asker, in full if the import shares that.
  void tell_server(const MessageSource& source, RequestInfo& info) const;
  void tell_asker(const MessageSource& source, bool in_full, RequestInfo& info) const;
  // For the log: who sent a request for which is_logged_request() holds, also on another server.
  std::string describe_sender(const MessageSource& source) const;

  // What takes requests to the system account, which knows everything and so is known to nobody
  // here. Set by the engine when it is made. Whether the message counts as taken.
  std::function<bool(const Service&, const MessageSource&, const PublishCommand&)> ask_system;
  // The same for streams and their API.
  std::function<bool(const Service&, const MessageSource&, const PublishCommand&)> ask_jetstream;
  LeaderRouter* leaders = nullptr;    // null without a JetStream cluster
  Tracer* tracer = nullptr;           // owned by the engine
  ServiceLatency* latency = nullptr;  // owned by the engine

 private:
  static constexpr std::uint64_t check_interval = 256;

  void note_refused(const Account& account, std::string_view subject);
  std::uint64_t place_of(const Account& account, std::string_view subject) const;
  bool is_circling(const Account& account, const MessageSource& source, std::string_view subject);
  bool fan_out_and_store(Account& account, const MessageSource& source,
                         const PublishCommand& publish, const PublishCommand& shown,
                         const MatchResult& wanted);
  void check_load(const MessageSource& source);
  bool fan_out_as(Account& account, const MessageSource& source, const PublishCommand& publish,
                  const PublishCommand& shown, const MatchResult& wanted);
  bool offer_to_all(Account& account, const MessageSource& source, const PublishCommand& publish,
                    const PublishCommand& shown, const MatchResult& wanted);
  static bool is_scoped(const Service& service, std::string_view subject);
  static bool has_leader(const MatchResult& wanted);
  bool fan_out_and_refuse(Account& account, const MessageSource& source,
                          const PublishCommand& publish, const PublishCommand& shown,
                          const MatchResult& wanted);
  bool pass_to_relay(Account& account, const MessageSource& source, const PublishCommand& publish);
  bool call_services_as_chosen(const MessageSource& source, const PublishCommand& publish,
                               const MatchResult& wanted, const LeaderChoice& choice);
  bool call_services(const MessageSource& source, const PublishCommand& publish,
                     const std::vector<Subscription*>& services);
  bool call_traced(const Service& service, const MessageSource& source,
                   const PublishCommand& publish);
  bool call(const Service& service, const MessageSource& source, const PublishCommand& publish);
  bool serve_restricted(const Service& service, const MessageSource& source,
                        const PublishCommand& publish);
  bool serve(const Service& service, const MessageSource& source, const PublishCommand& publish);

  StepContext& step_;
  FanOutState state_;
  std::uint64_t refused_ = 0;  // messages whose origin may not use their subject
  Instant next_refusal_warning_;
  Instant next_cycle_warning_;
};

}  // namespace rubus
