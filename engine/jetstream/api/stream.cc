// $JS.API.STREAM.…: streams are shown and emptied; single messages are read and removed.
#include <algorithm>
#include <memory>

#include "engine/base/ensure.h"
#include "engine/base/text_number.h"
#include "engine/jetstream/api/asset_info.h"
#include "engine/jetstream/api/call.h"
#include "engine/jetstream/api/get_pacer.h"
#include "engine/jetstream/api/message_search.h"
#include "engine/jetstream/api/requests.h"
#include "engine/jetstream/api/stream_details.h"
#include "engine/jetstream/catalogue/feature_gate.h"
#include "engine/jetstream/catalogue/meta_group.h"
#include "engine/jetstream/context/backup_hold.h"
#include "engine/jetstream/host/publish_admission.h"
#include "engine/jetstream/host/stream_table.h"
#include "engine/stream/stream_config_rules.h"
#include "engine/text/base64_text.h"
#include "engine/text/go_text.h"

namespace rubus {

namespace {

// Clients read a stream's info before they purge it.
void info_of_oversized(ApiCall& call, const OversizedStream& stream) {
  StreamInfoRequest request;
  if (call.refuses_malformed(read_request(call.body, call.is_strict(), request))) {
    return;
  }
  if (request.deleted_details || !request.subjects_filter.empty()) {
    call.refuse_oversized();
    return;
  }
  StreamInfoWishes wishes;
  wishes.form = InfoForm::info;
  wishes.oversized = &stream;
  call.answer(nullptr, [&](JsonWriter& json) {
    for (const std::string_view key : {"total", "offset", "limit"}) {
      json.number(key, std::uint64_t{0});
    }
    write_stream_info(json, call.context, *stream.host, wishes);
  });
}

void answer_info(ApiCall& call, StreamHost& home, const StreamDetails& details) {
  StreamInfoWishes wishes;
  wishes.form = InfoForm::info;
  wishes.subjects_json = details.subjects();
  wishes.deleted_json = details.deleted();
  call.answer(&home, [&](JsonWriter& json) {
    json.number("total", details.total());
    json.number("offset", details.offset());
    json.number("limit", details.total() == 0 ? 0 : StreamDetails::subjects_per_page);
    // Below that level, a later leader may not know about holds.
    json.truth_if_set("rubus_held", feature_level(call.context) >= feature::safe_dead_letters &&
                                        is_held_for_backup(call.streams.account, call.name(0)));
    write_stream_info(json, call.context, home, wishes);
  });
}

void info(ApiCall& call) {
  if (const OversizedStream* const oversized = call.find_oversized()) {
    info_of_oversized(call, *oversized);
    return;
  }
  StreamInfoRequest request;
  StreamHost* const home = call.read_for_stream(request);
  if (home == nullptr) {
    return;
  }
  const auto details =
      std::make_shared<StreamDetails>(call.context.step.memory, home->stream().messages(), request);
  call.continue_with(*home, [details](ApiCall& now, StreamHost& host) {
    constexpr std::uint64_t small_answer_bytes = std::uint64_t{256} << 10U;
    if (details->run()) {
      answer_info(now, host, *details);
    } else if (details->memory_bytes() > small_answer_bytes &&
               now.context.step.memory.is_exceeded()) {
      now.refuse(api_errors::insufficient_resources);
    } else {
      return false;
    }
    return true;
  });
}

// ---- messages -----------------------------------------------------------------------------------

// An update can change these settings while a removal waits, so each attempt checks them.
std::optional<ApiError> check_may_purge(const StreamConfig& config) {
  if (config.is_sealed) {
    return api_errors::stream_sealed;
  }
  if (config.deny_purge) {
    return api_errors::purge_failed.with("stream purge not permitted");
  }
  return std::nullopt;
}

std::optional<ApiError> check_may_delete(const StreamConfig& config) {
  if (config.is_sealed) {
    return api_errors::stream_sealed;
  }
  if (config.deny_delete) {
    return api_errors::message_delete_failed.with("message delete not permitted");
  }
  return std::nullopt;
}

// One purge request, which may have to wait for index pages before and after its entry.
class Purge {
 public:
  // `unindexed` counts the messages of a stream that was oversized.
  explicit Purge(PurgeCommand command, std::uint64_t unindexed = 0)
      : command_(std::move(command)), unindexed_(unindexed) {}

  bool operator()(ApiCall& call, StreamHost& home) {
    const MessageTable& messages = home.stream().messages();
    if (!messages_before_.has_value()) {
      if (call.refuses(check_may_purge(home.stream().config())) ||
          call.refuses(
              home.objects().check_purge(command_.filter, call.reply, call.context.step.wall)) ||
          begin_trim(call, home)) {
        return true;
      }
      if (!resolve_keep(messages)) {
        return false;
      }
      messages_before_ = messages.messages() + unindexed_;
      home.writer().submit(PurgedEntry{command_});
      end_before_ = messages.end();
    }
    if (home.is_busy()) {
      return false;
    }
    // Publishes that were queued before the request are stored before this continues.
    answer(call, home, *messages_before_ + (messages.end() - end_before_) - messages.messages());
    return true;
  }

 private:
  static void answer(ApiCall& call, StreamHost& home, std::uint64_t count) {
    call.log_removal("Stream purged", " messages=" + number_text(count));
    call.answer(&home, [count](JsonWriter& json) {
      json.truth("success", true);
      json.number("purged", count);
    });
  }

  // Returns false if the purge is to take effect at once. See ADR 132.
  bool begin_trim(ApiCall& call, StreamHost& home) const {
    const Stream& stream = home.stream();
    // `keep` must not count what an earlier trim is about to remove, or miss what a later one is.
    if (is_large_purge(stream.messages(), command_) ||
        (command_.keep > 0 && !stream.trims().empty()) ||
        (command_.has_filter() && stream.trims().counts_for_keep(command_.filter))) {
      home.writer().defer_next_removal();
    }
    if (!stream.trims().defers_next() || command_.removes_all_below(stream.messages().end())) {
      return false;
    }
    home.writer().submit(PurgedEntry{command_});
    call.after_trim(home, stream.trims().back(), answer);
    return true;
  }

  // An entry applies `keep` to each subject of a filter, but a request counts over all matches.
  bool resolve_keep(const MessageTable& messages) {
    if (command_.keep == 0 || !has_wildcard(command_.filter)) {
      return true;
    }
    if (!MessageFilter(messages, {command_.filter}).skip_back(kept_from_, command_.keep)) {
      return false;
    }
    command_.below = command_.keep == 0 ? kept_from_ : 1;
    command_.keep = 0;
    return true;
  }

  PurgeCommand command_;
  std::uint64_t unindexed_;
  std::uint64_t kept_from_ = ~std::uint64_t{0};
  std::optional<std::uint64_t> messages_before_;
  std::uint64_t end_before_ = 0;
};

std::optional<ApiError> check_purge(const Stream& stream, const PurgeRequest& request) {
  if (std::optional<ApiError> error = check_may_purge(stream.config())) {
    return error;
  }
  if (request.sequence > std::max(chosen_sequence_max, stream.messages().end())) {
    return api_errors::purge_failed.with("no stream has sequence " + number_text(request.sequence));
  }
  return std::nullopt;
}

void purge_oversized(ApiCall& call, const OversizedStream& oversized) {
  const Stream& stream = oversized.host->stream();
  PurgeRequest request;
  if (call.refuses_malformed(read_request(call.body, call.is_strict(), request)) ||
      call.refuses(check_purge(stream, request))) {
    return;
  }
  PurgeCommand command{request.sequence, request.keep, request.filter};
  if (!command.removes_all_below(stream.messages().end()) || stream.config().is_restoring) {
    call.refuse_oversized();
    return;
  }
  Purge step(std::move(command), oversized.messages_max());
  StreamHost& host = call.table.reopen_for_purge(oversized.host->log_id());
  ensure(!host.is_busy(), "nothing comes between the reopening and the purge");
  call.be_about(host);
  call.continue_with(host, std::move(step));
}

// Later publishes wait for a removal: they could be removed by it, or refused for lack of it.
// So do later removals, whose index pages may arrive first.
void remove_in_order(ApiCall& call, StreamHost& home, ApiCall::Step remove) {
  call.continue_with(home, [hold = home.admission().begin_removal(), step = std::move(remove)](
                               ApiCall& now, StreamHost& host) {
    if (!host.admission().is_next_removal(hold) || !step(now, host)) {
      return false;
    }
    if (host.admission().has_several_removals()) {
      host.request_index_work();  // gives the next one a turn
    }
    return true;
  });
}

void purge(ApiCall& call) {
  if (const OversizedStream* const oversized = call.find_oversized()) {
    purge_oversized(call, *oversized);
    return;
  }
  PurgeRequest request;
  StreamHost* const home = call.read_for_stream(request);
  if (home != nullptr && !call.refuses(check_purge(home->stream(), request))) {
    remove_in_order(call, *home, Purge({request.sequence, request.keep, request.filter}));
  }
}

// False while a page of the index is missing.
bool try_delete(ApiCall& call, StreamHost& home, const MessageDeleteRequest& request) {
  const Stream& stream = home.stream();
  if (!stream.messages().load_for_removal(request.sequence)) {
    return false;
  }
  if (!request.no_erase && call.context.has_too_many_erasures &&
      stream.config().storage == StorageKind::file && stream.messages().has(request.sequence)) {
    call.refuse(api_errors::too_many_erasures);
  } else if (home.writer().remove_message(request.sequence, !request.no_erase)) {
    call.answer(&home, [](JsonWriter& json) { json.truth("success", true); });
  } else if (stream.config().storage == StorageKind::memory ||
             (request.sequence >= stream.messages().first() &&
              request.sequence <= stream.last_sequence())) {
    call.refuse(api_errors::sequence_not_found.with(number_text(request.sequence)));
  } else {
    const bool is_beyond = request.sequence > stream.last_sequence();
    call.refuse(api_errors::message_delete_failed.with(is_beyond ? "stream store EOF"
                                                                 : "no message found"));
  }
  return true;
}

void delete_message(ApiCall& call) {
  MessageDeleteRequest request;
  StreamHost* const home = call.read_for_stream(request);
  if (home == nullptr) {
    return;
  }
  remove_in_order(call, *home, [request](ApiCall& now, StreamHost& host) {
    return now.refuses(check_may_delete(host.stream().config())) || try_delete(now, host, request);
  });
}

void write_message(JsonWriter& json, std::uint64_t sequence, const MessageView& message,
                   bool without_headers) {
  json.begin_object("message");
  json.text("subject", message.subject);
  json.number("seq", sequence);
  if (message.header_size > 0 && !without_headers) {
    json.text("hdrs", base64_text(message.headers()));
  }
  if (!message.payload().empty()) {  // base64 needs no escapes
    json.literal("data", base64_text(message.payload(), "\""));
  }
  json.text("time", go_time_text(message.time));
  json.end_object();
}

// One request. It pins the message that it finds until the store has read it.
class MessageGet : public std::enable_shared_from_this<MessageGet> {
 public:
  MessageGet(JetStreamContext& context, StreamHost& home, MessageGetRequest request)
      : search_(std::move(request)), pin_(home.replica().read_pins()), pacer_(context) {}

  void begin(ApiCall& call, StreamHost& home) {
    call.continue_with(home, [self = weak_from_this().lock()](ApiCall& now, StreamHost& host) {
      const std::optional<std::uint64_t> sequence = self->search_.find(host.stream().messages());
      if (sequence == 0) {
        now.refuse(api_errors::no_message_found);
      } else if (sequence.has_value()) {
        self->read_when_ready(now, host, *sequence);
      }
      return sequence.has_value();
    });
  }

 private:
  void read_when_ready(ApiCall& call, StreamHost& home, std::uint64_t sequence) {
    const std::uint32_t size = home.stream().messages().size_bound(sequence);
    pin_.hold(sequence);
    home.objects().on_get(sequence, call.reply);
    if (GetPacer::is_needed(size) && !pacer_.try_begin(home, call.reply, size)) {
      const std::shared_ptr<ApiCall> later = call.keep();
      const auto refuse = [later] { later->refuse(api_errors::cluster_not_available); };
      const auto step = [self = weak_from_this().lock(), later, refuse, &home, size,
                         until = call.context.step.now + seconds(30)] {
        if (!home.leads() || later->context.step.now >= until) {
          refuse();
        } else if (self->pacer_.try_begin(home, later->reply, size)) {
          self->read(*later, home, size);
        } else {
          return false;
        }
        return true;
      };
      if (home.replica().replies().add_large_get({step, sizeof *this + call.size(), refuse})) {
        return;
      }
    }
    read(call, home, size);
  }

  // The message may not be committed yet: it is read now, and the answer waits.
  void read(ApiCall& call, StreamHost& home, std::uint32_t size) {
    constexpr std::uint32_t bytes_per_work = 128;
    const std::uint64_t sequence = pin_.sequences().last();
    // What is read lies in memory until it is answered: not much of it comes of one step.
    call.context.step.work.charge(size / bytes_per_work);
    call.context.read(
        home.log_id(), sequence, sequence, 1,
        [self = weak_from_this().lock(), later = call.keep(),
         number = home.number()](MessagesRead& result) {
          StreamHost* const host = later->table.find(number);
          if (host != nullptr && host->leads()) {
            later->asker = {};  // an audit advisory would show the message to other clients
            later->be_about(*host);
            self->on_read(*later, *host, result);
          }
        },
        size);
  }

  void on_read(ApiCall& call, StreamHost& home, const MessagesRead& result) {
    const std::uint64_t sequence = pin_.sequences().last();
    pin_.reset();
    pacer_.release();
    const std::optional<MessageView> message =
        result.messages.empty() ? std::nullopt : read_message(result.messages.front().bytes.view());
    if (message.has_value() && result.messages.front().sequence == sequence) {
      call.answer(&home, [&](JsonWriter& json) {
        write_message(json, sequence, *message, search_.request().no_headers);
      });
    } else if (!home.stream().messages().has(sequence)) {
      begin(call, home);  // an erasure does not wait for a pin
    } else if (result.damaged == sequence && !home.replica().give_up(sequence)) {
      call.refuse(api_errors::cluster_not_available);
    } else if (result.damaged == sequence && search_.skip(sequence)) {
      begin(call, home);
    } else {
      call.refuse(api_errors::no_message_found);
    }
  }

  MessageSearch search_;
  ReadPin pin_;
  GetPacer pacer_;
};

void get_message(ApiCall& call) {
  MessageGetRequest request;
  if (StreamHost* const home = call.read_for_stream(request)) {
    std::make_shared<MessageGet>(call.context, *home, std::move(request))->begin(call, *home);
  }
}

constexpr std::string_view no_page = R"(,"total":0,"offset":0,"limit":0)";

constexpr std::array<ApiEndpoint, 4> endpoints = {{
    {"STREAM.INFO.*", "stream_info", no_page, info},
    {"STREAM.PURGE.*", "stream_purge", R"(,"purged":0)", purge},
    {"STREAM.MSG.DELETE.*", "stream_msg_delete", "", delete_message},
    {"STREAM.MSG.GET.*", "stream_msg_get", "", get_message},
}};

}  // namespace

StreamRules stream_rules(const ApiCall& call, const StreamConfig& config, bool is_pedantic) {
  const AccountJetstream& limits = call.streams.limits_for(config.replicas);
  StreamRules rules;
  rules.is_clustered = call.context.metadata->allows_peers();
  rules.is_pedantic = is_pedantic;
  rules.duplicate_window_max = call.context.step.options->jetstream.limits.max_duplicate_window;
  rules.is_max_bytes_required = limits.max_bytes_required;
  rules.max_bytes_in_file = limits.disk_max_stream_bytes;
  rules.max_bytes_in_memory = limits.memory_max_stream_bytes;
  rules.max_consumers = limits.max_consumers;
  rules.has_feature_level_2 = call.context.metadata->understands(feature::stream_features);
  rules.level_2_pending = check_level_pending(call.context, feature::stream_features);
  return rules;
}

std::span<const ApiEndpoint> stream_endpoints() { return endpoints; }

}  // namespace rubus
