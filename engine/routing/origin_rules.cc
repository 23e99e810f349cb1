#include "engine/routing/origin_rules.h"

#include <algorithm>
#include <initializer_list>

#include "engine/routing/inbox_service.h"
#include "engine/routing/reserved_subjects.h"

namespace rubus {

namespace {

bool starts_with_any(std::string_view subject, std::initializer_list<std::string_view> prefixes) {
  return std::ranges::any_of(
      prefixes, [subject](std::string_view prefix) { return subject.starts_with(prefix); });
}

bool is_acknowledgement_subject(std::string_view subject) {
  return starts_with_any(subject, {"$JS.ACK.", "$JS.FC.", "$JS.SNAPSHOT."});
}

OriginKind required_in_system_account(std::string_view subject) {
  if (starts_with_any(subject, {"$SYS.DEBUG.", "$MQTT."}) ||
      (subject.starts_with("$JSC.") && !subject.starts_with("$JSC.R."))) {
    return OriginKind::request;
  }
  return starts_with_any(subject, {"$SYS.SERVER.", "$SYS.ACCOUNT.", "$SYS.LATENCY."})
             ? OriginKind::event
             : OriginKind::reply;
}

}  // namespace

std::string_view api_operation_of(std::string_view subject) {
  constexpr std::string_view jetstream = "$JS.";
  constexpr std::string_view api = "API.";
  if (!subject.starts_with(jetstream)) {
    return {};
  }
  subject.remove_prefix(jetstream.size());
  if (!subject.starts_with(api)) {
    subject.remove_prefix(subject.find('.') + 1);  // the domain
  }
  return subject.starts_with(api) ? subject.substr(api.size()) : std::string_view();
}

std::string own_domain_prefix(const Options& options) {
  const JetstreamOptions& jetstream = options.jetstream;
  return jetstream.enabled && !jetstream.domain.empty() ? "$JS." + jetstream.domain + ".API." : "";
}

bool is_server_reply(std::string_view subject) {
  return is_acknowledgement_subject(subject) || subject.starts_with("_R_.");
}

bool is_jetstream_request(std::string_view subject) {
  return subject.starts_with("$JS.") &&
         (is_acknowledgement_subject(subject) || !api_operation_of(subject).empty());
}

OriginKind required_origin(std::string_view subject, bool is_system_account) {
  if (!may_require_origin(subject)) {
    return OriginKind::reply;
  }
  if (!api_operation_of(subject).empty() || is_acknowledgement_subject(subject) ||
      subject.starts_with("$SYS.REQ.") || is_reserved_subject(subject, false)) {
    return OriginKind::request;
  }
  if (subject.starts_with("$JS.EVENT.")) {
    return OriginKind::event;
  }
  return is_system_account ? required_in_system_account(subject) : OriginKind::reply;
}

bool may_call_service(OriginKind origin, const Service& service) {
  switch (service.kind) {
    case ServiceKind::import_response:
      return true;
    case ServiceKind::stream:
      return may_be_stored(origin);
    case ServiceKind::service_import:
      return origin >= OriginKind::output;
    case ServiceKind::system_request:
      return origin >= OriginKind::event;
    case ServiceKind::jetstream:
      return origin == OriginKind::request;
    case ServiceKind::inbox:
      return origin >= static_cast<const InboxService&>(service).least_origin;
    case ServiceKind::stand_in:
      break;
  }
  return false;
}

bool is_valid_destination(std::string_view subject, bool is_system_account) {
  return !is_server_reply(subject) &&
         may_use_subject(OriginKind::output, subject, is_system_account);
}

OriginKind response_origin(OriginKind own, std::string_view reply, bool is_reply_restricted) {
  if (is_reply_restricted) {
    return OriginKind::reply;
  }
  return is_server_reply(reply) ? own : OriginKind::output;
}

bool is_logged_request(std::string_view subject) {
  const std::string_view operation = api_operation_of(subject);
  return !operation.empty() && starts_with_any(operation, {"STREAM.DELETE.", "STREAM.PURGE.",
                                                           "ACCOUNT.PURGE.", "MQTT.DELETE."});
}

}  // namespace rubus
