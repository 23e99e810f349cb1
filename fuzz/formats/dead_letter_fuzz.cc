// Dead letters and order_by values. The input is a subject, a line feed, and a header block.
// - A redrive request either is refused or gives a readable message on a valid subject.
// - A message keeps its subject, time, payload and ordinary headers on its way there and back.
// - A dead letter carries no header that its stream would act on, except its ID.
#include <string>

#include "engine/consumer/dead_letter_headers.h"
#include "engine/consumer/key_order.h"
#include "engine/routing/subject.h"
#include "engine/stream/publish_headers.h"
#include "engine/wire/header_read.h"
#include "fuzz/target.h"

namespace rubus::fuzz {

void run_target(std::string_view bytes) {
  const std::string_view first_line = bytes.substr(0, bytes.find('\n'));
  const std::string headers = std::string(bytes.substr(first_line.size())) + "\r\n\r\n";
  law(read_order_tokens(first_line) != 0 || first_line == "subject", "positions choose a token");
  if (const auto request = read_dead_letter(headers, "data")) {
    const MessageView message = read_message(request->bytes).value_or(MessageView{{}, {}, "\r\n"});
    law(is_valid_subject(message.subject) && message.payload() == "data", "a redrive is readable");
    law(header_value(message.headers(), "Nats-Request-Info").empty(), "a redrive names no sender");
  }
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
}

}  // namespace rubus::fuzz
