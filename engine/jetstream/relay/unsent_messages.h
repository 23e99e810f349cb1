// Held messages that the relay does not pass on, and their answers.
#pragma once

#include "engine/jetstream/context/post.h"
#include "engine/wire/publish_command.h"

namespace rubus {

class Accounts;

bool is_cancelled_pull(Accounts& accounts, const Account& account, const PublishCommand& publish);
void send_no_responders(Post& post, Account& account, const PublishCommand& publish);
// For a stream whose leader may have lost earlier messages. Returns true if it has refused.
bool refuse_if_object_part(Post& post, Account& account, const PublishCommand& publish);

}  // namespace rubus
