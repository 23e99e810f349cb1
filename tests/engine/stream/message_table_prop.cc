// Law: a MessageTable is a map from sequences to messages, whichever of its pages are on disk, and
// also after it was saved and read again.
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <map>
#include <memory>

#include "engine/base/random.h"
#include "engine/stream/match_count.h"
#include "tests/engine/stream/saved_index.h"

namespace rubus::test {
namespace {

struct Known {
  std::string subject;
  std::uint32_t size = 0;
  WallTime time;
};
using Model = std::map<std::uint64_t, Known>;

std::uint64_t key_or(Model::const_iterator at, const Model& model, std::uint64_t end) {
  return at == model.end() ? end : at->first;
}

void compare_subject(PagedTable& paged, const Model& model, Model::const_iterator known) {
  const MessageTable& table = paged.table;
  const StreamSubject& subject = table.subject_of(known->first);
  RC_ASSERT(subject.name() == known->second.subject);
  const auto is_same = [&](const auto& each) { return each.second.subject == subject.name(); };
  RC_ASSERT(subject.last == std::find_if(model.rbegin(), model.rend(), is_same)->first);
  RC_ASSERT(std::cmp_equal(subject.messages, std::count_if(model.begin(), model.end(), is_same)));
  RC_ASSERT(paged.search(subject, [&](std::uint64_t) { return table.first_of(subject); }) ==
            std::find_if(model.begin(), model.end(), is_same)->first);
  RC_ASSERT(paged.search(subject, [&](std::uint64_t bound) {
    return table.next_of(subject, std::max(bound, known->first + 1));
  }) == key_or(std::find_if(std::next(known), model.end(), is_same), model, table.end()));
  const auto before = std::find_if(std::make_reverse_iterator(known), model.rend(), is_same);
  RC_ASSERT(paged.search(subject, [&](std::uint64_t bound) {
    return table.previous_of(subject, bound == 0 ? known->first : bound + 1);
  }) == (before == model.rend() ? 0 : before->first));

  const MessageFilter filter(table, {known->second.subject});
  MatchCount counting;
  std::uint64_t count = counting.begin(filter, known->first);
  RC_ASSERT(paged.finish([&] { return counting.advance(filter, count); }));
  RC_ASSERT(std::cmp_equal(count, std::count_if(known, model.end(), is_same)));
}

void compare(PagedTable& paged, const Model& model, std::uint64_t end, RandomStream& draw) {
  const MessageTable& table = paged.table;
  RC_ASSERT(table.end() == end);
  RC_ASSERT(table.messages() == model.size());
  RC_ASSERT(table.first() == key_or(model.begin(), model, end));
  const std::uint64_t at = 1 + draw.below(end + 2);
  const auto known = model.lower_bound(at);
  RC_ASSERT(table.next(at) == key_or(known, model, end));
  RC_ASSERT(table.previous(at) == (known == model.begin() ? 0 : std::prev(known)->first));
  RC_ASSERT(table.has(at) == model.contains(at));
  RC_ASSERT(std::cmp_equal(table.messages_from(at), std::distance(known, model.end())));
  if (known == model.end()) {
    return;
  }
  RC_ASSERT(table.size_bound(known->first) >= known->second.size);
  RC_ASSERT(table.time_bound(known->first) <= known->second.time);
  RC_ASSERT(paged.finish([&] { return table.first_since(known->second.time); }) == known->first);
  RC_ASSERT(paged.finish([&] { return table.load(known->first); }));
  RC_ASSERT(table.at(known->first).size == known->second.size);
  RC_ASSERT(table.at(known->first).time == known->second.time);
  compare_subject(paged, model, known);
}

RC_GTEST_PROP(MessageTable, is_a_map_whatever_is_on_disk, (std::uint16_t seed)) {
  RandomStream draw(seed, "message table");
  SavedIndex saved;
  auto paged = std::make_unique<PagedTable>(saved);
  Model model;
  std::uint64_t end = 1;
  WallTime time{1'000};
  const std::uint64_t subjects = 1 + draw.below(draw.below(2) == 0 ? 8 : 200);
  const std::uint64_t pushes = 8 + draw.below(5);
  for (std::uint64_t step = 200 + draw.below(1'500); step > 0; --step) {
    const std::uint64_t kind = draw.below(16);
    time = time + nanoseconds(1 + static_cast<std::int64_t>(draw.below(1'000'000)));
    const auto removed = kind % 2 == 0 ? model.lower_bound(1 + draw.below(end)) : model.begin();
    if (kind < pushes) {
      const Known known{"s." + std::to_string(draw.below(subjects)),
                        1 + static_cast<std::uint32_t>(draw.below(300)), time};
      paged->table.push(known.subject, known.size, known.time);
      model[end++] = known;
    } else if (kind == 13) {
      end += draw.below(8) == 0 ? draw.below(20'000) : 1;
      paged->table.skip_to(end, time);
    } else if (removed != model.end()) {
      RC_ASSERT(paged->finish([&] { return paged->table.remove(removed->first); }).has_value());
      model.erase(removed);
    }
    if (draw.below(60) == 0) {
      saved.save(paged->index, draw.below(8) != 0);
      paged->cache.trim(draw.below(2) * 4096);
      if (draw.below(4) == 0) {
        paged = std::make_unique<PagedTable>(saved);
        RC_ASSERT(paged->restore(end));
        paged->cache.trim(0);
      }
    }
    if (step % 32 == 0) {
      compare(*paged, model, end, draw);
    }
  }
}

}  // namespace
}  // namespace rubus::test
