#include "engine/jetstream/context/post.h"

#include <algorithm>

#include "engine/base/scratch_text.h"
#include "engine/wire/header_edit.h"
#include "engine/wire/message_line.h"
#include "engine/wire/wire.h"

namespace rubus {

namespace {

void set_sizes(PublishCommand& command, std::size_t header_size, std::size_t total_size) {
  command.header_size = static_cast<std::uint32_t>(header_size);
  command.has_headers = header_size > 0;
  command.total_size = static_cast<std::uint32_t>(total_size);
}

ReplyAddress read_address(std::string_view address) {
  return address.starts_with(confirmation_mark) ? ReplyAddress{address.substr(1), OriginKind::event}
                                                : read_reply_address(address);
}

}  // namespace

[[gnu::always_inline]] inline bool Post::fan_out(Account& account, const MatchResult& wanted,
                                                 ReplyAddress to, std::string_view reply,
                                                 std::string_view headers,
                                                 std::string_view payload) {
  PublishCommand command;
  command.subject = to.subject;
  command.reply = reply;
  command.origin.kind = to.origin;
  set_sizes(command, headers.size(), headers.size() + payload.size());
  // The body follows the line, so that a receiver copies both at once.
  char* const body = put_line_tail(
      scratch_of(body_, reply.size() + sizes_text_max + command.total_size + 2), command);
  command.body =
      text_between(body, put_text(put_short_text(put_text(body, headers), payload), "\r\n"));
  return Wire::copies(command.body.size())
             ? delivery_.fan_out(account, MessageSource::of_engine(), command, wanted)
             : fan_out_large(account, wanted, command);
}

[[gnu::noinline]] bool Post::fan_out_large(Account& account, const MatchResult& wanted,
                                           PublishCommand command) {
  const Slice bytes = Slice::copy_of(step_.pool, command.body);
  command.body = bytes.view();
  command.source = &bytes;
  return delivery_.fan_out(account, MessageSource::of_engine(), command, wanted);
}

bool Post::send(Account& account, std::string_view address, std::string_view payload) {
  const ReplyAddress to = read_address(address);
  if (to.subject.empty()) {
    return false;
  }
  const MatchResult& wanted = route_.find(account, to.subject);
  return !wanted.empty() && fan_out(account, wanted, to, {}, {}, payload);
}

bool Post::send(Account& account, std::string_view address, std::string_view reply,
                std::string_view headers, std::string_view payload) {
  const ReplyAddress to = read_address(address);
  return publish(account, to.origin, to.subject, reply, headers, payload);
}

bool Post::publish(Account& account, OriginKind origin, std::string_view subject,
                   std::string_view reply, std::string_view headers, std::string_view payload,
                   const MatchResult* only) {
  if (subject.empty()) {
    return false;
  }
  const MatchResult& wanted = route_.find(account, subject);
  return !wanted.empty() && fan_out(account, only == nullptr ? wanted : *only, {subject, origin},
                                    reply, headers, payload);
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
  if (stored.without_payload) {
    return hand_out_headers(account, wanted, stored);
  }
  const MessageView& message = stored.message;
  PublishCommand command;
  command.subject = message.subject;
  command.body = message.body;
  command.source = &stored.bytes;
  command.reply = stored.reply;
  set_sizes(command, message.header_size, command.body.size() - 2);
  put_line_tail(scratch_of(tail_, stored.reply.size() + sizes_text_max), command);
  const ReplyAddress to = read_reply_address(stored.target);
  command.origin.kind = to.origin;
  return delivery_.hand_out(account, to.subject, command, wanted);
}

[[gnu::noinline]] bool Post::hand_out_headers(Account& account, const MatchResult& wanted,
                                              const Stored& stored) {
  MessageView message = stored.message;
  std::string body =
      set_header(message.headers(), "Nats-Msg-Size", number_text(message.payload().size()));
  message.header_size = static_cast<std::uint32_t>(body.size());
  const Slice bytes = Slice::copy_of(step_.pool, body.append("\r\n"));
  message.body = bytes.view();
  return hand_out(account, wanted, {stored.target, stored.reply, message, bytes});
}

}  // namespace rubus
