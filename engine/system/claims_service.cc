#include "engine/system/claims_service.h"

#include "engine/system/server_json.h"

namespace rubus {

namespace {

// Empty if the subject names no account.
std::string_view account_in_claims_subject(std::string_view subject) {
  constexpr std::string_view marker = ".ACCOUNT.";
  const std::size_t at = subject.find(marker);
  subject.remove_prefix(at == std::string_view::npos ? subject.size() : at + marker.size());
  return subject.substr(0, subject.find('.'));
}

std::string_view without_line_end(std::string_view text) {
  return text.substr(0, text.find_last_not_of("\r\n") + 1);
}

std::string_view failure_of(const JobDone& done) {
  if (done.accepted) {
    return {};
  }
  return done.result.empty() ? std::string_view("the resolver is busy; try again") : done.result;
}

}  // namespace

ClaimsService::ClaimsService(ResolverChannel& channel, const AccountDirectory& directory)
    : channel_(channel),
      directory_(directory),
      kind_(channel.step.options->authorization.operators.resolver) {
  const auto update = [this](const Request& request) { on_update(request); };
  channel.subscribe("$SYS.REQ.ACCOUNT.*.CLAIMS.UPDATE", update);
  channel.subscribe("$SYS.ACCOUNT.*.CLAIMS.UPDATE", update);
  if (kind_ == ResolverKind::full || kind_ == ResolverKind::cache) {
    channel.subscribe("$SYS.REQ.CLAIMS.UPDATE", update);
    channel.subscribe("$SYS.REQ.CLAIMS.LIST", [this](const Request& request) { on_list(request); });
    channel.subscribe("$SYS.REQ.CLAIMS.DELETE",
                      [this](const Request& request) { on_delete(request); });
  }
  if (kind_ == ResolverKind::full) {
    channel.subscribe("$SYS.REQ.ACCOUNT.*.CLAIMS.LOOKUP", [this](const Request& request) {
      channel_.respond(request.reply,
                       directory_.jwt_of(account_in_claims_subject(request.subject)));
    });
  }
}

void ClaimsService::on_update(const Request& request) {
  constexpr const char* failed = "jwt update resulted in error";
  const std::string_view token = without_line_end(request.payload);
  std::string error;
  const std::optional<Jwt> jwt = decode_jwt(token, error);
  if (!jwt.has_value() || jwt->type != "account") {
    respond(request.reply, "n/a", failed, error.empty() ? "not account claim" : error);
    return;
  }
  const std::string key = jwt->claims.subject.substr(0, 64);
  const std::string named(account_in_claims_subject(request.subject));
  if (!named.empty() && named != key) {
    respond(request.reply, named, failed, "subject does not match jwt content");
  } else if (kind_ != ResolverKind::full && directory_.find(key) == nullptr) {
    respond(request.reply, key,
            kind_ == ResolverKind::cache ? "jwt update cache skipped" : "jwt update skipped", {});
  } else {
    channel_.submit(JobKind::account_push, token,
                    [this, key, reply = std::string(request.reply)](const JobDone& done) {
                      respond(reply, key, done.accepted ? "jwt updated" : failed, failure_of(done));
                    });
  }
}

void ClaimsService::on_delete(const Request& request) {
  channel_.submit(JobKind::account_delete, without_line_end(request.payload),
                  [this, reply = std::string(request.reply)](const JobDone& done) {
                    respond(reply, {},
                            done.accepted ? "deleted " + done.result + " accounts"
                                          : "delete accounts request failed",
                            failure_of(done));
                  });
}

void ClaimsService::on_list(const Request& request) {
  std::string text;
  JsonWriter json(text, JsonStyle::compact);
  json.begin_object({});
  json.begin_array("data");
  for (const auto& [key, entry] : directory_.entries()) {
    json.text({}, key);
  }
  json.end_array();
  write_server(json, "server", channel_.step, ++replies_);
  json.end_object();
  channel_.respond(request.reply, text);
}

void ClaimsService::respond(std::string_view reply, const std::string& account, std::string message,
                            std::string_view error) {
  const bool is_success = error.empty();
  if (!is_success) {
    message.append(" - ").append(error);
  }
  channel_.step.log(is_success ? LogLevel::info : LogLevel::error,
                    account.empty() ? message : message + ": account=" + account);
  std::string text;
  JsonWriter json(text, JsonStyle::compact);
  json.begin_object({});
  write_server(json, "server", channel_.step, ++replies_);
  json.begin_object(is_success ? "data" : "error");
  json.text_if_set("account", account);
  json.number("code", std::int64_t{is_success ? 200 : 500});
  json.text(is_success ? "message" : "description", message);
  json.end_object();
  json.end_object();
  channel_.respond(reply, text);
}

}  // namespace rubus
