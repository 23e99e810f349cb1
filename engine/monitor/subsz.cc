#include "engine/monitor/subsz.h"

#include "engine/monitor/snapshot.h"
#include "engine/monitor/subscription_detail.h"
#include "engine/routing/subject.h"
#include "engine/routing/subscription_record.h"
#include "engine/text/go_text.h"

namespace rubus {

namespace {

struct Asked {
  bool lists = false;
  PageAsked page;
  std::string_view test;
  std::string_view account;
};

// Counts the subscriptions that are wanted and copies those of the page.
class Finder {
 public:
  Finder(const Asked& asked, std::size_t bytes) : asked_(asked), lists_{{}, {bytes}} {}

  void look_at(const ClientConnection& session) {
    if (session.account() == nullptr ||
        !begin(session.account()->name(), session.number(), session.subscriptions())) {
      return;
    }
    for (const Subscription* at = session.first_subscription(); at != nullptr;
         at = at->owner_next) {
      if (is_shown(at->subject())) {
        keep(record_of(*at));
      }
    }
  }
  void look_at(const ConnectionRecord& connection) {
    if (!begin(connection.account, connection.number, connection.subscriptions)) {
      return;
    }
    lists_.room.bytes_left = connection.is_cut ? 0 : lists_.room.bytes_left;
    for (const SubscriptionRecord& each : connection.subscription_records) {
      if (is_shown(each.subject)) {
        keep(each);
      }
    }
  }

  std::uint64_t total() const { return total_; }
  SubscriptionLists take() { return std::move(lists_); }

 private:
  // False: nothing of this connection is shown.
  bool begin(std::string_view account, ClientNumber client, std::uint64_t count) {
    if (account.empty() || (!asked_.account.empty() && account != asked_.account)) {
      return false;
    }
    if (asked_.test.empty() && (total_ + count <= first() || total_ >= last())) {
      total_ += count;
      return false;
    }
    account_ = account;
    client_ = client;
    return true;
  }
  bool is_shown(std::string_view subject) {
    if (!asked_.test.empty() && !subject_matches(subject, asked_.test)) {
      return false;
    }
    ++total_;
    return total_ > first() && total_ <= last() && lists_.room.bytes_left > 0;
  }
  void keep(SubscriptionRecord record) {
    std::vector<SubscriptionRows>& rows = lists_.rows;
    if (rows.empty() || rows.back().client != client_) {
      SubscriptionRows& added = rows.emplace_back();
      added.account = account_;
      added.client = client_;
      added.details = true;
      added.is_first = rows.size() == 1;
    }
    lists_.room.take(record);
    rows.back().records.push_back(std::move(record));
  }
  std::uint64_t first() const { return static_cast<std::uint64_t>(asked_.page.offset); }
  std::uint64_t last() const { return first() + static_cast<std::uint64_t>(asked_.page.limit); }

  const Asked& asked_;
  std::string_view account_;
  ClientNumber client_;
  std::uint64_t total_ = 0;
  SubscriptionLists lists_;
};

void look_at_all(Finder& finder, const MonitorFacts& facts) {
  for (const ClientConnection* session : open_sessions(facts)) {
    finder.look_at(*session);
  }
  for (const LeafRecord& leaf : facts.peers.leafs) {
    finder.look_at(leaf.connection);
  }
  for (const std::shared_ptr<const ShardSnapshot>& other : facts.others) {
    for (const ConnectionRecord& record : other->open) {
      finder.look_at(record);
    }
  }
}

}  // namespace

void write_statistics(JsonWriter& json, const AccountRecord& sum) {
  json.number("num_subscriptions", sum.subscriptions);
  json.number("num_cache", sum.cached);
  json.number("num_inserts", sum.inserts);
  json.number("num_removes", sum.removes);
  json.number("num_matches", sum.lookups);
  json.literal("cache_hit_rate", go_fraction_text(sum.hits, sum.lookups));
  json.number("max_fanout", sum.fanout_max);
  json.literal("avg_fanout", go_fraction_text(sum.fanout_sum, sum.cached));
}

Document answer_subsz(const MonitorFacts& facts, Query& query) {
  Asked asked;
  asked.lists = query.truth("subs");
  asked.page = PageAsked::read(query);
  asked.test = query.text("test");
  asked.account = query.text("acc");
  if (!asked.test.empty() && !is_valid_literal(asked.test)) {
    query.refuse("invalid test subject, must be valid publish subject: " + std::string(asked.test));
  }
  if (query.has_fault()) {
    return refusal_reply(query.fault());
  }
  AccountRecord sum;
  for (const AccountRecord& account : all_accounts(facts)) {
    if (asked.account.empty() || account.name == asked.account) {
      sum.add(account);
    }
  }
  Finder finder(asked, document_limit(facts.context));
  if (asked.lists) {
    look_at_all(finder, facts);
  }
  SubscriptionLists found = finder.take();
  std::string body;
  JsonWriter json(body, facts.style);
  json.begin_object({});
  write_server_and_time(json, facts);
  write_statistics(json, sum);
  json.number("total", finder.total());
  json.number("offset", asked.page.offset);
  json.number("limit", asked.page.limit);
  if (!found.rows.empty()) {
    json.begin_array("subscriptions_list");
    const std::size_t level = json.level();
    const std::size_t place = json.leave_elements();
    for (SubscriptionRows& rows : found.rows) {
      rows.level = level;
      rows.place = place;
    }
    json.end_array();
  }
  json.end_object();
  return {std::move(body), std::move(found)};
}

}  // namespace rubus
