#include "engine/login/logins.h"

#include <algorithm>
#include <vector>

#include "engine/login/listener_rules.h"
#include "engine/login/login.h"

namespace rubus {

std::shared_ptr<const Options> Logins::rules(ConnectionType type, std::uint32_t mqtt_listener) {
  if (rules_source_ != step.options) {
    rules_source_ = step.options;
    rules_.clear();
  }
  std::shared_ptr<const Options>& cached = rules_[std::pair(type, mqtt_listener)];
  if (cached == nullptr) {
    cached = listener_rules(*step.options, type, mqtt_listener);
  }
  return cached;
}

bool Logins::submit(Job job, ConnectionId connection) {
  const std::uint64_t bytes = 256 + job.secret.size() + job.hash.size();
  if (job_memory_.bytes() + bytes > step.memory.cap(shares::requests) ||
      !step.begin_job(std::move(job), connection)) {
    return false;
  }
  jobs_.emplace(step.output->jobs.back().ticket, RunningJob{bytes});
  job_memory_.add(bytes);
  return true;
}

bool Logins::review(Job job, ConnectionId connection) {
  HashAndSecret key(job.hash, job.secret);
  if (!reviews_.contains(key)) {
    if (!submit(std::move(job), connection)) {
      return false;
    }
    RunningJob& running = jobs_[step.output->jobs.back().ticket];
    running.reviewed = key;
    job_memory_.add(2 * running.bytes);  // for the two copies of the key
    running.bytes *= 3;
  }
  reviews_[std::move(key)].push_back(connection);
  return true;
}

void Logins::finish_review(const HashAndSecret& reviewed, const JobDone& done) {
  if (done.result == job_not_run) {
    step.log(LogLevel::warning, "Password not checked after a reload; its clients must reconnect");
  }
  const std::vector<ConnectionId> connections = std::move(reviews_[reviewed]);
  reviews_.erase(reviewed);
  for (const ConnectionId connection : connections) {
    if (const auto login = tracked_.find(connection); login != tracked_.end()) {
      login->second->on_review_done(reviewed.first, done);
    }
  }
}

bool Logins::on_job_done(const JobDone& done) {
  const auto job = jobs_.find(done.ticket);
  if (job == jobs_.end()) {
    return callouts.on_job_done(done);
  }
  const RunningJob finished = std::move(job->second);
  job_memory_.set(job_memory_.bytes() - finished.bytes);
  jobs_.erase(job);
  const ConnectionId connection = step.jobs[done.ticket];
  step.jobs.erase(done.ticket);
  if (finished.reviewed.has_value()) {
    finish_review(*finished.reviewed, done);
    return true;
  }
  if (const auto login = tracked_.find(connection); login != tracked_.end()) {
    login->second->keep_job_result(done.result);
  }
  if (!step.options->authorization.operators.is_enabled() || take_turn()) {
    resume(connection, done.accepted);
  } else {
    deferred_.emplace_front(connection, done.accepted);
  }
  return true;
}

bool Logins::take_turn() {
  constexpr std::uint32_t turns_per_step = 16;
  if (std::exchange(turn_step_, step.counters.steps) != step.counters.steps) {
    turns_taken_ = 0;
  }
  return turns_taken_++ < turns_per_step;
}

bool Logins::defer(ConnectionId connection) {
  constexpr std::size_t deferred_max = 16'384;
  if (deferred_.size() >= deferred_max) {
    return false;
  }
  deferred_.emplace_back(connection, false);
  return true;
}

void Logins::resume(ConnectionId connection, bool accepted) {
  if (const auto login = tracked_.find(connection); login != tracked_.end()) {
    login->second->on_job_done({{}, accepted});
  }
}

// A handler may change the index and close other connections.
void Logins::notify(const ByAccount& index, const std::string& account, void (Login::*handler)()) {
  std::vector<ConnectionId> connections;
  for (auto at = index.lower_bound(std::pair(account, ConnectionId{0, 0}));
       at != index.end() && at->first == account; ++at) {
    connections.push_back(at->second);
  }
  for (const ConnectionId connection : connections) {
    if (const auto login = tracked_.find(connection); login != tracked_.end()) {
      (login->second->*handler)();
    }
  }
}

void Logins::on_lookup_finished(const std::string& account) {
  notify(awaiting_account_, account, &Login::on_lookup_finished);
}

void Logins::on_account_changed(const std::string& account) {
  notify(admitted_, account, &Login::recheck);
}

// At least once a second, because the wall clock can jump.
Instant Logins::wake_at() const {
  Instant earliest = deferred_.empty() ? callouts.wake_at() : step.now + nanoseconds(1);
  for (const WallTime time :
       {expiring_.empty() ? WallTime() : expiring_.begin()->first, directory.next_change()}) {
    if (time != WallTime()) {
      earliest =
          std::min(earliest, step.now + std::clamp(time - step.wall, nanoseconds(1), seconds(1)));
    }
  }
  return earliest;
}

bool Logins::on_time() {
  const bool is_due = callouts.wake_at() <= step.now || !deferred_.empty();
  while (!deferred_.empty() && take_turn()) {
    const auto [connection, accepted] = deferred_.front();
    deferred_.pop_front();
    resume(connection, accepted);
  }
  callouts.on_time();
  const std::size_t before = expiring_.size();
  while (!expiring_.empty() && expiring_.begin()->first <= step.wall) {
    const auto login = tracked_.find(expiring_.begin()->second);
    ensure(login != tracked_.end(), "a login that expires is tracked");
    login->second->end({"User Authentication Expired", CloseReason::authentication_expired});
  }
  return is_due || expiring_.size() != before;
}

}  // namespace rubus
