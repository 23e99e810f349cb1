#include "sim/timeline/reconstruction.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <set>
#include <utility>

#include "engine/text/go_text.h"
#include "sim/scenario/script.h"
#include "sim/timeline/causes.h"
#include "sim/timeline/narrative.h"

namespace rubus::sim {

namespace {

constexpr std::size_t reconstructed_faults_max = 100;
constexpr std::size_t reconstructed_streams_max = 4;
constexpr std::int64_t reconstructed_messages_max = 200'000;
constexpr std::int64_t quiet_period_max = 30 * second_us;
constexpr std::int64_t stored_overhead_bytes = 40;  // of a message, beyond its payload

std::int64_t median_or(std::vector<std::int64_t> values, std::int64_t fallback) {
  std::sort(values.begin(), values.end());
  return values.empty() ? fallback : values[values.size() / 2];
}

std::string millisecond_text(std::int64_t us) {
  return go_duration_text(milliseconds(std::max<std::int64_t>(us / 1000, 1)));
}

// A valid name that is not among `taken` yet.
std::string script_name(std::string name, std::set<std::string>& taken) {
  name = name.substr(0, 56);
  std::replace_if(
      name.begin(), name.end(),
      [](char letter) { return script_name_letters.find(letter) == std::string_view::npos; }, '_');
  std::string unique = name;
  for (int number = 2; !is_script_node_name(unique) || !taken.insert(unique).second; ++number) {
    unique = name + "_" + std::to_string(number);
  }
  return unique;
}

class Reconstruction {
 public:
  explicit Reconstruction(const Timeline& timeline) : timeline_(timeline) {}
  std::string write();

 private:
  struct Stream {
    std::string original;
    ScriptLoad load;
  };

  void select_faults();
  void measure_load();
  void write_cluster();
  void write_load(std::int64_t length);
  void write_fault(const Cause& cause);
  std::string action(const Cause& cause);
  std::string target(std::size_t node, const Cause& cause) const;
  void comment(const std::string& text) {
    text_.append("# ").append(visible_text(text)).append("\n");
  }

  const Timeline& timeline_;
  std::string text_;
  std::vector<std::string> nodes_;
  std::vector<Stream> streams_;  // the busiest first
  std::vector<Cause> faults_;
  std::map<std::int64_t, std::int64_t> times_;  // from the timeline's to the scenario's
  std::int64_t clock_budget_ = script_clock_max;
};

std::string Reconstruction::write() {
  text_ = "scenario 2\n";
  comment("This is a reconstruction, not an exact replay: the faults are inferred from the event");
  comment("history and the load is an average, without consumers. Edit it to ask \"what if\".");
  select_faults();
  write_cluster();
  measure_load();
  const std::int64_t length = (times_.empty() ? 0 : times_.rbegin()->second) + 10 * second_us;
  write_load(length);
  for (const Cause& cause : faults_) {
    write_fault(cause);
  }
  return text_ + "\nrun for " + millisecond_text(length) +
         "\nexpect no acknowledged message lost\n";
}

void Reconstruction::select_faults() {
  const Span& window = timeline_.window;
  for (const Cause& cause : timeline_.causes) {
    if (cause.span.overlaps(window) && std::max(cause.node, cause.peer) < script_nodes_max) {
      faults_.emplace_back(cause).span = {std::max(cause.span.from, window.from),
                                          std::min(cause.span.to, window.to)};
    }
  }
  if (faults_.size() > reconstructed_faults_max) {
    comment("Only the last " + std::to_string(reconstructed_faults_max) + " of " +
            std::to_string(faults_.size()) + " faults; select others with --from and --to.");
    faults_.erase(faults_.begin(), faults_.end() - reconstructed_faults_max);
  }
  for (const Cause& cause : faults_) {
    times_[cause.span.from] = times_[cause.span.to] = 0;
  }
  std::int64_t now = 5 * second_us;
  std::int64_t previous = times_.empty() ? 0 : times_.begin()->first;
  bool is_shortened = false;
  for (auto& [real, simulated] : times_) {
    is_shortened = is_shortened || real - previous > quiet_period_max;
    now += std::min(real - std::exchange(previous, real), quiet_period_max);
    simulated = now;
  }
  if (is_shortened) {
    comment("Periods in which no fault starts or ends are shortened to 30s.");
  }
}

void Reconstruction::write_cluster() {
  if (timeline_.nodes.size() > script_nodes_max) {
    comment("Only the first " + std::to_string(script_nodes_max) + " nodes and their faults.");
  }
  std::set<std::string> taken;
  text_ += "\nnodes";
  for (std::size_t node = 0;
       node < std::clamp<std::size_t>(timeline_.nodes.size(), 1, script_nodes_max); ++node) {
    nodes_.push_back(script_name(timeline_.nodes.empty() ? "n1" : timeline_.nodes[node], taken));
    text_ += " " + nodes_.back();
  }
  std::vector<std::int64_t> fsyncs;
  std::int64_t shards = 1;
  bool is_append_only = false;
  for (const TimedEvent& each : timeline_.events) {
    const HistoryEvent& event = each.event;
    if (event.fsync_us > 0 && each.span().overlaps(timeline_.window)) {
      fsyncs.push_back(std::min(event.fsync_us, second_us));
    } else if (event.kind == EventKind::started) {
      shards = std::min<std::int64_t>(event.count, 8);
    } else if (event.kind == EventKind::store_ready) {
      is_append_only = event.detail == "append_only";
    }
  }
  text_ += "\ndisk " + rounded_duration_text(median_or(fsyncs, 2000));
  text_ += fsyncs.empty() ? "  # not measured\n" : "  # the median fsync\n";
  text_ += shards > 1 ? "shards " + std::to_string(shards) + "\n" : "";
  text_ += is_append_only ? "journal append_only\n" : "";
}

void Reconstruction::measure_load() {
  struct Measured {
    std::vector<std::int64_t> sample_rates;
    std::vector<std::int64_t> summary_rates;
    std::vector<std::int64_t> sizes;
    std::int64_t replicas = 1;
  };
  std::map<std::string, Measured> measured;
  for (const TimedEvent& each : timeline_.events) {
    const HistoryEvent& event = each.event;
    if (event.replicas == 0 || each.stream == meta_group_name ||
        each.span().from > timeline_.window.to) {
      continue;
    }
    Measured& stream = measured[each.stream];
    stream.replicas = event.replicas;
    if (event.kind >= EventKind::sample && event.count > 0 && event.duration_us > 0 &&
        each.at >= timeline_.window.from) {
      (event.kind == EventKind::sample ? stream.sample_rates : stream.summary_rates)
          .push_back(std::min<std::int64_t>(event.count, 1'000'000'000) * 60 * second_us /
                     event.duration_us);
      stream.sizes.push_back(event.bytes - stored_overhead_bytes);
    }
  }
  if (measured.empty()) {
    measured["EVENTS"].replicas = 3;
  }
  for (const auto& [name, stream] : measured) {
    ScriptLoad load;
    // Samples skip idle seconds, so they overstate a rate of about one message per second or less.
    load.per_minute = median_or(stream.sample_rates, 0);
    if (load.per_minute <= 120) {
      load.per_minute = median_or(stream.summary_rates, load.per_minute);
    }
    load.bytes = std::clamp(median_or(stream.sizes, 128), script_payload_min, script_payload_max);
    load.replicas =
        std::min({stream.replicas, static_cast<std::int64_t>(nodes_.size()), std::int64_t{5}});
    streams_.push_back({name, load});
  }
  std::stable_sort(streams_.begin(), streams_.end(), [](const Stream& a, const Stream& b) {
    return a.load.per_minute > b.load.per_minute;
  });
}

void Reconstruction::write_load(std::int64_t length) {
  if (streams_.size() > reconstructed_streams_max) {
    comment("The busiest of " + std::to_string(streams_.size()) + " streams:");
    streams_.resize(reconstructed_streams_max);
  }
  std::set<std::string> taken = {std::string(meta_group_name)};
  for (auto& [original, load] : streams_) {
    const std::int64_t messages =
        std::min(reconstructed_messages_max, script_bytes_max / load.bytes) /
        static_cast<std::int64_t>(streams_.size());
    const std::int64_t rate =
        std::min(load.per_minute > 0 ? load.per_minute : 60, messages * 60 * second_us / length);
    load.stream = script_name(original, taken);
    text_ += "publish " +
             (rate >= 600 ? std::to_string(rate / 60) + "/s" : std::to_string(rate) + "/min");
    text_ += " to " + load.stream + " replicas=" + std::to_string(load.replicas) +
             " bytes=" + std::to_string(load.bytes);
    text_ += load.per_minute == 0 ? "  # no load was recorded\n"
             : rate < load.per_minute
                 ? "  # reduced from " + std::to_string(load.per_minute / 60) + "/s\n"
                 : "\n";
  }
}

// The role in the busiest stream just before the fault: a node that stops hands over first.
std::string Reconstruction::target(std::size_t node, const Cause& cause) const {
  const std::int64_t lame_duck = cause.kind == Cause::Kind::stop ? 150 * second_us : 0;
  const Stream& stream = streams_.front();
  std::optional<std::size_t> leader;
  for (const Leadership& each : timeline_.leaderships) {
    const bool is_handover = each.previous == node && each.reason == "leadership transfer";
    if (each.stream == stream.original &&
        each.span.from <= cause.span.from - (is_handover ? lame_duck : 0)) {
      leader = each.node;
    }
  }
  if (!leader || nodes_.size() == 1) {
    return nodes_[node];
  }
  return (leader == node ? "the leader of " : "a follower of ") + stream.load.stream;
}

// Empty if the simulator has no such fault.
std::string Reconstruction::action(const Cause& cause) {
  const std::string node = target(cause.node, cause);
  switch (cause.kind) {
    case Cause::Kind::crash:
      return "crash " + node;
    case Cause::Kind::power_loss:
      return "power_off " + node;
    case Cause::Kind::stop:
      return "stop " + node;
    case Cause::Kind::lost_volume:
      return "wipe " + node;
    case Cause::Kind::store_failed:
      return "fail_disk " + node;
    case Cause::Kind::paused:
      return "freeze " + node;
    case Cause::Kind::partition:
      return "partition " + node;
    case Cause::Kind::link:
      return cause.node == cause.peer ? ""
                                      : "cut_link " + node + " and " + target(cause.peer, cause);
    case Cause::Kind::slow_disk:
      return cause.amount >= cause.span.length() / 4 * 3
                 ? "stall_disk " + node
                 : "slow_disk " + node + " by " +
                       millisecond_text(std::min(cause.amount, quiet_period_max));
    case Cause::Kind::disk_full:
      return "fill_disk " + node;
    case Cause::Kind::clock_step: {
      const std::int64_t size = std::min(std::abs(cause.amount), clock_budget_ / 2);
      clock_budget_ -= size;
      return size < 1000 ? ""
                         : "shift_clock " + node + (cause.amount < 0 ? " by -" : " by ") +
                               millisecond_text(size);
    }
    case Cause::Kind::disk_errors:
    case Cause::Kind::throttled:
    case Cause::Kind::memory:
    case Cause::Kind::back_pressure:
      break;
  }
  return {};
}

void Reconstruction::write_fault(const Cause& cause) {
  text_ += "\n";
  comment(timeline_time_text(timeline_, cause.span.from) + " " + cause_text(timeline_, cause));
  const std::string words = action(cause);
  if (words.empty()) {
    comment(
        "Not simulated. For resource limits, add lines such as \"cpu 200m\" or \"memory 256Mi\".");
    return;
  }
  const std::int64_t from = times_[cause.span.from];
  // A fault that outlasts the history continues for a while.
  const std::int64_t to =
      times_[cause.span.to] + (cause.span.to == timeline_.window.to ? 5 * second_us : 0);
  text_ += "at " + millisecond_text(from) + " " + words;
  text_ +=
      cause.kind == Cause::Kind::clock_step ? "\n" : " for " + millisecond_text(to - from) + "\n";
}

}  // namespace

std::string reconstruct_scenario(const Timeline& timeline) {
  return Reconstruction(timeline).write();
}

}  // namespace rubus::sim
