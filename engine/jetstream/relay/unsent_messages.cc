#include "engine/jetstream/relay/unsent_messages.h"

#include <string>

#include "engine/accounts/route.h"
#include "engine/jetstream/readers/status_block.h"
#include "engine/jetstream/relay/request_kinds.h"
#include "engine/stream/api_error.h"
#include "engine/text/json_writer.h"

namespace rubus {

// Behind an import, a leader on another server cannot tell a requester that has unsubscribed from
// one that route permissions hide, and would deliver to it.
bool is_cancelled_pull(Accounts& accounts, const Account& account, const PublishCommand& publish) {
  return read_pull_text(publish).has_value() &&
         Route().find_requester(accounts, account, publish.reply).empty();
}

void send_no_responders(Post& post, Account& account, const PublishCommand& publish) {
  if (expects_answer(publish)) {
    post.send(account, reply_address_of(publish), {},
              status_block("503", "Nats-Subject: " + std::string(publish.subject) + "\r\n"), {});
  }
}

// nats.go sends an object's metadata before its chunks are acknowledged, which would replace the
// stored version with an incomplete one. It would repeat a chunk out of order after a status 503.
bool refuse_if_object_part(Post& post, Account& account, const PublishCommand& publish) {
  if (!publish.subject.starts_with("$O.") || !expects_answer(publish)) {
    return false;
  }
  std::string text;
  JsonWriter json(text, JsonStyle::compact);
  json.begin_object({});
  write(json, ApiError(api_errors::cluster_not_available));
  json.end_object();
  post.send(account, reply_address_of(publish), text);
  return true;
}

}  // namespace rubus
