#include "engine/login/callouts.h"

#include <algorithm>

#include "engine/auth/callout_claims.h"
#include "engine/auth/nkey.h"
#include "engine/base/text_number.h"
#include "engine/delivery.h"
#include "engine/wire/header_edit.h"

namespace rubus {

Callouts::Request* Callouts::find(ConnectionId connection) const {
  const auto found = requests_.find(connection);
  return found == requests_.end() ? nullptr : found->second.get();
}

bool Callouts::start(ConnectionId connection, const CalloutOptions& service, std::string claims,
                     OnOutcome on_outcome) {
  ensure(find(connection) == nullptr, "a connection has one callout at a time");
  auto request = std::make_unique<Request>();
  request->connection = connection;
  request->account = service.account;
  request->deadline = step_.now + step_.options->authorization.timeout;
  request->charge = 1024 + 2 * claims.size();
  request->on_outcome = std::move(on_outcome);
  if (const std::optional<PublicKey> key = decode_nkey(NkeyKind::curve, service.xkey)) {
    request->service_key.assign(key->begin(), key->end());
  }
  ensure(request->service_key.empty() == service.xkey.empty(), "a callout's xkey was validated");
  // The other half is for the responses.
  if (memory_.bytes() + request->charge > bytes_max() / 2 ||
      !submit(*request,
              {{}, JobKind::callout_request, std::move(claims), request->service_key, {}})) {
    return false;
  }
  memory_.add(request->charge);
  schedule(*request, request->deadline);
  requests_.emplace(connection, std::move(request));
  return true;
}

void Callouts::cancel(ConnectionId connection) {
  if (const Request* const request = find(connection)) {
    memory_.set(memory_.bytes() - request->charge);
    due_.erase(std::pair(request->due, connection));
    by_user_key_.erase(request->outcome.user_key);
    requests_.erase(connection);
  }
}

void Callouts::schedule(Request& request, Instant due) {
  due_.erase(std::pair(request.due, request.connection));
  request.due = std::min(due, request.deadline);
  due_.emplace(request.due, request.connection);
}

bool Callouts::submit(Request& request, Job job) {
  const std::uint64_t bytes = 256 + 2 * job.secret.size();
  if (memory_.bytes() + bytes > bytes_max() ||
      !step_.begin_job(std::move(job), request.connection)) {
    return false;
  }
  request.job = step_.output->jobs.back().ticket;
  job_bytes_.emplace(request.job, bytes);
  memory_.add(bytes);
  return true;
}

bool Callouts::on_job_done(const JobDone& done) {
  const auto job = job_bytes_.find(done.ticket);
  if (job == job_bytes_.end()) {
    return false;
  }
  memory_.set(memory_.bytes() - job->second);
  job_bytes_.erase(job);
  Request* const request = find(step_.jobs[done.ticket]);
  step_.jobs.erase(done.ticket);
  if (request == nullptr || request->job != done.ticket) {
    return true;
  }
  if (!done.accepted) {
    finish(*request, done.result.empty() ? job_not_run : done.result);
  } else if (request->stage == Stage::verifying) {
    request->outcome.token = done.result;
    finish(*request, {});
  } else {
    const std::size_t space = done.result.find(' ');
    request->outcome.user_key = done.result.substr(0, space);
    request->payload = done.result.substr(space + 1);
    by_user_key_.emplace(request->outcome.user_key, request->connection);
    send(*request);
  }
  return true;
}

void Callouts::send(Request& request) {
  Account* const account = accounts_.find(request.account);
  if (account == nullptr) {
    finish(request, "the service's account does not exist");
    return;
  }
  const Options& options = *step_.options;
  const std::string prefix =
      "$SYS._INBOX." + options.identity.node_hash + number_text(options.shard.index) + ".";
  if (!inboxes_.contains(account->name())) {
    inboxes_.emplace(account->name(), std::make_unique<InternalInbox>(
                                          *account, prefix + "*",
                                          [this, account](const PublishCommand& message) {
                                            return on_response(*account, message);
                                          },
                                          OriginKind::reply));
  }
  const std::string headers = request.service_key.empty()
                                  ? std::string()
                                  : set_header({}, "Nats-Server-Xkey", options.identity.xkey);
  const ConnectionId connection = request.connection;
  request.stage = Stage::waiting;
  schedule(request, request.deadline);
  const bool is_taken = accounts_.delivery.publish_internal(
      *account, OriginKind::request, callout_subject, request.payload,
      prefix + request.outcome.user_key, headers);
  // After a restart the service reconnects together with the clients that wait for it.
  if (Request* const unsent = find(connection);
      unsent != nullptr && !is_taken && unsent->stage == Stage::waiting) {
    unsent->stage = Stage::unsent;
    schedule(*unsent, step_.now + milliseconds(100));
  }
}

bool Callouts::on_response(const Account& account, const PublishCommand& message) {
  const auto found = by_user_key_.find(message.subject.substr(message.subject.rfind('.') + 1));
  Request* const request = found == by_user_key_.end() ? nullptr : find(found->second);
  if (request == nullptr || request->stage != Stage::waiting ||
      accounts_.find(request->account) != &account) {
    return false;
  }
  const std::string_view payload =
      message.body.substr(message.header_size, message.total_size - message.header_size);
  request->stage = Stage::verifying;
  CalloutOutcome& outcome = request->outcome;
  outcome.was_encrypted = !request->service_key.empty() && !payload.starts_with("eyJ");
  if (payload.empty()) {
    outcome.error = "the service refused without a reason";
  } else if (payload.size() > callout_response_bytes_max) {
    outcome.error = "the response is larger than 256 KiB";
  } else if (!submit(*request, {{},
                                JobKind::callout_response,
                                std::string(payload),
                                outcome.was_encrypted ? request->service_key : std::string(),
                                {}})) {
    outcome.error = job_not_run;
  }
  if (!outcome.error.empty()) {
    schedule(*request, step_.now + nanoseconds(1));
  }
  return true;
}

void Callouts::on_time() {
  while (wake_at() <= step_.now) {
    Request& request = *find(due_.begin()->second);
    if (!request.outcome.error.empty()) {
      finish(request, request.outcome.error);
    } else if (request.stage != Stage::unsent) {
      finish(request, "no response within the authorization timeout");
    } else if (request.deadline <= step_.now) {
      finish(request, "no service subscribes to " + std::string(callout_subject));
    } else {
      send(request);
    }
  }
}

void Callouts::finish(Request& request, std::string error) {
  CalloutOutcome outcome = request.outcome;
  outcome.error = std::move(error);
  const OnOutcome on_outcome = std::move(request.on_outcome);
  cancel(request.connection);
  on_outcome(std::move(outcome));
}

void Callouts::count_interest(Account& joined) const {
  if (const auto found = inboxes_.find(joined.name()); found != inboxes_.end()) {
    found->second->count_interest(joined);
  }
}

}  // namespace rubus
