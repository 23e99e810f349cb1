#include "engine/system/system_answers.h"

#include <algorithm>
#include <utility>

#include "engine/accounts/service_responses.h"
#include "engine/base/text_number.h"
#include "engine/monitor/accountz.h"
#include "engine/monitor/jsz.h"
#include "engine/monitor/snapshot.h"
#include "engine/peer/peer_link.h"
#include "engine/routing/reply_address.h"
#include "engine/routing/subject.h"

namespace rubus {

namespace {

constexpr int imports_followed = 4;

// The document of /healthz with the status it would have had over HTTP.
std::string with_status_code(std::string body, std::uint16_t status) {
  constexpr std::size_t value_at = std::string_view(R"({"status":")").size();
  const std::size_t end = body.find('"', value_at) + 1;
  body.insert(end, ",\"status_code\":" + number_text(status));
  return body;
}

}  // namespace

// The flush that follows the slice publishes the answer, and begins further ones.
void SystemAnswers::answer_in_slice() {
  if (!outbox_.is_empty()) {
    answer_job_.schedule();
  } else if (may_answer()) {
    begin_answering();
  }
}

void SystemAnswers::count_turn(std::size_t bytes) {
  constexpr std::uint64_t work_per_answer = 1500;
  context_.work.charge(work_per_answer + bytes / 8);
  if (!asked_.empty()) {
    answer_job_.schedule();
  }
}

void SystemAnswers::log_dropped() {
  if (dropped_ != dropped_told_) {
    context_.log(LogLevel::warning, "System requests dropped, too many at once: " +
                                        number_text(dropped_ - dropped_told_));
    dropped_told_ = dropped_;
  }
}

void SystemAnswers::ask_later(SystemRequest request) {
  const std::size_t size = request.size();
  const auto known = asked_.find(request.asker);
  const std::size_t before = known == asked_.end() ? 0 : known->second.bytes;
  if (before + size > asked_bytes_max ||
      (known != asked_.end() && known->second.requests.size() >= asked_max &&
       request.asker != outbox_.account_name())) {
    ++dropped_;
    return;
  }
  AskedLine& line = asked_[request.asker];
  line.bytes += size;
  line.requests.push_back(std::move(request));
  answer_job_.schedule();
}

SystemRequest SystemAnswers::next_asked() {
  auto next = asked_.find(outbox_.account_name());
  if (next == asked_.end()) {
    next = asked_.upper_bound(last_served_);
    next = next == asked_.end() ? asked_.begin() : next;
    last_served_ = next->first;
  }
  AskedLine& line = next->second;
  SystemRequest request = std::move(line.requests.front());
  line.requests.pop_front();
  line.bytes -= request.size();
  if (line.requests.empty()) {
    asked_.erase(next);
  }
  return request;
}

// How many subscriptions of clients and leaf nodes would get a message. Behind another server one
// wish counts as one subscription, and only for who asks here; a server that asks us asks all.
void SystemAnswers::answer_count(const SystemRequest& request, const MonitorFacts& facts) {
  const std::string& queue = request.options.queue;
  const bool counts_routes = request.zone == SystemZone::count_subscribers;
  const auto weight = [counts_routes](const Subscription* remote) {
    const ConnectionKind kind = remote->peer->kind();
    const bool counts =
        kind == ConnectionKind::leaf || (kind == ConnectionKind::route && counts_routes);
    return counts ? std::uint64_t{remote->weight} : 0;
  };
  MatchResult wanted;
  if (const Account* account = accounts_.find(request.account); account != nullptr) {
    account->index().match(request.options.subject, wanted);
  }
  std::uint64_t count = queue.empty() ? wanted.plain.size() : 0;
  for (const Subscription* remote : wanted.peers) {
    count += queue.empty() ? weight(remote) : 0;
  }
  for (const QueueMatch& group : wanted.queues) {
    if (queue.empty() || group.name == queue) {
      count += group.members.size();
      for (const Subscription* remote : group.remotes) {
        count += weight(remote);
      }
    }
  }
  for (const std::shared_ptr<const ShardSnapshot>& other : facts.others) {
    for (const ConnectionRecord& record : other->open) {
      const auto is_counted = [&request, &queue](const SubscriptionRecord& each) {
        return subject_matches(each.subject, request.options.subject) &&
               (queue.empty() || each.queue == queue);
      };
      const std::vector<SubscriptionRecord>& all = record.subscription_records;
      count += record.account == request.account
                   ? static_cast<std::uint64_t>(std::count_if(all.begin(), all.end(), is_counted))
                   : 0;
    }
  }
  outbox_.answer(request, number_text(count));
}

// What needs no facts.
bool SystemAnswers::answer_at_once(const SystemRequest& request) {
  if (request.zone == SystemZone::idz) {
    std::string text;
    JsonWriter json(text, JsonStyle::compact);
    const ServerIdentity& identity = context_.options->identity;
    json.begin_object({});
    json.text("name", identity.server_name);
    json.text("host", identity.host);
    json.text("id", identity.server_id);
    json.end_object();
    outbox_.answer(request, std::move(text));
  } else if (request.zone == SystemZone::ipqueuesz) {
    outbox_.answer(request, outbox_.envelope("data", "{}"));
  } else {
    return false;
  }
  return true;
}

// Somebody would get an answer on `subject`. That of another account goes back through its import,
// maybe through several; whoever is behind more than imports_max of them gets it unseen.
bool SystemAnswers::is_heard(std::string_view account, std::string_view subject,
                             int imports_max) const {
  Account* const home = accounts_.find(account);
  if (home == nullptr || imports_max == 0 || home->mappings.concerns(subject)) {
    return home != nullptr;
  }
  MatchResult wanted;
  home->index().match(subject, wanted);
  if (!wanted.plain.empty() || !wanted.queues.empty() || !wanted.peers.empty()) {
    return true;
  }
  return std::any_of(wanted.services.begin(), wanted.services.end(), [&](const Subscription* each) {
    if (each->service->kind != ServiceKind::import_response) {
      return true;
    }
    const auto owed = home->known_responses()->owed_for(subject);
    return owed.has_value() && is_heard(owed->importer, owed->reply, imports_max - 1);
  });
}

void SystemAnswers::begin_answering() {
  SystemRequest next = next_asked();
  if (!is_heard(outbox_.account_name(), read_reply_address(next.reply).subject, imports_followed)) {
    count_turn(0);
    return;
  }
  if (answer_at_once(next)) {
    count_turn(outbox_.last_payload_size());
    return;
  }
  answering_ = std::move(next);
  auto question = std::make_shared<MonitorQuestion>();
  question->path = path_of(answering_->zone);
  question->query = answering_->options.query;
  const bool is_count = answering_->zone == SystemZone::count_subscribers ||
                        answering_->zone == SystemZone::account_subscribers;
  if (is_count) {
    question->query = "subs=1";
    add_parameter(question->query, "acc", answering_->account);
    add_parameter(question->query, "test", answering_->options.subject);
  }
  if (is_count || question->path.empty()) {
    desk_.gather(std::move(question), [this](const MonitorFacts& facts) { on_facts(facts); });
  } else {
    desk_.answer(std::move(question), [this](const MonitorReply& reply) { on_document(reply); });
  }
}

void SystemAnswers::on_facts(const MonitorFacts& facts) {
  const SystemRequest request = std::move(*std::exchange(answering_, std::nullopt));
  answer_asked(request, facts);
  // Nothing else waited when the request was begun; behind it there is its answer, if any.
  count_turn(outbox_.last_payload_size());
}

void SystemAnswers::on_document(const MonitorReply& document) {
  const SystemRequest request = std::move(*std::exchange(answering_, std::nullopt));
  answer_document(request, document);
  count_turn(document.body.size());
}

void SystemAnswers::answer_asked(const SystemRequest& request, const MonitorFacts& facts) {
  if (request.zone == SystemZone::statsz) {
    outbox_.answer(request, outbox_.envelope("statsz", events_.statsz(facts)));
  } else if (request.zone == SystemZone::account_info ||
             request.zone == SystemZone::account_conns) {
    answer_account(request, facts);
  } else {
    answer_count(request, facts);
  }
}

void SystemAnswers::answer_document(const SystemRequest& request, const MonitorReply& reply) {
  if (request.zone == SystemZone::accstatz && reply.body.find(":[]") != std::string::npos) {
    return;  // nothing to tell: servers where the account is not in use stay silent
  }
  if (request.zone == SystemZone::jsz && reply.body == not_leader_text) {
    return;
  }
  if (request.zone == SystemZone::healthz && reply.is_json) {
    outbox_.answer(request, outbox_.envelope("data", with_status_code(reply.body, reply.status)));
  } else if (reply.status != 200) {
    outbox_.answer(request, outbox_.refusal(500, reply.body, true));
  } else {
    outbox_.answer(request, outbox_.envelope("data", reply.body));
  }
}

void SystemAnswers::answer_account(const SystemRequest& request, const MonitorFacts& facts) {
  const std::vector<AccountRecord> accounts = all_accounts(facts);
  const auto found = std::find_if(
      accounts.begin(), accounts.end(),
      [&request](const AccountRecord& account) { return account.name == request.account; });
  if (request.zone == SystemZone::account_conns) {
    if (found == accounts.end() || found->connections + found->leafnodes == 0) {
      return;
    }
    outbox_.answer(request, events_.account_event(*found));
  } else if (found == accounts.end()) {
    outbox_.answer(request,
                   outbox_.refusal(500, "Account " + request.account + " does not exist", true));
  } else {
    outbox_.answer(request, outbox_.envelope("data", account_detail_text(facts, *found)));
  }
}

}  // namespace rubus
