#include "engine/jetstream/replication/oversized_replicas.h"

#include "engine/jetstream/host/stream_label.h"

namespace rubus {

std::vector<std::pair<GroupId, MemberId>> OversizedReplicas::transfers() const {
  std::vector<std::pair<GroupId, MemberId>> found;
  for (const auto& [log, stream] : streams_.oversized()) {
    const RaftGroup* const group = groups_.find_by_log(log);
    if (group == nullptr || !group->is_leading()) {
      continue;
    }
    for (const FollowerProgress& follower : group->followers()) {
      if (group->has_heir(follower.id) &&
          !context_.growth.is_oversized_on(follower.id, group->id())) {
        found.emplace_back(group->id(), follower.id);
        break;
      }
    }
  }
  return found;
}

std::vector<GroupId> OversizedReplicas::on_journal_grown() {
  constexpr std::uint64_t kept_segments_max = 16;  // a sixteenth of max_file_store
  erase_if(followed_,
           [this](const auto& each) { return streams_.find_oversized(each.first) == nullptr; });
  std::vector<GroupId> leaving;
  for (const auto& [log, stream] : streams_.oversized()) {
    const StreamHost& host = *stream.host;
    Followed& followed = followed_[log];
    const std::uint64_t last = host.log().last();
    followed.segments += std::exchange(followed.last_index, last) == last ? 0U : 1U;
    if (const RaftGroup* const group = groups_.find_by_log(log);
        group != nullptr && followed.segments > kept_segments_max) {
      context_.step.log(LogLevel::warning,
                        "JetStream " +
                            stream_label(log, host.account().name(), host.stream().config().name) +
                            " no longer follows its leader, to save disk space; restart this "
                            "server after purging the stream");
      leaving.push_back(group->id());
    }
  }
  return leaving;
}

}  // namespace rubus
