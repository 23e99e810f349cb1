#include "engine/jetstream/backup/transfer.h"

#include <utility>

#include "engine/jetstream/context/advisory.h"
#include "engine/jetstream/host/stream_label.h"

namespace rubus {

Transfer::Transfer(JetStreamContext& context, const StreamHost& host, std::string_view kind,
                   std::string_view suffix, std::string client)
    : context_(context),
      account_(host.account()),
      stream_name_(host.stream().config().name),
      subject_("$JS.SNAPSHOT." + std::string(kind) + "." + stream_name_ + "." +
               context.tokens.token(22)),
      client_(client.empty() ? std::string("{}") : std::move(client)),
      started_(context.step.wall) {
  subscription_.add(ServiceKind::jetstream, static_cast<std::uint32_t>(Ear::transfer),
                    subject_ + std::string(suffix));
}

void Transfer::log(LogLevel level, std::string_view event, std::string_view detail) const {
  context_.step.log(level, std::string(event) + " for " +
                               stream_label({}, account_.name(), stream_name_) + ": " +
                               std::string(detail));
}

void Transfer::advise(std::string_view event, std::string_view type,
                      const std::function<void(JsonWriter&)>& write) const {
  publish_advisory(context_, account_, "STREAM." + std::string(event) + "." + stream_name_, type,
                   [&](JsonWriter& json) {
                     json.text("stream", stream_name_);
                     write(json);
                     json.literal("client", client_);
                   });
}

void Transfer::write_start_and_end(JsonWriter& json) const {
  json.text("start", go_time_text(started_));
  json.text("end", go_time_text(context_.step.wall));
}

}  // namespace rubus
