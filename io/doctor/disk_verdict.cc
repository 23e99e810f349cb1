#include "io/doctor/disk_verdict.h"

#include <algorithm>
#include <array>
#include <cstdio>

#include "engine/text/json_writer.h"
#include "io/config/language/config_text.h"

namespace rubus::io {

namespace {

constexpr Duration client_trip = microseconds(50);   // publisher and server on one machine
constexpr Duration server_trip = microseconds(200);  // servers in one room
constexpr std::int64_t under_way = 256;
constexpr std::uint64_t rate_max = 300'000;  // beyond, something else than the disk is the limit
constexpr Duration too_fast = microseconds(15);  // for anything that keeps its word without power
constexpr Duration felt = milliseconds(50);

// `share` in hundredths: what remains of the ideal rate. Two digits are as much as is known.
std::uint64_t rate(std::int64_t messages, Duration each, std::int64_t share) {
  const std::int64_t ideal =
      messages * seconds(1).nanoseconds / std::max<std::int64_t>(each.nanoseconds, 1);
  std::uint64_t found = std::min(static_cast<std::uint64_t>(ideal * share / 100), rate_max);
  std::uint64_t step = 1;
  while (found / step >= 100) {
    step *= 10;
  }
  return found / step * step;
}

StreamRates rates(const DiskProbe& probe, Duration trips) {
  return {rate(1, probe.small.median + trips, 75), rate(under_way, probe.large.median + trips, 70)};
}

std::string rate_text(std::uint64_t rate) {
  return grouped_digits(rate) + (rate == rate_max ? " or more" : "");
}

void append_row(std::string& text, const std::string& name, const std::vector<std::string>& cells) {
  text.append("  ").append(name).append(std::max<std::size_t>(name.size(), 40) - name.size(), ' ');
  for (const std::string& cell : cells) {
    text.append(std::max<std::size_t>(cell.size(), 17) - cell.size(), ' ').append(cell);
  }
  text.push_back('\n');
}

void add_times(JsonWriter& json, const SyncTimes& times) {
  const auto microseconds_of = [](Duration time) { return time.nanoseconds / 1000; };
  json.begin_object({});
  json.number("bytes", std::uint64_t{times.bytes});
  json.number("count", std::uint64_t{times.count});
  json.number("p50_us", microseconds_of(times.median));
  json.number("p99_us", microseconds_of(times.slow));
  json.number("max_us", microseconds_of(times.slowest));
  json.end_object();
}

void add_rates(JsonWriter& json, std::string_view key, const StreamRates& rates) {
  json.begin_object(key);
  json.number("one_by_one", rates.one_by_one);
  json.number("256_under_way", rates.many);
  json.end_object();
}

}  // namespace

DiskVerdict judge_disk(const DiskProbe& probe) {
  DiskVerdict verdict;
  verdict.one_replica = rates(probe, client_trip);
  verdict.three_replicas = rates(probe, client_trip + server_trip);
  if (probe.file_system.is_seaweedfs()) {
    verdict.remarks.push_back(std::string(seaweedfs_warning) + ".");
  }
  if (probe.small.median < too_fast) {
    verdict.remarks.emplace_back(
        "fsync is too fast for a disk: this is memory, or the device or hypervisor ignores "
        "flushes. A power failure may lose acknowledged messages.");
  }
  if (probe.small.slow > felt) {
    verdict.remarks.push_back(
        "The p99 fsync latency is " + milliseconds_text(probe.small.slow) +
        ": publishers will see pauses. Check for other writers on this disk.");
  }
  return verdict;
}

std::string milliseconds_text(Duration time) {
  std::array<char, 32> text{};
  std::snprintf(text.data(), text.size(), "%.2f ms", static_cast<double>(time.nanoseconds) / 1e6);
  return text.data();
}

std::string grouped_digits(std::uint64_t number) {
  std::string digits = std::to_string(number);
  for (std::size_t at = digits.size(); at > 3; at -= 3) {
    digits.insert(at - 3, ",");
  }
  return digits;
}

std::string disk_report(const std::string& directory, const DiskProbe& probe) {
  const DiskVerdict verdict = judge_disk(probe);
  std::string text = directory + ": " + size_text(static_cast<std::int64_t>(probe.free_bytes)) +
                     " free\n\nWrite and fsync latency\n";
  append_row(text, "", {"p50", "p99", "max"});
  for (const SyncTimes* const times : {&probe.small, &probe.large}) {
    append_row(text, std::to_string(times->bytes / 1024) + " KiB",
               {milliseconds_text(times->median), milliseconds_text(times->slow),
                milliseconds_text(times->slowest)});
  }
  text += "\nEstimated stream throughput in messages per second (128 bytes each)\n";
  append_row(text, "", {"one replica", "three replicas"});
  const auto add = [&](const char* name, std::uint64_t StreamRates::*which) {
    append_row(text, name,
               {rate_text(verdict.one_replica.*which), rate_text(verdict.three_replicas.*which)});
  };
  add("waiting for each acknowledgement", &StreamRates::one_by_one);
  add("256 messages in flight", &StreamRates::many);
  text += "Three replicas: assumes equal disks and servers that are 0.2 ms apart.\n";
  for (const std::string& remark : verdict.remarks) {
    text += "\n" + remark + "\n";
  }
  return text;
}

std::string disk_report_json(const std::string& directory, const DiskProbe& probe) {
  const DiskVerdict verdict = judge_disk(probe);
  std::string text;
  JsonWriter json(text);
  json.begin_object({});
  json.text("directory", directory);
  json.number("free_bytes", probe.free_bytes);
  json.begin_array("syncs");
  add_times(json, probe.small);
  add_times(json, probe.large);
  json.end_array();
  json.begin_object("messages_per_second");
  add_rates(json, "one_replica", verdict.one_replica);
  add_rates(json, "three_replicas", verdict.three_replicas);
  json.end_object();
  json.texts("remarks", verdict.remarks);
  json.end_object();
  return text + "\n";
}

}  // namespace rubus::io
