#include "tests/storage/store_moves.h"

#include <algorithm>

#include "engine/base/random.h"

namespace rubus::test {

namespace {

// Segments so small that they are cleaned and given back all the time.
StoreSettings tiny_store(std::uint64_t seed, JournalModes modes) {
  StoreSettings settings;
  settings.identity = seed;
  settings.segment_bytes = 16384;
  settings.frame_bytes = 4096;
  settings.cache_bytes = RandomStream(seed, "cache").below(3) * 65536;
  settings.ledger_bytes = seed % 5 == 0 ? 0 : settings.ledger_bytes;
  RandomStream random(seed, "journal");
  settings.append_only = modes == JournalModes::append_only;
  settings.flushes_per_segment = 4U << random.below(3);
  if (!settings.append_only && random.below(2) == 0) {
    settings.flush_alignment = 512;
  }
  return settings;
}

// What only shared logs know.
void play_shared(StoreWorld& world, std::uint64_t log, std::uint32_t kind, std::uint32_t more) {
  const std::uint64_t sequence = more % (world.last_sequence(log) + 5) + 1;
  switch (kind % 8) {
    case 0:
      world.vote(log, more % 3, more >> 2U);
      break;
    case 1:
    case 2:
      world.cut(log, more % 12);
      for (std::uint32_t count = more >> 4U & 7U; count > 0; --count) {
        world.append(log, more % 300, count % 3 != 0, true, count % 2 + 1);
      }
      break;
    case 3:
      for (std::uint32_t count = more & 3U; count > 0; --count) {
        world.adopt(log, sequence + count, more % 500);
      }
      break;
    case 4:
      for (std::uint32_t count = more & 7U; count > 0; --count) {
        world.adopt(log, sequence + 10 - count, more % 500);
      }
      world.install(log, more % 40, more);
      break;
    case 5:
    case 6:
      world.read_entries(log, more % (world.last_index(log) + 2) + 1, world.last_index(log) + 1,
                         more % 4000);
      break;
    default:
      world.read_checkpoint(log);
  }
}

void play(StoreWorld& world, const Move& move) {
  const auto [kind, detail] = move;
  const std::vector<std::uint64_t> logs = world.logs();
  const std::uint64_t log = logs[detail % logs.size()];
  const std::uint32_t more = detail >> 4U;
  const std::uint64_t first = more % (world.last_sequence(log) + 2) + 1;
  if (kind % 2 == 1 && world.is_shared(log)) {
    play_shared(world, log, kind / 2, more);
    return;
  }
  switch (kind / 2 % 16) {
    case 0:
    case 1:
    case 2:
      world.append(log, more % 300, more % 5 != 0, more % 3 != 0, more % 7 + 1);
      break;
    case 3:
      world.append(log, more % 20'000, true, true);
      break;
    case 4:
    case 5:
      world.finish_step(milliseconds(more % 50));
      break;
    case 6:
    case 7:
    case 8:
      world.finish_step({});
      world.let_disk_work(more % 4 + 1);
      break;
    case 9:
      if (more % 2 == 0) {
        world.erase(log, first);
      } else {
        world.drop(log, first, first + (more >> 8U) % 5);
      }
      break;
    case 10:
      world.save(log, more, more >> 8U & 1023U);
      break;
    case 11:
    case 12:
      world.read(log, first, first + (more >> 8U) % 50, more % 4000);
      break;
    case 13:
      if (more % 4 == 0 && logs.size() > 1) {
        world.drop_log(log);
      } else if (more % 2 == 0) {
        world.open();
      } else {
        world.open_shared();
      }
      break;
    case 14:
      world.crash(more % 2 == 0, more % 8 == 0 ? more / 8 % 16 : 0);
      break;
    default:
      if (more % 4 == 0) {
        world.fail_next_write(more / 4 % 8);
      } else {
        world.settle();
      }
  }
}

// One flaw, anywhere in the file that is returned. A page that was rolled back had been written,
// and so on.
DiskFile spoil(SimDisk& disk, RandomStream& random) {
  const std::vector<DiskFile> files = disk.files();
  const DiskFile file = files[random.below(files.size())];
  const std::vector<std::uint64_t> pages = disk.pages_of(file);
  const std::uint64_t page = pages.empty() ? 0 : pages[random.below(pages.size())];
  const std::uint64_t byte = page * SimDisk::page_bytes + random.below(SimDisk::page_bytes);
  switch (random.below(10)) {
    case 0:
      disk.truncate(file, byte);
      break;
    case 3:
    case 4:  // more than one bit: no hash says what it was
      disk.overwrite(file, byte / 512 * 512, std::string(1 + random.below(512), 'x'));
      break;
    case 1:
      disk.lose_file(file);
      break;
    case 2:
      disk.roll_back(file, page);
      break;
    default:
      disk.flip_bit(file, byte * 8 + random.below(8));
  }
  return file;
}

// Until a superblock knows the last frame: then one flaw, and a start.
void end_with_flaw(StoreWorld& world, std::uint64_t seed, Outcome& outcome) {
  world.settle();
  if (world.is_refused()) {  // a write has failed
    world.crash(true, 0);
    world.settle();
  }
  if (!world.trouble().empty()) {
    return;
  }
  RandomStream random(seed, "flaws");
  world.expect_damage();
  const DiskFile file = spoil(world.disk(), random);
  world.crash(false, 0);
  outcome.is_refused = world.is_refused();
  outcome.lost_logs = world.lost_logs();
  if (file.kind == DiskFileKind::superblock && (outcome.is_refused || outcome.lost_logs > 0)) {
    outcome.trouble = "one of two superblocks is damaged, and the store does without its logs";
  }
}

}  // namespace

Outcome play(std::uint64_t seed, Ending ending, const std::vector<Move>& moves,
             const StoreWorld::Listener& listener, JournalModes modes) {
  RandomStream switches(seed, "journal modes");
  if (modes == JournalModes::by_seed) {
    modes = static_cast<JournalModes>(1 + switches.below(3));
  }
  RandomStream options(seed, "options");
  StoreWorld world(seed, tiny_store(seed, modes));
  world.listener = listener;
  if (modes == JournalModes::in_place) {
    world.disk().tear_whole_units(tiny_store(seed, modes).flush_alignment);
  }
  if (options.below(4) != 0 || ending != Ending::plain) {
    world.save_when_wanted();
  }
  if (options.below(2) == 0) {
    world.disk().let_overtake();
  }
  if (ending == Ending::brought_in) {
    world.share_all();
  }
  world.skip_numbers();
  world.compress(options.below(2) == 0);
  for (const Move& move : moves) {
    if (world.logs().empty()) {
      seed % 2 == 0 ? world.open() : world.open_shared();
    }
    if (modes == JournalModes::switching && switches.below(8) == 0) {
      world.switch_mode();
    }
    play(world, move);
    if (!world.trouble().empty()) {
      return {world.trouble()};
    }
  }
  Outcome outcome;
  if (ending == Ending::plain) {
    world.crash(true, 0);
  } else {
    end_with_flaw(world, seed, outcome);
  }
  if (!outcome.is_refused && ending == Ending::brought_in && world.trouble().empty()) {
    world.repair_all();
    world.read_all();
    // With the power a second copy of what was damaged might go: one flaw at a time.
    world.crash(false, 0);
  }
  if (!outcome.is_refused && ending != Ending::brought_in) {
    world.read_all();
  }
  outcome.damaged_messages = world.damaged_messages();
  outcome.trouble = world.trouble().empty() ? outcome.trouble : world.trouble();
  return outcome;
}

std::vector<Move> shrink(std::vector<Move> moves,
                         const std::function<bool(const std::vector<Move>&)>& fails) {
  for (std::size_t chunk = moves.size() / 2; chunk > 0; chunk /= 2) {
    for (std::size_t first = 0; first < moves.size();) {
      std::vector<Move> fewer(moves.begin(), moves.begin() + static_cast<std::ptrdiff_t>(first));
      fewer.insert(
          fewer.end(),
          moves.begin() + static_cast<std::ptrdiff_t>(std::min(first + chunk, moves.size())),
          moves.end());
      if (!fails(fewer)) {
        first += chunk;
      } else {
        moves = std::move(fewer);
      }
    }
  }
  return moves;
}

}  // namespace rubus::test
