// Startup, shutdown, and what the store tells.
#include "engine/jetstream/jetstream.h"

#include <algorithm>

#include "engine/base/ensure.h"
#include "engine/base/text_number.h"
#include "engine/jetstream/host/stream_label.h"
#include "engine/jetstream/passed_over.h"
#include "engine/jetstream/quarantine.h"
#include "engine/jetstream/replication/replication.h"
#include "engine/links/member_links.h"

namespace rubus {

void JetStream::start() {
  if (context_.step.options->jetstream.enabled && context_.step.options->shard.index == 0) {
    state_ = State::starting;
    context_.metadata = &standalone_->metadata();
    if (context_.step.options->cluster.enabled) {
      replication_ = std::make_unique<Replication>(context_, streams_, members_);
    }
    set_up_accounts();
  }
}

// Final, and the store stays untouched. Streams stop too: a leader that acted on outdated metadata
// would revert configurations and memberships.
void JetStream::halt(const std::string& reason) {
  state_ = State::failed;
  trouble_ = reason;
  index_.on_store_closed();
  transfers_.clear();
  context_.step.log(LogLevel::error, "JetStream stopped: " + reason);
  stop_listening();
  for (const auto& [number, home] : streams_.all()) {
    home->stop_listening();
  }
  replication_->stop();
  replication_->groups().on(StoreFailed{reason});
  members_.introduce({});
}

void JetStream::watch_cluster() {
  if (replication_ == nullptr) {
    return;
  }
  if (const std::string& reason = replication_->catalogue().halt_reason(); !reason.empty()) {
    halt(reason);
  }
  if (context_.is_disk_full && context_.step.now >= discard_at_) {
    discard_at_ = context_.step.now + seconds(2);
    context_.step.store->discard_quarantine = is_quarantine_redundant(context_);
  }
}

// A start finds all logs at once, and thousands of entries with each read.
bool JetStream::prepare_for(const StoreEvent& event) {
  constexpr std::uint64_t work_per_log = 1200;
  constexpr std::uint64_t work_per_entry = 16;
  const auto* const log = std::get_if<LogFound>(&event);
  const auto* const entries = std::get_if<EntriesFound>(&event);
  WorkBudget& work = context_.step.work;
  if ((log == nullptr && entries == nullptr) || state_ == State::failed) [[likely]] {
    return true;
  }
  if (work.is_spent() ||
      (log != nullptr && replication_ != nullptr && log->log == log_of(catalogue_group) &&
       !replication_->use_catalogue().decode_ahead(log->parts))) {
    return false;
  }
  work.charge(log != nullptr ? work_per_log : entries->entries.size() * work_per_entry);
  return true;
}

void JetStream::on_event(StoreEvent& event) {
  if (recovered_.has_value() &&
      (std::holds_alternative<SpaceChanged>(event) || std::holds_alternative<VoteDurable>(event))) {
    early_events_.push_back(std::move(event));
  } else if (state_ != State::failed) {
    std::visit([this](auto& each) { on(each); }, event);
  }
}

void JetStream::on(StoreReady& ready) {
  index_.on_store_ready();
  if (streams_.is_recovering()) {
    recovered_ = std::move(ready);
  } else {
    begin_serving(ready);
  }
}

void JetStream::run_index() {
  index_.end_round();
  if (recovered_.has_value() && !streams_.is_recovering()) {
    const StoreReady ready = *std::exchange(recovered_, std::nullopt);
    begin_serving(ready);
    for (StoreEvent& event : std::exchange(early_events_, {})) {
      on_event(event);
    }
  }
}

void JetStream::on_stream_changed(LogId log) {
  with_logs([log](auto& logs) { logs.on_stream_changed(log); });
}

void JetStream::begin_serving(const StoreReady& ready) {
  quarantine_guard_.reset();
  if (!std::exchange(is_answering_, true)) {
    stop_listening();
    for (const auto& [name, account] : streams_.accounts()) {
      listen(*account);
    }
  }
  state_ = State::serving;
  context_.serving_since = context_.step.now;
  context_.peer_clocks.on_store_opened(context_.step.now);
  scrub_.emplace(context_, streams_).begin();
  if (!ready.damage.empty()) {
    context_.step.log(LogLevel::error,
                      "JetStream found corrupt data in its store: " + ready.damage);
  }
  with_logs([&ready](auto& logs) { logs.begin(ready); });
  if (replication_ != nullptr) {
    replication_->groups().restore_held(std::exchange(held_, {}));
  }
  take_up();
}

void JetStream::on(EntriesRead& read) {
  if (read.damaged != 0) {
    context_.step.log(LogLevel::error,
                      "JetStream " + stream_label(streams_, read.log) + ": Raft entry " +
                          number_text(read.damaged) +
                          " is corrupt on disk; the follower will receive a snapshot instead");
  }
  pass_on(read);
}

void JetStream::on(MessagesRead& read) {
  const auto found = context_.reads.find(read.ticket);
  if (found == context_.reads.end() && state_ == State::store_closed) {
    return;  // of a memory stream that was deleted just before the store closed
  }
  ensure(found != context_.reads.end(), "what was read was asked for");
  const JetStreamContext::Reading reading = std::move(found->second);
  context_.reads.erase(found);
  context_.reading_bytes -= reading.expected_bytes;
  if (!requests_.empty()) {
    go_on();
  }
  if (StreamHost* const home = streams_.find(read.log)) {
    home->replica().damaged().on_read(read);
    end_at_gap(home->stream().messages(), reading.first, std::min(reading.last, home->committed()),
               read);
  }
  reading.then(read);
}

void JetStream::on(SpaceChanged& changed) {
  const bool was_full = std::exchange(context_.is_disk_full, changed.is_full);
  pass_on(changed);
  if (was_full == changed.is_full) {
    return;
  }
  if (changed.is_full) {
    advise_out_of_storage(context_);
  }
  context_.step.log(changed.is_full ? LogLevel::error : LogLevel::info,
                    changed.is_full ? "JetStream out of storage, publishes are refused: free disk "
                                      "space, or purge or delete streams"
                                    : "JetStream has storage again, publishes are accepted");
}

// Comes after each failed attempt to reopen the store, too.
void JetStream::on(StoreFailed& failed) {
  log_store_fault(failed);
  const auto is_outage = [](StoreFault fault) {
    return fault == StoreFault::outage || fault == StoreFault::mount_lost;
  };
  if (is_outage(failed.fault) && !(state_ == State::store_closed && is_outage(store_fault_))) {
    ++store_outages_;
  }
  if (state_ == State::serving) {
    context_.peer_clocks.on_store_closed({context_.step.now, context_.step.wall});
  }
  state_ = State::store_closed;
  store_fault_ = failed.fault;
  trouble_ = failed.text;
  unload_store();
  if (replication_ != nullptr && failed.fault == StoreFault::damaged) {
    quarantine_guard_ = std::make_unique<QuarantineGuard>(context_, members_);
  }
  take_up();
}

void JetStream::log_store_fault(const StoreFailed& failed) {
  constexpr Duration repeat_after = seconds(30);
  if (state_ == State::store_closed && failed.fault == store_fault_ &&
      context_.step.now - fault_logged_at_ < repeat_after) {
    return;
  }
  fault_logged_at_ = context_.step.now;
  std::string text = "JetStream stopped: " + failed.text;
  if (failed.fault == StoreFault::outage) {
    text = "JetStream storage is unavailable: " + failed.text +
           "; the server reopens the store as soon as the storage works";
  } else if (failed.fault == StoreFault::mount_lost) {
    text = "JetStream lost its store directory: " + failed.text +
           "; mount the volume again and restart the server";
  }
  context_.step.log(LogLevel::error, text);
}

bool JetStream::unloading_loses_data() const {
  const auto is_lasting = [](const Consumer* each) { return each->config().is_lasting(); };
  return std::ranges::any_of(streams_.all(), [&](const auto& each) {
    const StreamHost& host = *each.second;
    if (host.stream().config().is_async && host.committed() < host.stream().last_sequence()) {
      return true;
    }
    return host.stream().config().retention == Retention::interest && !host.log().may_fail_over() &&
           !host.log().is_in_memory() &&
           std::ranges::any_of(host.state().consumers().in_memory(), is_lasting);
  });
}

// State in memory may be ahead of the disk, so it is discarded as in a crash.
void JetStream::unload_store() {
  quarantine_guard_.reset();
  recovered_.reset();
  early_events_.clear();
  index_.on_store_closed();
  standalone_->on_store_closed();
  streams_.unload(replication_ == nullptr);
  erase_if(context_.reads, [this](const auto& each) {
    const bool is_void = streams_.find(each.second.log) == nullptr;
    context_.reading_bytes -= is_void ? each.second.expected_bytes : 0;
    return is_void;
  });
  context_.is_disk_full = context_.has_too_many_erasures = false;
  if (replication_ != nullptr) {
    is_answering_ = false;
    stop_listening();
    requests_.clear();
    members_.introduce({});
    replication_->groups().keep_held(held_);
    replication_.reset();
    replication_ = std::make_unique<Replication>(context_, streams_, members_, ++unloads_);
  }
}

}  // namespace rubus
