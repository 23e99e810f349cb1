// Laws of the parts: quorums, logs, frames; each against the smallest thing that must agree.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "engine/base/random.h"
#include "engine/raft/log_tail.h"
#include "engine/raft/membership.h"
#include "engine/raft/raft_frame.h"

namespace rubus::raft_test {
namespace {

// ---- quorums ------------------------------------------------------------------------------------

TEST(Quorum, has_what_more_than_half_of_the_voters_have) {
  for (std::size_t voters = 1; voters <= 5; ++voters) {
    for (std::uint64_t drawn = 0; drawn < 4 * 4 * 4 * 4 * 4; ++drawn) {
      std::vector<std::uint64_t> values;
      for (std::uint64_t rest = drawn; values.size() < voters; rest /= 4) {
        values.push_back(rest % 4);
      }
      std::uint64_t naive = 0;
      for (std::uint64_t value = 1; value < 4; ++value) {
        const auto have = std::count_if(values.begin(), values.end(),
                                        [value](std::uint64_t each) { return each >= value; });
        naive = static_cast<std::size_t>(have) * 2 > voters ? value : naive;
      }
      EXPECT_EQ(reached_by_quorum(values), naive);
    }
  }
}

TEST(Quorum, of_neighbouring_memberships_have_a_member_in_common) {
  for (std::size_t voters = 1; voters < members_max; ++voters) {
    Membership fewer;
    Membership more;
    fewer.voters.resize(voters);
    more.voters.resize(voters + 1);
    EXPECT_GT(fewer.quorum() + more.quorum(), voters + 1);
  }
}

// ---- logs ---------------------------------------------------------------------------------------

RaftEntry entry(BlockPool& pool, std::uint64_t term, std::uint64_t index) {
  RaftEntry made;
  made.at = {term, index};
  made.body = Slice::copy_of(pool, std::string(1 + index % 7, 'x'));
  return made;
}

TEST(LogTail, agrees_with_a_list_of_terms) {
  BlockPool pool;
  for (std::uint64_t seed = 0; seed < 200; ++seed) {
    RandomStream random(seed, "log");
    LogTail log;
    std::vector<std::uint64_t> terms{0};  // by index
    std::uint64_t base = 0;
    for (int step = 0; step < 60; ++step) {
      const std::uint64_t last = terms.size() - 1;
      const std::uint64_t choice = random.below(10);
      if (choice < 7) {
        terms.push_back(terms.back() + (random.below(3) == 0 ? 1 + random.below(2) : 0) +
                        (last == 0 ? 1 : 0));
        log.append(entry(pool, terms.back(), last + 1));
      } else if (choice == 7) {
        terms.resize(1 + base + random.below(last - base + 1));
        log.cut(terms.size() - 1);
      } else if (choice == 8) {
        base += random.below(last - base + 1);
        log.forget_until(base);
      } else {
        log.trim(random.below(last + 2), random.below(60));
      }
      ASSERT_EQ(log.last(), (LogPosition{terms.back(), terms.size() - 1}));
      ASSERT_EQ(log.base(), (LogPosition{terms[base], base}));
      for (std::uint64_t index = base; index < terms.size(); ++index) {
        ASSERT_EQ(log.term_at(index), terms[index]);
        const RaftEntry* const found = log.find(index);
        ASSERT_TRUE(found == nullptr || found->at.index == index);
      }
      const std::uint64_t until = random.below(terms.size() + 2);
      const std::uint64_t term = random.below(terms.back() + 2);
      std::uint64_t naive = std::min<std::uint64_t>(until, terms.size() - 1);
      while (naive > base && terms[naive] > term) {
        --naive;
      }
      naive = std::max(naive, base);
      ASSERT_EQ(log.last_at_most(until, term), (LogPosition{terms[naive], naive}));
    }
  }
}

// ---- frames -------------------------------------------------------------------------------------

std::string bytes_of(const RaftFrame& frame, BlockPool& pool) {
  ByteQueue queue;
  write_frame(frame, pool, queue);
  std::string bytes;
  std::vector<ByteView> views(64);
  while (!queue.empty()) {
    const std::size_t count = queue.gather(views);
    std::size_t size = 0;
    for (std::size_t each = 0; each < count; ++each) {
      bytes.append(views[each].data, views[each].size);
      size += views[each].size;
    }
    queue.consume(size);
  }
  return bytes;
}

std::vector<RaftFrame> some_frames(BlockPool& pool) {
  RaftEntry first = entry(pool, 7, 12);
  first.text = Slice::copy_of(pool, "text ");
  first.sequence = 99;
  RaftEntry second = entry(pool, 9, 13);
  second.is_urgent = false;
  second.body = Slice::copy_of(pool, std::string(3000, 'y'));
  const Membership membership{{{1}, {2}, {300}}, {{4}}};
  const std::vector<RaftBody> bodies{
      VoteRequest{{3, 40}, true, false},
      VoteReply{false, true},
      AppendRequest{{7, 11}, 10, {first, second, entry(pool, 9, 14)}},
      AppendReply{5, true, {2, 4}, false},
      Beat{8, 9},
      BeatReply{9, true},
      TakeOver{},
      SnapshotPiece{{{6, 70}, membership}, 4096, true, Slice::copy_of(pool, "a state")},
      SnapshotReply{70, 5000},
      RepairRequest{0xFFFF'FFFF'FFFF'FFFFU},
      RepairReply{1, 2},
      VoteReply{false, true, true},
      AppendRequest{{7, 11}, 10, {first}, true},
      AppendReply{5, false, {}, true, 9}};
  std::vector<RaftFrame> frames;
  for (const RaftBody& body : bodies) {
    frames.emplace_back(RaftLetter{{1000}, {}, {12, body}});
  }
  frames.emplace_back(Pulse{3, 0x8000'0000'0000'0001U, true, {{{1}, 2, 3}, {{4}, 0, 0}}});
  frames.emplace_back(PulseReply{3, true});
  return frames;
}

TEST(RaftFrame, reads_back_as_it_was_written_however_the_bytes_arrive) {
  BlockPool pool;
  std::string all;
  std::vector<std::string> wanted;
  for (const RaftFrame& frame : some_frames(pool)) {
    wanted.push_back(bytes_of(frame, pool));
    all += wanted.back();
  }
  ASSERT_EQ(wanted.size(), std::variant_size_v<RaftBody> + 5);
  for (std::uint64_t seed = 0; seed < 100; ++seed) {
    RandomStream random(seed, "cuts");
    FrameSplitter splitter(pool, 1U << 20U);
    std::vector<std::string> seen;
    for (std::size_t at = 0; at < all.size();) {
      const std::size_t size =
          std::min<std::size_t>(all.size() - at, 1 + random.below(seed % 2 == 0 ? 9 : 2000));
      Slice bytes = Slice::copy_of(pool, all.substr(at, size));
      at += size;
      Slice frame;
      while (splitter.next(bytes, frame)) {
        RaftFrame read;
        ASSERT_TRUE(read_frame(frame, read));
        seen.push_back(bytes_of(read, pool));
      }
    }
    ASSERT_EQ(seen, wanted);
  }
}

TEST(RaftFrame, that_is_cut_short_or_too_long_is_none) {
  BlockPool pool;
  for (const RaftFrame& frame : some_frames(pool)) {
    const std::string bytes = bytes_of(frame, pool).substr(4);
    RaftFrame read;
    ASSERT_TRUE(read_frame(Slice::copy_of(pool, bytes), read));
    const bool ends_with_payload =
        frame.index() == 0 &&
        std::holds_alternative<SnapshotPiece>(std::get<RaftLetter>(frame).message.body);
    if (!ends_with_payload) {  // whose size nobody else says
      EXPECT_FALSE(read_frame(Slice::copy_of(pool, bytes + "x"), read));
      EXPECT_FALSE(read_frame(Slice::copy_of(pool, bytes.substr(0, bytes.size() - 1)), read));
    }
  }
}

TEST(FrameSplitter, refuses_a_frame_that_is_larger_than_may_be) {
  BlockPool pool;
  FrameSplitter splitter(pool, 1000);
  Slice bytes = Slice::copy_of(pool, std::string("\xE9\x03\x00\x00more", 8));
  Slice frame;
  EXPECT_FALSE(splitter.next(bytes, frame));
  EXPECT_TRUE(splitter.is_broken());
  EXPECT_EQ(pool.blocks_in_use(), 1U);
}

}  // namespace
}  // namespace rubus::raft_test
