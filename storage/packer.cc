#include "storage/packer.h"

#include <algorithm>
#include <utility>

#include "engine/base/ensure.h"

namespace rubus {

namespace {

bool is_in(const Log& log, std::uint32_t segment, std::uint64_t sequence) {
  const auto run = log.messages.holder(sequence);
  return run.has_value() && run->second.place.segment == segment && !log.is_given_up(sequence);
}

}  // namespace

void Packer::add(std::uint64_t log, std::uint64_t sequence, std::string_view body) {
  gathered_bytes_ += body.size() + sizeof(std::string);
  gathered_.insert_or_assign({log, sequence}, std::string(body));
}

// A record speaks for the numbers before its messages, too, as far as nobody uses them: so they
// separate no runs.
void Packer::close(std::uint32_t segment) {
  ensure(drafts_.empty(), "one piece leaves after the other");
  gathered_bytes_ = 0;
  segment_ = segment;
  for (const auto& [key, body] : std::exchange(gathered_, {})) {
    const auto [id, sequence] = key;
    const Log& log = *ledger_.find(id);
    ensure(is_in(log, segment, sequence), "what is packed is wanted, and from the segment");
    const bool is_first = drafts_.empty() || drafts_.back().log != id;
    const std::uint64_t next = is_first ? 1 : drafts_.back().pack.last() + 1;
    const auto run = log.messages.find(sequence);
    const std::uint64_t first = std::max(run->first, next);
    if (is_first || !drafts_.back().pack.has_room_for(body) ||
        log.given_up().count(next, first - 1) != first - next) {
      drafts_.push_back({id, PackDraft(first)});
    }
    drafts_.back().pack.add(sequence, body);
    ++drafts_.back().messages;
  }
  if (!drafts_.empty()) {
    compress_next();
  }
}

// For a little less room nobody should have to expand it.
void Packer::compress_next() {
  const std::string& text = drafts_.front().pack.text();
  // Small messages gain from a pack even if they do not compress: each loses its header.
  const std::size_t unpacked = text.size() + (drafts_.front().messages - 1) * head_bytes;
  ticket_ = disk_.compress(text, unpacked / 16 * 15);
}

bool Packer::on(const DiskDone& done) {
  if (drafts_.empty() || done.ticket != ticket_) {
    return false;
  }
  const Draft draft = std::move(drafts_.front());
  drafts_.pop_front();
  if (!journal_.has_failed()) {
    write(draft, done.bytes.view());
  }
  if (!drafts_.empty()) {
    compress_next();
  }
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
