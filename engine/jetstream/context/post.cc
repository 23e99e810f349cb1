#include "engine/jetstream/context/post.h"

#include <algorithm>

#include "engine/wire/header_edit.h"
#include "engine/wire/message_line.h"
#include "engine/wire/wire.h"

namespace rubus {

// Sizes and the end of the line, from `body`.
void Post::fill(PublishCommand& command, std::string_view reply, std::size_t header_size) {
  command.reply = reply;
  command.header_size = static_cast<std::uint32_t>(header_size);
  command.has_headers = header_size > 0;
  command.total_size = static_cast<std::uint32_t>(command.body.size() - 2);
  write_line_tail(tail_, command);
}

bool Post::publish(Account& account, OriginKind origin, std::string_view subject,
                   std::string_view reply, std::string_view headers, std::string_view payload,
                   const MatchResult* only) {
  if (!is_heard(account, subject)) {
    return false;
  }
  body_.assign(headers).append(payload).append("\r\n");
  PublishCommand command;
  command.subject = subject;
  command.origin.kind = origin;
  command.body = body_;
  Slice bytes;
  if (!Wire::copies(body_.size())) {
    bytes = Slice::copy_of(step_.pool, body_);
    command.body = bytes.view();
    command.source = &bytes;
  }
  fill(command, reply, headers.size());
  return delivery_.fan_out(account, MessageSource::of_engine(), command,
                           only == nullptr ? route_.find(account, subject) : *only);
}

void Post::request_at(const PeerLink* route, Account& account, std::string_view subject,
                      std::string_view payload) {
  const MatchResult& all = route_.find(account, subject);
  MatchResult wanted;
  if (route == nullptr) {
    wanted.services = all.services;
  }
  std::ranges::copy_if(all.peers, std::back_inserter(wanted.peers),
                       [route](const Subscription* each) { return each->peer == route; });
  publish(account, OriginKind::request, subject, {}, {}, payload, &wanted);
}

bool Post::hand_out(Account& account, const MatchResult& wanted, const Stored& stored) {
  const MessageView& message = stored.message;
  PublishCommand command;
  command.subject = message.subject;
  command.body = message.body;
  command.source = &stored.bytes;
  std::size_t header_size = message.header_size;
  if (stored.without_payload) {
    const std::string headers =
        set_header(message.headers(), "Nats-Msg-Size", number_text(message.payload().size()));
    header_size = headers.size();
    body_.assign(headers).append("\r\n");
    command.body = body_;
    command.source = nullptr;
  }
  Slice copy;
  if (command.source == nullptr && !Wire::copies(command.body.size())) {
    copy = Slice::copy_of(step_.pool, command.body);
    command.body = copy.view();
    command.source = &copy;
  }
  fill(command, stored.reply, header_size);
  const ReplyAddress to = read_reply_address(stored.target);
  command.origin.kind = to.origin;
  return delivery_.hand_out(account, to.subject, command, wanted);
}

}  // namespace rubus
