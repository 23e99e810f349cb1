#include "engine/resolver/account_lookups.h"

#include <algorithm>

#include "engine/links/peer_links.h"

namespace rubus {

AccountLookups::AccountLookups(ResolverChannel& channel, AccountDirectory& directory)
    : channel_(channel), directory_(directory) {
  channel.subscribe(channel.inbox("lookup.*"), [this](const ResolverChannel::Message& answer) {
    on_answer(std::string(answer.subject.substr(answer.subject.rfind('.') + 1)), answer.payload);
  });
}

// Any number of servers may be behind a leaf node or another shard.
std::uint64_t AccountLookups::count_responders(std::string_view subject) const {
  const MatchResult found = channel_.listeners(subject);
  const bool is_known = std::ranges::all_of(found.peers, [](const Subscription* each) {
    return peer_kind_of(*each) == ConnectionKind::route;
  });
  return is_known ? found.plain.size() + found.queues.size() + found.peers.size() : UINT64_MAX;
}

void AccountLookups::start(const std::string& key) {
  const OperatorOptions& operators = channel_.step.options->authorization.operators;
  const Instant deadline = channel_.step.now + operators.lookup_timeout;
  const auto [lookup, is_new] = open_.try_emplace(key, Lookup{deadline, 1});
  if (!is_new) {
    return;
  }
  wake_at_ = std::min(wake_at_, deadline);
  if (operators.resolver == ResolverKind::url) {
    channel_.submit(JobKind::account_fetch, key, [this, key](const JobDone& done) {
      done.accepted ? on_answer(key, done.result) : count_answer(key, done.result);
    });
    return;
  }
  const std::string subject = "$SYS.REQ.ACCOUNT." + key + ".CLAIMS.LOOKUP";
  lookup->second.answers_missing = count_responders(subject);
  has_news_ = has_news_ || lookup->second.answers_missing == 0;
  channel_.request(subject, channel_.inbox("lookup." + key), {});
}

// A late answer still counts: it may be newer than the first.
void AccountLookups::on_answer(const std::string& key, std::string_view jwt) {
  if (jwt.empty() || jwt == directory_.jwt_of(key)) {
    count_answer(key, {});
    return;
  }
  channel_.submit(JobKind::account_merge, jwt, [this, key](const JobDone& done) {
    count_answer(key, done.accepted ? std::string_view() : done.result);
  });
}

void AccountLookups::count_answer(const std::string& key, std::string_view error) {
  if (!error.empty()) {
    channel_.step.log(LogLevel::warning,
                      "Account lookup failed: account=" + key + ": " + std::string(error));
  }
  if (const auto lookup = open_.find(key);
      lookup != open_.end() && lookup->second.answers_missing > 0) {
    --lookup->second.answers_missing;
    has_news_ = true;
  }
}

std::vector<std::string> AccountLookups::take_finished() {
  std::vector<std::string> finished;
  wake_at_ = Instant::never();
  for (const auto& [key, lookup] : open_) {
    if (lookup.deadline <= channel_.step.now ||
        (directory_.is_valid(key) ? directory_.is_ready(key) : lookup.answers_missing == 0)) {
      finished.push_back(key);
    } else {
      wake_at_ = std::min(wake_at_, lookup.deadline);
    }
  }
  for (const std::string& key : finished) {
    open_.erase(key);
    directory_.finish_request(key);
  }
  has_news_ = !finished.empty();  // an importer may have waited for one of these
  return finished;
}

}  // namespace rubus
