// Dead letters and order_by values. The input is a subject, a line feed, and a header block.
// - A redrive request either is refused or gives a readable message on a valid subject.
// - A message keeps its subject, time, payload and ordinary headers on its way there and back.
// - A dead letter carries no header that its stream would act on, except its ID.
// - The compact form of a request and the copies in a backup obey the first two rules too.
#include <algorithm>
#include <string>
#include <vector>

#include "engine/consumer/dead_letter_headers.h"
#include "engine/consumer/key_order.h"
#include "engine/routing/subject.h"
#include "engine/stream/publish_headers.h"
#include "engine/wire/header_read.h"
#include "fuzz/target.h"

namespace rubus::fuzz {

namespace {

void check_request(const RedrivenMessage& request) {
  for (const std::string& bytes : {request.bytes, renumbered_bytes(request)}) {
    const MessageView message = read_message(bytes).value_or(MessageView{{}, {}, "\r\n"});
    law(is_valid_subject(message.subject), "a redrive has a subject");
    law(header_value(message.headers(), "Nats-Request-Info").empty(), "a redrive names no sender");
  }
}

void check_other_forms(std::string_view first_line, std::string_view rest) {
  if (const auto request = read_compact_redrive(first_line, rest)) {
    check_request(*request);
  }
  for (const RedrivenMessage& copy :
       read_saved_copies(rest, first_line).value_or(std::vector<RedrivenMessage>())) {
    check_request(copy);
  }
}

}  // namespace

void run_target(std::string_view bytes) {
  const std::string_view first_line = bytes.substr(0, bytes.find('\n'));
  const std::string headers = std::string(bytes.substr(first_line.size())) + "\r\n\r\n";
  law(read_order_tokens(first_line) != 0 || first_line == "subject", "positions choose a token");
  if (const auto request = read_dead_letter(headers, "data")) {
    const MessageView message = read_message(request->bytes).value_or(MessageView{{}, {}, "\r\n"});
    law(is_valid_subject(message.subject) && message.payload() == "data", "a redrive is readable");
    check_request(*request);
  }
  check_other_forms(first_line, bytes.substr(std::min(bytes.size(), first_line.size() + 1)));
  const std::string body = headers + "data\r\n";
  const MessageView original{WallTime{1'700'000'000'123'456'789}, "a.b", body,
                             static_cast<std::uint32_t>(headers.size())};
  const std::string letter =
      dead_letter_headers(original, {"id", "S", "C", 7, 2, true, first_line});
  const PublishHeaders effects = read_publish_headers(letter);
  law(effects.message_id == "id" && effects.rollup.empty() && effects.expected_stream.empty() &&
          effects.time_to_live.empty() && effects.batch_id.empty(),
      "the target acts only on the ID");
  const RedrivenMessage back = read_dead_letter(letter, "data").value_or(RedrivenMessage());
  const MessageView restored = read_message(back.bytes).value_or(MessageView());
  law(back.sequence == 7 && restored.subject == "a.b" && restored.time == original.time,
      "a dead letter names its original");
  for (const std::string_view name : {"Nats-Rollup", "Nats-Msg-Id", "Unit"}) {
    law(header_value(restored.headers(), name) == header_value(headers, name), "headers return");
  }
  DeferredMessages deferred;
  deferred.add_copy(back.sequence, 0, back.bytes);
  std::string attachment;
  append_saved_copies(attachment, "C", deferred);
  const auto saved = read_saved_copies(attachment, "C").value_or(std::vector<RedrivenMessage>());
  law(saved.size() == 1 && saved[0].sequence == 7 && saved[0].bytes == back.bytes,
      "a backup keeps a copy as it is");
}

}  // namespace rubus::fuzz
