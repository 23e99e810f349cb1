#include "engine/jetstream/host/stream_table.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/auth/nkey.h"
#include "engine/base/ensure.h"
#include "engine/base/text_number.h"
#include "engine/jetstream/context/ack_scope.h"
#include "engine/jetstream/host/stream_label.h"
#include "engine/links/peer_links.h"

namespace rubus {

AccountStreams* StreamTable::find_account(std::string_view name) const {
  if (recent_account_ == nullptr || !is_same_name(recent_account_->account.name(), name)) {
    const auto found = accounts_.find(name);
    recent_account_ = found == accounts_.end() ? nullptr : found->second.get();
  }
  return recent_account_;
}

AccountStreams& StreamTable::add_account(Account& account) {
  std::unique_ptr<AccountStreams>& place = accounts_[account.name()];
  if (place == nullptr) {
    place = std::make_unique<AccountStreams>(account);
    place->ack_scope = ack_scope_of(context_.step.options->jetstream, account.name());
  }
  return *place;
}

AccountStreams* StreamTable::account_for_stream(std::string_view name) {
  AccountStreams* const known = find_account(name);
  if (known != nullptr || !context_.step.options->authorization.operators.is_enabled() ||
      !decode_nkey(NkeyKind::account, name).has_value()) {
    return known;
  }
  context_.accounts.on_unknown(name);
  return &add_account(context_.accounts.make(name));
}

// An account that a JWT describes may not have been resolved yet.
bool StreamTable::is_unreachable(const AccountStreams& streams) const {
  return !streams.is_enabled && (streams.account.name() == global_account_name ||
                                 !context_.step.options->authorization.operators.is_enabled());
}

void StreamTable::report_if_unreachable(const StreamHost& host) const {
  if (is_unreachable(host.streams())) {
    context_.step.log(
        LogLevel::warning,
        "JetStream " +
            stream_label(host.log_id(), host.account().name(), host.stream().config().name) +
            " is kept, but no client can use it because its account has no JetStream in this "
            "configuration; move it with 'rubus stream copy NAME --from-store DIR', or restore the "
            "previous accounts");
  }
}

void StreamTable::report_if_unreachable(const AccountStreams& streams) const {
  for (const auto& [name, host] : streams.by_name) {
    report_if_unreachable(*host);
  }
}

StreamHost* StreamTable::find(LogId log) const {
  if (recent_ == nullptr || recent_->log_id() != log) {
    const auto found = by_log_.find(log);
    recent_ = found == by_log_.end() ? nullptr : found->second;
  }
  return recent_;
}

// ---- they come and go ---------------------------------------------------------------------------

StreamHost& StreamTable::begin(AccountStreams& streams, LogId log, StreamConfig config,
                               WallTime created) {
  StreamHost& made = install(
      std::make_unique<StreamHost>(context_, streams, ++made_, log, std::move(config), created));
  made.begin();
  return made;
}

void StreamTable::after_removals(std::function<void()> action) {
  constexpr std::size_t waiting_max = 64;  // further requests time out while the disk stalls
  if (removal_actions_.size() < waiting_max) {
    removal_actions_.push_back(std::move(action));
  }
  run_removal_actions();
}

void StreamTable::run_removal_actions() {
  if (!removal_actions_.empty() &&
      std::ranges::none_of(all_, [](const auto& each) { return each.second->is_ended(); })) {
    for (const std::function<void()>& action : std::exchange(removal_actions_, {})) {
      action();
    }
  }
}

std::unique_ptr<StreamHost> StreamTable::build(LogId log, std::string_view identity_bytes) {
  std::optional<StreamIdentity> identity = read_stream_identity(identity_bytes);
  if (!identity.has_value()) {
    lose(log, "its creation record cannot be read");
    return nullptr;
  }
  AccountStreams* const streams = account_for_stream(identity->account);
  if (streams == nullptr) {
    lose(log, "account '" + identity->account + "' is not configured", identity_bytes);
    lost_[log].lacked_account = true;
    return nullptr;
  }
  return std::make_unique<StreamHost>(context_, *streams, ++made_, log, std::move(identity->config),
                                      identity->created);
}

std::unique_ptr<StreamHost> StreamTable::build(LogId log, std::uint64_t index,
                                               std::vector<CheckpointPart>& parts,
                                               std::span<const DeferredPart> deferred) {
  const auto root = std::find_if(parts.begin(), parts.end(),
                                 [](const CheckpointPart& part) { return part.key == 0; });
  std::unique_ptr<StreamHost> home = root == parts.end() ? nullptr : build(log, root->bytes);
  return home != nullptr && home->restore(index, parts, deferred) ? std::move(home) : nullptr;
}

bool StreamTable::restore(LogId log, std::uint64_t index, std::vector<CheckpointPart>& parts,
                          std::span<const DeferredPart> deferred) {
  std::unique_ptr<StreamHost> home = build(log, index, parts, deferred);
  if (home == nullptr) {
    lose(log, "its checkpoint cannot be read", parts.empty() ? "" : parts.front().bytes);
    return false;
  }
  install(std::move(home));
  return true;
}

bool StreamTable::apply(LogId log, const StoredEntry& entry) {
  StreamHost* home = find(log);
  if (home == nullptr) {
    if (oversized_.contains(log)) {
      return follow_oversized(log, &entry);
    }
    // Its first entry says who it is.
    std::unique_ptr<StreamHost> made = build(log, entry.bytes.view());
    if (made == nullptr) {
      return false;
    }
    home = &install(std::move(made));
  }
  if (!home->log().is_settled()) {
    home->on_durable(entry.index - 1);  // written here while this node led
  }
  if (!home->apply(entry)) {
    lose(log, "entry " + number_text(entry.index) +
                  " cannot be read (if a newer release wrote it, upgrade this server)");
    return false;
  }
  return true;
}

StreamHost& StreamTable::install(std::unique_ptr<StreamHost> home) {
  const LogId log = home->log_id();
  drop(log);
  if (const auto lost = lost_.find(log); lost != lost_.end() && lost->second.is_oversized) {
    lost_.erase(lost);
  }
  StreamHost& made = *all_.emplace(home->number(), std::move(home)).first->second;
  by_log_.emplace(log, &made);
  if (made.state().index().generation() == 0) {
    second_generation_.erase(log);
  } else {
    second_generation_.insert(log);
  }
  report_if_unreachable(made);
  if (made.is_busy() || made.state().consumers().is_counting() ||
      made.state().index().has_purged_parts()) {
    made.request_index_work();
  }
  if (!recovering_.contains(log)) {
    made.streams().edit_names().insert_or_assign(made.stream().config().name, &made);
  }
  return made;
}

void StreamTable::drop(LogId log) {
  oversized_.erase(log);
  release(log);
}

std::unique_ptr<StreamHost> StreamTable::release(LogId log) {
  const auto found = by_log_.find(log);
  if (found == by_log_.end()) {
    return nullptr;
  }
  const StreamHost& home = *found->second;
  AccountStreams::ByName& by_name = home.streams().edit_names();
  // Another stream may bear the name by now.
  if (const auto named = by_name.find(home.stream().config().name);
      named != by_name.end() && named->second == &home) {
    by_name.erase(named);
  }
  const std::uint32_t number = home.number();
  by_log_.erase(found);
  recent_ = nullptr;
  return std::move(all_.extract(number).mapped());
}

void StreamTable::unload(bool keeps_memory_logs) {
  std::vector<LogId> stored;
  for (const auto& [number, home] : all_) {
    if (!keeps_memory_logs || !home->log().is_in_memory()) {
      stored.push_back(home->log_id());
      home->consumers().end_serving();  // waiting clients pull again
    }
  }
  for (const LogId log : stored) {
    drop(log);
  }
  oversized_.clear();
  reopened_.clear();
  lost_.clear();
  recovering_.clear();
  removal_actions_.clear();
}

void StreamTable::lose(LogId log, std::string_view why, std::string_view root, bool has_diverged) {
  if (lost_.contains(log)) {
    drop(log);
    return;
  }
  Lost lost{std::string(why), {}, {}};
  if (const StreamHost* const home = find(log); home != nullptr) {
    lost.account = home->account().name();
    lost.name = home->stream().config().name;
    lost.subjects = home->stream().config().subjects;
  } else if (const auto identity = read_stream_identity(root); identity.has_value()) {
    lost.account = identity->account;
    lost.name = identity->config.name;
    lost.subjects = identity->config.subjects;
  }
  lost.has_diverged = has_diverged;
  const std::string_view advice = has_diverged ? divergence_advice
                                               : "restore the missing data or account and restart "
                                                 "the server, or see 'rubus repair --help'";
  context_.step.log(LogLevel::error, "JetStream " + stream_label(log, lost.account, lost.name) +
                                         " is kept but not served: " + lost.why + "; " +
                                         std::string(advice));
  lost_.emplace(log, std::move(lost));
  drop(log);
}

void StreamTable::set_oversized(LogId log) {
  OversizedStream& stream = oversized_[log];
  stream.host = release(log);
  StreamHost& host = *stream.host;
  stream.bytes = host.stream().bytes();
  stream.first = host.stream().messages().first();
  stream.last = host.stream().last_sequence();
  stream.messages = host.discard_index();
  Lost lost{"its subjects need more memory than the budget has left", host.account().name(),
            host.stream().config().name, true};
  lost.subjects = host.stream().config().subjects;
  lost_.insert_or_assign(log, lost);
  follow_oversized(log, nullptr);
  if (oversized_.contains(log)) {
    context_.step.log(LogLevel::error,
                      "JetStream " + stream_label(log, lost.account, lost.name) +
                          " is kept but not served: " + lost.why +
                          "; raise the memory limit, or purge or delete the stream");
  }
}

bool StreamTable::follow_oversized(LogId log, const StoredEntry* entry) {
  StreamHost& host = *find_oversized(log)->host;
  if ((entry != nullptr && !host.apply(*entry)) || !host.continue_without_index()) {
    reopen(log);  // so that lose() finds its name
    lose(log, "an entry cannot be read (if a newer release wrote it, upgrade this server)");
    return false;
  }
  if (!host.state().backlog().empty() || host.state().is_deleted()) {
    reopen(log).request_index_work();
  }
  return true;
}

StreamHost& StreamTable::reopen(LogId log) {
  std::unique_ptr<StreamHost> host = std::move(oversized_[log].host);
  host->expect_purge();
  return install(std::move(host));
}

StreamHost& StreamTable::reopen_for_purge(LogId log) {
  StreamHost& host = reopen(log);
  reopened_.push_back(log);
  if (!host.log().may_fail_over()) {
    host.end_recovery();
  }
  host.lead();
  return host;
}

const OversizedStream* StreamTable::find_oversized(LogId log) const {
  const auto found = oversized_.find(log);
  return found == oversized_.end() ? nullptr : &found->second;
}

const OversizedStream* StreamTable::find_oversized(const AccountStreams& streams,
                                                   std::string_view name) const {
  for (const auto& [log, stream] : oversized_) {
    if (&stream.host->streams() == &streams && stream.host->stream().config().name == name) {
      return &stream;
    }
  }
  return nullptr;
}

void StreamTable::reserve_lost_names() {
  for (auto& [log, lost] : lost_) {
    lost.holds_name = true;
  }
}

SortedMap<LogId, StreamTable::Lost>::const_iterator StreamTable::find_lost(
    const AccountStreams& streams, std::string_view name) const {
  return std::find_if(lost_.begin(), lost_.end(), [&](const auto& each) {
    return each.second.holds_name && each.second.name == name &&
           each.second.account == streams.account.name();
  });
}

bool StreamTable::give_up_lost(const AccountStreams& streams, std::string_view name) {
  const auto found = find_lost(streams, name);
  if (found == lost_.end()) {
    return false;
  }
  context_.step.log(LogLevel::warning,
                    "JetStream deleted the unrecovered " +
                        stream_label(found->first, streams.account.name(), name));
  context_.step.store->list.emplace_back(DropLog{found->first});
  oversized_.erase(found->first);
  lost_.erase(found);
  return true;
}

// ---- recovery of local logs ---------------------------------------------------------------------

void StreamTable::recover(LogFound& found) {
  recovering_.insert(found.log);
  if (!found.parts.empty()) {
    restore(found.log, found.checkpoint, found.parts, found.deferred);
  }
}

void StreamTable::recover(const EntriesFound& found) {
  recovering_.insert(found.log);
  for (const StoredEntry& entry : found.entries) {
    if (lost_.contains(found.log) || !apply(found.log, entry)) {
      return;
    }
  }
}

bool StreamTable::is_recovering() const {
  return std::ranges::any_of(
      recovering_, [this](LogId log) { return find(log) != nullptr && find(log)->is_busy(); });
}

// ---- a step -------------------------------------------------------------------------------------

void StreamTable::release_idle_ids() {
  if (context_.step.now >= next_id_sweep_ &&
      context_.step.memory.used(MemoryUse::message_ids) > 0) {
    next_id_sweep_ = context_.step.now + seconds(1);
    for (const auto& [number, home] : all_) {
      if (!home->state().is_loading()) {
        home->release_idle_ids();
      }
    }
  }
}

void StreamTable::follow_links() {
  const std::uint64_t changes = context_.accounts.links().changes();
  if (std::exchange(seen_link_changes_, changes) == changes) {
    return;
  }
  for (const auto& [number, host] : all_) {
    if (host->leads() && !host->is_ended()) {
      host->consumers().on_links_changed();
    }
  }
}

void StreamTable::follow_clock(Duration jump) {
  const WallTime wall = context_.step.wall;
  if (jump <= clock_step_min) {
    return;
  }
  context_.peer_clocks.on_jump({context_.step.now, wall - jump});
  for (const auto& [number, host] : all_) {
    if (!host->leads() || host->is_ended() || !host->log().may_append()) {
      continue;
    }
    // An id from the future of the old clock was stamped by a better one.
    if (const DuplicateWindow& ids = host->stream().message_ids();
        ids.size() > 0 && !ids.has_id_after(wall - jump + clock_step_min)) {
      host->writer().shift_message_ids(jump);
    }
    host->replica().go_on();  // schedules and the ends of pauses may be due now
  }
}

void StreamTable::write_touched() {
  for (const std::uint32_t number : std::exchange(context_.touched, {})) {
    if (StreamHost* const home = find(number)) {
      home->end_round();
    }
  }
}

void StreamTable::write_progress() {
  for (const std::uint32_t number : context_.touched) {
    if (StreamHost* const home = find(number)) {
      home->writer().write_progress();
    }
  }
}

}  // namespace rubus
