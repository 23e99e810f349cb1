#include "engine/monitor/healthz.h"

#include <algorithm>

#include "engine/base/text_number.h"
#include "engine/jetstream/host/stream_label.h"
#include "engine/jetstream/replication/replication.h"
#include "engine/monitor/document_writer.h"
#include "engine/monitor/health/health_reasons.h"
#include "engine/monitor/health/replica_health.h"
#include "engine/monitor/meta_group.h"
#include "engine/monitor/stream_walk.h"
#include "engine/observer/observer.h"

namespace rubus {

namespace {

using health_reasons::with_details;

// How much is looked at: each more than the one before.
enum class Scope : std::uint8_t { server, state, rollout, store, everything };

struct Asked {
  Scope scope = Scope::everything;
  bool details = false;
  std::string account;
  std::string stream;
  std::string consumer;
};

struct Problem {
  std::uint16_t status = 503;
  std::string_view type;
  std::string text;
  std::string account = {};
  std::string stream = {};
  std::string consumer = {};
};

using Problems = std::vector<Problem>;

// The checks that take several steps on a large server.
struct Walks {
  std::optional<GroupId> replica;  // the one that was checked last
  bool skips_leaderless = false;
  bool checks_placement = false;
  std::optional<StreamWalk> consumers;
};

// More are not told: one is enough to be ill.
constexpr std::size_t problems_max = 100;

Asked read_asked(Query& query) {
  Asked asked;
  const auto narrow = [&](std::string_view name, Scope scope) {
    asked.scope = query.truth(name) ? std::min(asked.scope, scope) : asked.scope;
  };
  narrow("js-enabled", Scope::state);
  narrow("js-enabled-only", Scope::state);
  narrow("js-server-only", Scope::server);
  narrow("js-caught-up-only", Scope::rollout);
  narrow("js-meta-only", Scope::store);
  asked.details = query.truth("details");
  asked.account = query.text("account");
  asked.stream = query.text("stream");
  asked.consumer = query.text("consumer");
  return asked;
}

// False: the question is answered by what is wrong with it.
bool is_consistent(const Asked& asked, Problems& problems) {
  if (!asked.stream.empty() && asked.account.empty()) {
    problems.push_back(
        {400, "BAD_REQUEST", R"("account" must not be empty when checking stream health)"});
  } else if (!asked.consumer.empty() && asked.stream.empty()) {
    problems.push_back(
        {400, "BAD_REQUEST", R"("stream" must not be empty when checking consumer health)"});
  } else if (!asked.account.empty() && asked.scope <= Scope::state) {
    problems.push_back({400, "BAD_REQUEST",
                        R"("js-server-only" and "js-enabled-only" check no account or stream)"});
  }
  return problems.empty();
}

std::string why_store_is_closed(const JetStream& jetstream) {
  const std::string details = ": " + jetstream.trouble();
  switch (jetstream.store_fault()) {
    case StoreFault::outage:
      return with_details(health_reasons::storage_outage,
                          details + "; the server reopens the store as soon as the storage works");
    case StoreFault::mount_lost:
      return with_details(health_reasons::mount_lost,
                          details + "; mount the volume again and restart the server");
    case StoreFault::damaged:
    case StoreFault::newer_format:
      break;
  }
  return with_details(health_reasons::stopped, details);
}

// Of JetStream as a whole. False: there is nothing more to look at.
bool check_state(const MonitorFacts& facts, Problems& problems) {
  const JetStream& jetstream = facts.jetstream;
  switch (jetstream.state()) {
    case JetStream::State::off:
      return false;
    case JetStream::State::starting:
      problems.push_back(
          {503, "JETSTREAM", with_details(health_reasons::recovering, "; wait for it to finish")});
      return false;
    case JetStream::State::failed:
      problems.push_back(
          {503, "JETSTREAM", with_details(health_reasons::stopped, ": " + jetstream.trouble())});
      return false;
    case JetStream::State::store_closed:
      problems.push_back({503, "JETSTREAM", why_store_is_closed(jetstream)});
      return false;
    case JetStream::State::serving:
      break;
  }
  return true;
}

std::string advice_on(LogId log, const StreamTable::Lost& lost) {
  const std::string problem = "JetStream " + stream_label(log, lost.account, lost.name) + " " +
                              with_details(health_reasons::stream_unavailable, ": " + lost.why) +
                              "; its files are unchanged: ";
  if (lost.is_oversized) {
    return problem + "raise the memory limit, or purge or delete the stream";
  }
  if (lost.has_diverged) {
    return problem + std::string(divergence_advice);
  }
  const std::string advice = problem + "restore the missing data or account and restart the server";
  if (is_shared(log)) {
    return advice;
  }
  return advice + (lost.name.empty()
                       ? ", or run 'rubus repair DIR' on the stopped server"
                       : ", run 'rubus repair DIR' on the stopped server, or delete the stream");
}

// On a slow link it can lose its leader several times on the way.
bool is_catching_up(const CatalogueKeeper& catalogue) {
  return catalogue.group().lag() > 0 && catalogue.has_quorum();
}

// New directories are the last way out: nobody is sent there who only misses a cable.
std::string why_leaderless(const CatalogueKeeper& catalogue) {
  if (is_catching_up(catalogue)) {
    return with_details(health_reasons::joining, " to send what this server has missed");
  }
  if (!catalogue.bootstrap_problem().empty()) {
    return with_details(health_reasons::no_quorum,
                        " and cannot bootstrap: " + catalogue.bootstrap_problem());
  }
  if (!catalogue.has_quorum()) {
    return with_details(health_reasons::no_quorum,
                        ": a majority of the JetStream servers must be running and connected");
  }
  return catalogue.has_all()
             ? with_details(
                   health_reasons::no_meta_leader,
                   " although all servers are connected; if this persists, check for slow disks. "
                   "If too many servers have lost their store_dir, restore one, or see "
                   "`rubus recover --help`")
             : with_details(health_reasons::meta_leader_unreachable,
                            ": check that every server has a route to every other");
}

// Not for $G, which loses JetStream by design when the configuration gains named accounts.
void check_accounts(const StreamTable& table, const Asked& asked, Problems& problems) {
  for (const auto& [name, streams] : table.accounts()) {
    if (name != global_account_name && (asked.account.empty() || asked.account == name) &&
        !streams->by_name.empty() && table.is_unreachable(*streams) &&
        problems.size() < problems_max) {
      problems.push_back({503, "ACCOUNT",
                          "JetStream stream '" + name + " > " +
                              std::string(streams->by_name.begin()->first) +
                              "' cannot be served: " +
                              with_details(health_reasons::account_missing,
                                           ", or has no JetStream; restore or purge the account"),
                          name});
    }
  }
}

void check_store(const MonitorFacts& facts, const Asked& asked, Problems& problems) {
  const JetStream& jetstream = facts.jetstream;
  if (jetstream.context().is_disk_full) {
    problems.push_back(
        {503, "JETSTREAM",
         with_details(health_reasons::disk_full, " in ") +
             go_quoted(facts.context.options->jetstream.store_dir) +
             ": publishes are refused; free disk space, or purge or delete streams"});
  }
  if (const Replication* const shared = jetstream.replication();
      shared != nullptr && !shared->catalogue().is_current()) {
    problems.push_back({503, "JETSTREAM", why_leaderless(shared->catalogue())});
  } else if (shared != nullptr && shared->adoption().is_offering()) {
    problems.push_back({503, "JETSTREAM", std::string(health_reasons::membership_change)});
  }
  for (const auto& [log, lost] : jetstream.streams().lost()) {
    if ((asked.account.empty() || asked.account == lost.account) &&
        problems.size() < problems_max) {
      problems.push_back({503, "STREAM", advice_on(log, lost), lost.account, lost.name});
    }
  }
  check_accounts(jetstream.streams(), asked, problems);
}

// While the store retries a read, no stream knows of the error.
void check_disk_reads(const MonitorFacts& facts, Problems& problems) {
  if (facts.context.observer->disk().fails_to_read(facts.context.now)) {
    problems.push_back({503, "JETSTREAM",
                        "A file of the JetStream store " +
                            with_details(health_reasons::unreadable, ": check the volume")});
  }
}

void check_message_reads(const StreamWalk& walk, Problems& problems) {
  const std::uint64_t sequence = walk.stream().replica().damaged().recently_unreadable();
  if (sequence == 0 || problems.size() >= problems_max) {
    return;
  }
  const std::string& account = walk.account().account.name();
  const std::string& stream = walk.stream().stream().config().name;
  problems.push_back(
      {503, "STREAM",
       "JetStream stream '" + account + " > " + stream + "': message " + number_text(sequence) +
           " " +
           with_details(health_reasons::unreadable, ": restore the volume, or delete the message"),
       account, stream});
}

void check_consumer(const StreamWalk& walk, Problems& problems) {
  const Duration overdue = walk.consumer().overdue();
  if (overdue < delivery_patience || problems.size() >= problems_max) {
    return;
  }
  const std::string& account = walk.account().account.name();
  const std::string& stream = walk.stream().stream().config().name;
  const std::string& consumer = walk.consumer().state().name();
  problems.push_back(
      {503, "CONSUMER",
       "JetStream consumer '" + account + " > " + stream + " > " + consumer + "' " +
           with_details(health_reasons::consumer_stalled, " for ") +
           number_text(static_cast<std::uint64_t>(overdue.nanoseconds / seconds(1).nanoseconds)) +
           " s: check the disk; if it is healthy, restart the server",
       account, stream, consumer});
}

bool is_wanted(const std::string& wanted, std::string_view name) {
  return wanted.empty() || wanted == name;
}

// Of the streams that this server keeps together with others. False: that was all.
bool check_next_replica(const MonitorFacts& facts, const Asked& asked, Walks& walks,
                        Problems& problems) {
  GroupId& id = *walks.replica;
  const CatalogueStream* const stream = next_assignment(facts.jetstream, id);
  if (stream == nullptr || problems.size() >= problems_max) {
    return false;
  }
  const std::string& name = stream->config.name;
  if (!is_wanted(asked.account, stream->account) || !is_wanted(asked.stream, name)) {
    return true;
  }
  if (walks.checks_placement && problems.empty()) {
    if (const std::string trouble = placement_trouble(facts, id, *stream); !trouble.empty()) {
      problems.push_back({503, "JETSTREAM", trouble, stream->account, name});
    }
  }
  const Replication& shared = *facts.jetstream.replication();
  const RaftGroup* const group = shared.groups().find(id);
  // A rollout of a file without the account would take the stream's replicas one by one.
  const auto serves_account = [stream](const auto& peer) {
    return peer.second.report.accounts.contains(stream->account);
  };
  const bool is_misconfigured = lacks_account(facts, id, *stream) &&
                                std::ranges::any_of(shared.reports().peers(), serves_account);
  if (!is_kept_here(shared, *stream) || (walks.skips_leaderless && !is_misconfigured &&
                                         (group == nullptr || group->leader().value == 0))) {
    return true;
  }
  if (const std::string trouble = replica_trouble(facts, id, *stream); !trouble.empty()) {
    problems.push_back(
        {503, "STREAM",
         "JetStream stream '" + stream->account + " > " + name + "' is not current: " + trouble,
         stream->account, name});
  }
  return true;
}

// Whether the next server may be restarted: if this one was given a configuration with which the
// others do not take it in, they would all be alone in the end.
void check_neighbours(const MonitorFacts& facts, Problems& problems) {
  const Neighbours neighbours = facts.peers.neighbours;
  const Duration sought_for = facts.context.now - facts.peers.dialing_since;
  if (neighbours == Neighbours::refusing && sought_for <= catching_up_max) {
    problems.push_back({503, "CLUSTER",
                        with_details(health_reasons::routes_rejected,
                                     ": compare the name, credentials and certificates in cluster "
                                     "{}, and see the log for the error")});
  } else if (neighbours == Neighbours::sought && sought_for <= meeting_max) {
    problems.push_back({503, "CLUSTER", std::string(health_reasons::routes_pending)});
  }
}

// And this one has what the others have. Who is away, or never catches up, must not hold up
// everything for ever.
void check_rollout(const MonitorFacts& facts, Walks& walks, Problems& problems) {
  check_neighbours(facts, problems);
  if (!problems.empty() || !check_state(facts, problems)) {
    return;
  }
  const Replication* const shared = facts.jetstream.replication();
  const Duration up = facts.context.now - facts.jetstream.context().serving_since;
  if (shared == nullptr || up > catching_up_max) {
    return;
  }
  const bool may_be_alone = up > meeting_max;
  if (!shared->catalogue().is_current()) {
    if (!may_be_alone || is_catching_up(shared->catalogue())) {
      problems.push_back({503, "JETSTREAM", std::string(health_reasons::joining)});
    }
  } else if (shared->catalogue().is_moving_in(may_be_alone) || shared->adoption().is_offering()) {
    problems.push_back({503, "JETSTREAM", std::string(health_reasons::membership_change)});
  } else {
    walks.replica = GroupId();
    walks.skips_leaderless = may_be_alone;
  }
}

// To be kept here, though there may be nothing of it yet.
bool is_expected(const MonitorFacts& facts, const Asked& asked) {
  const Replication* const shared = facts.jetstream.replication();
  if (shared == nullptr) {
    return false;
  }
  const Catalogue& catalogue = shared->catalogue().certain();
  const CatalogueStream* const stream = catalogue.find(catalogue.find(asked.account, asked.stream));
  return stream != nullptr && is_kept_here(*shared, *stream);
}

// True: the question is about something that is there, or about nothing in particular.
bool is_found(const MonitorFacts& facts, const Asked& asked, Problems& problems) {
  if (asked.account.empty()) {
    return true;
  }
  const auto account = facts.jetstream.streams().accounts().find(asked.account);
  const bool has_account = account != facts.jetstream.streams().accounts().end() &&
                           (account->second->is_enabled || !account->second->by_name.empty());
  const StreamHost* const stream = has_account ? account->second->find(asked.stream) : nullptr;
  if (!has_account) {
    problems.push_back({404, "ACCOUNT",
                        "JetStream account " + go_quoted(asked.account) + " not found",
                        asked.account});
  } else if (stream == nullptr && is_expected(facts, asked)) {
    return true;
  } else if (!asked.stream.empty() && stream == nullptr) {
    problems.push_back({404, "STREAM",
                        "JetStream stream " + go_quoted(asked.stream) + " not found on account " +
                            go_quoted(asked.account),
                        asked.account, asked.stream});
  } else if (!asked.consumer.empty() && stream->find_consumer(asked.consumer) == nullptr) {
    problems.push_back({404, "CONSUMER",
                        "JetStream consumer " + go_quoted(asked.consumer) +
                            " not found for stream " + go_quoted(asked.stream) + " on account " +
                            go_quoted(asked.account),
                        asked.account, asked.stream, asked.consumer});
  } else {
    return true;
  }
  return false;
}

// False: that was all.
bool check_next_asset(const Asked& asked, StreamWalk& walk, Problems& problems) {
  using Found = StreamWalk::Found;
  const Found found = walk.next();
  const bool is_in_wanted_stream = (found == Found::stream || found == Found::consumer) &&
                                   is_wanted(asked.stream, walk.stream().stream().config().name);
  if (is_in_wanted_stream && found == Found::stream) {
    check_message_reads(walk, problems);
  } else if (is_in_wanted_stream && is_wanted(asked.consumer, walk.consumer().state().name())) {
    check_consumer(walk, problems);
  }
  return found != Found::nothing;
}

Problems find_problems(const MonitorFacts& facts, const Asked& asked, Walks& walks) {
  Problems problems;
  if (!is_consistent(asked, problems)) {
    return problems;
  }
  const bool is_closed = facts.jetstream.state() == JetStream::State::store_closed;
  if (asked.scope == Scope::server) {  // liveness: fails only if a restart helps
    if (is_closed && facts.jetstream.store_fault() == StoreFault::mount_lost) {
      check_state(facts, problems);
    }
    return problems;
  }
  if (facts.context.lame_duck) {
    problems.push_back({503, "CONNECTION", std::string(health_reasons::lame_duck)});
    return problems;
  }
  // Readiness: shared storage fails on all nodes at once, and core clients need the Service.
  if (asked.scope == Scope::state && is_closed && facts.jetstream.store_outages() > 0) {
    return problems;
  }
  const JetStream::State state = facts.jetstream.state();
  if ((state == JetStream::State::off || state == JetStream::State::serving) &&
      !is_found(facts, asked, problems)) {
    return problems;
  }
  if (asked.scope == Scope::rollout) {
    check_rollout(facts, walks, problems);
    return problems;
  }
  if (!check_state(facts, problems) || asked.scope == Scope::state) {
    return problems;
  }
  check_store(facts, asked, problems);
  if (asked.scope == Scope::everything) {
    check_disk_reads(facts, problems);
    if (const Replication* const shared = facts.jetstream.replication();
        problems.empty() && shared != nullptr && is_joining(shared->catalogue())) {
      problems.push_back({503, "JETSTREAM", std::string(health_reasons::membership_change)});
    }
    walks.replica = GroupId();
    walks.checks_placement = true;
    walks.consumers.emplace(
        facts.jetstream,
        asked.account.empty() ? accounts_with_streams(facts.jetstream) : std::vector{asked.account},
        StreamWalk::Depth::consumers);
  }
  return problems;
}

void write_details(JsonWriter& json, const Problems& problems) {
  json.begin_array("errors");
  for (const Problem& problem : problems) {
    json.begin_object({});
    json.text("type", problem.type);
    json.text_if_set("account", problem.account);
    json.text_if_set("stream", problem.stream);
    json.text_if_set("consumer", problem.consumer);
    json.text("error", problem.text);
    json.end_object();
  }
  json.end_array();
}

MonitorReply health_reply(const MonitorFacts& facts, const Asked& asked, const Problems& problems) {
  MonitorReply reply;
  JsonWriter json(reply.body, JsonStyle::compact);
  json.begin_object({});
  if (problems.empty()) {
    json.text("status", "ok");
  } else {
    reply.status = problems.front().status;
    json.text("status", asked.details || reply.status == 400 ? "error" : "unavailable");
    if (asked.details) {
      write_details(json, problems);
    } else {
      json.text("error", problems.front().text);
    }
  }
  // Not an error: a restart frees nothing, and the clients that still work need this server.
  if (const MemoryWatch& memory = facts.context.observer->memory();
      asked.scope >= Scope::store && memory.is_short()) {
    json.text("warning", memory.warning());
  }
  json.end_object();
  return reply;
}

class HealthWalk {
 public:
  HealthWalk(const MonitorFacts& facts, Asked asked)
      : asked_(std::move(asked)), problems_(find_problems(facts, asked_, walks_)) {}

  std::optional<MonitorReply> operator()(const MonitorFacts& facts, PageText& page) {
    page.charge(StreamWalk::work_each);
    const bool is_walking = walks_.replica.has_value() || walks_.consumers.has_value();
    if (!is_walking || !check_state(facts, problems_)) {  // the store may have closed meanwhile
      return health_reply(facts, asked_, problems_);
    }
    if (walks_.replica.has_value()) {
      if (!check_next_replica(facts, asked_, walks_, problems_)) {
        walks_.replica.reset();
      }
    } else if (!check_next_asset(asked_, *walks_.consumers, problems_)) {
      walks_.consumers.reset();
    }
    return std::nullopt;
  }

 private:
  Asked asked_;
  Walks walks_;
  Problems problems_;
};

}  // namespace

HealthCheck begin_health_check(const MonitorFacts& facts, Query& query) {
  return HealthWalk(facts, read_asked(query));
}

Document answer_healthz(const MonitorFacts& facts, Query& query) {
  Asked asked = read_asked(query);
  if (query.has_fault()) {
    return refusal_reply(query.fault());
  }
  Document document{MonitorReply()};
  document.stages.emplace_back([check = HealthWalk(facts, std::move(asked))](
                                   const MonitorFacts& now, PageText& page) mutable {
    std::optional<MonitorReply> reply = check(now, page);
    if (!reply.has_value()) {
      return false;
    }
    page.replace(*std::move(reply));
    return true;
  });
  return document;
}

}  // namespace rubus
