#include "engine/mqtt/statistics_feed.h"

#include <numeric>
#include <string>

#include "engine/base/text_number.h"
#include "engine/mqtt/session.h"
#include "engine/mqtt/workspace.h"
#include "engine/routing/subject.h"

namespace rubus::mqtt {

namespace {

constexpr std::string_view version_subject = "$SYS.broker.version";
constexpr std::string_view uptime_subject = "$SYS.broker.uptime";

std::uint64_t sum_over_qos(const std::array<std::uint64_t, 3>& counts) {
  return std::accumulate(counts.begin(), counts.end(), std::uint64_t{0});
}

}  // namespace

std::vector<StatisticsFeed::Figure> StatisticsFeed::collect() const {
  using Value = std::optional<std::uint64_t>;
  const Workspace& workspace = *step_.mqtt_workspace;
  const Statistics& counted = workspace.statistics;
  const std::string& account = session_.bound_account().name();
  const std::optional<StateFigures> found =
      workspace.state_figures ? workspace.state_figures(account) : std::nullopt;
  const StateFigures state = found.value_or(StateFigures());
  const auto of_state = [&](std::uint64_t value) { return found ? Value(value) : Value(); };
  // The server's counters include every account, so only the listener's own account sees them.
  const std::string& own = session_.listener().mosquitto.account;
  const bool is_own = account == (own.empty() ? global_account_name : std::string_view(own));
  const auto of_server = [&](std::uint64_t value) { return is_own ? Value(value) : Value(); };
  const std::int64_t uptime = std::max(step_.wall - step_.started, Duration()).nanoseconds;
  return {
      {version_subject, 0},
      {uptime_subject, static_cast<std::uint64_t>(uptime / seconds(1).nanoseconds)},
      {"$SYS.broker.clients.total", of_state(state.sessions)},
      {"$SYS.broker.clients.connected", of_state(state.connected)},
      {"$SYS.broker.clients.active", of_state(state.connected)},
      {"$SYS.broker.clients.disconnected", of_state(state.sessions - state.connected)},
      {"$SYS.broker.clients.inactive", of_state(state.sessions - state.connected)},
      {"$SYS.broker.retained/%20messages.count", of_state(state.retained)},
      {"$SYS.broker.messages.stored", of_state(state.messages)},
      {"$SYS.broker.store.messages.count", of_state(state.messages)},
      {"$SYS.broker.store.messages.bytes", of_state(state.bytes)},
      {"$SYS.broker.subscriptions.count", of_server(counted.filters)},
      {"$SYS.broker.messages.received", of_server(sum_over_qos(counted.received))},
      {"$SYS.broker.messages.sent", of_server(sum_over_qos(counted.sent))},
      {"$SYS.broker.bytes.received", of_server(counted.received_bytes)},
      {"$SYS.broker.bytes.sent", of_server(counted.sent_bytes)},
      {"$SYS.broker.publish.messages.received", of_server(sum_over_qos(counted.received))},
      {"$SYS.broker.publish.messages.sent", of_server(sum_over_qos(counted.sent))},
      {"$SYS.broker.publish.messages.dropped", of_server(step_.counters.dropped_messages)},
      {"$SYS.broker.publish.bytes.received", of_server(counted.received_bytes)},
      {"$SYS.broker.publish.bytes.sent", of_server(counted.sent_bytes)},
  };
}

// Only a session that is ready has filters. Before that, the timer has another use.
void StatisticsFeed::on_options(const Options& before) {
  if (step_.options->mqtt.sys_interval != before.mqtt.sys_interval && !session_.is_closing() &&
      !session_.filters().under_sys().empty()) {
    session_.schedule_statistics(nanoseconds(1));
  }
}

void StatisticsFeed::on_timer() {
  const Duration interval = step_.options->mqtt.sys_interval;
  const std::vector<Filter*> filters = session_.filters().under_sys();
  if (filters.empty() || interval <= Duration()) {
    previous_.clear();
    return;
  }
  const std::vector<Figure> figures = collect();
  const bool is_first = previous_.empty();
  previous_.resize(figures.size());
  for (std::size_t at = 0; at < figures.size() && !session_.is_closing(); ++at) {
    const bool has_changed = std::exchange(previous_[at], figures[at].value) != figures[at].value;
    if (figures[at].value.has_value() && session_.filters().may_receive(figures[at].subject)) {
      send(filters, figures[at], has_changed && !is_first);
    }
  }
  for (Filter* const filter : filters) {
    filter->awaits_statistics = false;
  }
  if (!session_.is_closing()) {
    session_.schedule_statistics(interval);
  }
}

void StatisticsFeed::send(const std::vector<Filter*>& filters, const Figure& figure,
                          bool has_changed) {
  bool is_due = false;
  bool is_new = false;
  std::vector<std::uint32_t> identifiers;
  for (const Filter* const filter : filters) {
    if ((has_changed || filter->awaits_statistics) &&
        (subject_matches(filter->subject(), figure.subject) ||
         subject_matches(parent_subject(filter->subject()), figure.subject))) {
      is_due = true;
      is_new = is_new || filter->awaits_statistics;
      if (filter->options.identifier != 0) {
        identifiers.push_back(filter->options.identifier);
      }
    }
  }
  if (!is_due) {
    return;
  }
  const std::string payload = figure.subject == version_subject
                                  ? "rubus version " + step_.options->identity.version
                                  : number_text(figure.value.value_or(0)) +
                                        (figure.subject == uptime_subject ? " seconds" : "");
  StateDelivery delivery;
  delivery.message.subject = figure.subject;
  delivery.message.payload = payload;
  delivery.message.retain = is_new;
  delivery.identifiers = identifiers;
  session_.send_message(delivery, nullptr);
}

}  // namespace rubus::mqtt
