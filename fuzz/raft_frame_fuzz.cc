// Frames of consensus: any bytes from any peer, into a node that takes part in two groups.
//
// Input: lines of deeds. The first byte of each chooses: below 200 a frame, from member 2 + byte %
// 3, whose size is the next two bytes (little-endian, at most what is left); below 225 time passes,
// below 250 the disk writes, else the application does something. Laws:
// - a frame that is read is written again to one that reads the same;
// - no frame breaks an ensure, neither of the node nor of a store that takes its wishes literally;
// - what the node wants to say can be read.
#include <array>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "engine/raft/group_table.h"
#include "fuzz/byte_source.h"
#include "fuzz/target.h"
#include "tests/engine/raft/memory_store.h"

namespace rubus::fuzz {

namespace {

constexpr std::uint64_t groups = 2;

std::string written(const RaftFrame& frame, BlockPool& pool) {
  ByteQueue queue;
  write_frame(frame, pool, queue);
  std::string bytes;
  std::array<ByteView, 16> views;
  while (!queue.empty()) {
    std::size_t size = 0;
    for (std::size_t at = 0, count = queue.gather(views); at < count; ++at) {
      bytes.append(views[at].data, views[at].size);
      size += views[at].size;
    }
    queue.consume(size);
  }
  return bytes.substr(4);
}

class Node {
 public:
  Node() : store_(pool_), table_(RaftSettings(), pool_, {1}, 1) {
    table_.begin_step(now_, wishes_);
    for (std::uint64_t group = 1; group <= groups; ++group) {
      RaftGroup& made = table_.add({group}, {group});
      made.begin();
      made.found({{{1}, {2}, {3}}, {}});
    }
    finish();
  }

  void take(MemberId from, std::string_view bytes) {
    const Slice frame = Slice::copy_of(pool_, bytes);
    RaftFrame read;
    if (read_frame(frame, read)) {
      const std::string once = written(read, pool_);
      RaftFrame again;
      law(read_frame(Slice::copy_of(pool_, once), again), "what is written can be read");
      law(written(again, pool_) == once, "and says the same");
    }
    table_.begin_step(now_, wishes_);
    table_.on_frame(from, frame);
    finish();
  }

  void pass(std::uint8_t length) {
    now_ = now_ + milliseconds(std::int64_t{length} * 10);
    table_.begin_step(now_, wishes_);
    finish();
  }

  void write() {
    std::vector<StoreEvent> events;
    store_.flush(store_.waiting(), events);
    table_.begin_step(now_, wishes_);
    for (const StoreEvent& event : events) {
      if (const auto* const entries = std::get_if<EntriesDurable>(&event)) {
        table_.on(*entries);
      } else if (const auto* const vote = std::get_if<VoteDurable>(&event)) {
        table_.on(*vote);
      }
    }
    finish();
  }

  void act(std::uint8_t choice) {
    table_.begin_step(now_, wishes_);
    RaftGroup& group = *table_.use({1 + choice % groups});
    if (choice % 5 == 0 && group.may_propose()) {
      group.propose("an entry", {}, 0, true);
    } else if (choice % 5 == 1) {
      group.change(static_cast<MembershipStep>(choice / 5 % 3), {std::uint64_t{choice} / 15 % 5});
    } else if (choice % 5 == 2) {
      group.hand_over({});
    } else if (choice % 5 == 3) {
      group.read({7});
    } else {
      save_checkpoint(group, std::min(group.commit(), group.applied()));
    }
    finish();
  }

 private:
  void save_checkpoint(RaftGroup& group, std::uint64_t index) {
    if (index > store_.now(group.log_id()).checkpoint) {
      std::string state;
      group.write_state(state, index);
      wishes_.list.emplace_back(SaveCheckpoint{group.log_id(), index, {{1, state}}});
      group.on_checkpoint(index);
    }
  }

  void on(const RaftNews& news) {
    if (const auto* const undone = std::get_if<EntriesUndone>(&news)) {
      table_.use(undone->group)->apply_from(undone->after);
    } else if (const auto* const wanted = std::get_if<SnapshotWanted>(&news)) {
      table_.use(wanted->group)
          ->send_snapshot(wanted->to, wanted->at, wanted->offset, Slice::copy_of(pool_, "state"),
                          true);
    } else if (const auto* const arrived = std::get_if<SnapshotArrived>(&news)) {
      RaftGroup& group = *table_.use(arrived->group);
      if (arrived->is_last && group.install_snapshot(arrived->at)) {
        std::string state;
        group.write_state(state, arrived->at.index);
        wishes_.list.emplace_back(SaveCheckpoint{group.log_id(), arrived->at.index, {{1, state}}});
      }
    }
  }

  void finish() {
    bool goes_on = true;
    while (goes_on) {
      const std::vector<RaftNews> all = table_.end_round();
      for (const RaftNews& news : all) {
        on(news);
      }
      std::vector<StoreEvent> events;
      store_.perform(wishes_, events);
      wishes_.clear();
      for (StoreEvent& event : events) {
        table_.on(std::get<EntriesRead>(event));
      }
      goes_on = !all.empty() || !events.empty();
    }
    table_.end_step();
    for (const MemberId peer : table_.peers_to_write()) {
      ByteQueue queue;
      table_.write(peer, queue);
      law(!queue.empty(), "whoever is written to is told something");
    }
  }

  BlockPool pool_;
  raft_test::MemoryStore store_;
  StoreWishes wishes_;
  Instant now_{seconds(100).nanoseconds};
  GroupTable table_;
};

}  // namespace

void run_target(std::string_view input) {
  Node node;
  ByteSource source(input);
  while (!source.is_empty()) {
    const std::uint8_t choice = source.byte();
    if (choice < 200) {
      const std::size_t size = source.byte() + std::size_t{source.byte()} * 256;
      node.take({2U + choice % 3U}, source.text(size));
    } else if (choice < 225) {
      node.pass(source.byte());
    } else if (choice < 250) {
      node.write();
    } else {
      node.act(source.byte());
    }
  }
}

}  // namespace rubus::fuzz
