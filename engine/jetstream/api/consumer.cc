// $JS.API.CONSUMER.…: consumers are made, changed, shown, paused and removed.
#include "engine/jetstream/api/consumer.h"

#include <algorithm>

#include "engine/base/text_number.h"
#include "engine/consumer/consumer_config_json.h"
#include "engine/consumer/consumer_config_rules.h"
#include "engine/consumer/consumer_feature_rules.h"
#include "engine/consumer/dead_letter_headers.h"
#include "engine/jetstream/api/asset_info.h"
#include "engine/jetstream/api/call.h"
#include "engine/jetstream/api/extension_settings.h"
#include "engine/jetstream/api/page.h"
#include "engine/jetstream/api/requests.h"
#include "engine/jetstream/catalogue/feature_gate.h"
#include "engine/jetstream/catalogue/meta_group.h"
#include "engine/jetstream/host/sourcing/origin_protocol.h"
#include "engine/jetstream/host/stream_host.h"
#include "engine/routing/origin_rules.h"
#include "engine/text/go_json.h"
#include "engine/text/go_text.h"

namespace rubus {

namespace {

constexpr std::size_t made_up_name_size = 8;

ConsumerRules rules_for(const ApiCall& call, const StreamConfig& stream, bool is_pedantic) {
  const JetstreamLimits& server = call.context.step.options->jetstream.limits;
  ConsumerRules rules;
  rules.is_clustered = call.context.metadata->allows_peers();
  rules.is_pedantic = is_pedantic;
  rules.max_ack_pending = server.max_ack_pending;
  if (const std::int64_t own = call.streams.limits_for(stream.replicas).max_ack_pending; own > 0) {
    rules.max_ack_pending = rules.max_ack_pending > 0 ? std::min(rules.max_ack_pending, own) : own;
  }
  rules.max_batch = server.max_request_batch;
  return rules;
}

// The lower of the stream's and the account's limit; the server's default if neither has one.
std::int64_t consumer_limit(const ApiCall& call, const StreamHost& home) {
  const std::int64_t of_stream = home.stream().config().max_consumers;
  const std::int64_t of_account =
      call.streams.limits_for(home.stream().config().replicas).max_consumers;
  if (home.stream().config().is_restoring) {
    return of_account;  // an update may have lowered the stream's limit
  }
  if (of_stream > 0 && of_account > 0) {
    return std::min(of_stream, of_account);
  }
  const std::int64_t only = std::max(of_stream, of_account);
  return only > 0 ? only : call.context.step.options->jetstream.limits.default_max_consumers;
}

std::optional<ApiError> check_feature_level(const ApiCall& call, const ApiErrorKind& kind,
                                            std::string_view what) {
  if (what.empty() || feature_level(call.context) >= feature::consumer_events) {
    return std::nullopt;
  }
  return check_level_pending(call.context, feature::consumer_events)
      .value_or(kind.with(std::string(what) + " requires feature level 2 on every server"));
}

std::optional<ApiError> check_consumer_memory(const ApiCall& call, const StreamHost& home,
                                              std::uint64_t bytes) {
  // A restore adds consumers after the messages, although they may have been admitted before them.
  if (home.stream().config().is_restoring
          ? home.log().admits({.demand = Demand::consumer, .bytes = bytes})
          : home.log().admits_consumer_state(bytes)) {
    return std::nullopt;
  }
  ++call.context.step.counters.memory_refusals;
  return api_errors::insufficient_resources;
}

std::optional<ApiError> judge_room(const ApiCall& call, const StreamHost& home,
                                   const ConsumerConfig& config) {
  const std::int64_t most = config.feeds_stream() ? 0 : consumer_limit(call, home);
  if (most > 0 && home.state().consumers().counts().limited >= static_cast<std::uint64_t>(most)) {
    return api_errors::too_many_consumers;
  }
  // The log must know every consumer that keeps a message in a work queue.
  const ConsumerSet& others = home.state().consumers();
  if (home.stream().config().retention == Retention::workqueue &&
      !home.state().logs_memory_consumers() && (config.feeds_stream() || others.feeds_streams()) &&
      (config.in_memory || !others.in_memory().empty())) {
    return api_errors::consumer_create_failed.with(
        "mem_storage consumers cannot share a standalone work queue with a mirror or source");
  }
  return check_consumer_memory(call, home, ConsumerHost::estimate_memory(config, home.stream()));
}

void write_identity(JsonWriter& json, const ApiCall& call, const StreamHost& host) {
  if (!header_value(call.headers, wants_identity_header).empty()) {
    json.text("stream_identity", stream_identity_text(host.stream().created()));
  }
}

std::optional<ApiError> check_identity(const ApiCall& call, const StreamHost& host) {
  const std::string_view expected = header_value(call.headers, stream_identity_header);
  if (expected.empty()) {
    return std::nullopt;
  }
  const std::string actual = stream_identity_text(host.stream().created());
  // A power cut or an old image can take messages that a source has copied, and new ones then
  // reuse their sequences. A mirror gets the same messages again.
  const std::uint64_t copied =
      parse_unsigned(header_value(call.headers, copied_sequence_header)).value_or(0);
  const auto refusal = [&actual](std::string_view mark, std::uint64_t sequence) {
    return stream_identity_mismatch.with(
        sequence == 0 ? actual : actual + std::string(mark) + number_text(sequence));
  };
  if (expected == actual) {
    const bool is_whole =
        copied <= host.stream().last_sequence() || host.stream().config().mirror.has_value();
    return is_whole ? std::nullopt
                    : std::optional(refusal(restored_origin_mark, host.inherited_sequence()));
  }
  const SourcePositions& notes = host.state().source_positions();
  if (const std::uint64_t shared =
          notes.find(std::string(ancestor_note).append(expected)).sequence) {
    return refusal(restored_origin_mark, shared);
  }
  const std::string_view earlier = header_value(call.headers, earlier_origins_header);
  const std::uint64_t own = find_copied_from(earlier, actual);
  const std::uint64_t kept = own <= host.stream().last_sequence() ? own : host.inherited_sequence();
  return refusal(copied_earlier_mark, std::max(kept, find_copied_earlier(earlier, notes)));
}

// Answers once the consumer knows how many messages are pending.
void answer_when_counted(ApiCall& call, StreamHost& home, const ConsumerHost& consumer,
                         InfoForm form, std::uint64_t reset_sequence = 0) {
  call.continue_with(home, [number = consumer.state().number(), form, reset_sequence](
                               ApiCall& now, StreamHost& stream) {
    ConsumerHost* const host = stream.find_consumer(number);
    if (host == nullptr) {
      now.refuse(api_errors::consumer_not_found);
    } else if (host->state().unread().is_counting()) {
      return false;
    } else {
      now.answer(&stream, [&](JsonWriter& json) {
        write_consumer_info(json, now.context, stream, *host, form);
        json.number_if_set("reset_seq", reset_sequence);
        write_identity(json, now, stream);
      });
    }
    return true;
  });
}

// True if the request will be served again. First values show no half of a purge or rollup.
bool waits_for_start(ApiCall& call, StreamHost& home, const ConsumerConfig& config) {
  const Stream& stream = home.stream();
  const std::span<const std::string> filters = config.filter_subject.empty()
                                                   ? std::span(config.filter_subjects)
                                                   : std::span(&config.filter_subject, 1);
  const Trim* const trim =
      config.deliver_policy == DeliverPolicy::last_per_subject
          ? stream.trims().find_purge_of_last(stream.messages().subjects(), filters, false)
          : nullptr;
  if (trim != nullptr) {
    call.retry_after_trim(home, *trim);
  } else if (!Consumer::load_start(config, stream)) {
    call.retry_later(home);
  } else {
    return false;
  }
  return true;
}

// A first target takes a reserve for each pending message. It also drains the earlier failures,
// which may be what fills the memory, so those outweigh the few bytes of the setting.
std::uint64_t memory_added_by(const ConsumerConfig& wanted, const ConsumerConfig& now,
                              const Consumer& consumer) {
  constexpr std::uint64_t setting_bytes_max = 1024;
  const std::uint64_t bytes = consumer_config_bytes(wanted);
  const std::uint64_t added = bytes - std::min(bytes, consumer_config_bytes(now));
  if (!now.settings.dead_letter.empty() || wanted.settings.dead_letter.empty()) {
    return added;
  }
  const std::uint64_t drained = consumer.dead_letters().size() * DeadLetters::bytes_each;
  return added - std::min({added, drained, setting_bytes_max}) +
         consumer.pending().size() * LeavingMessages::bytes_each;
}

void change(ApiCall& call, StreamHost& home, ConsumerHost& host, ConsumerRequest& request) {
  ConsumerConfig& wanted = request.config;
  const auto scaled = scaled_with(host.state().config(), home.stream().config());
  const ConsumerConfig& now = scaled.has_value() ? *scaled : host.state().config();
  if (call.refuses(check_update(now, wanted, request.action, host.holds_deliver_subject())) ||
      call.refuses(check_work_queue_rules(home, host.state().name(), wanted))) {
    return;
  }
  if (request.action != ConsumerAction::create &&
      call.refuses(resolve_settings(call.context, home, host.state().name(), &now, wanted))) {
    return;
  }
  if (wanted.deliver_policy == DeliverPolicy::last_per_subject && !wanted.has_filter_of(now) &&
      waits_for_start(call, home, wanted)) {
    return;
  }
  const std::uint64_t added = memory_added_by(wanted, now, host.state());
  if (added > 0 && call.refuses(check_consumer_memory(call, home, added))) {
    return;
  }
  home.log().charge_consumer(added);
  log_changed_settings(call.context, home, host.state().name(), now.settings, wanted.settings);
  if (now.is_sourcing) {
    host.reset(first_unacknowledged(host.state()));
  }
  // The reset may remove messages, and has to finish that under the old filter.
  call.continue_with(home, [number = host.state().number(), config = std::move(wanted)](
                               ApiCall& later, StreamHost& stream) {
    ConsumerHost* const consumer = stream.find_consumer(number);
    if (consumer == nullptr) {
      later.refuse(api_errors::consumer_not_found);
      return true;
    }
    if (!(consumer->state().config() == config)) {
      consumer->update(config);
    }
    answer_when_counted(later, stream, *consumer, InfoForm::change);
    consumer->pump();
    return true;
  });
}

// The durable consumer that a mirror or source had before the stream changed to limits retention.
void remove_former_feed(StreamHost& home, std::string_view name) {
  ConsumerHost* const former = home.find_consumer(name);
  if (former != nullptr && former->state().config().is_sourcing &&
      home.stream().config().retention == Retention::limits) {
    home.advisories().consumer_action(former->state(), "delete");
    home.consumers().remove(*former);
  }
}

void make(ApiCall& call, const ConsumerAddress& address) {
  ConsumerRequest request;
  if (call.refuses_malformed(read_consumer_request(call.body, call.is_strict(), request)) ||
      call.refuses_malformed(settle_names(address, request))) {
    return;
  }
  StreamHost* const home = call.find_stream();
  if (home == nullptr || call.refuses(check_identity(call, *home))) {
    return;
  }
  ConsumerConfig& config = request.config;
  std::string feed_name;
  if (config.is_direct && config.is_sourcing && !config.name.empty()) {
    feed_name = config.name;
    adapt_sourcing_request(config, home->stream().config().retention,
                           call.context.tokens.token(made_up_name_size));
  }
  if (!is_valid_destination(config.deliver_subject, call.streams.account.is_system())) {
    call.refuse(api_errors::deliver_subject_invalid);
    return;
  }
  if (call.refuses(complete(config, home->stream().config(),
                            rules_for(call, home->stream().config(), request.pedantic))) ||
      call.refuses(check_feature_level(call, api_errors::consumer_create_failed,
                                       first_level_2_setting(config)))) {
    return;
  }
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
  if (waits_for_start(call, *home, config) ||
      call.refuses(resolve_settings(call.context, *home, name, nullptr, config)) ||
      call.refuses(judge_room(call, *home, config)) ||
      call.refuses(check_work_queue_rules(*home, name, config))) {
    return;
  }
  remove_former_feed(*home, feed_name);
  log_changed_settings(call.context, *home, name, {}, config.settings);
  ConsumerHost& host = home->consumers().add(std::move(name), std::move(request.config));
  home->log().charge_consumer(host.count_memory());
  host.skip_to_start_sequence();
  answer_when_counted(call, *home, host, InfoForm::change);
  home->advisories().consumer_action(host.state(), "create");
  home->advisories().leader_elected(home->log(), &host.state());
  if (host.state().config().pause_until > call.context.step.wall) {
    home->advisories().consumer_pause(host.state());
  }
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
  call.context.step.work.charge(home->consumers().size());
  call.answer(home, [&](JsonWriter& json) {
    const PageOf page =
        write_page(json, home->state().consumers().counts().listed, request.offset, limit);
    json.begin_array("consumers");
    std::uint64_t place = 0;
    for (const auto& [name, host] : home->consumers()) {
      if (host->state().config().is_direct) {
        continue;
      }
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
  if (call.refuses_malformed(check_empty(call.body))) {
    return;
  }
  StreamHost* const home = call.find_stream();
  ConsumerHost* const host = home == nullptr ? nullptr : call.find_consumer(*home);
  if (host != nullptr) {
    call.context.step.work.charge(host->state().pending().unacknowledged() +
                                  host->state().deferred().held().size());
    call.answer(home, [&](JsonWriter& json) {
      write_consumer_info(json, call.context, *home, *host, InfoForm::info);
    });
  }
}

void remove(ApiCall& call) {
  if (call.refuses_malformed(check_empty(call.body))) {
    return;
  }
  StreamHost* const home = call.find_stream();
  ConsumerHost* const host = home == nullptr ? nullptr : call.find_consumer(*home);
  if (host != nullptr) {
    home->advisories().consumer_action(host->state(), "delete");
    home->consumers().remove(*host);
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
  host->update(std::move(config));
  call.answer(home, [&](JsonWriter& json) {
    json.truth("paused", is_paused);
    json.text("pause_until", request.pause_until.has_value() ? go_time_text(*request.pause_until)
                                                             : "0001-01-01T00:00:00Z");
    if (is_paused) {
      json.number("pause_remaining", (*request.pause_until - now).nanoseconds);
    }
  });
}

std::optional<ApiError> read_body(std::string_view body, const GoObject& object) {
  const std::string complaint = read_go_json(body, false, object);
  return complaint.empty() ? std::nullopt : std::optional(api_errors::invalid_json.with(complaint));
}

void reset(ApiCall& call) {
  StreamHost* const home = call.find_stream();
  ConsumerHost* const host = home == nullptr ? nullptr : call.find_consumer(*home);
  std::uint64_t sequence = 0;
  const GoField fields[] = {{"seq", &sequence}};
  if (host == nullptr || waits_for_start(call, *home, host->state().config()) ||
      (!call.body.empty() &&
       call.refuses_malformed(read_body(call.body, {"JSApiConsumerResetRequest", fields}))) ||
      call.refuses(check_reset(host->state().config(), home->stream(), sequence)) ||
      call.refuses(check_feature_level(call, api_errors::invalid_reset, "consumer reset")) ||
      (host->state().config().deliver_policy == DeliverPolicy::last_per_subject &&
       call.refuses(check_level_pending(call.context, feature::selecting_resets)))) {
    return;
  }
  if (sequence == 0 && would_reset_skip_dead_letters(host->state())) {
    call.refuse(api_errors::invalid_reset.with(
        "dead letters wait for a target; name a sequence to repeat or discard them"));
    return;
  }
  sequence = sequence == 0 ? first_unacknowledged(host->state()) : sequence;
  host->reset(sequence);
  answer_when_counted(call, *home, *host, InfoForm::info, sequence);
  host->pump();
}

void unpin(ApiCall& call) {
  StreamHost* const home = call.find_stream();
  std::string group;
  const GoField fields[] = {{"group", &group}};
  if (home == nullptr ||
      call.refuses_malformed(read_body(call.body, {"JSApiConsumerUnpinRequest", fields}))) {
    return;
  }
  if (group.empty()) {
    call.refuse(api_errors::invalid_json.with("consumer group not specified"));
    return;
  }
  ConsumerHost* const host =
      call.refuses(check_group_name(group)) ? nullptr : call.find_consumer(*home);
  if (host == nullptr) {
    return;
  }
  if (!has_priority_group(host->state().config(), group)) {
    call.refuse(api_errors::unknown_priority_group);
    return;
  }
  host->unpin(group, "admin");
  call.answer(home, [](JsonWriter& /*json*/) {});
  host->pump();
}

constexpr std::string_view no_page = R"(,"total":0,"offset":0,"limit":0,"consumers":[])";

constexpr std::array<ApiEndpoint, 11> endpoints = {{
    {"CONSUMER.DURABLE.CREATE.*.*", "consumer_create", "", create_durable},
    {"CONSUMER.CREATE.*", "consumer_create", "", create_nameless},
    {"CONSUMER.CREATE.*.*", "consumer_create", "", create_named},
    {"CONSUMER.CREATE.*.*.>", "consumer_create", "", create_filtered},
    {"CONSUMER.NAMES.*", "consumer_names", no_page, names},
    {"CONSUMER.LIST.*", "consumer_list", no_page, list},
    {"CONSUMER.INFO.*.*", "consumer_info", "", info},
    {"CONSUMER.DELETE.*.*", "consumer_delete", "", remove},
    {"CONSUMER.RESET.*.*", "consumer_reset", R"(,"reset_seq":0)", reset},
    {"CONSUMER.UNPIN.*.*", "consumer_unpin", "", unpin},
    {"CONSUMER.PAUSE.*.*", "consumer_pause",
     R"(,"paused":false,"pause_until":"0001-01-01T00:00:00Z")", pause},
}};

}  // namespace

std::optional<ApiError> check_restored_consumer(ApiCall& call, const StreamHost& host,
                                                std::string_view name, ConsumerConfig& config) {
  if ((!config.name.empty() && config.name != name) ||
      (!config.durable_name.empty() && config.durable_name != name)) {
    return api_errors::consumer_create_failed.with("its configuration has another name");
  }
  if (host.find_consumer(name) != nullptr) {
    return api_errors::consumer_create_failed.with("the name occurs twice");
  }
  const StreamConfig& stream = host.stream().config();
  // The consumer may be older than the stream's subjects, its consumer limits and its messages.
  StreamConfig unrestricted;
  unrestricted.retention = stream.retention;
  unrestricted.replicas = stream.replicas;
  std::optional<ApiError> error = complete(config, unrestricted, rules_for(call, stream, false));
  if (!error.has_value()) {
    error = resolve_restored_settings(call.context, host, name, config);
  }
  if (!error.has_value()) {
    error = judge_room(call, host, config);
  }
  return error.has_value() ? error : check_work_queue_rules(host, name, config);
}

std::optional<ApiError> check_work_queue_rules(const StreamHost& host, std::string_view name,
                                               const ConsumerConfig& config) {
  std::vector<const ConsumerConfig*> others;
  if (host.stream().config().retention == Retention::workqueue) {
    for (const auto& [other, consumer] : host.consumers()) {
      if (other != name && !consumer->state().config().feeds_stream()) {
        others.push_back(&consumer->state().config());
      }
    }
  }
  return check_beside(config, host.stream().config(), others);
}

std::span<const ApiEndpoint> consumer_endpoints() { return endpoints; }

}  // namespace rubus
