#include "engine/resolver/resolver_sync.h"

#include <algorithm>

namespace rubus {

namespace {

constexpr std::string_view pack_subject = "$SYS.REQ.CLAIMS.PACK";
constexpr std::size_t pack_answers_max = 64;
constexpr std::size_t pack_part_bytes = 65'536;
constexpr Duration pack_part_interval = milliseconds(10);

}  // namespace

ResolverSync::ResolverSync(ResolverChannel& channel, const AccountDirectory& directory)
    : channel_(channel), directory_(directory) {
  channel.subscribe(pack_subject,
                    [this](const ResolverChannel::Message& message) { on_request(message); });
  channel.subscribe(channel.inbox("pack"), [this](const ResolverChannel::Message& message) {
    for (std::string_view rest = message.payload; !rest.empty();) {
      const std::string_view line = rest.substr(0, rest.find('\n'));
      on_entry(line);
      rest.remove_prefix(std::min(line.size() + 1, rest.size()));
    }
  });
}

void ResolverSync::request() {
  channel_.request(pack_subject, channel_.inbox("pack"), directory_.hash());
}

void ResolverSync::on_request(const ResolverChannel::Message& request) {
  if (request.payload == directory_.hash()) {
    channel_.respond(request.reply, {});
  } else if (answers_.size() >= pack_answers_max) {
    ++channel_.step.counters.memory_refusals;
  } else if (!request.reply.empty()) {
    answers_.push_back({std::string(request.reply), {}});
    next_part_ = std::max(next_part_, channel_.step.now + nanoseconds(1));
  }
}

void ResolverSync::on_time() {
  if (wake_at() > channel_.step.now) {
    return;
  }
  next_part_ = channel_.step.now + pack_part_interval;
  Answer& answer = answers_.front();
  const AccountDirectory::Entries& entries = directory_.entries();
  auto at = entries.upper_bound(answer.last_key);
  for (std::size_t bytes = 0; at != entries.end() && bytes < pack_part_bytes; ++at) {
    channel_.respond(answer.reply, at->first + "|" + at->second->jwt);
    bytes += at->second->jwt.size();
    answer.last_key = at->first;
  }
  if (at == entries.end()) {
    channel_.respond(answer.reply, {});
    answers_.pop_front();
  }
}

void ResolverSync::on_entry(std::string_view line) {
  const std::size_t bar = line.find('|');
  if (bar == std::string_view::npos ||
      directory_.jwt_of(line.substr(0, bar)) == line.substr(bar + 1)) {
    return;
  }
  channel_.submit(JobKind::account_merge, line.substr(bar + 1),
                  [this, key = std::string(line.substr(0, std::min<std::size_t>(bar, 56)))](
                      const JobDone& done) {
                    if (!done.accepted) {
                      channel_.step.log(LogLevel::warning,
                                        "Account JWT from another server refused: account=" + key +
                                            ": " + done.result);
                    }
                  });
}

}  // namespace rubus
