#include "engine/jetstream/replication/replicated_durability.h"

#include <algorithm>
#include <string>

#include "engine/base/text_number.h"
#include "engine/jetstream/catalogue/catalogue_keeper.h"
#include "engine/jetstream/host/state/stream_entries.h"
#include "engine/jetstream/host/stream_host.h"

namespace rubus {

namespace {

constexpr std::uint64_t skipped_after_loss = RaftSettings().memory_commit_entries_max;

}  // namespace

ReplicatedDurability::ReplicatedDurability(JetStreamContext& context, GroupTable& groups)
    : context_(context), groups_(groups) {
  std::string entry;
  PackWriter writer(entry);
  writer.byte(static_cast<std::uint8_t>(LossDeclaredEntry::kind));
  LossDeclaredEntry{skipped_after_loss}.write(writer);
  groups_.set_loss_entry(std::move(entry));
}

void ReplicatedDurability::on_assignment_applied(GroupId id, StreamHost* host) {
  if (host != nullptr) {
    groups_.use(id)->set_commits_from_memory(host->stream().config().durability ==
                                             Durability::replicated);
  }
}

void ReplicatedDurability::announce_loss(StreamHost& host) {
  const std::uint64_t next = host.stream().last_sequence() + 1;
  const std::uint64_t last_kept = next - 1 - std::min(next - 1, skipped_after_loss);
  context_.step.log(
      LogLevel::warning,
      "JetStream stream '" + host.account().name() + " > " + host.stream().config().name +
          "' may have lost acknowledged messages after sequence " + number_text(last_kept) +
          ", because its replicas stopped before they flushed; the next sequence is " +
          number_text(next));
  host.advisories().possible_loss(last_kept, next);
}

void ReplicatedDurability::on(const VoterAwaited& news, const Catalogue& catalogue) {
  const CatalogueStream* const stream = catalogue.find(news.group);
  if (stream == nullptr) {
    return;
  }
  const CatalogueNode* const node = catalogue.find(news.voter);
  if (node == nullptr) {
    // This server's metadata may be too old to know a new server, but then it lists none here.
    if (stream->departures_of(news.voter) > 0 ||
        std::ranges::count(stream->members, news.voter) > 0) {
      groups_.use(news.group)->excuse_voter(news.voter);
    }
  } else if (std::ranges::count(stream->members, news.voter) == 0 &&
             context_.catalogue->is_current() && !context_.catalogue->is_connected(news.voter)) {
    groups_.use(news.group)->excuse_voter(news.voter);  // it was removed from this stream
  } else if (context_.step.now >= next_warning_at_) {
    next_warning_at_ = context_.step.now + seconds(10);
    context_.step.log(LogLevel::warning,
                      "JetStream stream '" + stream->account + " > " + stream->config.name +
                          "' waits for server '" + node->server_name +
                          "', which may hold newer messages; start that server or remove it from "
                          "the stream or the cluster");
  }
}

}  // namespace rubus
