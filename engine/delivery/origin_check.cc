// Delivery: what becomes of a message that its origin does not entitle to its subject, and who sent
// a request.
#include "engine/accounts/account.h"
#include "engine/accounts/service_step.h"
#include "engine/base/text_number.h"
#include "engine/delivery.h"
#include "engine/peer/peer_link.h"
#include "engine/session/client_connection.h"
#include "engine/text/address_text.h"
#include "engine/text/quoted.h"

namespace rubus {

void Delivery::note_refused(const Account& account, std::string_view subject) {
  constexpr Duration warning_interval = seconds(10);
  ++refused_;
  if (step_.now < next_refusal_warning_) {
    return;
  }
  next_refusal_warning_ = step_.now + warning_interval;
  step_.log(LogLevel::warning,
            "Dropped a reply or delivery addressed to a reserved subject: account=" +
                in_quotes(account.name()) + " subject=" + in_quotes(subject) +
                " total=" + number_text(refused_));
}

std::string Delivery::describe_sender(const MessageSource& source) const {
  if (!source.sender.empty()) {
    return std::string(source.sender);
  }
  const PeerLink* const peer = source.peer;
  if (peer != nullptr && source.kind != ConnectionKind::leaf) {
    const std::string_view told = peer->parser.sender();
    return told.empty() ? "server=" + in_quotes(peer->remote_name) : std::string(told);
  }
  std::string text;
  if (source.client != nullptr) {
    const ConnectionRecord record = source.client->record();
    text = "user=" + in_quotes(record.user) + " user_account=" + in_quotes(record.account) +
           " address=" + host_and_port_text(record.remote) + " ";
  } else if (const PeerLink* const leaf = source.via != nullptr ? source.via->leaf : peer) {
    text = "leaf=" + in_quotes(leaf->remote_name) +
           " user_account=" + in_quotes(leaf->account->name()) +
           " address=" + host_and_port_text(leaf->remote()) + " ";
  }
  return text + "server=" + in_quotes(step_.options->identity.server_name);
}

}  // namespace rubus
