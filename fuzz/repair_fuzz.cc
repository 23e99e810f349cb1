// `rubus repair`: the input chooses a workload and the damage to the store that it leaves.
//
// The repaired store must be healthy, serve only original messages under their original sequences,
// report the missing ones, and deliver to its consumer what the consumer says is pending. Without
// damage, repair must change nothing that a client sees.
#include <array>
#include <map>
#include <memory>
#include <string>

#include "fuzz/byte_source.h"
#include "fuzz/target.h"
#include "io/repair/store_repair.h"
#include "tests/engine/streams_stage.h"

namespace rubus::fuzz {

namespace {

using test::StreamsStage;

Options small_store() {
  Options options = StreamsStage::default_options();
  options.jetstream.max_file_bytes = 4'000'000;  // segments of 16 KiB
  return options;
}

std::string text_between(const std::string& text, std::string_view begin, std::string_view end) {
  const std::size_t at = text.find(begin);
  return at == std::string::npos ? "" : text.substr(at, text.find(end, at) - at);
}

// The ack subject of the next message; empty: there is none.
std::string pull_one(StreamsStage& stage) {
  return text_between(stage.ask("$JS.API.CONSUMER.MSG.NEXT.S.C", R"({"no_wait":true})"), "$JS.ACK.",
                      " ");
}

std::uint64_t play_workload(const std::shared_ptr<SimDisk>& disk, ByteSource& choices) {
  constexpr std::array<std::string_view, 6> configs = {"",
                                                       R"(,"max_msgs":6)",
                                                       R"(,"max_msgs_per_subject":2)",
                                                       R"(,"retention":"workqueue")",
                                                       R"(,"retention":"interest")",
                                                       R"(,"compression":"s2")"};
  StreamsStage stage(small_store(), disk);
  stage.add_stream("S", choices.pick(configs));
  stage.add_consumer("S", "C");
  std::uint64_t last = 0;
  // Few, large messages: each request costs the same, and they still span several segments.
  for (int left = 32; left > 0 && !choices.is_empty(); --left) {
    const std::size_t action = choices.below(16);
    const std::size_t value = choices.byte();
    if (action < 9) {
      stage.ask("S." + std::to_string(action % 3),
                std::to_string(++last) + std::string(24 * value, 'x'));
    } else if (action < 14) {
      if (const std::string ack = pull_one(stage); !ack.empty() && value % 4 != 0) {
        stage.ask(ack, "+ACK");
      }
    } else if (action == 14) {
      stage.ask("$JS.API.STREAM.MSG.DELETE.S", R"({"seq":)" + std::to_string(value % 20) + "}");
    } else {
      stage.shard.advance(milliseconds(200));
    }
  }
  stage.shard.advance(seconds(2));
  return last;
}

void damage_store(SimDisk& disk, ByteSource choices) {
  while (!choices.is_empty() && !disk.files().empty()) {
    const DiskFile file = disk.files()[choices.below(disk.files().size())];
    const std::uint64_t offset = disk.size_of(file) * choices.byte() / 256;
    const std::size_t how = choices.byte();
    if (how < 32) {
      disk.lose_file(file);
    } else if (how < 64) {
      disk.truncate(file, offset);
    } else {
      disk.overwrite(file, offset, std::string((how - 63) * 16, how % 2 == 0 ? '\0' : '\xff'));
    }
  }
}

struct ClientView {
  std::map<std::uint64_t, std::string> messages;
  std::string consumer;
  bool operator==(const ClientView&) const = default;
};

ClientView view_of(StreamsStage& stage, const std::string& name, std::uint64_t last) {
  ClientView view;
  for (std::uint64_t sequence = 1; sequence <= last; ++sequence) {
    const std::string answer = stage.answer("$JS.API.STREAM.MSG.GET." + name,
                                            R"({"seq":)" + std::to_string(sequence) + "}");
    if (answer.find("\"error\"") == std::string::npos) {
      view.messages[sequence] = answer;
    }
  }
  view.consumer =
      text_between(stage.answer("$JS.API.CONSUMER.INFO.S.C", ""), "\"delivered\"", "\"ts\"");
  return view;
}

io::BlockingDisk blocking(SimDisk& disk, BlockPool& blocks) {
  return [&disk, &blocks](const DiskOp& op) {
    disk.ask(op);
    return disk.carry_out(blocks);
  };
}

void check_repaired(StreamsStage& stage, const io::StreamRepair& report, const ClientView& before,
                    const ClientView& after) {
  law(after.messages.size() == report.messages, "the kept messages are served");
  for (const auto& [sequence, message] : before.messages) {
    const auto found = after.messages.find(sequence);
    law(found != after.messages.end()
            ? found->second == message
            : sequence > report.last_sequence || report.lost_messages.has(sequence) ||
                  report.lost_entries > report.lost_messages.count(),
        "a message is unchanged or reported", message);
  }
  std::uint64_t delivered = 0;
  while (report.consumers > 0 && !pull_one(stage).empty()) {
    ++delivered;
  }
  law(after.consumer.empty() || after.consumer.find("\"num_pending\":" + std::to_string(delivered) +
                                                    ",") != std::string::npos,
      "a consumer delivers what it has pending", after.consumer, std::to_string(delivered));
}

}  // namespace

void run_target(std::string_view input) {
  ByteSource choices(input);
  const std::string_view damage = choices.text(3 * choices.below(5));
  const auto disk = std::make_shared<SimDisk>(1);
  const std::uint64_t last = play_workload(disk, choices);
  StreamsStage original(small_store(), std::make_shared<SimDisk>(*disk));
  const ClientView before = view_of(original, "S", last);
  damage_store(*disk, ByteSource(damage));

  BlockPool blocks;
  io::JournalSalvage journal(blocks, blocking(*disk, blocks));
  if (journal.scan().has_value()) {
    law(damage.size() >= 9, "a store has three copies of its identity");
    return;
  }
  const auto target = std::make_shared<SimDisk>(2);
  const io::StoreRepair repair =
      io::repair_store(blocks, journal, blocking(*target, blocks), 7, {});
  law(repair.error.empty(), "the new store is written", repair.error);
  StreamsStage repaired(small_store(), target);
  const MonitorReply health = repaired.shard.ask_monitor("/healthz", "");
  law(health.status == 200, "a repaired store is healthy", health.body);
  law(!damage.empty() || repair.streams.size() == 1, "an intact stream is found");
  for (const io::StreamRepair& stream : repair.streams) {
    const ClientView after = view_of(repaired, stream.name, last);
    law(!damage.empty() || (stream.is_intact() && after == before), "an intact stream is unchanged",
        after.consumer, before.consumer);
    check_repaired(repaired, stream, before, after);
  }
}

}  // namespace rubus::fuzz
