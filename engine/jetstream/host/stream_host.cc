#include "engine/jetstream/host/stream_host.h"

#include <algorithm>

#include "engine/base/ensure.h"
#include "engine/base/text_number.h"
#include "engine/jetstream/catalogue/feature_gate.h"
#include "engine/stream/stream_config_json.h"
#include "engine/text/go_text.h"
#include "engine/text/json_writer.h"

namespace rubus {

namespace {

// Some milliseconds on a small machine; the rest follows in the next step.
constexpr std::size_t expired_max = 5'000;
// A start repeats the entries behind the last checkpoint, in 2 to 3 ms for so many. The store alone
// wants a checkpoint once per segment: that may be after a hundred thousand.
constexpr std::uint64_t entries_to_repeat = 16'384;
// Some checkpoints are large, as of a stream with many message ids: more of them would cost more
// room and time than a start saves.
constexpr std::uint64_t checkpoint_bytes_per_entry = 16;

}  // namespace

StreamHost::StreamHost(JetStreamContext& context, AccountStreams& streams, std::uint32_t number,
                       LogId log, StreamConfig config, WallTime created)
    : context_(context),
      streams_(streams),
      number_(number),
      log_(context.step, context.groups, log),
      stream_(std::move(config), created, context.step.table_seed),
      atomic_batches_(context, stream_.config(), advisories()),
      fast_batches_(context, stream_.config()) {}

StreamHost::~StreamHost() {
  forget_kept();
  stop_listening();
  context_.waiting_bytes -= marks_.empty() ? 0 : marks_.back().bytes - durable_bytes_;
  streams_.stored.of(stream_.config().storage) -= counted_bytes_;
  context_.stored.of(stream_.config().storage) -= counted_bytes_;
}

void StreamHost::begin() {
  if (group() == nullptr) {
    log_.open(stream_.config().storage == StorageKind::memory);
  }
  append(EntryKind::stream_config, [this](PackWriter& writer) {
    writer.text(account().name());
    writer.signed_number(stream_.created().nanoseconds);
    writer.text(stored_text(stream_.config()));
  });
  committed_ = stream_.last_sequence();
  if (group() == nullptr) {
    listen();
  }
}

void StreamHost::listen() {
  const auto hear = [this](const Service& service, std::string_view subject) {
    services_.push_back(std::make_unique<Service>(service));
    subscriptions_.push_back(Subscription::create_for_service(services_.back().get(), subject));
    account().insert(subscriptions_.back());
  };
  for (const std::string& subject : stream_.config().subjects) {
    hear({ServiceKind::stream, &account(), number_}, subject);
  }
  if (group() == nullptr) {
    return;
  }
  // Only who leads need hear what concerns every message.
  const std::string& name = stream_.config().name;
  const auto hear_as = [&](Ear ear, const std::string& subject) {
    hear({ServiceKind::jetstream, &account(), static_cast<std::uint32_t>(ear)}, subject);
  };
  hear_as(Ear::api, "$JS.API.CONSUMER.MSG.NEXT." + name + ".>");
  hear_as(Ear::api, "$JS.API.DIRECT.GET." + name);
  hear_as(Ear::api, "$JS.API.DIRECT.GET." + name + ".>");
  hear_as(Ear::acknowledgement, "$JS.ACK." + name + ".>");
  hear_as(Ear::flow, "$JS.FC." + name + ".>");
}

void StreamHost::stop_listening() {
  reveal();
  for (Subscription* const subscription : subscriptions_) {
    account().remove(subscription);
    Subscription::destroy(subscription);
  }
  subscriptions_.clear();
  services_.clear();
}

void StreamHost::count_interest(const Account& account) const {
  if (&account == &streams_.account) {
    for (const Subscription* const each : subscriptions_) {
      streams_.account.count_interest(*each);
    }
  }
}

void StreamHost::end() {
  for (const auto& [name, host] : consumers_) {
    host->end();
  }
  append(EntryKind::stream_deleted, [](PackWriter& /*writer*/) {});
  forget_kept();
  stop_listening();
  is_ended_ = true;
}

// ---- what it says -------------------------------------------------------------------------------

void StreamHost::answer(std::string_view reply, std::string_view text) {
  if (reply.empty()) {
    return;
  }
  if (held_reply_bytes() > context_.step.memory.share(16, std::uint64_t{64} << 20U)) {
    context_.drops.add(account().name(), stream_.config().name,
                       "too many replies wait for a commit");
    return;
  }
  // What consumers did has time, but not when somebody waits for an answer that comes behind it.
  if (!progress_.empty() || !log_.is_hurried()) {
    write_steps(true);
  }
  if (log_.is_settled()) {
    say(reply, text);
  } else {
    held_.hold(log_.last(), reply, text);
  }
}

void StreamHost::flush_lazy_entries() {
  if (leads() && (!progress_.empty() || !log_.is_hurried())) {
    touch();
    write_steps(true);
  }
}

bool StreamHost::when_committed(std::uint64_t sequence, std::function<void()> action) {
  constexpr std::size_t waiting_max = 256;  // sequences, and for one of them
  if (!awaited_.contains(sequence) && awaited_.size() >= waiting_max) {
    return false;
  }
  std::vector<std::function<void()>>& actions = awaited_[sequence];
  if (actions.size() >= waiting_max) {
    return false;
  }
  actions.push_back(std::move(action));
  return true;
}

// ---- what leaves --------------------------------------------------------------------------------

void StreamHost::settle_removed() {
  if (const std::uint64_t first = stream_.take_emptied(); first != 0) {
    const std::uint64_t next = stream_.last_sequence() + 1;
    for (const auto& [name, host] : consumers_) {
      host->state().on_emptied(next);
    }
    drop(first, next - 1);
  }
  for (const Stream::Removed& removed : stream_.removed()) {
    for (const auto& [name, host] : consumers_) {
      host->state().on_removed(removed);
    }
    drop(removed.sequence, removed.sequence);
  }
  stream_.removed().clear();
  count_bytes();
}

void StreamHost::count_bytes() {
  const std::uint64_t more = stream_.bytes() - counted_bytes_;  // or less, modulo 2^64
  streams_.stored.of(stream_.config().storage) += more;
  context_.stored.of(stream_.config().storage) += more;
  if (keeps_payloads_in_memory() && stream_.bytes() > counted_bytes_) {
    context_.state_memory.add(more + memory_message_overhead);
  }
  counted_bytes_ = stream_.bytes();
  id_quota_.update();
}

// The store is told of runs, not of messages, and not before it has told all that it knows.
void StreamHost::drop(std::uint64_t first, std::uint64_t last) {
  touch();
  if (!dropped_.empty() && first == dropped_.back().last + 1) {
    dropped_.back().last = last;
  } else {
    dropped_.push_back({log_.id(), first, last});
  }
}

std::uint64_t StreamHost::purge(const PurgeCommand& command) {
  append(EntryKind::purged, [&command](PackWriter& writer) {
    writer.number(command.below);
    writer.number(command.keep);
    writer.text(command.filter);
  });
  const std::uint64_t count = stream_.purge(command);
  settle_removed();
  return count;
}

bool StreamHost::remove_message(std::uint64_t sequence, bool is_erased) {
  if (!stream_.messages().has(sequence)) {
    return false;
  }
  append(EntryKind::deleted, [&](PackWriter& writer) {
    writer.number(sequence);
    writer.truth(is_erased);
  });
  stream_.remove(sequence);
  if (is_erased) {
    erased_.push_back({log_.id(), sequence});
  }
  settle_removed();
  return true;
}

void StreamHost::configure(StreamConfig config) {
  const bool has_new_subjects = config.subjects != stream_.config().subjects;
  const bool has_new_retention = config.retention != stream_.config().retention;
  append(EntryKind::stream_config, [&](PackWriter& writer) {
    writer.text(account().name());
    writer.signed_number(stream_.created().nanoseconds);
    writer.text(stored_text(config));
  });
  stream_.configure(std::move(config));
  settle_removed();
  if (has_new_retention && group() == nullptr && stream_.config().storage == StorageKind::file) {
    save_checkpoint();  // is_logged() has changed for consumers in memory
  }
  if (has_new_subjects && leads()) {
    stop_listening();
    listen();
  }
  go_on();
}

void StreamHost::expire() {
  const std::vector<std::uint64_t> sequences =
      future_messages_.take_expired(stream_, context_.step.wall, context_.step.now, expired_max);
  if (sequences.empty()) {
    return;
  }
  std::vector<std::string> emptied;
  const auto write = [&sequences](PackWriter& writer) {
    writer.number(sequences.size());
    std::uint64_t before = 0;
    for (const std::uint64_t sequence : sequences) {
      writer.number(sequence - before);
      before = sequence;
    }
  };
  append(EntryKind::expired, write, false);  // if a crash loses it, they expire again
  const MessageTable& messages = stream_.messages();
  for (const std::uint64_t sequence : sequences) {
    const StreamSubject& subject = messages.subjects().at(messages.at(sequence).subject);
    if (stream_.config().delete_marker_ttl.nanoseconds > 0 && subject.messages == 1 &&
        !stream_.is_marker(sequence)) {
      emptied.emplace_back(subject.name());
    }
    stream_.remove(sequence);
  }
  settle_removed();
  write_markers(emptied);
}

// ---- time ---------------------------------------------------------------------------------------

WallTime StreamHost::stamp() {
  const WallTime wall = context_.step.wall;
  if (stream_.is_ahead_of(wall) && feature_level(context_) >= feature::clock_corrections) {
    context_.step.log(LogLevel::warning,
                      "JetStream stream '" + account().name() + " > " + stream_.config().name +
                          "' has a timestamp " + go_duration_text(stream_.last_time() - wall) +
                          " ahead of this server's clock; new messages get the current time. "
                          "Check time synchronization on all servers");
    append(EntryKind::clock_set_back,
           [wall](PackWriter& writer) { writer.signed_number(wall.nanoseconds); });
    stream_.set_clock_back(wall);
  }
  return stream_.stamp(wall);
}

void StreamHost::on_durable(std::uint64_t index) {
  log_.on_durable(index);
  while (!marks_.empty() && marks_.front().index <= index) {
    ensure(marks_.front().sequence >= committed_, "what is durable stays durable");
    committed_ = marks_.front().sequence;
    context_.waiting_bytes -= marks_.front().bytes - durable_bytes_;
    durable_bytes_ = marks_.front().bytes;
    if (stream_.config().storage == StorageKind::file && marks_.front().is_awaited) {
      ++context_.flushes;
      context_.flushes_took = context_.flushes_took + (context_.step.now - marks_.front().at);
    }
    marks_.pop_front();
  }
  held_.release(index, [this](std::string_view reply, std::string_view text) {
    context_.post.send(account(), reply, text);
  });
  while (!awaited_.empty() && awaited_.begin()->first <= committed_) {
    const std::vector<std::function<void()>> actions = std::move(awaited_.begin()->second);
    awaited_.erase(awaited_.begin());
    for (const std::function<void()>& action : actions) {
      action();
    }
  }
  while (!later_.empty() && later_.front().index <= index) {
    context_.step.store->list.push_back(std::move(later_.front().wish));
    later_.pop_front();
  }
  if (is_settling_ && log_.is_settled()) {
    save_checkpoint();
  }
  wake_readers();
  take_up_kept();
}

void StreamHost::wake_readers() const {
  for (const auto& [name, host] : consumers_) {
    host->pump();
  }
}

void StreamHost::wake_at(Instant at) { arm(std::max(at, context_.step.now + milliseconds(1))); }

void StreamHost::go_on() { arm(context_.step.now + nanoseconds(1)); }

void StreamHost::arm(Instant at) {
  ensure(at > context_.step.now, "a timer that is armed while timers fire is for a later step");
  if (at >= wake_at_) {
    return;
  }
  const Timer timer{wake_at_, {no_connection_slot, number_}, TimerKind::jetstream};
  if (wake_at_ != Instant::never()) {
    context_.step.timers.disarm(timer);
  }
  wake_at_ = at;
  context_.step.timers.arm({wake_at_, timer.connection, timer.kind});
}

void StreamHost::on_timer() {
  wake_at_ = Instant::never();
  if (!serves()) {
    if (!kept_.empty()) {
      wake_at(context_.step.now + milliseconds(10));
    }
    return;
  }
  take_up_kept();
  expire();
  wake_at(std::min(atomic_batches_.look(), fast_batches_.look()));
  std::vector<ConsumerHost*> abandoned;
  for (const auto& [name, host] : consumers_) {
    host->on_timer();
    if (host->is_abandoned()) {
      abandoned.push_back(host.get());
    }
  }
  for (ConsumerHost* const host : abandoned) {
    advisories().consumer_action(host->state(), "delete");
    remove_consumer(*host);
  }
  wake_for_expiry();
}

void StreamHost::wake_for_expiry() {
  future_messages_.observe(stream_, context_.step.wall, context_.step.now);
  wake_at(future_messages_.next_due(stream_));
  if (const std::optional<WallTime> due = stream_.next_expiry()) {
    // Not later than in an hour: the wall clock may be set.
    constexpr Duration longest = seconds(3600);
    wake_at(context_.step.now + std::min(*due - context_.step.wall, longest));
  }
}

void StreamHost::end_round() {
  write_round();
  // Shared streams stop for a checkpoint until all is certain: they wait until one is wanted.
  const bool is_kept_here = group() == nullptr && stream_.config().storage == StorageKind::file;
  const std::uint64_t entries =
      std::max(entries_to_repeat, saved_bytes_ / checkpoint_bytes_per_entry);
  if (is_kept_here && !is_ended_ && batch_left_ == 0 && log_.last() - saved_ >= entries) {
    save_checkpoint();
  }
}

void StreamHost::write_round() {
  is_touched_ = false;
  has_asked_ = false;
  write_progress();
  tell_drops();
  if (!log_.is_settled() && (marks_.empty() || marks_.back().index != log_.last())) {
    const std::uint64_t before = marks_.empty() ? durable_bytes_ : marks_.back().bytes;
    context_.waiting_bytes += log_.written_bytes() - before;
    const bool has_messages =
        stream_.last_sequence() > (marks_.empty() ? committed_ : marks_.back().sequence);
    marks_.push_back({log_.last(), stream_.last_sequence(), log_.written_bytes(), context_.step.now,
                      has_messages || log_.is_hurried()});
  }
  if (serves()) {
    wake_for_expiry();
  }
}

// What an entry took away may come back if it is cut off, so the bytes stay until it is certain.
void StreamHost::tell_drops() {
  const bool is_certain = group() == nullptr || log_.is_settled();
  const auto tell = [&](StoreWish wish) {
    if (is_certain) {
      context_.step.store->list.push_back(std::move(wish));
    } else {
      later_.push_back({log_.last(), std::move(wish)});
    }
  };
  std::for_each(erased_.begin(), erased_.end(), tell);
  std::for_each(dropped_.begin(), dropped_.end(), tell);
  erased_.clear();
  dropped_.clear();
}

}  // namespace rubus
