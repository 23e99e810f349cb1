// Stores some of everything, writes the files into a folder and says what a reader must find there.
#include <cstdio>

#include "tests/storage/store_world.h"

int main(int count, char** words) {
  using namespace rubus;
  if (count != 2) {
    return 2;
  }
  StoreSettings settings;
  settings.identity = 0x1234'5678'9ABC'DEF0;
  settings.segment_bytes = 65536;
  settings.frame_bytes = 16384;
  settings.flush_alignment = 512;
  test::StoreWorld world(7, settings);
  world.save_when_wanted();
  world.skip_numbers();
  for (int log = 1; log <= 4; ++log) {
    world.open();
  }
  for (std::uint64_t round = 1; round <= 300; ++round) {
    const std::uint64_t log = round % 3 + 1;
    for (std::size_t count_left = 10; count_left > 0; --count_left) {
      world.append(log, round % 200 + count_left, round % 4 != 0, true);
    }
    const std::uint64_t last = world.last_sequence(log);
    if (last > 10) {
      world.drop(log, last - 9, last - round % 9);
    }
    if (round % 50 == 0) {
      world.save(log, round * 7919, round);
    }
    world.finish_step({});
    world.let_disk_work(3);
  }
  world.drop_log(4);
  world.settle();
  world.switch_mode();  // the reader sees segments of both journal modes
  world.crash(false, 0);
  // A log that several nodes share: its end is cut off and written anew, messages come from others.
  world.open_shared();
  for (std::uint64_t round = 1; round <= 40; ++round) {
    for (std::size_t bytes = 40; bytes > 0; bytes -= 4) {
      world.append(5, bytes * 10, bytes % 3 != 0, true);
    }
    if (round % 4 == 0) {
      world.vote(5, 1, round);
      world.cut(5, round % 12);
      world.adopt(5, world.last_sequence(5) - 20, round);
    }
    world.drop(5, round * 5, round * 5 + 1);
    if (round % 8 == 0) {
      world.save(5, round, 30);
    }
    world.settle();
  }
  for (const std::uint64_t log : {1, 2, 5}) {
    world.erase(log, world.last_sequence(log));
  }
  for (const std::uint64_t log : world.logs()) {
    world.save(log, 0, 0);
  }
  world.append(2, 100, true, true);
  world.settle();
  world.write_files(words[1]);
  std::fputs(world.lines().c_str(), stdout);
  return world.trouble().empty() ? 0 : 1;
}
