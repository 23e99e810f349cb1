#include "storage/message_reader.h"

#include <algorithm>
#include <utility>

#include "storage/journal/compression.h"
#include "storage/journal/message_pack.h"

namespace rubus {

namespace {

constexpr std::uint32_t fetch_bytes_max = std::uint32_t{1} << 20U;

}  // namespace

void MessageReader::read(const ReadMessages& wish, const Log* log,
                         std::vector<StoreEvent>& events) {
  if (log == nullptr) {
    events.push_back(MessagesRead{wish.ticket, wish.log, {}, 0});
    return;
  }
  Waiting waiting{wish, {{}, 0, {}}, probe_spread_.bytes()};
  go_on(waiting, *log, events);
}

bool MessageReader::on(const DiskDone& done, Instant now, Ledger& ledger,
                       std::vector<StoreEvent>& events) {
  const auto found = waiting_.find(done.ticket.value);
  if (found == waiting_.end()) {
    return false;
  }
  std::vector<Waiting> all = std::move(found->second);
  waiting_.erase(found);
  for (Waiting& waiting : all) {
    waiting.fetched.has_failed = done.status != DiskStatus::done;
    if (!waiting.fetched.has_failed) {
      waiting.fetched.bytes = done.bytes;
      waiting.fetched.at = now;
    } else if (waiting.wish.first != waiting.wish.last && !std::exchange(waiting.probes, true)) {
      waiting.fetched = {{}, 0, {}};
      waiting.wish.bytes_max = 1;
    }
    const Log* const log = ledger.find(waiting.wish.log.value);
    if (log == nullptr) {
      events.push_back(MessagesRead{waiting.wish.ticket, waiting.wish.log, {}, 0});
    } else {
      go_on(waiting, *log, events);
    }
  }
  return true;
}

void MessageReader::go_on(Waiting& waiting, const Log& log, std::vector<StoreEvent>& events) {
  ReadMessages& wish = waiting.wish;
  const Fetched& fetched = waiting.fetched;
  Answer answer{{wish.ticket, wish.log, {}, 0}, 0};
  for (;;) {
    wish.first = log.dropped.next_missing(wish.first);
    const auto run = log.messages.find(wish.first);
    if (wish.first > wish.last || wish.first > log.last_sequence) {
      break;
    }
    if (run == log.messages.runs().end() || run->first > wish.first) {
      answer.event.damaged = wish.first;  // wanted, and nowhere
      break;
    }
    if ((wish.first == wish.last || waiting.probes) && answer.event.messages.empty() &&
        probe(waiting, run, events)) {
      return;
    }
    const Place place = run->second.place;
    Slice bytes;
    if (place >= journal_.tape().begin()) {
      bytes = journal_.tape().find(place).part(0, run->second.bytes);
    } else if (place.segment == fetched.place.segment && place >= fetched.place &&
               place.offset + run->second.bytes <= fetched.place.offset + fetched.asked) {
      const std::size_t from =
          std::min<std::size_t>(place.offset - fetched.place.offset, fetched.bytes.size());
      bytes = fetched.bytes.part(
          from, std::min<std::size_t>(run->second.bytes, fetched.bytes.size() - from));
    } else if (answer.event.messages.empty()) {
      fetch(waiting, log, run);
      return;
    } else {
      break;
    }
    bool goes_on = take(bytes, run->second, wish, log, answer);
    while (answer.event.damaged != 0 &&
           repair_.put_right(bytes, run->second.place, journal_.identity())) {
      wish.first = std::exchange(answer.event.damaged, 0);
      goes_on = take(bytes, run->second, wish, log, answer);
    }
    if (answer.event.damaged == 0) {
      zeros_.on_read(bytes.view(), place, journal_.identity());
    } else {
      answer.event.is_io_error =
          zeros_.may_be_temporary(bytes.view(), place, journal_.identity(), fetched.at);
    }
    if (!goes_on) {
      break;
    }
    wish.first = run->second.last + 1;
  }
  // A few small messages must not keep a large read in memory.
  std::vector<StoredMessage>& messages = answer.event.messages;
  if (answer.bytes + messages.size() * BlockPool::class_bytes_min < fetched.bytes.size() / 16) {
    for (StoredMessage& each : messages) {
      each.bytes = Slice::copy_of(pool_, each.bytes.view());
    }
  }
  answer.event.is_io_error |= answer.event.damaged != 0 && fetched.has_failed;
  events.push_back(std::move(answer.event));
}

// True: the request is answered, or waits for the disk. A request gets one probe.
bool MessageReader::probe(Waiting& waiting, const MessageIndex::Runs::const_iterator& run,
                          std::vector<StoreEvent>& events) {
  const ReadMessages& request = waiting.wish;
  const std::optional<MessageProbe> plan =
      plan_probe(run->first, run->second, request.first, waiting.probe_spread);
  if (!plan.has_value()) {
    return false;
  }
  const Place place = run->second.place + plan->offset;
  Slice bytes;
  if (run->second.place >= journal_.tape().begin()) {
    bytes = journal_.tape().find(run->second.place).part(plan->offset, plan->bytes);
  } else if (waiting.fetched.asked == 0) {
    wait_for(waiting, place, plan->bytes);
    return true;
  } else if (waiting.fetched.place == place && waiting.fetched.asked == plan->bytes) {
    bytes = waiting.fetched.bytes;  // the run has not moved meanwhile
  }
  std::optional<Slice> body =
      find_probed(bytes, place, journal_.identity(), request.log.value, request.first);
  if (!body.has_value()) {
    probe_spread_.on_miss();
    return false;
  }
  probe_spread_.on_hit(*plan, static_cast<std::uint32_t>(body->data() - bytes.data()));
  MessagesRead answer{request.ticket, request.log, {}, 0};
  answer.messages.push_back({request.first, std::move(*body)});
  events.push_back(std::move(answer));
  return true;
}

// With the runs that follow it closely.
void MessageReader::fetch(Waiting& waiting, const Log& log,
                          MessageIndex::Runs::const_iterator run) {
  const Place begin = run->second.place;
  const std::uint32_t wanted = std::min(waiting.wish.bytes_max, fetch_bytes_max);
  std::uint32_t bytes = run->second.bytes;
  for (++run; run != log.messages.runs().end() && run->first <= waiting.wish.last; ++run) {
    const Run& next = run->second;
    if (next.place.segment != begin.segment || next.place < begin ||
        next.place >= journal_.tape().begin() ||
        next.place.offset + next.bytes - begin.offset > wanted) {
      break;
    }
    bytes = std::max(bytes, next.place.offset + next.bytes - begin.offset);
  }
  wait_for(waiting, begin, bytes);
}

// Requests for scattered messages of one run share a read, which can be far larger than they are.
void MessageReader::wait_for(Waiting& waiting, Place place, std::uint32_t bytes) {
  constexpr std::size_t compared_max = 16;
  waiting.fetched = {place, bytes, {}};
  auto other = waiting_.rbegin();
  for (std::size_t count = 0; other != waiting_.rend() && count < compared_max; ++other, ++count) {
    if (const Fetched& same = other->second.front().fetched;
        same.place == place && same.asked == bytes) {
      other->second.push_back(std::move(waiting));
      return;
    }
  }
  const DiskTicket ticket = disk_.read({DiskFileKind::segment, place.segment}, place.offset, bytes);
  waiting_[ticket.value].push_back(std::move(waiting));
}

// False: the answer is complete.
bool MessageReader::take(const Slice& bytes, const Run& run, const ReadMessages& wish,
                         const Log& log, Answer& answer) {
  std::uint64_t next = wish.first;
  RecordWalk walk(bytes.view(), run.place, journal_.identity());
  while (next <= run.last && walk.next()) {
    const Record& record = walk.record();
    const std::uint64_t first = first_message(record);
    // One that counts no more may lie there, too: then a message that is wanted before comes
    // behind.
    if (record.log != wish.log.value || !brings_messages(record.kind) || record.sequence < next ||
        first > run.last || (first > next && log.dropped.next_missing(next) < first)) {
      continue;
    }
    if (record.kind == RecordKind::pack) {
      if (!take_pack(walk, std::max(next, first), std::min(record.sequence, run.last), wish, log,
                     answer)) {
        return false;
      }
      next = record.sequence + 1;
      continue;
    }
    if (record.sequence > wish.last) {
      return false;
    }
    next = record.sequence + 1;
    if (log.dropped.has(record.sequence) || walk.is_body_erased()) {
      continue;
    }
    if (!answer.has_room_for(record.size, wish.bytes_max)) {
      return false;
    }
    if (!walk.is_body_whole()) {
      answer.event.damaged = record.sequence;
      return false;
    }
    answer.event.messages.push_back({record.sequence, bytes.part(walk.body_at(), record.size)});
  }
  const std::uint64_t missing = log.dropped.next_missing(next);
  if (missing <= std::min(run.last, wish.last)) {
    answer.event.damaged = missing;
    return false;
  }
  return true;
}

// Its messages from `first` to `last`. False: the answer is complete.
bool MessageReader::take_pack(const RecordWalk& walk, std::uint64_t first, std::uint64_t last,
                              const ReadMessages& wish, const Log& log, Answer& answer) {
  if (walk.is_body_erased()) {
    return true;
  }
  if (walk.place() != expanded_at_) {
    expanded_ = walk.is_body_whole() ? expand(walk.body(), pool_) : Slice();
    expanded_at_ = expanded_.empty() ? Place() : walk.place();
  }
  if (expanded_.empty()) {
    const std::uint64_t missing = log.dropped.next_missing(first);
    answer.event.damaged = missing <= std::min(last, wish.last) ? missing : 0;
    return answer.event.damaged == 0;
  }
  PackWalk pack(expanded_.view(), walk.record().index, last);
  while (pack.next()) {
    if (pack.sequence() < first || log.dropped.has(pack.sequence())) {
      continue;
    }
    if (pack.sequence() > wish.last || !answer.has_room_for(pack.body().size(), wish.bytes_max)) {
      return false;
    }
    answer.event.messages.push_back(
        {pack.sequence(), expanded_.part(pack.body_at(), pack.body().size())});
  }
  return true;
}

}  // namespace rubus
