// StatisticsFeed: the $SYS/broker/ topics for one connection. See ADR 92.
//
// The values are computed for the subscriber and never published, so they reach no other server,
// stream or offline session. A new filter gets all of them as if they were retained, and after that
// those that have changed.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "engine/step_context.h"

namespace rubus::mqtt {

class Session;
struct Filter;

class StatisticsFeed {
 public:
  StatisticsFeed(Session& session, StepContext& step) : session_(session), step_(step) {}

  static bool is_for(std::string_view filter) { return filter.starts_with("$SYS/"); }
  void on_options(const Options& before);
  // Sends what is due, and schedules the next call while the connection has such a filter.
  void on_timer();

 private:
  struct Figure {
    std::string_view subject;
    std::optional<std::uint64_t> value;  // none: not known here, or not for this account
  };

  std::vector<Figure> collect() const;
  void send(const std::vector<Filter*>& filters, const Figure& figure, bool has_changed);

  Session& session_;
  StepContext& step_;
  std::vector<std::optional<std::uint64_t>> previous_;  // in the order of collect()
};

}  // namespace rubus::mqtt
