#include "storage/ledger/message_index.h"

#include <algorithm>
#include <iterator>

#include "engine/base/ensure.h"

namespace rubus {

namespace {

// `run` has just lost `count` messages. The index does not know their individual sizes.
void note_loss(const Run& run, std::uint64_t count, SegmentTable& segments) {
  SegmentUse& use = segments.at(run.place.segment);
  use.unpacked_messages -= run.held == 0 ? count : 0;
  use.estimated_bytes += count > 0 ? run.own : 0;
}

}  // namespace

std::pair<Run*, bool> MessageIndex::add(const Stretch& added, std::uint64_t live, Place window,
                                        SegmentTable& segments) {
  ensure(added.first <= added.last && live > 0, "a run holds a message");
  const auto next = last() < added.first ? runs_.end() : runs_.upper_bound(added.first);
  segments.use(added.place.segment, live, added.own);
  segments.at(added.place.segment).unpacked_messages += added.held == 0 ? live : 0;
  if (is_loose(added.held)) {
    segments.at(added.place.segment).loose_bytes += added.own;
  }
  if (next != runs_.begin()) {
    Run& run = std::prev(next)->second;
    if (run.last + 1 == added.first && run.place >= window && run.place < added.place &&
        run.place.segment == added.place.segment && (run.held == 0) == (added.held == 0)) {
      run.last = added.last;
      run.bytes = added.place.offset + added.bytes - run.place.offset;
      run.own += added.own;
      run.live += live;
      run.held += std::min(added.held, UINT32_MAX - run.held);
      return {&run, false};
    }
  }
  const auto run = runs_.emplace_hint(
      next, added.first, Run{added.last, added.place, added.bytes, added.own, live, 0, added.held});
  return {&run->second, true};
}

void MessageIndex::give_up(Run& run, std::uint64_t count, SegmentTable& segments) const {
  ensure(count <= run.live, "a run does not lose more messages than it has");
  if (count == 0) {
    return;
  }
  const auto bytes =
      static_cast<std::uint32_t>(count == run.live ? run.own : run.own / run.live * count);
  if (is_loose(run.held)) {
    segments.at(run.place.segment).loose_bytes -= bytes;
  }
  segments.release(run.place.segment, count, bytes);
  run.own -= bytes;
  run.live -= count;
  note_loss(run, count, segments);
}

Place MessageIndex::remove(std::uint64_t first, std::uint64_t last, Place until,
                           const SettledDrops& given_up, SegmentTable& segments) {
  Place end;
  const auto found = find(first);
  auto run = found == runs_.end() ? runs_.end() : runs_.lower_bound(found->first);
  while (run != runs_.end() && run->first <= last) {
    if (run->second.place >= until) {
      ++run;
      continue;
    }
    const std::uint64_t begin = run->first;
    Run rest = run->second;
    run = runs_.erase(run);
    end = std::max(end, rest.place + rest.bytes);
    const std::uint64_t from = std::max(begin, first);
    const std::uint64_t to = std::min(rest.last, last);
    give_up(rest, to - from + 1 - given_up.count(from, to), segments);
    Run front = rest;
    front.last = from - 1;
    front.live = from == begin ? 0 : from - begin - given_up.count(begin, from - 1);
    if (front.live > 0) {
      rest.live -= front.live;
      front.own = rest.live > 0 ? rest.own / 2 : rest.own;
      rest.own -= front.own;
      run = std::next(runs_.emplace_hint(run, begin, front));
    }
    ensure(rest.live == 0 || to < rest.last, "what is left of a run is before or behind");
    if (rest.live > 0) {
      run = std::next(runs_.emplace_hint(run, to + 1, rest));
    }
  }
  return end;
}

void MessageIndex::release(std::uint64_t first, std::uint64_t last, SegmentTable& segments) {
  const auto found = find(first);
  auto run = found == runs_.end() ? runs_.end() : runs_.lower_bound(found->first);
  while (run != runs_.end() && run->first <= last) {
    const std::uint64_t from = std::max(first, run->first);
    const std::uint64_t to = std::min(last, run->second.last);
    give_up(run->second, to - from + 1, segments);
    run = run->second.live == 0 ? runs_.erase(run) : std::next(run);
  }
}

void MessageIndex::release_all(SegmentTable& segments) {
  for (auto& [first, run] : runs_) {
    give_up(run, run.live, segments);
  }
  runs_.clear();
}

void MessageIndex::end_start(const SettledDrops& given_up, SegmentTable& segments) {
  for (auto run = runs_.begin(); run != runs_.end();) {
    Run& each = run->second;
    const std::uint64_t numbers = each.last - run->first + 1;
    const std::uint64_t wanted = numbers - given_up.count(run->first, each.last);
    ensure(wanted <= each.live, "nothing was given up before");
    const std::uint64_t held = each.held == 0 ? numbers : each.held;
    const auto own = static_cast<std::uint32_t>(each.own * std::min(wanted, held) / held);
    segments.release(each.place.segment, each.live - wanted, each.own - own);
    each.own = own;
    note_loss(each, each.held == 0 ? each.live - wanted : held - std::min(wanted, held), segments);
    each.live = wanted;
    run = wanted == 0 ? runs_.erase(run) : std::next(run);
  }
}

void MessageIndex::compress(bool is_wanted, SegmentTable& segments) {
  if (is_wanted == is_compressed_) {
    return;
  }
  is_compressed_ = is_wanted;
  for (const auto& [first, run] : runs_) {
    if (run.held == 0) {
      std::uint64_t& loose = segments.at(run.place.segment).loose_bytes;
      loose = is_wanted ? loose + run.own : loose - run.own;
    }
  }
}

std::uint64_t MessageIndex::bytes_between(std::uint64_t first, std::uint64_t last) const {
  std::uint64_t bytes = 0;
  for (auto at = find(first); at != runs_.end() && at->first <= last; ++at) {
    const Run& run = at->second;
    const std::uint64_t count = std::min(last, run.last) - std::max(first, at->first) + 1;
    bytes += count >= run.live ? run.own : run.own * count / run.live;
  }
  return bytes;
}

MessageIndex::Runs::const_iterator MessageIndex::find(std::uint64_t sequence) const {
  const auto next = runs_.upper_bound(sequence);
  if (next != runs_.begin() && std::prev(next)->second.last >= sequence) {
    return std::prev(next);
  }
  return next;
}

}  // namespace rubus
