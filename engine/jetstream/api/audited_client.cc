#include "engine/jetstream/api/audited_client.h"

#include "engine/delivery.h"

namespace rubus {

// An import has put what it shares into the request's header. Neither a route nor a shard says
// which of its own clients asked.
RequestInfo audited_client(const ApiCall& call, const MessageSource& source) {
  const bool is_remote =
      source.kind == ConnectionKind::route || source.kind == ConnectionKind::sibling;
  RequestInfo info =
      source.kind == ConnectionKind::leaf ? RequestInfo() : read_request_info(call.headers);
  info.reply.clear();
  if (info.account.empty()) {
    info = {};
    info.account = call.streams.account.name();
    if (!is_remote) {
      call.context.delivery.tell_asker(source, true, info);
    }
  } else if (info.service.empty()) {
    info.service = call.streams.account.name();
  }
  if (info.server.empty()) {
    call.context.delivery.tell_server(source, info);
  }
  if (info.server.empty()) {
    info.server = call.context.step.options->identity.server_name;
  }
  return info;
}

}  // namespace rubus
