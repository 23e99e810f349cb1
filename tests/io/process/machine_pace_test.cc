// Goal: a machine that is slowed down says why, in words; one that is not, or says nothing, has no
// reasons. Method: the files that kernels show, in a folder.
#include "io/process/machine_pace.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "io/process/memory_limit.h"
#include "tests/io/disk/test_folder.h"

namespace rubus::io {
namespace {

class Machine {
 public:
  void tell(const std::string& file, const std::string& text) const {
    const std::filesystem::path path = folder_.path() + "/" + file;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text << "\n";
  }
  std::optional<std::uint64_t> memory_limit() const { return cgroup_memory_limit(folder_.path()); }
  MachinePace pace() const { return read_machine_pace(folder_.path()); }

 private:
  const TestFolder folder_;
};

TEST(MachinePace, a_raspberry_pi_tells_of_its_power_supply_but_not_of_the_past) {
  const Machine machine;
  EXPECT_FALSE(machine.pace().is_told);
  const std::string file = "sys/bus/platform/devices/soc:firmware/get_throttled";
  machine.tell(file, "50000");
  EXPECT_TRUE(machine.pace().is_told);
  EXPECT_EQ(slowdown_text(machine.pace(), machine.pace()), "");
  machine.tell(file, "50005");
  EXPECT_EQ(slowdown_text(machine.pace(), machine.pace()),
            "undervoltage: the power supply or its cable is too weak; the processor is "
            "throttled");
}

TEST(MachinePace, heat_is_told_by_what_cools) {
  const Machine machine;
  machine.tell("sys/class/thermal/cooling_device0/type", "pwm-fan");
  machine.tell("sys/class/thermal/cooling_device0/cur_state", "3");
  EXPECT_FALSE(machine.pace().is_told) << "a fan slows nothing down";
  machine.tell("sys/class/thermal/cooling_device1/type", "cpufreq-cpu0");
  machine.tell("sys/class/thermal/cooling_device1/cur_state", "0");
  EXPECT_TRUE(machine.pace().is_told && machine.pace().reasons.empty());
  machine.tell("sys/class/thermal/cooling_device1/cur_state", "2");
  EXPECT_EQ(machine.pace().reasons.size(), 1U);
}

TEST(MachinePace, the_limit_of_a_container_counts_from_look_to_look) {
  struct Groups {
    const char* self;
    const char* file;
    const char* before;
    const char* after;
  };
  for (const Groups& groups :
       {Groups{"0::/", "sys/fs/cgroup/cpu.stat", "usage_usec 5\nthrottled_usec 1000000",
               "usage_usec 9\nthrottled_usec 2500000"},
        Groups{"0::/kubepods/pod1", "sys/fs/cgroup/kubepods/pod1/cpu.stat",
               "throttled_usec 1000000", "throttled_usec 2500000"},
        Groups{"7:memory:/x\n4:cpu,cpuacct:/docker/1", "sys/fs/cgroup/cpu/cpu.stat",
               "nr_throttled 1\nthrottled_time 1000000000",
               "nr_throttled 2\nthrottled_time 2500000000"}}) {
    const Machine machine;
    machine.tell("proc/self/cgroup", groups.self);
    machine.tell(groups.file, groups.before);
    const MachinePace before = machine.pace();
    EXPECT_TRUE(before.is_told) << groups.self;
    EXPECT_EQ(slowdown_text(before, before), "") << "what was before is not now";
    machine.tell(groups.file, groups.after);
    EXPECT_EQ(slowdown_text(before, machine.pace()),
              "the container's CPU limit throttled it for 1.5s");
  }
}

TEST(MemoryLimit, the_lowest_limit_of_a_version_2_group_and_its_ancestors_counts) {
  const Machine machine;
  machine.tell("proc/self/cgroup", "0::/pod/container");
  machine.tell("sys/fs/cgroup/pod/container/memory.max", "max");
  EXPECT_EQ(machine.memory_limit(), std::nullopt);
  machine.tell("sys/fs/cgroup/pod/memory.max", "268435456");
  EXPECT_EQ(machine.memory_limit(), 268'435'456U);
}

TEST(MemoryLimit, a_version_1_container_sees_its_group_at_the_top_of_the_mount) {
  const Machine machine;
  machine.tell("proc/self/cgroup", "4:cpu,cpuacct:/a\n3:memory:/kubepods/pod1\n0::/");
  machine.tell("sys/fs/cgroup/memory/memory.limit_in_bytes", "268435456");
  EXPECT_EQ(machine.memory_limit(), 268'435'456U);
}

}  // namespace
}  // namespace rubus::io
