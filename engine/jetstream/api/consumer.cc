// $JS.API.CONSUMER.…: consumers are made, changed, shown, paused and removed.
#include <algorithm>

#include "engine/consumer/consumer_config_json.h"
#include "engine/consumer/consumer_config_rules.h"
#include "engine/jetstream/api/asset_info.h"
#include "engine/jetstream/api/call.h"
#include "engine/jetstream/api/page.h"
#include "engine/jetstream/api/requests.h"
#include "engine/jetstream/host/stream_host.h"
#include "engine/text/go_text.h"

namespace rubus {

namespace {

constexpr std::size_t made_up_name_size = 8;

ConsumerRules rules_for(const ApiCall& call, bool is_pedantic) {
  const JetstreamLimits& server = call.context.step.options->jetstream.limits;
  ConsumerRules rules;
  rules.is_clustered = call.context.catalogue != nullptr;
  rules.is_pedantic = is_pedantic;
  rules.max_ack_pending = server.max_ack_pending;
  if (const std::int64_t own = call.streams.limits.max_ack_pending; own > 0) {
    rules.max_ack_pending = rules.max_ack_pending > 0 ? std::min(rules.max_ack_pending, own) : own;
  }
  rules.max_batch = server.max_request_batch;
  return rules;
}

std::vector<const ConsumerConfig*> others_of(const StreamHost& home, std::string_view name) {
  std::vector<const ConsumerConfig*> others;
  if (home.stream().config().retention != Retention::workqueue) {
    return others;  // nobody asks for them
  }
  for (const auto& [other, host] : home.consumers()) {
    if (other != name) {
      others.push_back(&host->state().config());
    }
  }
  return others;
}

std::optional<ApiError> judge_room(const ApiCall& call, const StreamHost& home) {
  std::int64_t most = home.stream().config().max_consumers;
  for (const std::int64_t other :
       {call.streams.limits.max_consumers,
        call.context.step.options->jetstream.limits.default_max_consumers}) {
    most = most <= 0 ? other : most;
  }
  if (most > 0 && home.consumers().size() >= static_cast<std::uint64_t>(most)) {
    return api_errors::too_many_consumers;
  }
  // Past the limit for messages: a consumer may be what empties a stream.
  if (!call.context.step.memory.admits_client_state(call.context.step.memory.limit() / 32)) {
    ++call.context.step.counters.memory_refusals;
    return api_errors::insufficient_resources;
  }
  return std::nullopt;
}

void tell(ApiCall& call, StreamHost& home, ConsumerHost& host) {
  call.answer(&home, [&](JsonWriter& json) {
    write_consumer_info(json, call.context, home, host, InfoForm::change);
  });
}

// Each filter with a wildcard is held against every subject that begins as it does, and nobody else
// is heard meanwhile. How many these are is counted until there are too many.
std::optional<ApiError> judge_filters(ApiCall& call, const StreamHost& home,
                                      const ConsumerConfig& config) {
  constexpr std::uint64_t looked_at_max = 5'000'000;
  const SubjectTable& subjects = home.stream().messages().subjects();
  call.context.work += subjects.size();
  std::uint64_t looked_at = 0;
  for (const std::string& filter : config.filter_subjects) {
    if (config.filter_subjects.size() == 1 || !has_wildcard(filter)) {
      continue;
    }
    const std::size_t wide = std::min(filter.find_first_of("*>"), filter.size());
    const std::size_t dot = filter.substr(0, wide).rfind('.');
    const std::string all = dot == std::string::npos ? ">" : filter.substr(0, dot + 1) + ">";
    subjects.for_each_matching(all, [&looked_at](const StreamSubject& /*subject*/) {
      return ++looked_at <= looked_at_max;
    });
    if (looked_at > looked_at_max) {
      return api_errors::consumer_create_failed.with(
          "too many filters with wildcards for the subjects of this stream");
    }
  }
  call.context.work += looked_at;
  return std::nullopt;
}

void change(ApiCall& call, StreamHost& home, ConsumerHost& host, ConsumerRequest& request) {
  ConsumerConfig& wanted = request.config;
  const ConsumerConfig& now = host.state().config();
  if (call.refuses(check_update(now, wanted, request.action, host.is_bound())) ||
      call.refuses(
          check_beside(wanted, home.stream().config(), others_of(home, host.state().name())))) {
    return;
  }
  if (now.filter_subjects != wanted.filter_subjects &&
      call.refuses(judge_filters(call, home, wanted))) {
    return;
  }
  if (!(now == wanted)) {
    home.configure_consumer(host, std::move(wanted));
  }
  tell(call, home, host);
}

void make(ApiCall& call, const ConsumerAddress& address) {
  ConsumerRequest request;
  if (call.refuses(read_consumer_request(call.body, call.is_strict(), request)) ||
      call.refuses(settle_names(address, request))) {
    return;
  }
  StreamHost* const home = call.find_stream();
  if (home == nullptr || call.refuses(complete(request.config, home->stream().config(),
                                               rules_for(call, request.pedantic)))) {
    return;
  }
  const ConsumerConfig& config = request.config;
  std::string name = !config.durable_name.empty() ? config.durable_name : config.name;
  if (name.empty()) {
    name = call.context.tokens.token(made_up_name_size);
  }
  if (ConsumerHost* const known = home->find_consumer(name); known != nullptr) {
    change(call, *home, *known, request);
    return;
  }
  if (request.action == ConsumerAction::update) {
    call.refuse(api_errors::consumer_does_not_exist);
    return;
  }
  if (call.refuses(judge_room(call, *home)) || call.refuses(judge_filters(call, *home, config)) ||
      call.refuses(check_beside(config, home->stream().config(), others_of(*home, name)))) {
    return;
  }
  ConsumerHost& host = home->add_consumer(std::move(name), std::move(request.config));
  call.context.state_memory.add(host.memory_bytes());
  tell(call, *home, host);
  home->advisories().consumer_action(host.state(), "create");
  host.pump();
}

void create_nameless(ApiCall& call) { make(call, {call.name(0), {}, {}, false}); }
void create_named(ApiCall& call) { make(call, {call.name(0), call.name(1), {}, false}); }
void create_filtered(ApiCall& call) { make(call, {call.name(0), call.name(1), call.rest, false}); }
void create_durable(ApiCall& call) { make(call, {call.name(0), call.name(1), {}, true}); }

// ---- show ---------------------------------------------------------------------------------------

template <class WriteEach>
void answer_page(ApiCall& call, std::uint64_t limit, const WriteEach& write_each) {
  ConsumerListRequest request;
  StreamHost* const home = call.read_for_stream(request);
  if (home == nullptr) {
    return;
  }
  call.context.work += home->consumers().size();
  call.answer(home, [&](JsonWriter& json) {
    const PageOf page = write_page(json, home->consumers().size(), request.offset, limit);
    json.begin_array("consumers");
    std::uint64_t place = 0;
    for (const auto& [name, host] : home->consumers()) {
      if (place >= page.first && place < page.end) {
        write_each(json, *home, *host);
      }
      ++place;
    }
    json.end_array();
  });
}

void names(ApiCall& call) {
  answer_page(call, names_per_page, [](JsonWriter& json, StreamHost& /*home*/, ConsumerHost& host) {
    json.text({}, host.state().name());
  });
}

void list(ApiCall& call) {
  answer_page(call, infos_per_page,
              [&call](JsonWriter& json, StreamHost& home, ConsumerHost& host) {
                json.begin_object({});
                write_consumer_info(json, call.context, home, host, InfoForm::list);
                json.end_object();
              });
}

void info(ApiCall& call) {
  if (call.refuses(check_empty(call.body))) {
    return;
  }
  StreamHost* const home = call.find_stream();
  ConsumerHost* const host = home == nullptr ? nullptr : call.find_consumer(*home);
  if (host != nullptr) {
    call.context.work += host->state().unacknowledged();
    call.answer(home, [&](JsonWriter& json) {
      write_consumer_info(json, call.context, *home, *host, InfoForm::info);
    });
  }
}

void remove(ApiCall& call) {
  if (call.refuses(check_empty(call.body))) {
    return;
  }
  StreamHost* const home = call.find_stream();
  ConsumerHost* const host = home == nullptr ? nullptr : call.find_consumer(*home);
  if (host != nullptr) {
    home->advisories().consumer_action(host->state(), "delete");
    home->remove_consumer(*host);
    call.answer(home, [](JsonWriter& json) { json.truth("success", true); });
  }
}

void pause(ApiCall& call) {
  PauseRequest request;
  StreamHost* const home = call.read_for_stream(request);
  ConsumerHost* const host = home == nullptr ? nullptr : call.find_consumer(*home);
  if (host == nullptr) {
    return;
  }
  const WallTime now = call.context.step.wall;
  const bool is_paused = request.pause_until.has_value() && *request.pause_until > now;
  ConsumerConfig config = host->state().config();
  config.pause_until = is_paused ? request.pause_until : std::nullopt;
  home->configure_consumer(*host, std::move(config));
  home->advisories().consumer_pause(host->state());
  call.answer(home, [&](JsonWriter& json) {
    json.truth("paused", is_paused);
    json.text("pause_until", request.pause_until.has_value() ? go_time_text(*request.pause_until)
                                                             : "0001-01-01T00:00:00Z");
    if (is_paused) {
      json.number("pause_remaining", (*request.pause_until - now).nanoseconds);
    }
  });
}

constexpr std::string_view no_page = R"(,"total":0,"offset":0,"limit":0,"consumers":[])";

constexpr std::array<ApiEndpoint, 9> endpoints = {{
    {"CONSUMER.DURABLE.CREATE.*.*", "consumer_create", "", create_durable},
    {"CONSUMER.CREATE.*", "consumer_create", "", create_nameless},
    {"CONSUMER.CREATE.*.*", "consumer_create", "", create_named},
    {"CONSUMER.CREATE.*.*.>", "consumer_create", "", create_filtered},
    {"CONSUMER.NAMES.*", "consumer_names", no_page, names},
    {"CONSUMER.LIST.*", "consumer_list", no_page, list},
    {"CONSUMER.INFO.*.*", "consumer_info", "", info},
    {"CONSUMER.DELETE.*.*", "consumer_delete", "", remove},
    {"CONSUMER.PAUSE.*.*", "consumer_pause",
     R"(,"paused":false,"pause_until":"0001-01-01T00:00:00Z")", pause},
}};

}  // namespace

std::span<const ApiEndpoint> consumer_endpoints() { return endpoints; }

}  // namespace rubus
