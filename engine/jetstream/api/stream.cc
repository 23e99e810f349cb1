// $JS.API.STREAM.…: streams are made, changed, shown, emptied and removed; single messages are read
// and removed.
#include <algorithm>

#include "engine/base/ensure.h"
#include "engine/base/text_number.h"
#include "engine/jetstream/api/asset_info.h"
#include "engine/jetstream/api/call.h"
#include "engine/jetstream/api/message_search.h"
#include "engine/jetstream/api/page.h"
#include "engine/jetstream/api/requests.h"
#include "engine/jetstream/host/stream_table.h"
#include "engine/routing/pattern_set.h"
#include "engine/stream/storage_room.h"
#include "engine/stream/stream_config_json.h"
#include "engine/stream/stream_config_rules.h"
#include "engine/text/base64_text.h"
#include "engine/text/go_text.h"

namespace rubus {

namespace {

// ---- make and change ----------------------------------------------------------------------------

// Whether its subjects are those of another stream already.
std::optional<ApiError> judge_subjects(ApiCall& call, const StreamConfig& config) {
  const PatternSet wanted(config.subjects);
  bool is_taken = false;
  for (const auto& [name, home] : call.streams.by_name) {
    if (name != config.name && !is_taken) {
      is_taken = wanted.overlaps(home->stream().config().subjects);
    }
  }
  call.context.work += wanted.looked_at();
  if (wanted.takes_too_long()) {
    return api_errors::stream_invalid_config.with(PatternSet::complaint);
  }
  return is_taken ? std::optional<ApiError>(api_errors::subjects_overlap) : std::nullopt;
}

// What a stream may take at most is promised to it.
std::optional<ApiError> judge_bytes(ApiCall& call, const StreamConfig& config) {
  if (config.max_bytes <= 0) {
    return std::nullopt;
  }
  std::uint64_t promised = 0;
  std::uint64_t promised_by_account = 0;
  for (const auto& [account, streams] : call.table.accounts()) {
    for (const auto& [name, home] : streams->by_name) {
      const StreamConfig& other = home->stream().config();
      if (other.storage == config.storage && other.max_bytes > 0 &&
          (streams.get() != &call.streams || name != config.name)) {
        const std::uint64_t most = static_cast<std::uint64_t>(other.max_bytes);
        promised += most;
        promised_by_account += streams.get() == &call.streams ? most : 0;
      }
    }
    call.context.work += streams->by_name.size();
  }
  const AccountJetstream& account = call.streams.limits;
  const JetstreamOptions& server = call.context.step.options->jetstream;
  if (!StorageRoom{account.max_memory, account.max_file}.can_promise(config, promised_by_account) ||
      !StorageRoom{server.max_memory_bytes, server.max_file_bytes}.can_promise(config, promised)) {
    return no_room_for(config);
  }
  return std::nullopt;
}

std::optional<ApiError> judge_room(const ApiCall& call) {
  const std::int64_t most = call.streams.limits.max_streams;
  if (most >= 0 && call.streams.by_name.size() >= static_cast<std::uint64_t>(most)) {
    return api_errors::too_many_streams;
  }
  if (!call.context.admits_new_stream()) {
    return api_errors::insufficient_resources;
  }
  return std::nullopt;
}

void create(ApiCall& call) {
  StreamRequest request;
  if (call.refuses(read_stream_request(call.body, call.is_strict(), request)) ||
      call.refuses(check_new(call.name(0), request.config)) ||
      call.refuses(complete(request.config, stream_rules(call, request.pedantic)))) {
    return;
  }
  StreamHost* home = call.streams.find(call.name(0));
  const bool is_new = home == nullptr;
  if (!is_new && !(home->stream().config() == request.config)) {
    call.refuse(api_errors::stream_name_in_use);
    return;
  }
  // Who is told to delete the one that was lost must not find another one under its name.
  if (is_new && call.table.has_lost(call.streams, call.name(0))) {
    call.refuse(
        api_errors::stream_invalid_config.with("a stream with this name exists but could not be "
                                               "recovered: restore its files, or delete it"));
    return;
  }
  if (is_new) {
    if (call.refuses(judge_room(call)) || call.refuses(judge_bytes(call, request.config)) ||
        call.refuses(judge_subjects(call, request.config))) {
      return;
    }
    home = &call.table.create(call.streams, std::move(request.config));
  }
  call.answer(home, [&](JsonWriter& json) {
    write_stream_info(json, call.context, *home, {});
    json.truth_if_set("did_create", true);
  });
  if (is_new) {
    home->advisories().stream_action("create");
  }
}

void update(ApiCall& call) {
  StreamRequest request;
  if (call.refuses(read_stream_request(call.body, call.is_strict(), request)) ||
      call.refuses(complete(request.config, stream_rules(call, request.pedantic))) ||
      call.refuses(check_name(call.name(0), request.config))) {
    return;
  }
  StreamHost* const home = call.find_stream();
  if (home == nullptr || call.refuses(check_update(home->stream().config(), request.config))) {
    return;
  }
  if (call.refuses(judge_bytes(call, request.config)) ||
      call.refuses(judge_subjects(call, request.config))) {
    return;
  }
  home->configure(std::move(request.config));
  call.answer(home, [&](JsonWriter& json) { write_stream_info(json, call.context, *home, {}); });
  home->advisories().stream_action("modify");
}

void remove(ApiCall& call) {
  if (call.refuses(check_empty(call.body))) {
    return;
  }
  if (call.streams.find(call.name(0)) == nullptr &&
      call.table.give_up_lost(call.streams, call.name(0))) {
    call.answer(nullptr, [](JsonWriter& json) { json.truth("success", true); });
    return;
  }
  StreamHost* const home = call.find_stream();
  if (home == nullptr) {
    return;
  }
  call.table.remove(*home);
  call.answer(home, [](JsonWriter& json) { json.truth("success", true); });
  home->advisories().stream_action("delete");
}

// ---- show ---------------------------------------------------------------------------------------

std::vector<const StreamHost*> chosen(ApiCall& call, const StreamListRequest& request) {
  std::vector<const StreamHost*> homes;
  call.context.work += call.streams.by_name.size();
  for (const auto& [name, home] : call.streams.by_name) {
    const std::vector<std::string>& subjects = home->stream().config().subjects;
    if (request.subject.empty() || subjects_collide(subjects, std::span(&request.subject, 1))) {
      homes.push_back(home);
    }
  }
  return homes;
}

void names(ApiCall& call) {
  StreamListRequest request;
  if (call.refuses(read_request(call.body, call.is_strict(), request))) {
    return;
  }
  const std::vector<const StreamHost*> homes = chosen(call, request);
  call.answer(nullptr, [&](JsonWriter& json) {
    write_stream_names(json, homes.size(), request.offset,
                       [&homes](std::uint64_t at) -> std::string_view {
                         return homes[at]->stream().config().name;
                       });
  });
}

void list(ApiCall& call) {
  StreamListRequest request;
  if (call.refuses(read_request(call.body, call.is_strict(), request))) {
    return;
  }
  const std::vector<const StreamHost*> homes = chosen(call, request);
  StreamInfoWishes wishes;
  wishes.form = InfoForm::list;
  call.answer(nullptr, [&](JsonWriter& json) {
    const PageOf page = write_page(json, homes.size(), request.offset, infos_per_page);
    json.begin_array("streams");
    for (std::uint64_t at = page.first; at < page.end; ++at) {
      json.begin_object({});
      write_stream_info(json, call.context, *homes[at], wishes);
      json.end_object();
    }
    json.end_array();
  });
}

void info(ApiCall& call) {
  StreamInfoRequest request;
  StreamHost* const home = call.read_for_stream(request);
  if (home == nullptr) {
    return;
  }
  std::uint64_t matching = 0;
  if (request.subjects_filter == ">") {
    matching = home->stream().messages().subjects().size();  // no need to look at each of them
    call.context.work += matching;
  } else if (!request.subjects_filter.empty()) {
    call.context.work += home->stream().messages().subjects().size();
    home->stream().messages().subjects().for_each_matching(request.subjects_filter,
                                                           [&matching](const StreamSubject&) {
                                                             ++matching;
                                                             return true;
                                                           });
  }
  StreamInfoWishes wishes;
  wishes.form = InfoForm::info;
  wishes.has_deleted_details = request.deleted_details;
  wishes.subjects_filter = request.subjects_filter;
  wishes.subjects_offset = static_cast<std::uint64_t>(std::max<std::int64_t>(0, request.offset));
  call.answer(home, [&](JsonWriter& json) {
    json.number("total", matching);
    json.number("offset", wishes.subjects_offset);
    json.number("limit", matching == 0 ? 0 : subjects_per_page);
    write_stream_info(json, call.context, *home, wishes);
  });
}

// ---- messages -----------------------------------------------------------------------------------

void purge(ApiCall& call) {
  PurgeRequest request;
  StreamHost* const home = call.read_for_stream(request);
  if (home == nullptr) {
    return;
  }
  const StreamConfig& config = home->stream().config();
  if (config.is_sealed) {
    call.refuse(api_errors::stream_sealed);
  } else if (config.deny_purge) {
    call.refuse(api_errors::purge_failed.with("stream purge not permitted"));
  } else if (request.sequence > std::max(chosen_sequence_max, home->stream().messages().end())) {
    call.refuse(
        api_errors::purge_failed.with("no stream has sequence " + number_text(request.sequence)));
  } else {
    const std::uint64_t count = home->purge({request.sequence, request.keep, request.filter});
    call.answer(home, [count](JsonWriter& json) {
      json.truth("success", true);
      json.number("purged", count);
    });
  }
}

void delete_message(ApiCall& call) {
  MessageDeleteRequest request;
  StreamHost* const home = call.read_for_stream(request);
  if (home == nullptr) {
    return;
  }
  const StreamConfig& config = home->stream().config();
  if (config.is_sealed) {
    call.refuse(api_errors::stream_sealed);
  } else if (config.deny_delete) {
    call.refuse(api_errors::message_delete_failed.with("message delete not permitted"));
  } else if (home->remove_message(request.sequence, !request.no_erase)) {
    call.answer(home, [](JsonWriter& json) { json.truth("success", true); });
  } else if (config.storage == StorageKind::memory) {
    call.refuse(api_errors::sequence_not_found.with(number_text(request.sequence)));
  } else {
    const bool is_beyond = request.sequence > home->stream().last_sequence();
    call.refuse(api_errors::message_delete_failed.with(is_beyond ? "stream store EOF"
                                                                 : "no message found"));
  }
}

void write_message(JsonWriter& json, std::uint64_t sequence, const MessageView& message,
                   bool without_headers) {
  json.begin_object("message");
  json.text("subject", message.subject);
  json.number("seq", sequence);
  if (message.header_size > 0 && !without_headers) {
    json.text("hdrs", base64_text(message.headers()));
  }
  json.text_if_set("data", base64_text(message.payload()));
  json.text("time", go_time_text(message.time));
  json.end_object();
}

void get_message(ApiCall& call) {
  constexpr std::uint32_t bytes_per_work = 128;
  MessageGetRequest request;
  StreamHost* const home = call.read_for_stream(request);
  if (home == nullptr) {
    return;
  }
  call.context.work += search_work(home->stream(), request);
  const std::uint64_t sequence = find_message(home->stream(), request);
  if (sequence == 0) {
    call.refuse(api_errors::no_message_found);
    return;
  }
  // What is read lies in memory until it is answered: not much of it comes of one step.
  call.context.work += home->stream().messages().at(sequence).size / bytes_per_work;
  // It may be on its way to the disk still, and be gone again when it is there: it is read now, and
  // the answer waits. The request is over by then: what the answer needs is kept.
  JetStreamContext& context = call.context;
  const MessageTable& messages = home->stream().messages();
  context.read(
      home->log_id(), sequence, sequence, 1,
      [&context, &table = call.table, &streams = call.streams, endpoint = call.endpoint,
       reply = std::string(call.reply), sequence,
       without_headers = request.no_headers](MessagesRead& read) {
        StreamHost* const now = table.find(read.log);
        if (now == nullptr || !now->leads()) {
          return;  // it is no more, or somebody else knows better
        }
        ApiCall later(context, table, streams);
        later.endpoint = endpoint;
        later.reply = reply;
        later.be_about(*now);
        const std::optional<MessageView> message =
            read.messages.empty() ? std::nullopt : read_message(read.messages.front().bytes.view());
        if (!message.has_value() || read.messages.front().sequence != sequence) {
          const bool is_gone = read.damaged != sequence || now->give_up(sequence);
          later.refuse(is_gone ? ApiError(api_errors::no_message_found)
                               : ApiError(api_errors::cluster_not_available));
          return;
        }
        later.answer(now, [&](JsonWriter& json) {
          write_message(json, sequence, *message, without_headers);
        });
      },
      messages.has(sequence) ? messages.at(sequence).size : 0);
}

// Of a later feature: said rather than left unanswered.
void not_yet(ApiCall& call) {
  ApiError error = api_errors::bad_request;
  error.description = "backup and restore are not supported by this server yet";
  call.refuse(error);
}

constexpr std::string_view no_page = R"(,"total":0,"offset":0,"limit":0)";

constexpr std::array<ApiEndpoint, 11> endpoints = {{
    {"STREAM.CREATE.*", "stream_create", "", create},
    {"STREAM.UPDATE.*", "stream_update", "", update},
    {"STREAM.NAMES", "stream_names", R"(,"total":0,"offset":0,"limit":0,"streams":null)", names},
    {"STREAM.LIST", "stream_list", R"(,"total":0,"offset":0,"limit":0,"streams":[])", list},
    {"STREAM.INFO.*", "stream_info", no_page, info},
    {"STREAM.DELETE.*", "stream_delete", "", remove},
    {"STREAM.PURGE.*", "stream_purge", R"(,"purged":0)", purge},
    {"STREAM.MSG.DELETE.*", "stream_msg_delete", "", delete_message},
    {"STREAM.MSG.GET.*", "stream_msg_get", "", get_message},
    {"STREAM.SNAPSHOT.*", "stream_snapshot", "", not_yet},
    {"STREAM.RESTORE.*", "stream_restore", R"(,"deliver_subject":"")", not_yet},
}};

}  // namespace

StreamRules stream_rules(const ApiCall& call, bool is_pedantic) {
  const AccountJetstream& limits = call.streams.limits;
  StreamRules rules;
  rules.is_clustered = call.context.catalogue != nullptr;
  rules.is_pedantic = is_pedantic;
  rules.duplicate_window_max = call.context.step.options->jetstream.limits.max_duplicate_window;
  rules.is_max_bytes_required = limits.max_bytes_required;
  rules.max_bytes_in_file = limits.disk_max_stream_bytes;
  rules.max_bytes_in_memory = limits.memory_max_stream_bytes;
  return rules;
}

std::span<const ApiEndpoint> stream_endpoints() { return endpoints; }

const ApiEndpoint* find_endpoint(std::string_view subject) {
  const auto found =
      std::find_if(endpoints.begin(), endpoints.end(),
                   [subject](const ApiEndpoint& each) { return each.subject == subject; });
  ensure(found != endpoints.end(), "an endpoint is called as it stands in the table");
  return found;
}

}  // namespace rubus
