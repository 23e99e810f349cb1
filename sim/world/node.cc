#include "sim/world/node.h"

#include <algorithm>
#include <string>
#include <utility>

#include "engine/base/text_number.h"
#include "sim/world/damage.h"
#include "sim/world/node_options.h"

namespace rubus::sim {

namespace {

constexpr WallTime wall_start{seconds(1'700'000'000).nanoseconds};

template <class Shard>
void add_marks(const Shard& shard, MarkCounts& counts) {
  for (std::size_t at = 0; at < counts.size(); ++at) {
    counts[at] += shard.reached().count(reached_names[at].mark);
  }
}

}  // namespace

Node* host_at(Nodes& nodes, const Address& address) {
  const std::optional<AddressOwner> owner = owner_of(address, nodes.size());
  if (!owner || nodes[owner->node].address_version() != owner->version ||
      !nodes[owner->node].is_host_up()) {
    return nullptr;
  }
  return &nodes[owner->node];
}

Node::Node(Stage& stage, std::uint32_t number)
    : stage_(stage),
      number_(number),
      turns_(stage.scenario.seed, "turns of node " + number_text(number)),
      slice_pauses_(stage.scenario.seed, "slice pauses of node " + number_text(number)) {
  const std::int64_t shards = stage.scenario.nodes[number].shards;
  for (std::uint32_t shard = 0; shard < static_cast<std::uint32_t>(shards); ++shard) {
    const std::string name = number_text(number) + "." + number_text(shard);
    directories_.push_back({nullptr, RandomStream(stage.scenario.seed, "disk delays " + name)});
  }
  lose_files();
}

void Node::lose_files() {
  for (Directory& directory : directories_) {
    const std::uint64_t made = 1000 * std::uint64_t{number_} + ++disks_made_;
    directory.disk = std::make_unique<SimDisk>(stage_.scenario.seed + 1'000'000 * made);
    directory.disk->set_chunked(stage_.scenario.knobs.append_only != 0);
    directory.disk->set_exact_sizes(stage_.scenario.knobs.append_only != 0);
  }
}

void Node::damage_files() {
  RandomStream random(stage_.scenario.seed,
                      "rot " + number_text(number_) + " " + number_text(epoch_));
  for (const Directory& directory : directories_) {
    let_rot(*directory.disk, random);
  }
}

void Node::fail_next_write() {
  for (const Directory& directory : directories_) {
    directory.disk->fail_next(DiskAction::write, DiskStatus::failed);
  }
}

void Node::fill_disks() {
  for (const Directory& directory : directories_) {
    directory.disk->fill();
  }
}

void Node::mend_disks() {
  for (const Directory& directory : directories_) {
    directory.disk->forget_failure();
    directory.disk->empty();
  }
}

WallTime Node::wall() const {
  return wall_start + Duration{stage_.now.nanoseconds} + clock_offset_;
}

Options Node::options(std::uint32_t shard) const {
  return node_options(stage_.scenario, {number_, shard, address_version_, epoch_, memory_mb_});
}

std::uint64_t Node::seed(std::uint32_t shard) const {
  return stage_.scenario.seed + 1000 * number_ + 100'000 * epoch_ + shard;
}

void Node::start() {
  if (is_up()) {
    return;
  }
  ++epoch_;
  is_host_up_ = true;
  is_listening_ = true;
  is_leaving_ = false;
  finished_ = 0;
  frozen_until_ = stage_.now;
  started_ = wall();
  has_short_slices_ = options(0).work_per_step < Options().work_per_step;
  HeapMeter::of_node(number_).restart();
  if (const std::int64_t millicores = stage_.scenario.knobs.cpu_millicores; millicores > 0) {
    // The periods of different hosts are not aligned.
    const auto phase = static_cast<std::int64_t>(turns_.below(CpuQuota::period.nanoseconds));
    cpu_.emplace(millicores, stage_.now - nanoseconds(phase));
  }
  stage_.network.host_is_up(number_);
  if (stage_.trace.is_on) {
    stage_.note("node " + number_text(number_) + " is started");
  }
  for (Check* check : stage_.checks) {
    check->on_node_started(number_, address(client_port));
  }
  const std::int64_t shards = stage_.scenario.nodes[number_].shards;
  for (std::uint32_t shard = 0; shard < static_cast<std::uint32_t>(shards); ++shard) {
    start_shard(shard);
  }
  join_siblings();
  // The first step has nothing in it: the shard is to say whom it dials.
  for (std::uint32_t shard = 0; shard < this->shards(); ++shard) {
    shell(shard).turn(stage_.now, wall());
    poke(shard);
  }
}

void Node::start_shard(std::uint32_t shard) {
  Run run;
  run.shell = std::make_unique<ShardShell>(stage_.network, options(shard), seed(shard), started_,
                                           stage_.options.habits, stage_.scenario.knobs,
                                           HeapMeter::of_node(number_));
  run.shell->on_step = [this, shard](const ShardStep& step) { after_step(shard, step); };
  if (stage_.options.keeps_bytes) {
    run.shell->on_written = [&all = stage_.result.bytes](const Wire& wire, std::string_view bytes) {
      all.resize(std::max<std::size_t>(all.size(), wire.number));
      all[wire.number - 1] += bytes;
    };
  }
  if (stage_.canary.is_at_wires()) {
    run.shell->tamper = [this](const Wire& wire, std::string& fresh) {
      if (wire.kind == ConnectionKind::client) {
        stage_.canary.change(wire.number, fresh);
      }
    };
  }
  runs_.push_back(std::move(run));
}

void Node::join_siblings() {
  for (std::uint32_t lower = 0; lower < shards(); ++lower) {
    for (std::uint32_t upper = lower + 1; upper < shards(); ++upper) {
      const WireEnd one{true, number_, epoch_, lower, true, false};
      const WireEnd other{true, number_, epoch_, upper, true, false};
      Wire& wire = stage_.network.make(ConnectionKind::sibling, one, other);
      shell(lower).attach(wire, 0, upper);
      shell(upper).attach(wire, 1, lower);
    }
  }
}

void Node::abandon() {
  for (Run& run : runs_) {
    static_cast<void>(run.shell.release());
  }
  runs_.clear();
}

void Node::end(bool is_host_down) {
  if (!is_up()) {
    return;
  }
  if (stage_.trace.is_on) {
    stage_.note("node " + number_text(number_) + " is gone");
  }
  check_memory_limit();
  for (const Run& run : runs_) {
    add_marks(run.shell->shard(), stage_.result.marks);
  }
  for (Directory& directory : directories_) {
    is_host_down ? directory.disk->lose_power() : directory.disk->kill_process();
  }
  is_host_up_ = !is_host_down;
  runs_.clear();
  for (Check* check : stage_.checks) {
    check->on_node_gone(number_, stage_.now);
  }
  on_gone();
  lose_sockets(is_host_down);
}

void Node::lose_sockets(bool is_host_down) {
  for (const std::unique_ptr<Wire>& wire : stage_.network.wires()) {
    for (std::size_t end = 0; end < 2; ++end) {
      WireEnd& mine = wire->ends[end];
      if (!mine.is_node || mine.who != number_) {
        continue;
      }
      if (mine.has_socket) {
        stage_.network.lose_socket(*wire, end, is_host_down);
      } else if (is_host_down) {
        mine.is_host_down = true;
      }
    }
  }
}

void Node::start_later(std::int64_t us) {
  stage_.agenda.add(stage_.now + microseconds(us), [this] { start(); });
}

void Node::change_address() {
  constexpr std::uint32_t versions_max = 200;
  address_version_ += address_version_ < versions_max ? 1 : 0;
}

void Node::leave(const Input& wish, std::int64_t down_us) {
  if (!is_up() || is_leaving_) {
    return;
  }
  is_leaving_ = true;
  down_us_ = down_us;
  for (std::uint32_t shard = 0; shard < shards(); ++shard) {
    tell(shard, wish);
  }
}

void Node::after_step(std::uint32_t shard, const ShardStep& step) {
  is_listening_ = is_listening_ && !step.output.stop_listening;
  if (step.output.finished && ++finished_ == shards()) {
    stage_.agenda.add(stage_.now, [this, epoch = epoch_] {
      if (is_up(epoch)) {
        finish();
      }
    });
  }
  use_disk(shard, step.output.disk);
  on_step(shard, step);
}

void Node::use_disk(std::uint32_t shard, const std::vector<DiskOp>& wishes) {
  SimDisk& disk = *directories_[shard].disk;
  const bool was_idle = disk.is_idle();
  for (DiskOp wish : wishes) {
    stage_.canary.change(wish);
    disk.ask(wish);
  }
  if (was_idle && !disk.is_idle()) {
    carry_out_later(shard);
  }
}

void Node::carry_out_later(std::uint32_t shard) {
  const std::int64_t usual_us = stage_.scenario.knobs.disk_us;
  const std::uint64_t jitter =
      directories_[shard].delays.below(static_cast<std::uint64_t>(usual_us) + 1);
  const auto chunks = static_cast<std::int64_t>(disk(shard).chunks_of_next());
  const Duration delay =
      microseconds(usual_us / 2 + usual_us * chunks / 64 + static_cast<std::int64_t>(jitter));
  std::erase_if(slowdowns_, [this](const auto& each) { return each.second <= stage_.now; });
  Instant begin = stage_.now;
  for (const auto& [extra, until] : slowdowns_) {
    begin = std::max(begin, std::min(stage_.now + extra, until));
  }
  stage_.agenda.add(begin + delay, [this, shard, epoch = epoch_] {
    if (!is_up(epoch)) {
      return;
    }
    SimDisk& disk = *directories_[shard].disk;
    tell(shard, shell(shard).carry_out(disk));
    if (!disk.is_idle()) {
      carry_out_later(shard);
    }
  });
}

// Every shard has said that it is done, and must hold nothing then.
void Node::finish() {
  for (std::uint32_t shard = 0; shard < shards(); ++shard) {
    const std::size_t blocks = shell(shard).shard().blocks().blocks_in_use();
    // The links to its siblings end with the process, and so does what a store keeps at hand.
    const bool is_storing = stage_.scenario.knobs.streams != 0;
    if (blocks != 0 && shell(shard).open_sockets() == 0 && !is_storing) {
      stage_.violate("node " + number_text(number_) + "." + number_text(shard) + " still holds " +
                     number_text(std::uint64_t{blocks}) + " blocks when it has finished");
    }
  }
  end(false);
  if (down_us_ >= 0) {
    start_later(down_us_);
  }
}

void Node::tell(std::uint32_t shard, Input input) {
  shell(shard).tell(std::move(input));
  poke(shard);
}

void Node::tell_later(Duration later, std::uint32_t shard, Input input) {
  stage_.agenda.add(stage_.now + later, [this, shard, epoch = epoch_, input = std::move(input)] {
    if (is_up(epoch)) {
      tell(shard, input);
    }
  });
}

ShardShell* Node::shell_of(const WireEnd& end) {
  return is_up(end.epoch) ? runs_[end.shard].shell.get() : nullptr;
}

void Node::attach(Wire& wire, std::size_t end) {
  shell(wire.ends[end].shard).attach(wire, end, 0);
  poke(wire.ends[end].shard);
}

void Node::on_arrival(Wire& wire, std::size_t end) {
  if (ShardShell* shell = shell_of(wire.ends[end])) {
    shell->on_arrival(wire, end);
    poke(wire.ends[end].shard);
  }
}

void Node::on_space(Wire& wire, std::size_t end) {
  if (ShardShell* shell = shell_of(wire.ends[end])) {
    shell->on_space(wire, end, stage_.now);
    poke(wire.ends[end].shard);
  }
}

void Node::on_reset(Wire& wire, std::size_t end) {
  if (ShardShell* shell = shell_of(wire.ends[end])) {
    shell->on_reset(wire, end);
    poke(wire.ends[end].shard);
  }
}

void Node::poke(std::uint32_t shard) {
  Run& run = runs_[shard];
  if (run.shell->has_work() && !run.is_turn_scheduled) {
    run.is_turn_scheduled = true;
    const std::uint64_t most = static_cast<std::uint64_t>(stage_.scenario.knobs.turn_us) + 1;
    const Instant at = std::max(stage_.now, frozen_until_) +
                       microseconds(static_cast<std::int64_t>(turns_.below(most)));
    stage_.agenda.add(at, [this, shard, epoch = epoch_] {
      if (is_up(epoch)) {
        runs_[shard].is_turn_scheduled = false;
        turn(shard);
      }
    });
  }
  const Instant wake = std::max(run.shell->wake_at(), frozen_until_);
  if (wake != run.wake_scheduled) {
    run.wake_scheduled = wake;
    run.wake_number = ++wakes_;
    if (wake != Instant::never()) {
      stage_.agenda.add_wake(std::max(wake, stage_.now), [this, shard, number = run.wake_number] {
        if (is_up() && runs_[shard].wake_number == number) {
          turn(shard);
        }
      });
    }
  }
}

// The output of a turn leaves when its CPU time has been spent. Writes are charged to the next
// turn.
void Node::throttled_turn(std::uint32_t shard, CpuQuota& cpu) {
  shell(shard).read_and_step(stage_.now, wall());
  freeze_until(cpu.run(stage_.now, shell(shard).take_work().cpu_time()));
  stage_.agenda.add(frozen_until_, [this, shard, epoch = epoch_] {
    if (is_up(epoch)) {
      shell(shard).flush_all(stage_.now);
      poke(shard);
    }
  });
}

// Without a CPU quota a step takes no time, and no input would ever arrive between two slices.
void Node::pause_between_slices(const ShardShell& shell) {
  constexpr std::uint64_t pause_ns_max = 50'000;
  if (has_short_slices_ && shell.wake_at() == stage_.now + nanoseconds(1)) {
    const auto pause_ns = static_cast<std::int64_t>(slice_pauses_.below(pause_ns_max));
    freeze_until(stage_.now + nanoseconds(pause_ns));
  }
}

void Node::check_memory_limit() {
  constexpr std::uint64_t idle_process_bytes = std::uint64_t{8} << 20U;  // code and stacks
  if (memory_mb_ <= 0) {
    return;
  }
  std::uint64_t buffers = 0;  // all that can be measured under a sanitizer
  for (const Run& run : runs_) {
    buffers += run.shell->shard().blocks().bytes_in_use();
  }
  const std::uint64_t used =
      idle_process_bytes + std::max(buffers, HeapMeter::of_node(number_).peak_bytes());
  const auto limit_mb = static_cast<std::uint64_t>(memory_mb_);
  stage_.result.peak_memory = std::max(stage_.result.peak_memory, used);
  if (used > limit_mb << 20U && !stage_.has_failed()) {
    stage_.violate("node " + number_text(number_) + " exceeds its memory limit of " +
                   number_text(limit_mb) + " MiB: it reached " + number_text(used >> 20U) +
                   " MiB, and has " + number_text(buffers >> 20U) + " MiB in buffers");
  }
}

void Node::turn(std::uint32_t shard) {
  if (is_frozen()) {
    runs_[shard].wake_scheduled = Instant::never();
    return poke(shard);
  }
  ShardShell& shell = *runs_[shard].shell;
  if (cpu_) {
    throttled_turn(shard, *cpu_);
  } else {
    shell.turn(stage_.now, wall());
    pause_between_slices(shell);
  }
  check_memory_limit();
  for (const std::string& what : shell.violations) {
    stage_.violate("node " + number_text(number_) + "." + number_text(shard) + ": " + what);
  }
  shell.violations.clear();
  if (shell.wake_at() <= stage_.now) {
    return stage_.violate("node " + number_text(number_) + "." + number_text(shard) +
                          " asks to be woken at once, again");
  }
  for (std::uint32_t at = 0; at < shards(); ++at) {
    poke(at);
  }
}

}  // namespace rubus::sim
