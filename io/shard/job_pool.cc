#include "io/shard/job_pool.h"

#include <crypt.h>
#include <openssl/crypto.h>

#include <algorithm>
#include <memory>
#include <system_error>
#include <utility>

#include "engine/base/ensure.h"
#include "io/config/mosquitto/password_hash.h"
#include "io/jwt/verified_jwt.h"
#include "io/process/clock_source.h"
#include "io/process/time_zones.h"
#include "io/shard/callout_jobs.h"

namespace rubus::io {

namespace {

// $2a$ $2b$ $2x$ $2y$: libxcrypt knows all four. A hash that it does not understand matches
// nothing.
bool check_bcrypt(const Job& job) {
  const auto data = std::make_unique<crypt_data>();
  const char* const found =
      ::crypt_rn(job.secret.c_str(), job.hash.c_str(), data.get(), static_cast<int>(sizeof *data));
  const bool accepted = found != nullptr &&
                        job.hash.size() == std::char_traits<char>::length(found) &&
                        CRYPTO_memcmp(found, job.hash.data(), job.hash.size()) == 0;
  OPENSSL_cleanse(data.get(), sizeof *data);
  return accepted;
}

}  // namespace

bool run_job(const Job& job) {
  switch (job.kind) {
    case JobKind::bcrypt_check:
      return check_bcrypt(job);
    case JobKind::mosquitto_hash_check:
      return mosquitto::matches_hash(job.secret, job.hash);
    case JobKind::ed25519_verify:
      return verify_ed25519(job);
    case JobKind::callout_request:
    case JobKind::callout_response:
    case JobKind::sign_with_seed:
    case JobKind::sign_with_credentials:
    case JobKind::account_push:
    case JobKind::account_merge:
    case JobKind::account_delete:
    case JobKind::account_fetch:
    case JobKind::time_zone:
      return false;
  }
  ensure(false, "a job is of a known kind");
  return false;
}

JobPool::JobPool(std::size_t threads_max, Duration waiting_max, const ServerSecrets* secrets)
    : threads_max_(threads_max), secrets_(secrets), waiting_max_(waiting_max) {}

JobPool::~JobPool() {
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    stopping_ = true;
    waiting_.clear();
  }
  changed_.notify_all();
  for (std::thread& thread : threads_) {
    thread.join();
  }
}

void JobPool::submit(Job job, OnDone on_done) {
  if (verified_.contains(job, now_monotonic())) {
    on_done(JobDone{job.ticket, true});
    return;
  }
  std::unique_lock<std::mutex> lock(mutex_);
  waiting_.push_back({std::move(job), std::move(on_done), now_monotonic()});
  const bool is_help_needed = idle_ < waiting_.size() && threads_.size() < threads_max_;
  if (is_help_needed && !start_thread() && threads_.empty()) {
    // Nobody will ever take it. Refused rather than done here: the shard's thread serves everyone.
    const Order order = std::move(waiting_.back());
    waiting_.pop_back();
    lock.unlock();
    order.on_done(JobDone{order.job.ticket, false, job_not_run});
    return;
  }
  changed_.notify_one();
}

void JobPool::extend_waiting(Duration waiting_max) {
  const std::lock_guard<std::mutex> lock(mutex_);
  waiting_max_ = std::max(waiting_max_, waiting_max);
}

bool JobPool::start_thread() {
  try {
    threads_.emplace_back([this] { work(); });
  } catch (const std::system_error&) {  // the process may have no more threads
    return false;
  }
  return true;
}

JobDone JobPool::perform(const Job& job) {
  if (secrets_ != nullptr && job.kind == JobKind::callout_request) {
    return sign_callout_request(*secrets_, job);
  }
  if (secrets_ != nullptr && job.kind == JobKind::callout_response) {
    return verify_callout_response(*secrets_, job);
  }
  if (job.kind == JobKind::time_zone) {
    const std::optional<TimeZone> zone = load_time_zone(job.secret, now_wall());
    return {job.ticket, zone.has_value(), zone.value_or(TimeZone()).encode()};
  }
  const bool is_accepted = run_job(job);
  if (is_accepted) {
    verified_.add(job, now_monotonic());
  }
  return {job.ticket, is_accepted};
}

void JobPool::work() {
  std::unique_lock<std::mutex> lock(mutex_);
  for (;;) {
    ++idle_;
    changed_.wait(lock, [this] { return stopping_ || !waiting_.empty(); });
    --idle_;
    if (stopping_) {
      return;
    }
    const Order order = std::move(waiting_.front());
    waiting_.pop_front();
    const bool is_awaited = now_monotonic() - order.submitted <= waiting_max_;
    lock.unlock();
    if (verified_.contains(order.job, now_monotonic())) {
      order.on_done(JobDone{order.job.ticket, true});
    } else {
      order.on_done(is_awaited ? perform(order.job)
                               : JobDone{order.job.ticket, false, job_not_run});
    }
    lock.lock();
  }
}

}  // namespace rubus::io
