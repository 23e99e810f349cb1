#include "engine/jetstream/standalone_meta_group.h"

#include "engine/jetstream/api/stream_assignment.h"

namespace rubus {

void StandaloneMetaGroup::rebuild() {
  const std::uint64_t applied = catalogue_.applied();
  catalogue_ = {};
  catalogue_.skip_to(applied);  // group ids are never reused
  for (const auto& [account, streams] : streams_.accounts()) {
    for (const auto& [name, host] : streams->by_name) {
      commit(StreamWanted{{},
                          account,
                          host->stream().created(),
                          host->stream().config(),
                          {MetaGroup::only_member},
                          {}});
    }
  }
}

void StandaloneMetaGroup::propose(const CatalogueCommand& command) {
  const auto host_of = [this](GroupId group) -> StreamHost* {
    const CatalogueStream* const stream = catalogue_.find(group);
    return stream == nullptr ? nullptr
                             : streams_.find_account(stream->account)->find(stream->config.name);
  };
  if (const auto* const unwanted = std::get_if<StreamUnwanted>(&command)) {
    if (StreamHost* const host = host_of(unwanted->group)) {
      streams_.remove(*host);
      announce_deletion(context_, streams_, *unwanted, host->stream().config().name, host);
    }
  }
  const auto* const ended = std::get_if<RestoreEnded>(&command);
  StreamHost* const restored = ended == nullptr ? nullptr : host_of(ended->group);
  const GroupId changed = commit(command);
  if (restored != nullptr && changed != GroupId()) {
    ended->is_complete ? restored->configure(catalogue_.find(changed)->config)
                       : streams_.remove(*restored);
  }
  const auto* const wanted = std::get_if<StreamWanted>(&command);
  if (wanted != nullptr && changed != GroupId()) {
    const StreamHost* const host = host_of(changed);
    const AssignmentReply reply{wanted->reply, wanted->answer, wanted->origin};
    apply_assignment(context_, streams_, host == nullptr ? streams_.next_log() : host->log_id(),
                     *catalogue_.find(changed),
                     std::span(&reply, wanted->answer == StreamAnswer::none ? 0 : 1));
  }
}

}  // namespace rubus
