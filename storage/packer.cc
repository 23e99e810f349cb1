#include "storage/packer.h"

#include <algorithm>
#include <utility>

#include "engine/base/ensure.h"

namespace rubus {

namespace {

bool is_in(const Log& log, std::uint32_t segment, std::uint64_t sequence) {
  const auto run = log.is_given_up(sequence) ? std::nullopt : log.messages.holder(sequence);
  return run.has_value() && run->second.place.segment == segment;
}

}  // namespace

void Packer::add(std::uint64_t log, std::uint64_t sequence, std::string_view body) {
  gathered_bytes_ += body.size() + sizeof(std::string);
  gathered_.insert_or_assign({log, sequence}, std::string(body));
}

void Packer::close(std::uint32_t segment) {
  ensure(!is_busy(), "one piece leaves after the other");
  gathered_bytes_ = 0;
  segment_ = segment;
  previous_log_ = previous_sequence_ = 0;
  draft_next();
}

// A record speaks for the numbers before its messages, too, as far as nobody uses them: so they
// separate no runs. One step makes one pack.
void Packer::draft_next() {
  constexpr std::size_t messages_max = 640;
  constexpr std::uint64_t work_per_skip = 16;
  std::uint64_t skips_left = journal_.settings().compaction_work / work_per_skip + 1;
  auto at = gathered_.begin();
  const Log* log = nullptr;
  for (std::uint64_t found = 0; at != gathered_.end() && skips_left > 0; ++at) {
    const auto [id, sequence] = at->first;
    log = std::exchange(found, id) == id ? log : ledger_.find(id);
    if (log == nullptr || !is_in(*log, segment_, sequence)) {
      --skips_left;  // dropped since it was gathered
      continue;
    }
    const std::uint64_t next = id == previous_log_ ? previous_sequence_ + 1 : 1;
    const auto run = log->messages.find(sequence);
    const std::uint64_t first = std::max(run->first, next);
    if (!draft_.has_value()) {
      draft_ = Draft{id, PackDraft(first)};
    } else if (id != previous_log_ || draft_->messages == messages_max ||
               !draft_->pack.has_room_for(at->second) ||
               log->given_up().count(next, first - 1) != first - next) {
      break;
    }
    draft_->pack.add(sequence, at->second);
    ++draft_->messages;
    previous_log_ = id;
    previous_sequence_ = sequence;
  }
  gathered_.erase(gathered_.begin(), at);
  is_skipping_ = !draft_.has_value() && !gathered_.empty();
  if (draft_.has_value()) {
    const std::string& text = draft_->pack.text();
    // Small messages gain from a pack even if they do not compress: each loses its header.
    const std::size_t unpacked = text.size() + (draft_->messages - 1) * head_bytes;
    // For a little less room nobody should have to expand it.
    ticket_ = disk_.compress(text, unpacked / 16 * 15);
  }
}

bool Packer::on(const DiskDone& done) {
  if (!draft_.has_value() || done.ticket != ticket_) {
    return false;
  }
  const Draft draft = *std::exchange(draft_, std::nullopt);
  if (!journal_.has_failed()) {
    write(draft, done.bytes.view());
  }
  draft_next();
  return true;
}

void Packer::write(const Draft& draft, std::string_view compressed) {
  const Log* const log = ledger_.find(draft.log);
  if (log == nullptr) {
    return;
  }
  const PackDraft& pack = draft.pack;
  const std::uint64_t wanted =
      pack.last() - pack.first() + 1 - log->given_up().count(pack.first(), pack.last());
  std::uint64_t packed = 0;
  bool is_as_it_was = true;  // bytes that were to be overwritten meanwhile must not get away
  for (PackWalk walk(pack.text(), pack.first(), pack.last()); walk.next(); ++packed) {
    is_as_it_was = is_as_it_was && is_in(*log, segment_, walk.sequence());
  }
  if (!is_as_it_was || packed != wanted || compressed.empty()) {
    move_each(draft);
    return;
  }
  Record record;
  record.kind = RecordKind::pack;
  record.term = packed;
  record.log = draft.log;
  record.index = pack.first();
  record.sequence = pack.last();
  scribe_.append(record, compressed);
}

void Packer::move_each(const Draft& draft) {
  const Log& log = *ledger_.find(draft.log);
  std::uint64_t next = draft.pack.first();
  for (PackWalk walk(draft.pack.text(), next, draft.pack.last()); walk.next();) {
    if (is_in(log, segment_, walk.sequence())) {
      const auto run = log.messages.find(walk.sequence());
      const bool closes_gap =
          next < run->first && log.given_up().count(next, run->first - 1) == run->first - next;
      scribe_.move(draft.log, closes_gap ? next : run->first, walk.sequence(), walk.body());
      next = walk.sequence() + 1;
    }
  }
}

}  // namespace rubus
