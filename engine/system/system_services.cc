#include "engine/system/system_services.h"

#include <algorithm>
#include <utility>

#include "engine/accounts/request_info.h"
#include "engine/connections/connections.h"
#include "engine/routing/reply_address.h"
#include "engine/routing/subject.h"
#include "engine/system/user_info.h"
#include "engine/trace/trace_headers.h"

namespace rubus {

namespace {

std::string_view token_of(std::string_view subject, std::size_t wanted) {
  TokenCursor cursor(subject);
  std::string_view token;
  for (std::size_t at = 0; cursor.next(token); ++at) {
    if (at == wanted) {
      return token;
    }
  }
  return {};
}

std::string with_id(std::string_view subject, std::string_view id) {
  std::string text(subject);
  if (const std::size_t at = text.find("<id>"); at != std::string::npos) {
    text.replace(at, 4, id);
  }
  return text;
}

}  // namespace

void SystemServices::start() {
  const std::string& name = context_.options->system_account;
  Account* account = name.empty() ? nullptr : accounts_.find(name);
  if (account == nullptr) {
    return;
  }
  outbox_.open(name);
  const bool is_first = context_.options->shard.index == 0;
  std::uint32_t number = 0;
  for (const SystemSubject& subject : system_subjects()) {
    if (is_first || subject.in_every_shard) {
      services_.push_back(
          std::make_unique<Service>(Service{ServiceKind::system_request, account, number}));
      subscriptions_.push_back(Subscription::create_for_service(
          services_.back().get(), with_id(subject.subject, context_.options->identity.server_id)));
      account->insert(subscriptions_.back());
    }
    ++number;
  }
  if (is_first) {
    events_.start_heartbeat();
  }
}

void SystemServices::stop() {
  for (Subscription* subscription : subscriptions_) {
    accounts_.find(outbox_.account_name())->remove(subscription);
    Subscription::destroy(subscription);
  }
  subscriptions_.clear();
  services_.clear();
  outbox_.close();
}

void SystemServices::on_timer(const Timer& timer) {
  events_.on_timer(timer);
  if (!EarlyEvents::owns(timer)) {
    answers_.log_dropped();
  }
}

void SystemServices::count_interest(Account& account) const {
  for (const Subscription* each : subscriptions_) {
    if (each->service->account == &account) {
      account.count_interest(*each);
    }
  }
}

void SystemServices::flush() {
  // What is published may bring new requests and events, and these new answers.
  for (;;) {
    for (const std::uint64_t number : std::exchange(kicked_, {})) {
      if (LeafSession* const leaf = connections_.find_leaf(number); leaf != nullptr) {
        leaf->kick();
      }
    }
    if (events_.may_tell()) {
      // Numbers before what changed them.
      outbox_.publish_first([this] { events_.begin_telling(); });
    }
    if (outbox_.is_empty() && answers_.may_answer()) {
      answers_.begin_answering();
    }
    if (!has_waiting()) {
      break;
    }
    outbox_.flush();
  }
}

bool SystemServices::on_request(const Service& service, const MessageSource& source,
                                const PublishCommand& publish) {
  SystemRequest request;
  request.zone = system_subjects()[service.number].zone;
  request.subject = publish.subject;
  request.reply = publish.reply;
  request.asker = asker_of(publish);
  std::string_view payload = publish.body.substr(publish.header_size);
  payload.remove_suffix(2);
  switch (request.zone) {
    case SystemZone::remote_statsz:
    case SystemZone::remote_shutdown:
      events_.on_remote(token_of(request.subject, 2), request.zone == SystemZone::remote_shutdown);
      return false;
    case SystemZone::user_info:
      on_user_info(request, source, publish);
      return true;
    case SystemZone::count_subscribers:
      ask_count(std::move(request), payload, publish);
      return true;
    case SystemZone::idz:
    case SystemZone::statsz:
    case SystemZone::varz:
    case SystemZone::subsz:
    case SystemZone::connz:
    case SystemZone::routez:
    case SystemZone::gatewayz:
    case SystemZone::leafz:
    case SystemZone::accountz:
    case SystemZone::accstatz:
    case SystemZone::jsz:
    case SystemZone::healthz:
    case SystemZone::ipqueuesz:
    case SystemZone::raftz:
    case SystemZone::account_info:
    case SystemZone::account_conns:
    case SystemZone::account_jsz:
    case SystemZone::reload:
    case SystemZone::kick:
    case SystemZone::lame_duck:
    case SystemZone::account_subscribers:
      break;
  }
  return take(std::move(request), payload);
}

bool SystemServices::take(SystemRequest request, std::string_view json) {
  request.options = read_options(context_, request.zone, json);
  const bool is_command = request.zone == SystemZone::kick || request.zone == SystemZone::lame_duck;
  if (is_command) {
    // Nonsense is not answered, as nothing would be done.
    if (!json.empty() && request.options.fault.empty()) {
      on_connection_command(request);
    }
    return true;
  }
  if (!request.options.is_meant && request.zone != SystemZone::idz) {
    return true;  // another server is meant: silence
  }
  if (request.zone == SystemZone::reload) {
    ask_reload(std::move(request));
    return true;
  }
  if (request.reply.empty()) {
    // Whoever asks for nobody's ear asks all servers to speak up.
    if (request.zone == SystemZone::statsz) {
      events_.tell_statsz();
    }
    return true;
  }
  if (request.zone == SystemZone::account_subscribers) {
    // Another server asks; it does not wait for who has nothing to say.
    request.account = request.options.account;
    if (request.options.fault.empty() && accounts_.find(request.account) != nullptr) {
      answers_.ask_later(std::move(request));
    }
    return true;
  }
  if (!request.options.fault.empty()) {
    outbox_.answer(request, outbox_.refusal(400, request.options.fault, false));
    return true;
  }
  const bool names_account = token_of(request.subject, 2) == "ACCOUNT";
  if (names_account) {
    request.account = token_of(request.subject, 3);
  }
  std::string& query = request.options.query;
  if (request.zone == SystemZone::accstatz) {
    if (request.account != "PING") {
      if (accounts_.all().find(request.account) == accounts_.all().end()) {
        return true;
      }
      // Of equal names the first counts.
      std::string forced;
      add_parameter(forced, "accounts", request.account);
      query = forced + "&" + query;
    }
  } else if (names_account) {
    std::string forced;
    add_parameter(forced, "acc", request.account);
    query = forced + (request.zone == SystemZone::subsz ? "&subs=1&" : "&") + query;
  }
  if (request.options.has_subject_filter && query.find("acc=") == std::string::npos) {
    outbox_.answer(
        request, outbox_.refusal(500, "filter by subject only valid with account filtering", true));
    return true;
  }
  answers_.ask_later(std::move(request));
  return true;
}

// What came through an import was asked by another account, as its header tells.
std::string SystemServices::asker_of(const PublishCommand& publish) const {
  if (!came_through_import(publish.reply)) {
    return outbox_.account_name();
  }
  std::string asker = read_request_info(header_block_of(publish)).account;
  return accounts_.all().count(asker) != 0 ? asker : std::string();
}

// What comes while the configuration is being read may mean a later one: it is read once more.
void SystemServices::ask_reload(SystemRequest request) {
  if (reloading_.size() + reload_next_.size() >= reloads_max) {
    answers_.count_dropped();
  } else if (reloading_.empty()) {
    context_.output->reload_wanted = true;
    reloading_.push_back(std::move(request));
  } else {
    reload_next_.push_back(std::move(request));
  }
}

void SystemServices::on_reloaded(const ReloadDone& done) {
  for (const SystemRequest& request : std::exchange(reloading_, std::exchange(reload_next_, {}))) {
    outbox_.answer(request, done.trouble == nullptr
                                ? outbox_.envelope({}, {})
                                : outbox_.refusal(500, done.trouble->text, false));
  }
  context_.output->reload_wanted = context_.output->reload_wanted || !reloading_.empty();
}

// "subject [queue]": in the account of who asks.
void SystemServices::ask_count(SystemRequest request, std::string_view payload,
                               const PublishCommand& publish) {
  const std::size_t blank = std::min(payload.find(' '), payload.size());
  request.options.subject = payload.substr(0, blank);
  request.options.queue = payload.substr(std::min(blank + 1, payload.size()));
  request.account = read_request_info(header_block_of(publish)).account;
  if (request.account.empty()) {
    request.account = outbox_.account_name();
  }
  if (!request.reply.empty()) {
    answers_.ask_later(std::move(request));
  }
}

void SystemServices::on_connection_command(const SystemRequest& request) {
  const ShardPlace& place = context_.options->shard;
  const std::uint64_t cid = request.options.cid;
  const bool is_ours = (cid == 0 ? 0 : (cid - 1) % place.count) == place.index;
  if (!is_ours) {
    return;
  }
  const bool is_kick = request.zone == SystemZone::kick;
  ClientConnection* const session = connections_.find_client(cid);
  LeafSession* const leaf = is_kick ? connections_.find_leaf(cid) : nullptr;
  if (session == nullptr && leaf == nullptr) {
    outbox_.answer(
        request, outbox_.refusal(
                     500, is_kick ? "no such client or leafnode id" : "no such client id", false));
    return;
  }
  outbox_.answer(request, outbox_.envelope({}, {}));
  if (leaf != nullptr) {
    kicked_.push_back(cid);  // later: its subscriptions may just be walked over
  } else if (is_kick) {
    session->close(CloseReason::kicked, true);
  } else {
    session->send_lame_duck_info();
  }
}

void SystemServices::on_user_info(const SystemRequest& request, const MessageSource& source,
                                  const PublishCommand& publish) {
  const RequestInfo said = read_request_info(header_block_of(publish));
  const ClientConnection* session = nullptr;
  if (said.id != 0) {
    const bool is_here = said.server == context_.options->identity.server_name;
    session = is_here ? connections_.find_client(said.id) : nullptr;
  } else if (token_of(request.subject, 4).empty()) {
    session = source.client;  // asked within the system account itself
  }
  if (session != nullptr) {
    outbox_.answer(request, outbox_.envelope("data", user_info_text(*session, context_.wall)));
  }
}

}  // namespace rubus
