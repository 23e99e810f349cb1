#include "sim/timeline/narrative.h"

#include <algorithm>
#include <map>
#include <utility>

#include "engine/text/go_text.h"
#include "sim/timeline/causes.h"

namespace rubus::sim {

namespace {

using NarrativeLines = std::vector<NarrativeLine>;

constexpr std::size_t narrative_lines_max = 40;
constexpr std::size_t listed_max = 3;

std::string short_list(const std::vector<std::string>& items) {
  std::string text;
  for (std::size_t at = 0; at < std::min(items.size(), listed_max); ++at) {
    text.append(at == 0 ? "" : ", ").append(items[at]);
  }
  return items.size() <= listed_max
             ? text
             : text + " and " + std::to_string(items.size() - listed_max) + " more";
}

// Faults at the start of the span, the most severe first.
std::string concurrent_faults(const Timeline& timeline, const Span& span) {
  const Span start{span.from - second_us / 4, std::min(span.to, span.from + second_us)};
  std::map<std::pair<Cause::Kind, std::size_t>, std::string> found;
  for (const Cause& cause : timeline.causes) {
    if (cause.span.from > start.to) {
      break;
    }
    if (cause.span.overlaps(start) && cause.kind != Cause::Kind::clock_step) {
      found[{cause.kind, cause.node}] =
          timeline.nodes[cause.node] + " " + std::string(cause_label(cause.kind));
    }
  }
  std::vector<std::string> texts;
  texts.reserve(found.size());
  for (auto& [key, text] : found) {
    texts.push_back(std::move(text));
  }
  return texts.empty() ? "; no fault was recorded" : "; at the time: " + short_list(texts);
}

// Lines arrive in order. Those with the same text and nearly the same span become one.
class LineGrouper {
 public:
  void add(NarrativeLine line) {
    const auto [entry, is_new] = latest_.try_emplace(line.text);
    if (!is_new) {
      NarrativeLine& earlier = lines[entry->second];
      if (line.span.from - earlier.span.from < second_us &&
          std::abs(line.span.to - earlier.span.to) < second_us &&
          earlier.streams.back() != line.streams[0]) {
        earlier.span.to = std::max(earlier.span.to, line.span.to);
        earlier.streams.push_back(line.streams[0]);
        return;
      }
    }
    entry->second = lines.size();
    lines.push_back(std::move(line));
  }

  NarrativeLines lines;

 private:
  std::map<std::string, std::size_t> latest_;
};

NarrativeLines narrate_streams(const Timeline& timeline) {
  LineGrouper grouper;
  for (const Stall& stall : timeline.stalls) {
    grouper.add(
        {stall.span, "stall", {stall.stream}, stall.is_leaderless ? "no leader" : "no commits"});
  }
  for (const Leadership& each : timeline.leaderships) {
    if (each.previous) {
      std::string text = timeline.nodes[each.node];
      text += each.previous == each.node ? " was elected again"
                                         : " took over from " + timeline.nodes[*each.previous];
      text += each.reason.empty() ? "" : " (" + each.reason + ")";
      grouper.add({{each.span.from, each.span.from}, "leader", {each.stream}, text});
    }
  }
  for (NarrativeLine& line : grouper.lines) {
    std::sort(line.streams.begin(), line.streams.end());
    line.text = short_list(line.streams) + ": " + line.text;
    if (line.tag == "stall") {
      line.text += (line.streams.size() > 1 ? " for up to " : " for ") +
                   rounded_duration_text(line.span.length()) +
                   (line.span.to >= timeline.end ? ", until the end" : "") +
                   concurrent_faults(timeline, line.span);
    }
  }
  return std::move(grouper.lines);
}

// The first of the lines that the terminal shows.
std::size_t first_shown(const NarrativeLines& lines) {
  if (lines.size() <= narrative_lines_max) {
    return 0;
  }
  const auto weight = [](const NarrativeLine& line) {
    return std::pair(line.tag == "FAILED", line.tag == "stall" ? line.span.length() : 0);
  };
  const auto worst =
      std::max_element(lines.rbegin(), lines.rend(),
                       [&](const auto& a, const auto& b) { return weight(a) < weight(b); });
  const auto index = static_cast<std::size_t>(lines.rend() - worst);
  return std::min(index - std::min(index, narrative_lines_max / 2),
                  lines.size() - narrative_lines_max);
}

}  // namespace

std::vector<NarrativeLine> narrate(const Timeline& timeline) {
  const RunHistory& history = timeline.history;
  NarrativeLines lines;
  lines.reserve(history.faults.size() + timeline.causes.size());
  for (const InjectedFault& fault : history.faults) {
    lines.push_back({{fault.from, fault.to}, "inject", {}, fault.text});
  }
  for (const Cause& cause : timeline.causes) {
    lines.push_back({cause.span, "fault", {}, cause_text(timeline, cause)});
  }
  for (NarrativeLine& line : narrate_streams(timeline)) {
    lines.push_back(std::move(line));
  }
  for (const ClientWait& wait : history.waits) {
    if (wait.to - wait.from >= second_us / 2) {
      lines.push_back(
          {{wait.from, wait.to},
           "client",
           {wait.stream},
           wait.stream + ": no acknowledgement for " + rounded_duration_text(wait.to - wait.from)});
    }
  }
  for (const TimedEvent& each : timeline.events) {
    if (each.event.kind == EventKind::invariant_failed) {
      lines.push_back(
          {each.span(), "FAILED", {}, timeline.nodes[each.node] + ": " + each.event.detail});
    }
  }
  for (const Verdict& verdict : history.verdicts) {
    if (!verdict.holds && !verdict.is_inconclusive) {
      lines.push_back({{verdict.at, verdict.at}, "FAILED", {}, verdict.text});
    }
  }
  std::erase_if(lines, [&timeline](const NarrativeLine& line) {
    return line.tag != "FAILED" && !line.span.overlaps(timeline.window);
  });
  std::stable_sort(lines.begin(), lines.end(), [](const NarrativeLine& a, const NarrativeLine& b) {
    return a.span.from < b.span.from;
  });
  return lines;
}

std::string timeline_time_text(const Timeline& timeline, std::int64_t at) {
  constexpr std::int64_t latest = std::int64_t{1} << 53U;
  const std::int64_t ms = std::clamp<std::int64_t>(at - timeline.history.start, 0, latest) / 1000;
  const std::string fraction = "." + std::to_string(1000 + ms % 1000).substr(1);
  if (timeline.history.is_simulated) {
    return std::to_string(ms / 1000) + fraction + "s";
  }
  return go_time_text(WallTime() + seconds(ms / 1000)).substr(0, 19).replace(10, 1, " ") + fraction;
}

std::string narrative_text(const Timeline& timeline) {
  std::string text;
  const auto add = [&text](const std::string& line) {
    text.append(visible_text(line)).append("\n");
  };
  add(short_list(timeline.nodes) + " from " + timeline_time_text(timeline, timeline.window.from) +
      " to " + timeline_time_text(timeline, timeline.window.to) +
      (timeline.history.is_simulated ? " (simulated)" : " UTC"));
  std::for_each(timeline.notes.begin(), timeline.notes.end(), add);
  const NarrativeLines lines = narrate(timeline);
  const std::size_t first = first_shown(lines);
  for (std::size_t at = first; at < std::min(lines.size(), first + narrative_lines_max); ++at) {
    std::string line = timeline_time_text(timeline, lines[at].span.from);
    line.insert(0, 9 - std::min<std::size_t>(line.size(), 9), ' ');
    line.append("  ").append(lines[at].tag).append(8 - lines[at].tag.size(), ' ');
    add(line + lines[at].text);
  }
  if (lines.empty()) {
    add("No fault, stall or leader change.");
  } else if (lines.size() > narrative_lines_max) {
    add(std::to_string(lines.size() - narrative_lines_max) +
        " more lines are on the timeline page; --from and --to select another part.");
  }
  for (const Verdict& verdict : timeline.history.verdicts) {
    const char* const tag = verdict.is_inconclusive ? "UNKNOWN " : "FAILED  ";
    add((verdict.holds ? "ok      " : tag) + verdict.text);
  }
  return text;
}

}  // namespace rubus::sim
