#include "sim/world/storage_faults.h"

#include <algorithm>
#include <memory>
#include <string_view>

#include "engine/base/text_number.h"
#include "storage/start/superblock.h"

namespace rubus::sim {

namespace {

constexpr Duration reopen_bound = seconds(10);
constexpr std::string_view outage_reason = "storage is unavailable";
constexpr const char* liveness_probe = "/healthz?js-server-only=true";
constexpr const char* readiness_probe = "/healthz?js-enabled-only=true";

bool reports(const MonitorReply& reply, std::string_view reason) {
  return reply.body.find(reason) != std::string::npos;
}

Superblock newest_superblock(const SimDisk& disk) {
  Superblock newest;
  for (const DiskFile file : disk.files()) {
    Superblock found;
    if (file.kind == DiskFileKind::superblock &&
        found.read(disk.read(file, 0, disk.size_of(file))) &&
        found.generation > newest.generation) {
      newest = found;
    }
  }
  return newest;
}

}  // namespace

void StorageFaults::play(const Fault& fault, Node& node) {
  const Instant end = stage_.now + microseconds(fault.us);
  stage_.calm.disturb_node(node.number(), stage_.now, end + reopen_bound);
  if (fault.kind == FaultKind::outage) {
    interrupt(node, end);
  } else if (fault.kind == FaultKind::dead_mount) {
    lose_mount(node, end);
  } else if (fault.kind == FaultKind::hang) {
    hang(node, end, fault.name == "crash");
  } else if (fault.kind == FaultKind::unreadable) {
    fail_reads(node, end, fault.name);
  } else {
    node.end(true);
    lose_segment(node);
    node.start_later(fault.us);
    excuse(node, end + reopen_bound);
  }
  // Scripts and tasks state their own expectations.
  if (stage_.scenario.script == nullptr && stage_.scenario.task == nullptr) {
    expect_healthy_at_the_end(node);
  }
}

void StorageFaults::excuse(const Node& node, Instant end) {
  Instant& until = failing_until_[node.number()];
  until = std::max(until, end);
}

void StorageFaults::violate(const Node& node, const std::string& what, const MonitorReply& reply) {
  stage_.violate("node " + number_text(node.number()) + " " + what + ": " + reply.body);
}

void StorageFaults::interrupt(Node& node, Instant end) {
  excuse(node, end);
  node.disk(0).set_outage(true);
  stage_.agenda.add(end, [this, &node] {
    node.disk(0).set_outage(false);
    for (const char* const probe : {liveness_probe, readiness_probe}) {
      errands_.probe(node, probe, [this, &node](const MonitorReply& reply) {
        if (reports(reply, outage_reason)) {
          violate(node, "fails a Kubernetes probe during a storage outage", reply);
        }
      });
    }
  });
  stage_.agenda.add(end + reopen_bound, [this, &node] { expect_reopened(node); });
}

void StorageFaults::expect_reopened(Node& node) {
  errands_.probe(node, "/healthz", [this, &node](const MonitorReply& reply) {
    if (reports(reply, outage_reason) &&
        failing_until_[node.number()] + reopen_bound <= stage_.now) {
      violate(node, "has not reopened its store 10 s after an outage", reply);
    }
  });
}

// The restart brings a new mount.
void StorageFaults::lose_mount(Node& node, Instant end) {
  constexpr Duration restart_delay = milliseconds(200);
  excuse(node, end + restart_delay);
  node.disk(0).set_mount_lost(true);
  stage_.agenda.add(end, [this, &node] {
    const auto is_noticed = std::make_shared<bool>(false);
    errands_.probe(node, "/healthz", [is_noticed](const MonitorReply& reply) {
      *is_noticed = reports(reply, "lost its store directory");
    });
    errands_.probe(node, liveness_probe, [this, &node, is_noticed](const MonitorReply& reply) {
      if (*is_noticed && reply.status == 200) {
        violate(node, "passes the liveness probe on a dead mount", reply);
      }
    });
  });
  stage_.agenda.add(end + restart_delay, [&node] {
    if (node.is_up()) {
      node.end(true);
      node.start_later(1'000);
    }
    node.disk(0).set_mount_lost(false);
  });
}

// The process dies just before the disk returns, as when a hung pod is replaced.
void StorageFaults::hang(Node& node, Instant end, bool ends_with_crash) {
  excuse(node, end);
  node.slow_disks(end - stage_.now, end);
  if (ends_with_crash) {
    stage_.agenda.add(end, [&node] {
      if (node.is_up()) {
        node.end(false);
        node.start_later(100'000);
      }
    });
  }
}

void StorageFaults::fail_reads(Node& node, Instant end, std::string_view variant) {
  excuse(node, end);
  if (variant == "short") {
    node.disk(0).shorten_reads();
  } else if (variant == "zeros") {
    node.disk(0).zero_reads();
  } else {
    node.disk(0).fail_reads(variant == "missing" ? DiskStatus::not_found : DiskStatus::failed);
  }
  stage_.agenda.add(end, [&node] { node.disk(0).fail_reads(DiskStatus::done); });
  stage_.agenda.add(end + reopen_bound, [this, &node] { expect_reopened(node); });
}

// Only a segment that a superblock lists: the loss of a newer one looks like a crash.
void StorageFaults::lose_segment(Node& node) {
  const Superblock superblock = newest_superblock(node.disk(0));
  if (superblock.segments.empty()) {
    return;
  }
  RandomStream random(stage_.scenario.seed, "lost segment " + number_text(node.epoch()));
  const Superblock::Range& range =
      superblock.segments[static_cast<std::size_t>(random.below(superblock.segments.size()))];
  const auto offset = static_cast<std::uint32_t>(random.below(range.last - range.first + 1));
  node.disk(0).lose_file({DiskFileKind::segment, range.first + offset});
}

void StorageFaults::expect_healthy_at_the_end(Node& node) {
  const Instant last_step = stage_.began + microseconds(stage_.scenario.steps.back().at_us + 1);
  const Instant due = std::max(last_step, stage_.calm.last_end() + stage_.calm.bound());
  if (due > stage_.now) {
    stage_.agenda.add(due, [this, &node] { expect_healthy_at_the_end(node); });
    return;
  }
  errands_.probe(node, "/healthz?js-meta-only=true", [this, &node](const MonitorReply& reply) {
    if (reply.status != 200 && !reports(reply, "meta ")) {  // clients may cause elections
      violate(node, "stays unhealthy after a storage fault", reply);
    }
  });
}

}  // namespace rubus::sim
