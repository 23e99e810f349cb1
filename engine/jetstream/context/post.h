// Post: how JetStream itself speaks: answers, statuses, and messages out of streams.
//
// Each message goes to whoever listens on a subject, by the one way that all messages take. A
// message out of a stream keeps the subject that it was published on, whatever subject brings it to
// its reader. Subjects that are said something once do not enter the cache of the account. Source:
// jetstream_api.md sections 5 and 6; cluster_protocol.md section C (the '@' of replies).
#pragma once

#include <string>
#include <string_view>

#include "engine/accounts/account.h"
#include "engine/accounts/route.h"
#include "engine/delivery.h"
#include "engine/routing/reply_address.h"
#include "engine/stream/message_view.h"

namespace rubus {

// The reply subjects of dead letters.
inline constexpr std::string_view dead_letter_reply_prefix = "$JSC.R.DL.";
// Before such a subject in a reply address: the answer is an event, which no client can send. No
// subject contains a line feed. See ADR 108.
inline constexpr char confirmation_mark = '\n';

class Post {
 public:
  Post(StepContext& step, Delivery& delivery) : step_(step), delivery_(delivery) {}
  Post(const Post&) = delete;
  Post& operator=(const Post&) = delete;

  // To a reply address or a destination that a client chose, so never as a request.
  // False: nobody listens. An empty subject is nobody's.
  bool send(Account& account, std::string_view address, std::string_view payload);
  // `headers` is a whole block, or empty.
  bool send(Account& account, std::string_view address, std::string_view reply,
            std::string_view headers, std::string_view payload);
  // An advisory or a metric.
  void send_event(Account& account, std::string_view subject, std::string_view payload) {
    publish(account, OriginKind::event, subject, {}, {}, payload);
  }
  // A request of the server's own. No client may be able to choose what it asks for.
  bool request(Account& account, std::string_view subject, std::string_view reply,
               std::string_view headers, std::string_view payload) {
    return publish(account, OriginKind::request, subject, reply, headers, payload);
  }
  // A request for the subscriptions of one server: that of `route`, or this one if it is null.
  void request_at(const PeerLink* route, Account& account, std::string_view subject,
                  std::string_view payload);
  bool is_heard(const Account& account, std::string_view subject) {
    return !subject.empty() && !route_.find(account, subject).empty();
  }

  struct Stored {
    std::string_view target;  // a deliver subject or a reply address
    std::string_view reply;
    const MessageView& message;
    const Slice& bytes;  // that the message lies in
    bool without_payload = false;
  };
  bool hand_out(Account& account, const MatchResult& wanted, const Stored& stored);

 private:
  bool fan_out(Account& account, const MatchResult& wanted, ReplyAddress to, std::string_view reply,
               std::string_view headers, std::string_view payload);
  bool fan_out_large(Account& account, const MatchResult& wanted, PublishCommand command);
  bool hand_out_headers(Account& account, const MatchResult& wanted, const Stored& stored);
  bool publish(Account& account, OriginKind origin, std::string_view subject,
               std::string_view reply, std::string_view headers, std::string_view payload,
               const MatchResult* only = nullptr);

  StepContext& step_;
  Delivery& delivery_;
  Route route_;
  std::string tail_;
  std::string body_;
};

}  // namespace rubus
