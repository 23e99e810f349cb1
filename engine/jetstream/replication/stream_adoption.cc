#include "engine/jetstream/replication/stream_adoption.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "engine/base/ensure.h"
#include "engine/base/text_number.h"
#include "engine/jetstream/catalogue/catalogue_keeper.h"
#include "engine/jetstream/catalogue/feature_gate.h"
#include "engine/jetstream/host/stream_label.h"

namespace rubus {

void StreamAdoption::on(LogFound& found) {
  pending_[found.log].vote = found.vote;
  streams_.recover(found);
}

void StreamAdoption::on(const EntriesFound& found) {
  if (const auto pending = pending_.find(found.log);
      pending != pending_.end() && pending->second.vote.term == 0) {
    streams_.recover(found);
  }
}

void StreamAdoption::begin(const StoreReady& ready) {
  streams_.take_recovered();
  for (const LostLog& lost : ready.lost) {
    if (!is_shared(lost.log)) {
      streams_.forget_lost(lost.log);
    }
  }
  // These are still standalone streams, so the cluster's feature level must not limit what their
  // checkpoints keep.
  const CatalogueKeeper* const keeper = std::exchange(context_.catalogue, nullptr);
  for (auto at = pending_.begin(); at != pending_.end();) {
    at = at->second.vote.term != 0 || unload(at->first, at->second) ? std::next(at)
                                                                    : pending_.erase(at);
  }
  context_.catalogue = keeper;
}

bool StreamAdoption::unload(LogId log, Pending& pending) {
  StreamHost* const host = streams_.find(log);
  if (host == nullptr) {
    streams_.forget_lost(log);  // it is logged, and no concern of the cluster's health
    return false;
  }
  const bool is_deleted = host->is_ended();
  if (is_deleted) {
    context_.step.store->list.emplace_back(DropLog{log});
  } else {
    host->end_recovery();
    if (host->has_news_for_checkpoint()) {
      host->save_checkpoint();
    }
    pending.checkpoint = host->log().last();
    pending.command = {context_.groups->self(), log, host->account().name(),
                       host->stream().created(), host->stream().config()};
  }
  streams_.drop(log);
  return !is_deleted;
}

// A standalone server writes at its own feature level, and a snapshot passes its checkpoint on.
bool StreamAdoption::has_required_level() {
  const FeatureLevel level = std::max(feature::stream_adoption, supported_feature_level(context_));
  if (feature_level(context_) >= level) {
    return true;
  }
  if (!is_offering() && !std::exchange(has_reported_level_, true)) {
    for (const auto& [log, pending] : pending_) {
      const StreamAdopted& stream = pending.command;
      context_.step.log(LogLevel::warning,
                        "JetStream standalone " +
                            stream_label(log, stream.account, stream.config.name) +
                            " is kept but not served: the cluster adopts it at feature level " +
                            number_text(level) + "; start and upgrade all servers");
    }
  }
  return false;
}

// The newest log first: of two with one name, the standalone server served that one.
void StreamAdoption::offer() {
  constexpr std::size_t offers_at_once = 64;
  ++idle_offers_;
  if (pending_.empty() || !has_required_level() ||
      context_.metadata->certain().find(context_.groups->self()) == nullptr) {
    return;
  }
  std::vector<LogId> refused;
  auto at = pending_.rbegin();
  for (std::size_t count = 0; at != pending_.rend() && count < offers_at_once; ++at, ++count) {
    if (at->second.vote.term != 0) {
      continue;
    }
    if (report_conflict(at->second.command)) {
      refused.push_back(at->first);
    } else {
      context_.metadata->submit(at->second.command);
    }
  }
  for (const LogId log : refused) {
    conflicting_.insert(pending_.extract(log));
  }
}

bool StreamAdoption::report_conflict(const StreamAdopted& stream) {
  const Catalogue& catalogue = context_.metadata->certain();
  const bool is_name_taken = catalogue.find(stream.account, stream.config.name) != GroupId();
  if (!is_name_taken &&
      !check_subject_overlap(context_, catalogue, stream.account, stream.config).has_value()) {
    return false;
  }
  conflicts_.push_back({stream.account, stream.config.name,
                        is_name_taken ? "the cluster has another stream with this name"
                                      : "its subjects overlap with a stream of the cluster"});
  context_.step.log(
      LogLevel::warning,
      "JetStream standalone " + stream_label(stream.log, stream.account, stream.config.name) +
          " is kept but not served: " + conflicts_.back().reason +
          "; delete that stream and restart this server, or use 'rubus stream copy NAME "
          "--from-store DIR --standalone'");
  return true;
}

std::vector<GroupId> StreamAdoption::attach_adopted() {
  std::vector<GroupId> attached;
  const auto try_attach = [&](const auto& each) {
    const GroupId id =
        context_.metadata->certain().find_adopted(context_.groups->self(), each.first);
    if (id != GroupId() && context_.groups->find(id) == nullptr) {
      attach(id, each.first, each.second);
      attached.push_back(id);
      idle_offers_ = 0;
    }
    return id != GroupId();
  };
  erase_if(pending_, try_attach);
  erase_if(conflicting_, try_attach);  // an earlier offer may arrive after the conflict has ended
  return attached;
}

// All entries of a standalone log have term 1.
void StreamAdoption::attach(GroupId id, LogId log, const Pending& pending) {
  std::string state;
  PackWriter writer(state);
  writer.number(1);
  write(writer, Membership{{context_.groups->self()}, {}});
  RaftGroup& group = context_.groups->add(id, log);
  const bool is_restored = group.restore({log, pending.checkpoint, {}, pending.vote}, state);
  ensure(is_restored, "a group reads the state that was just written");
  group.begin();
  if (pending.checkpoint == 0) {
    return;  // the leader sends a snapshot
  }
  const StreamAdopted& stream = pending.command;
  SaveCheckpoint checkpoint{log, pending.checkpoint, {{raft_state_key, {}}}};
  group.write_state(checkpoint.parts.back().bytes, pending.checkpoint);
  checkpoint.is_compressed = stream.config.compression != Compression::none;
  context_.step.store->list.emplace_back(std::move(checkpoint));
  context_.step.log(LogLevel::info, "JetStream cluster adopted the standalone " +
                                        stream_label(log, stream.account, stream.config.name));
}

}  // namespace rubus
