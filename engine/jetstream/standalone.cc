#include "engine/jetstream/standalone.h"

#include <algorithm>
#include <utility>

#include "engine/base/text_number.h"
#include "engine/jetstream/api/stream_assignment.h"
#include "engine/jetstream/catalogue/stored_group.h"
#include "engine/jetstream/context/round_share.h"
#include "engine/jetstream/replication/replication.h"

namespace rubus {

std::span<const ApiEndpoint> Standalone::summary_endpoints() { return local_summary_endpoints(); }

void Standalone::on(LogFound& found) {
  if (belongs_to_cluster(found)) {
    set_aside(found.log);
  } else if (!set_aside_.contains(found.log)) {
    newest_log_ = std::max(newest_log_, found.log.value);
    streams_.recover(found);
  }
}

void Standalone::on(EntriesFound& found) {
  if (!set_aside_.contains(found.log)) {
    streams_.recover(found);
  }
}

void Standalone::set_aside(LogId log) {
  if (set_aside_.insert(log).second) {
    context_.step.log(
        LogLevel::warning,
        "JetStream log " + number_text(log.value) +
            " is kept but not served: it was written in a cluster, but this server is "
            "standalone; restore the previous cluster configuration, or use 'rubus "
            "stream copy NAME --from-store DIR'");
  }
}

void Standalone::begin(const StoreReady& ready) {
  is_store_open_ = true;
  newest_log_ = std::max(newest_log_, is_shared(ready.newest) ? later_logs : ready.newest.value);
  for (const LostLog& each : ready.lost) {
    is_shared(each.log) ? set_aside(each.log) : streams_.lose(each.log, each.why, each.root);
  }
  // The newest first: an older one was set aside when another took its name, and has come back.
  const SortedSet<LogId> recovered = streams_.take_recovered();
  for (auto log = recovered.rbegin(); log != recovered.rend(); ++log) {
    StreamHost* const host = streams_.find(*log);
    if (host == nullptr) {
      continue;
    }
    if (host->is_ended()) {
      drop_log(*log);
    } else if (host->streams().edit_names().emplace(host->stream().config().name, host).second) {
      host->end_recovery();
      host->lead();
    } else {
      streams_.lose(*log, "another stream has the same name");
    }
  }
  rebuild_catalogue();
  context_.step.log(LogLevel::info,
                    "JetStream is ready, streams: " + number_text(streams_.all().size()));
}

void Standalone::on(EntriesDurable& durable) {
  StreamHost* const host = streams_.find(durable.log);
  if (host == nullptr) {
    return;
  }
  host->on_durable(durable.index);
  if (host->is_ended() && host->log().is_settled()) {
    drop_log(durable.log);
    streams_.run_removal_actions();
  }
}

// The last entry of a deleted stream is durable, so its bytes may go.
void Standalone::drop_log(LogId log) {
  streams_.drop(log);
  context_.step.store->list.emplace_back(DropLog{log});
}

void Standalone::on_stream_changed(LogId /*log*/) {
  if (is_store_open_) {
    rebuild_catalogue();
  }
}

// A memory stream has none. Its index is compacted instead, and cannot be saved after that.
void Standalone::request_checkpoints() {
  for (const auto& [number, host] : streams_.all()) {
    if (!host->log().is_in_memory() && host->has_news_for_checkpoint()) {
      checkpoints_due_.insert(host->log_id());
    }
  }
}

void Standalone::save_checkpoints() {
  const auto save_first = [this] {
    StreamHost* const host = streams_.find(*checkpoints_due_.begin());
    if (host != nullptr && host->has_news_for_checkpoint() && !host->is_ended()) {
      host->save_checkpoint();
    }
    return true;
  };
  RoundShare share(context_);
  while (is_store_open_ && !checkpoints_due_.empty() && share.has_time() &&
         pacer_.run(save_first)) {
    checkpoints_due_.erase(checkpoints_due_.begin());
  }
}

void Standalone::end_round() {
  if (!checkpoints_due_.empty()) {
    save_checkpoints();
  }
  for (const std::uint32_t number : std::exchange(context_.touched, {})) {
    StreamHost* const host = streams_.find(number);
    if (host == nullptr) {
      continue;
    }
    if (!is_store_open_ && !host->log().is_in_memory()) {
      context_.touched.push_back(number);  // it is being recovered
      continue;
    }
    host->end_round();
    if (host->is_ended()) {
      continue;
    }
    // A local log need not drain for a checkpoint, so it does not wait until the store asks.
    if (host->log().is_in_memory()) {
      if (host->is_ready_for_checkpoint()) {
        host->compact_index();
      }
    } else if (host->checkpoints().is_due()) {
      host->save_checkpoint();
    }
  }
}

void Standalone::rebuild_catalogue() {
  streams_.reserve_lost_names();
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

void Standalone::propose(const CatalogueCommand& command) {
  const auto remove = [](StreamHost& host) {
    host.end();
    host.streams().edit_names().erase(std::string(host.stream().config().name));
  };
  const auto host_of = [this](GroupId group) -> StreamHost* {
    const CatalogueStream* const stream = catalogue_.find(group);
    return stream == nullptr ? nullptr
                             : streams_.find_account(stream->account)->find(stream->config.name);
  };
  if (const auto* const unwanted = std::get_if<StreamUnwanted>(&command)) {
    if (StreamHost* const host = host_of(unwanted->group)) {
      remove(*host);
      answer_deletion(context_, streams_, *unwanted, host);
      announce_deletion(context_, streams_, *unwanted, host->stream().config().name);
    }
  }
  const auto* const ended = std::get_if<RestoreEnded>(&command);
  StreamHost* const restored = ended == nullptr ? nullptr : host_of(ended->group);
  const GroupId changed = commit(command);
  if (restored != nullptr && changed != GroupId()) {
    ended->is_complete ? restored->configure(catalogue_.find(changed)->config) : remove(*restored);
  }
  const auto* const wanted = std::get_if<StreamWanted>(&command);
  if (wanted != nullptr && changed != GroupId()) {
    const StreamHost* const host = host_of(changed);
    const CatalogueStream& assigned = *catalogue_.find(changed);
    const LogId log = host == nullptr ? LogId{++newest_log_} : host->log_id();
    if (host == nullptr) {
      context_.step.store->list.emplace_back(
          OpenLog{log, assigned.config.storage == StorageKind::memory});
    }
    const AssignmentReply reply{wanted->reply, wanted->answer, wanted->origin};
    apply_assignment(context_, streams_, log, assigned,
                     std::span(&reply, wanted->answer == StreamAnswer::none ? 0 : 1));
  }
}

}  // namespace rubus
