#include "engine/jetstream/host/stream_expiry.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/jetstream/catalogue/feature_gate.h"
#include "engine/jetstream/context/account_room.h"
#include "engine/jetstream/host/message_growth.h"
#include "engine/text/go_text.h"

namespace rubus {

namespace {

// A schedule that became due during its lifetime gets some time to run. Its page must be loaded.
bool is_about_to_run(const Stream& stream, std::uint64_t sequence, WallTime wall) {
  const std::optional<WallTime> due = stream.schedules().due(sequence);
  if (!due.has_value() || stream.config().is_sealed) {
    return false;
  }
  const WallTime stored = stream.messages().time_bound(sequence);
  const Duration age = wall - stored;
  const Duration max_age = stream.config().max_age;
  Duration lifetime = max_age > Duration() ? max_age : age;
  for (const auto& [same, ttl] : stream.times_to_live(sequence, sequence + 1)) {
    lifetime = std::min(lifetime, ttl);
  }
  return lifetime <= age && age < lifetime + seconds(5) && *due <= stored + lifetime;
}

}  // namespace

void StreamExpiry::on_leading() {
  const SourcePosition note = replica_.state().source_positions().find(std::string(expiry_note));
  PackReader times(note.identity);
  const ExpiryLag logged{
      {static_cast<std::int64_t>(note.sequence)}, {times.signed_number()}, {times.signed_number()}};
  const std::vector<WallTime> peers = context_.peer_clocks.read_differing(
      {step_.now, step_.wall}, std::max(stream_.last_time(), logged.from));
  clock_.inherit(stream_, logged, peers, step_.wall, step_.now);
}

void StreamExpiry::log_lag() {
  if (feature_level(context_) < feature::expiry_lags) {
    return;
  }
  if (const std::optional<ExpiryLag> lag = clock_.take_unlogged(step_.wall, step_.now)) {
    SourcePosition note{
        std::string(expiry_note), static_cast<std::uint64_t>(lag->lag.nanoseconds), {}};
    PackWriter times(note.identity);
    times.signed_number(lag->from.nanoseconds);
    times.signed_number(lag->until.nanoseconds);
    replica_.writer().submit(note);
  }
}

void StreamExpiry::end_grace() {
  recent_commits_ = RecentCommits(replica_.state().last_sequence());
  retry_at_ = {};
}

// Consumers get a message only after its commit, however late that is. See ADR 177.
std::uint64_t StreamExpiry::last_expirable() {
  const Duration max_age = stream_.config().max_age;
  const Duration grace = (max_age > Duration() ? std::min(max_age, seconds(1)) : seconds(1)) / 4;
  const std::uint64_t last = recent_commits_.advance(replica_.committed(), step_.now, grace);
  return replica_.state().consumers().empty() ? UINT64_MAX : last;
}

bool StreamExpiry::waits_for_commits() const {
  const StreamLog& log = replica_.log();
  const bool would_delay_transfer = replica_.is_paused() && !replica_.has_overdue_messages() &&
                                    stream_.config().republish.has_value();
  return writes_markers() && log.may_append() &&
         (would_delay_transfer || (!log.has_room() && !log.is_out_of_space()));
}

void StreamExpiry::expire() {
  // Searching again in each step could leave no work for the schedules that expiry waits for.
  if (is_frozen() || waits_for_commits() || step_.now < retry_at_) {
    return;
  }
  constexpr std::uint64_t work_per_search = 6;
  constexpr std::uint64_t work_per_marker = 100;
  const std::uint64_t work_each = work_per_search + (writes_markers() ? work_per_marker : 0);
  const std::uint64_t removal_work =
      work_per_removal + (stream_.config().allow_message_ttl ? work_per_ttl : 0);
  const std::uint64_t count_max = std::clamp(step_.work.left() / (work_each + removal_work),
                                             removals_per_slice_min, atomic_removal_max);
  const WallTime wall = clock_.read(stream_, step_.wall, step_.now);
  log_lag();
  const std::uint64_t last = last_expirable();
  ExpiredEntry entry{
      future_messages_.take_expired(stream_, wall, step_.now, count_max, age_lead(wall), last)};
  const std::size_t kept = std::erase_if(entry.sequences, [&](std::uint64_t each) {
    return each > last || is_about_to_run(stream_, each, step_.wall);
  });
  stream_.messages().pages().charge(kept * work_per_search);
  retry_at_ = kept > 0 && entry.sequences.empty() ? step_.now + milliseconds(20) : Instant();
  if (entry.sequences.empty()) {
    return;
  }
  stream_.messages().pages().charge(entry.sequences.size() * work_each);
  // A marker removes its subject's messages, so no crash separates the two. One that needs their
  // space has to follow.
  const std::vector<std::string> unmarked = write_markers(subjects_to_mark(entry.sequences), false);
  replica_.writer().submit(entry, Urgency::lazy);  // if a crash loses it, they expire again
  for (std::size_t left = write_markers(unmarked, true).size(); left > 0; --left) {
    context_.drops.add(replica_.account().name(), stream_.config().name,
                       "a delete marker does not fit");
  }
}

Instant StreamExpiry::next_due() {
  if (is_frozen()) {
    return Instant::never();
  }
  const WallTime wall = clock_.read(stream_, step_.wall, step_.now);
  future_messages_.observe(stream_, wall, step_.now, step_.wall - wall,
                           clock_.right_for(step_.now));
  if (!stream_.messages().pages().wanted().empty()) {
    return Instant::never();  // the stream looks again when the pages arrive
  }
  Instant due =
      std::min(future_messages_.next_due(stream_), clock_.catches_up_at(stream_, step_.now));
  if (const std::optional<WallTime> expiry = stream_.next_expiry(age_lead(wall))) {
    // At most an hour from now, because the wall clock may be set.
    due = std::min(due, step_.now + std::min(*expiry - wall, seconds(3600)));
  }
  return std::max(due, waits_for_commits() ? step_.now + milliseconds(20) : retry_at_);
}

// The subjects that lose their last message, unless that is a marker or is being purged.
std::vector<std::string> StreamExpiry::subjects_to_mark(
    const std::vector<std::uint64_t>& expired) const {
  std::vector<std::string> subjects;
  if (!writes_markers()) {
    return subjects;
  }
  const MessageTable& messages = stream_.messages();
  SortedMap<SubjectNumber, std::uint64_t> counts;
  for (const std::uint64_t sequence : expired) {
    const SubjectNumber number = messages.at(sequence).subject;
    const StreamSubject& subject = messages.subjects().at(number);
    if (++counts[number] == subject.messages && !stream_.is_marker(sequence) &&
        !stream_.trims().empties(subject)) {
      subjects.emplace_back(subject.name());
    }
  }
  return subjects;
}

std::vector<std::string> StreamExpiry::write_markers(const std::vector<std::string>& subjects,
                                                     bool may_evict) {
  std::vector<std::string> unmarked;
  if (subjects.empty()) {
    return unmarked;
  }
  std::string body("NATS/1.0\r\nNats-Marker-Reason: MaxAge\r\nNats-TTL: ");
  body.append(go_duration_text(stream_.config().delete_marker_ttl));
  body.append("\r\nNats-Rollup: sub\r\n\r\n\r\n");
  for (const std::string& subject : subjects) {
    MessageView marker;
    marker.time = replica_.writer().stamp();
    marker.subject = subject;
    marker.body = body;
    marker.header_size = static_cast<std::uint32_t>(body.size() - 2);
    const PublishHeaders headers = read_publish_headers(marker.headers());
    const std::int64_t bytes_max = stream_.config().max_bytes;
    if ((may_evict || bytes_max <= 0 ||
         std::cmp_less_equal(stream_.bytes() + stream_.size_of(marker), bytes_max)) &&
        admit_marker(marker, headers)) {
      replica_.writer().store(marker, headers, nullptr);
    } else {
      unmarked.push_back(subject);
    }
  }
  return unmarked;
}

// A marker takes the place of its subject, so it counts as a small user even in a full bucket.
bool StreamExpiry::admit_marker(const MessageView& marker, const PublishHeaders& headers) {
  const StreamLog& log = replica_.log();
  const std::uint64_t bytes = growth_of(stream_.config(), stream_.bytes(), stream_.size_of(marker));
  if (stream_.judge_room(marker, headers).has_value() || log.is_out_of_space() ||
      !admission_.has_storage_for(bytes)) {
    return false;
  }
  if (context_.growth.is_ample()) {
    return true;
  }
  MemoryClaim claim = claim_of(marker, stream_, log);
  claim.held = 0;
  if (!log.admits(claim)) {
    ++context_.step.counters.memory_refusals;
    return false;
  }
  log.charge(claim.bytes);
  return true;
}

}  // namespace rubus
