#include "storage/store_supervisor.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>
#include <variant>

#include "engine/base/ensure.h"
#include "storage/journal/trouble.h"
#include "storage/journal/zero_reads.h"

namespace rubus {

namespace {

// A Store counts its tickets from 1.
constexpr DiskTicket control_ticket{std::uint64_t{1} << 63U};
constexpr DiskTicket discard_ticket{control_ticket.value + 1};
constexpr DiskTicket mount_check_ticket{control_ticket.value + 2};

constexpr Duration first_delay = milliseconds(100);
constexpr Duration longest_delay = seconds(2);
constexpr Duration stable_time = seconds(10);  // of service, after which the back-off starts over
constexpr Duration mount_check_interval = seconds(10);
constexpr Duration damaged_delay = seconds(30);
// A network file system that is coming back can accept writes before it serves every old file.
constexpr Duration wrong_content_time = seconds(5);

template <class Variant>
bool is_for_memory_log(const Store& store, const Variant& any) {
  return std::visit(
      [&store](const auto& each) {
        if constexpr (requires { each.log; }) {
          return store.is_in_memory(each.log);
        } else {
          return false;
        }
      },
      any);
}

bool has_journal(const DiskListing& listing) {
  return std::ranges::any_of(listing.files, [](const DiskListing::File& each) {
    return each.file.kind == DiskFileKind::segment || each.file.kind == DiskFileKind::superblock;
  });
}

DiskOp directory_operation(DiskTicket ticket, DiskAction action) {
  DiskOp op;
  op.ticket = ticket;
  op.action = action;
  return op;
}

}  // namespace

StoreSupervisor::StoreSupervisor(BlockPool& blocks, const StoreSettings& settings,
                                 std::uint64_t seed)
    : blocks_(blocks), settings_(settings), identities_(seed, "store identity") {
  had_outage_ = settings.append_only;  // on a network volume, one may have caused this start
  replace_store();
}

void StoreSupervisor::replace_store() {
  ensure(draining_ == nullptr, "a store starts only after its predecessor has drained");
  settings_.identity = identities_.next();
  settings_.starts_full = std::exchange(has_lacked_space_, false);
  if (store_ != nullptr && store_->is_ready()) {
    settings_.verifies_deferred_parts = store_->has_found_corrupt_part();
    settings_.synced_frames = store_->synced_frames();
  }
  settings_.waits_for_holes =
      (settings_.append_only || settings_.synced_frames > 0) && !accepts_holes_;
  draining_ = std::exchange(store_, std::make_unique<Store>(blocks_, settings_));
  if (draining_ != nullptr) {
    store_->take_memory_logs(*draining_);
  }
}

void StoreSupervisor::begin_step(Instant now, Output& output) {
  now_ = now;
  output_ = &output;
  store_->begin_step(now);
  if (state_ == State::created) {
    start_store();
  }
}

void StoreSupervisor::start_store() {
  state_ = State::running;
  wants_quarantine_ = false;
  listing_ = {};
  const std::size_t from = output_->disk.size();
  store_->start(output_->disk);
  track_operations(from);
}

void StoreSupervisor::track_operations(std::size_t from) {
  for (std::size_t at = from; at < output_->disk.size(); ++at) {
    ++pending_;
    const DiskOp& op = output_->disk[at];
    reads_.track(op);
    sizes_.track(op);
    if (op.action == DiskAction::list) {
      listing_ = op.ticket;
    }
  }
}

void StoreSupervisor::submit_control(DiskAction action) {
  is_control_pending_ = true;
  output_->disk.push_back(directory_operation(control_ticket, action));
}

// ---- answers of the disk ------------------------------------------------------------------------

void StoreSupervisor::on(const DiskDone& done, Events& events) {
  if (done.ticket == control_ticket) {
    is_control_pending_ = false;
    on_control_answer(done, events);
  } else if (done.ticket == discard_ticket) {
    on_discarded(done);
  } else if (done.ticket == mount_check_ticket) {
    on_mount_checked(done.status == DiskStatus::done);
  } else {
    pending_ -= std::min<std::size_t>(pending_, 1);
    if (state_ != State::running) {
      return;
    }
    if (const std::optional<DiskDone> error = sizes_.on(done)) {
      on_short_read(*error, events);
    } else {
      on_store_answer(done, events);
    }
  }
}

// Recovery starts again with a new listing, because the size can be what is out of date.
void StoreSupervisor::on_short_read(const DiskDone& error, Events& events) {
  short_reads_.push_back(error);
  if (store_->is_ready()) {
    on_store_answer(error, events);
    return;
  }
  has_write_error_ = false;
  has_read_error_ = true;
  close({error.report->trouble, StoreFault::damaged}, events);
}

void StoreSupervisor::on_store_answer(const DiskDone& done, Events& events) {
  const ReadRetry::Verdict verdict = reads_.on(done, now_, store_->is_for_maintenance(done.ticket));
  if (verdict == ReadRetry::Verdict::held) {
    return;
  }
  const bool is_error = done.status != DiskStatus::done;
  has_write_error_ = is_error && verdict == ReadRetry::Verdict::not_a_read;
  has_read_error_ = is_error && !has_write_error_;
  has_lacked_space_ = done.status == DiskStatus::sync_lacks_space;
  if (!is_error && expects_files_ && done.ticket == listing_ &&
      !has_journal(done.report->listing)) {
    // Recovery would take this listing for a new directory.
    close({"all files of the store are missing. Restore the store directory"}, events);
    return;
  }
  const std::size_t from = events.size();
  if (done.status == DiskStatus::no_space && !must_keep_unwritten_ &&
      store_->must_discard_unwritten()) {
    has_lacked_space_ = true;
    close(
        {"the disk is full, and the messages in flight do not fit the reserve", StoreFault::outage},
        events);
    return;
  }
  store_->on(done, events);
  if (ready_since_ == Instant::never() && store_->is_ready()) {
    ready_since_ = now_;
    symptom_ = Symptom::none;
    if (std::exchange(accepts_holes_, false) && store_->has_met_hole()) {
      output_->logs.push_back({LogLevel::error,
                               "JetStream continues without data that its volume has not returned "
                               "for ten minutes; messages that no other replica has are lost"});
    }
    expects_files_ = true;
    mount_check_at_ = now_ + mount_check_interval;
  }
  close_if_failed(events, from);
}

void StoreSupervisor::on_control_answer(const DiskDone& done, Events& events) {
  if (state_ == State::closed) {
    return;  // the store failed while a probe for its reads was pending
  }
  const bool is_quarantine = state_ == State::quarantining;
  // A full disk works: the store must open so that clients can delete messages.
  if (done.status == DiskStatus::done || (done.status == DiskStatus::no_space && !is_quarantine)) {
    if (state_ == State::running) {
      const std::size_t from = output_->disk.size();
      reads_.resubmit(output_->disk);
      track_operations(from);
      return;
    }
    start_store();
    return;
  }
  StoreFailed failure{
      (is_quarantine ? "the damaged store cannot be moved aside"
                     : "the store directory cannot be written") +
          reason_of(done),
      done.status == DiskStatus::not_found ? StoreFault::mount_lost : StoreFault::outage};
  close(std::move(failure), events);
}

// An idle store would not notice a dead mount. Some file systems never report their free space, so
// only a change leads to a probe.
void StoreSupervisor::on_mount_checked(bool is_measurable) {
  mount_check_at_ = now_ + mount_check_interval;
  if (std::exchange(is_measurable_, is_measurable) && !is_measurable && state_ == State::running &&
      !is_control_pending_) {
    submit_control(DiskAction::probe);
  }
}

void StoreSupervisor::on_discarded(const DiskDone& done) {
  is_discarding_ = false;
  if (done.status == DiskStatus::done) {
    output_->logs.push_back({LogLevel::warning,
                             "JetStream deleted its quarantined store to free disk space; other "
                             "servers hold all of its streams"});
  } else if (done.status != DiskStatus::not_found) {
    output_->logs.push_back({LogLevel::warning, "JetStream cannot delete its quarantined store" +
                                                    reason_of(done) +
                                                    "; delete damaged.* in the store directory"});
  }
}

// ---- failure ------------------------------------------------------------------------------------

void StoreSupervisor::close_if_failed(Events& events, std::size_t from) {
  const auto failed = std::find_if(
      events.begin() + static_cast<std::ptrdiff_t>(from), events.end(),
      [](const StoreEvent& each) { return std::holds_alternative<StoreFailed>(each); });
  if (failed == events.end()) {
    return;
  }
  StoreFailed failure = std::get<StoreFailed>(*failed);
  const auto is_void = [this](const StoreEvent& each) { return !is_for_memory_log(*store_, each); };
  events.erase(std::remove_if(failed, events.end(), is_void), events.end());
  close(std::move(failure), events);
}

void StoreSupervisor::close(StoreFailed failure, Events& events) {
  if (store_->is_ready()) {
    follows_io_error_ = failure.fault != StoreFault::damaged || has_write_error_ || has_read_error_;
  }
  if (failure.fault != StoreFault::damaged) {
    symptom_ = Symptom::none;
  } else if (!is_damage_confirmed()) {
    failure.fault = StoreFault::outage;
  }
  if (failure.fault == StoreFault::outage || failure.fault == StoreFault::mount_lost) {
    had_outage_ = true;
    back_off();
    if (failure.text.ends_with(restore_advice)) {  // a restart would end the wait for the volume
      failure.text.resize(failure.text.size() - restore_advice.size());
      failure.text += "The volume may still return this data";
    }
  } else {
    // Files that were wrong at the first start stay untouched, so an operator can restore them.
    retry_at_ = had_outage_ ? now_ + damaged_delay : Instant::never();
  }
  if (state_ == State::running) {
    replace_store();
    reads_ = {};
    sizes_ = {};
  }
  state_ = State::closed;
  ready_since_ = Instant::never();
  events.emplace_back(std::move(failure));
}

// Only recovery on working storage can establish that the files themselves are wrong, and only if
// it keeps finding the same symptom.
bool StoreSupervisor::is_damage_confirmed() {
  const Symptom symptom = store_->is_ready() || has_write_error_ ? Symptom::none
                          : has_read_error_                      ? Symptom::read_error
                          : store_->has_met_hole()               ? Symptom::hole
                                                                 : Symptom::wrong_content;
  if (std::exchange(symptom_, symptom) != symptom) {
    symptom_since_ = now_;
  }
  const bool has_waited = now_ - symptom_since_ >= volume_wait;
  if (symptom == Symptom::none) {
    return false;
  }
  if (symptom == Symptom::hole && settings_.waits_for_holes) {
    accepts_holes_ = has_waited;
    return false;
  }
  if (symptom == Symptom::read_error || (follows_io_error_ && settings_.synced_frames > 0)) {
    return has_waited;
  }
  return !had_outage_ || now_ - symptom_since_ >= wrong_content_time;
}

void StoreSupervisor::back_off() {
  const bool was_stable = ready_since_ != Instant::never() && now_ - ready_since_ >= stable_time;
  delay_ = was_stable ? first_delay : std::clamp(delay_ * 2, first_delay, longest_delay);
  retry_at_ = now_ + delay_;
}

// ---- requests of the engine ---------------------------------------------------------------------

void StoreSupervisor::perform(StoreWishes& requests, Events& events) {
  if (requests.quarantine && state_ == State::closed) {
    wants_quarantine_ = true;
    retry_at_ = now_;
  }
  if (requests.discard_quarantine && !std::exchange(is_discarding_, true)) {
    output_->disk.push_back(directory_operation(discard_ticket, DiskAction::discard_quarantine));
  }
  if (!store_->is_ready()) {
    store_->perform_in_memory(requests, events);
    return;
  }
  const std::size_t from = events.size();
  store_->perform(requests, events);
  close_if_failed(events, from);
}

void StoreSupervisor::finish_step() {
  if (pending_ == 0) {
    draining_.reset();
  }
  if (state_ == State::running) {
    const std::size_t from = output_->disk.size();
    store_->finish_step(now_, output_->disk);
    track_operations(from);
    if (mount_check_at_ <= now_) {  // needs no timer: a health probe causes a step
      mount_check_at_ = Instant::never();
      output_->disk.push_back(directory_operation(mount_check_ticket, DiskAction::measure));
    }
    if (!is_control_pending_ && reads_.due_at() <= now_) {
      submit_control(DiskAction::probe);
    }
  } else if (wake_at() <= now_) {
    const bool is_quarantine = std::exchange(wants_quarantine_, false);
    expects_files_ = expects_files_ && !is_quarantine;
    settings_.synced_frames = is_quarantine ? 0 : settings_.synced_frames;
    state_ = is_quarantine ? State::quarantining : State::probing;
    submit_control(is_quarantine ? DiskAction::quarantine : DiskAction::probe);
  }
  output_ = nullptr;
}

Instant StoreSupervisor::wake_at() const {
  if (state_ == State::running) {
    return std::min(store_->wake_at(), is_control_pending_ ? Instant::never() : reads_.due_at());
  }
  return pending_ > 0 || is_control_pending_ ? Instant::never() : retry_at_;
}

}  // namespace rubus
