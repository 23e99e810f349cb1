#include "engine/jetstream/host/publish_trace.h"

#include "engine/jetstream/host/publish_admission.h"
#include "engine/jetstream/host/stream_host.h"

namespace rubus {

bool trace_stream_publish(StreamHost* host, WallTime now, const PublishCommand& publish,
                          MessageTrace& trace) {
  if (host == nullptr || host->is_ended()) {
    return false;
  }
  const Stream& stream = host->stream();
  MessageView message;
  message.time = stream.next_time(now);
  message.subject = host->admission().stored_subject(publish.subject);
  message.body = publish.body;
  message.header_size = publish.header_size;
  const PublishHeaders headers = read_publish_headers(message.headers());
  const PublishVerdict verdict = stream.judge(message, headers);
  std::string error;
  if (verdict.kind == PublishVerdict::Kind::duplicate) {
    error = "msgid is duplicate";
  } else if (verdict.kind == PublishVerdict::Kind::refuse) {
    error = verdict.error.description;
  } else if (host->admission().is_open()) {
    if (const auto refusal = host->admission().check_message(message, headers, 0)) {
      error = refusal->description;
    }
  }
  const bool lacks_interest = stream.config().retention == Retention::interest &&
                              !host->state().consumers().wants(message.subject);
  trace.add_stream(stream.config().name, message.subject, lacks_interest, error);
  return true;
}

}  // namespace rubus
