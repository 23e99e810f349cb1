// ServiceResponses: replies that services of one exporting account owe to other accounts.
//
// A request that crosses into this account gets a reply subject of its own here,
// "_R_.<prefix>.<key>"; what is published on it goes to the asker's reply subject in the asker's
// account. One answer ends a singleton, an empty message a stream; what nobody answers within the
// export's threshold is forgotten. There is room for `units_max`; when it is used up, the account
// that takes most of it loses the response that has been silent longest, so that no importer can
// make the answers of another one vanish. The prefix is drawn once, so one wildcard subscription
// (that peers are told of) catches all. Invariant: every pending response has one expiry entry, in
// the share of its importer, not later than its deadline. Source: behaviour of nats-server 2.15.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/lookup.h"
#include "engine/base/memory_budget.h"
#include "engine/base/sorted.h"
#include "engine/base/time.h"
#include "engine/routing/message_source.h"
#include "engine/routing/service.h"
#include "engine/seam/options.h"
#include "engine/wire/publish_command.h"

namespace rubus {

class Account;
class Accounts;

// What is known of the export that a response belongs to.
struct ResponseTerms {
  ResponseType type = ResponseType::singleton;
  Duration threshold = seconds(120);
  std::string exported;  // subject of the export
  std::string imported;  // the part of it that the import takes
};

class ServiceResponses {
 public:
  // A response takes one unit, and one for each unit_bytes of its two subjects.
  static constexpr std::size_t units_max = 65'536;
  static constexpr std::size_t unit_bytes = 256;
  // The memory budget can lower the limit to this.
  static constexpr std::size_t units_min = 256;
  using Key = std::uint64_t;

  ServiceResponses(Accounts& accounts, Account& exporter);
  ~ServiceResponses();
  ServiceResponses(const ServiceResponses&) = delete;
  ServiceResponses& operator=(const ServiceResponses&) = delete;

  // From now on an answer to subject_of(key) goes to `reply` in `importer`. After `answers`
  // messages, a stream of responses has probably ended; see ShareKey. `request` is the subject of
  // the request in the service's account.
  Key expect(Account& importer, std::string_view request, std::string_view reply,
             bool is_reply_restricted, std::shared_ptr<const ResponseTerms> terms,
             std::int64_t answers = 1);
  std::string subject_of(Key key) const;
  // subject_of(key) + ".<importer in hex>.<reply>". For a pull request that may leave this shard or
  // server: the consumer can then watch the requester's inbox.
  std::string subject_naming_requester(Key key) const;
  // The reverse; null for any other subject.
  static std::pair<const Account*, std::string_view> requester_named_in(Accounts& accounts,
                                                                        std::string_view subject);
  void forget(Key key);
  // That account's imports changed: what it does not import any more is not answered.
  void forget_unasked(const Account& changed);

  // Somebody published on one of the subjects.
  bool on_response(const MessageSource& source, const PublishCommand& publish);
  void on_timer();
  void count_interest() const;

  std::size_t pending() const { return pending_.size(); }
  // The first `count` of them, in a fixed order: their subject here, who waits, and as what.
  struct Owed {
    std::string subject;
    std::string_view importer;
    std::string_view reply;
  };
  std::vector<Owed> first_owed(std::size_t count) const;
  // What an answer on `subject` would be for; no value: nobody waits for it any more.
  std::optional<Owed> owed_for(std::string_view subject) const;

  // The account and reply subject that an answer on `subject` goes to; null if none is expected.
  std::pair<const Account*, std::string_view> requester_of(std::string_view subject) const;

  template <class V>
  void visit(V& v) const {
    v("responses", pending_.size());
    v("prefix", std::string_view(prefix_));
    for (const auto& [owner, share] : shares_) {
      v("importer", std::string_view(owner.importer));
      for (const Expiry& each : share.expiries) {
        v("deadline", each.deadline);
        v("key", each.key);
      }
    }
  }

 private:
  struct Response {
    Account* importer = nullptr;
    std::string subjects;  // the request's, then the reply's
    std::shared_ptr<const ResponseTerms> terms;
    Instant deadline;
    Instant listed;  // where its expiry entry stands
    std::int64_t answers_due = 1;
    std::uint32_t request_size = 0;
    bool is_reply_restricted = false;
    bool is_reversed = false;  // the service waits: its response had a reply subject

    std::string_view request() const { return std::string_view(subjects).substr(0, request_size); }
    std::string_view reply() const { return std::string_view(subjects).substr(request_size); }
    std::size_t units() const { return 1 + subjects.size() / unit_bytes; }
  };
  struct Expiry {
    Instant deadline;
    Key key = 0;
    friend auto operator<=>(const Expiry&, const Expiry&) = default;
  };

  // What one account waits for.
  struct Share {
    SortedSet<Expiry> expiries;
    std::size_t units = 0;
  };

  // Answered requests stay until the threshold, so they count separately and leave half of the
  // units to those that wait. Deadlines give the order of age only among equal thresholds.
  struct ShareKey {
    std::string importer;
    bool is_answered = false;
    Duration threshold;
    friend auto operator<=>(const ShareKey&, const ShareKey&) = default;
  };

  Share& share_of(const Response& response);
  void list(Key key, const Response& response);
  void unlist(Key key, const Response& response);
  void count_answer(Key key, Response& response, const PublishCommand& answer);
  Key fresh_key();
  void forget_oldest();
  // Moves entries of responses that have a later deadline now, until the first is up to date.
  void renew_first(Share& share);
  void arm(const Share& share);

  Accounts& accounts_;
  Account& exporter_;
  const Service service_;
  std::string prefix_;  // "_R_.xxxxxx."
  Subscription* subscription_ = nullptr;
  LookupMap<Key, Response> pending_;
  SortedMap<ShareKey, Share> shares_;
  std::size_t units_ = 0;  // of all shares
  MemoryCharge memory_;
  Instant armed_ = Instant::never();
};

}  // namespace rubus
