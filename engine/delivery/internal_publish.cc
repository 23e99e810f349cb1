// Delivery: a message that the server itself publishes in an account.
#include "engine/accounts/account.h"
#include "engine/delivery.h"
#include "engine/text/quoted.h"
#include "engine/wire/message_line.h"

namespace rubus {

bool Delivery::publish_internal(Account& account, OriginKind origin, std::string_view subject,
                                std::string_view payload, std::string_view reply,
                                std::string_view headers) {
  MatchResult receivers;
  account.index().match(subject, receivers);
  if (receivers.empty()) {
    return false;
  }
  const std::size_t size = headers.size() + payload.size();
  const Options& options = *step_.options;
  const bool has_leaf_nodes = options.leaf.enabled || !options.leaf.remotes.empty();
  if (has_leaf_nodes && options.limits.max_payload >= 0 &&
      size > static_cast<std::size_t>(options.limits.max_payload)) {
    // A leaf node would close its connection.
    step_.log(LogLevel::warning,
              "Server message exceeds max_payload: subject=" + in_quotes(subject));
    return false;
  }
  const Slice body =
      Slice::copy_of(step_.pool, std::string(headers).append(payload).append("\r\n"));
  PublishCommand message;
  message.subject = subject;
  message.reply = reply;
  message.origin.kind = origin;
  message.body = body.view();
  message.source = &body;
  message.has_headers = !headers.empty();
  message.header_size = static_cast<std::uint32_t>(headers.size());
  message.total_size = static_cast<std::uint32_t>(size);
  std::string line_tail;
  write_line_tail(line_tail, message);
  return fan_out(account, MessageSource::of_engine(), message, receivers);
}

}  // namespace rubus
