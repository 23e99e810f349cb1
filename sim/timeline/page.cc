#include "sim/timeline/page.h"

#include "engine/base/ensure.h"
#include "engine/text/json_writer.h"
#include "sim/timeline/causes.h"
#include "sim/timeline/embedded.h"
#include "sim/timeline/narrative.h"

namespace rubus::sim {

namespace {

// The page's data: a JSON array of items, each with a type and a span. JsonWriter escapes "<", so
// no name can end the script element.
class PageItems {
 public:
  explicit PageItems(const Timeline& timeline) : timeline_(timeline) {}

  template <class Write>
  void add(std::string_view type, const Span& span, const Write& write) {
    if (!span.overlaps(timeline_.window)) {
      return;
    }
    std::string item;
    JsonWriter json(item, JsonStyle::compact);
    json.begin_object({});
    json.text("type", type);
    json.number("from", span.from - timeline_.history.start);
    json.number("to", span.to - timeline_.history.start);
    write(json);
    json.end_object();
    text_.append(text_.empty() ? "[" : ",\n").append(item);
  }
  std::string text() const { return text_ + "]"; }

 private:
  const Timeline& timeline_;
  std::string text_;
};

void add_event_items(const Timeline& timeline, PageItems& items) {
  for (const TimedEvent& each : timeline.events) {
    const HistoryEvent& event = each.event;
    const bool is_progress = event.kind >= EventKind::sample;
    const Span span = is_progress ? each.span() : Span{each.at, each.at};
    items.add(is_progress ? event_name(event.kind) : "event", span, [&](JsonWriter& json) {
      json.number("node", std::uint64_t{each.node});
      json.text_if_set("stream", each.stream);
      json.text("text", event_text(event));
      if (is_progress) {
        json.number("index", event.index);
        json.number_if_set("latency", event.latency_us);
        json.number_if_set("fsync", event.fsync_us);
      } else if (!timeline.history.is_simulated) {
        json.number("clock", event.wall_us);
      }
    });
  }
}

void add_span_items(const Timeline& timeline, PageItems& items) {
  for (const Cause& cause : timeline.causes) {
    const auto add_to_lane = [&](std::size_t node) {
      items.add("cause", cause.span, [&](JsonWriter& json) {
        json.number("node", std::uint64_t{node});
        json.text("label", cause_label(cause.kind));
        json.truth_if_set("down", cause.ends_process());
        json.text("text", cause_text(timeline, cause));
      });
    };
    add_to_lane(cause.node);
    if (cause.kind == Cause::Kind::link) {
      add_to_lane(cause.peer);
    }
  }
  for (const Leadership& each : timeline.leaderships) {
    items.add("leadership", each.span, [&](JsonWriter& json) {
      json.number("node", std::uint64_t{each.node});
      json.text("stream", each.stream);
      json.text("label", each.stream + ", term " + std::to_string(each.term));
      json.text("text", timeline.nodes[each.node] + " leads " + each.stream + " in term " +
                            std::to_string(each.term) +
                            (each.reason.empty() ? "" : " (" + each.reason + ")"));
    });
  }
  for (const NarrativeLine& line : narrate(timeline)) {
    items.add("line", line.span, [&line](JsonWriter& json) {
      json.text("tag", line.tag);
      json.texts_if_any("streams", line.streams);
      json.text("text", line.text);
    });
  }
}

std::string page_data(const Timeline& timeline, std::string_view title) {
  const RunHistory& history = timeline.history;
  PageItems items(timeline);
  items.add("page", timeline.window, [&](JsonWriter& json) {
    json.text("title", title);
    json.truth("simulated", history.is_simulated);
    json.texts("nodes", timeline.nodes);
    json.texts("notes", timeline.notes);
  });
  for (const Verdict& verdict : history.verdicts) {
    items.add("verdict", timeline.window, [&verdict](JsonWriter& json) {
      json.truth("holds", verdict.holds);
      json.truth("inconclusive", verdict.is_inconclusive);
      json.text("text", verdict.text);
    });
  }
  for (const auto& bucket : history.latencies) {
    const std::int64_t from = bucket.first.second * RunHistory::latency_bucket_us;
    items.add("ack", {from, from + RunHistory::latency_bucket_us}, [&bucket](JsonWriter& json) {
      json.text("stream", bucket.first.first);
      json.number("latency", bucket.second);
    });
  }
  add_event_items(timeline, items);
  add_span_items(timeline, items);
  return items.text();
}

}  // namespace

std::string timeline_page(const Timeline& timeline, std::string_view title) {
  std::string page(embedded_text("timeline.html"));
  const auto fill = [&page](std::string_view mark, std::string_view text) {
    const std::size_t at = page.find(mark);
    ensure(at != std::string::npos, "the page has each placeholder");
    page.replace(at, mark.size(), text);
  };
  fill("@css@", embedded_text("timeline.css"));
  fill("@script@", embedded_text("timeline.js"));
  fill("@data@", page_data(timeline, title));  // last: names may look like placeholders
  return page;
}

}  // namespace rubus::sim
