#include "engine/jetstream/quarantine.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/base/text_number.h"
#include "engine/jetstream/catalogue/catalogue_keeper.h"
#include "engine/jetstream/catalogue/greeting.h"

namespace rubus {

QuarantineGuard::QuarantineGuard(JetStreamContext& context, MemberLinks& links)
    : context_(context),
      links_(links),
      on_joined_([](const MemberNode& /*node*/) {}),
      on_left_([this](const MemberNode& node) { intact_.erase(node.id); }),
      on_frame_([this](MemberId from, const Slice& frame) {
        on_frame(from, frame.view());
        return true;
      }),
      cluster_size_(context.step.options->cluster.jetstream_peers) {
  swap_handlers();
  links_.introduce({context_.tokens.next() | 1U});
}

QuarantineGuard::~QuarantineGuard() {
  swap_handlers();
  links_.introduce({});
}

void QuarantineGuard::swap_handlers() {
  links_.on_joined.swap(on_joined_);
  links_.on_left.swap(on_left_);
  links_.on_frame.swap(on_frame_);
}

void QuarantineGuard::on_frame(MemberId from, std::string_view frame) {
  const std::optional<Greeting> greeting = read_greeting(frame);
  if (!greeting.has_value() || !greeting->is_founded) {
    return;
  }
  const bool is_new = intact_.insert(from).second;
  cluster_size_ =
      std::max<std::uint64_t>({cluster_size_, greeting->nodes, links_.all().size() + 1});
  if (is_new) {
    context_.step.log(LogLevel::info,
                      "JetStream needs a majority of intact servers to replace its damaged store, "
                      "and has found " +
                          number_text(std::uint64_t{intact_.size()}) + " of " +
                          number_text(cluster_size_));
  }
  if (2 * intact_.size() <= cluster_size_ || std::exchange(has_requested_, true)) {
    return;
  }
  context_.step.log(LogLevel::warning,
                    "JetStream moves its damaged store to damaged.N in the store directory and "
                    "copies its streams from the other servers. To recover a stream that had no "
                    "other replica, run 'rubus stream copy NAME --from-store' on that directory");
  context_.step.store->quarantine = true;
}

bool is_quarantine_redundant(const JetStreamContext& context) {
  const CatalogueKeeper& keeper = *context.catalogue;
  const Catalogue& metadata = keeper.certain();
  const auto is_former_self = [&keeper](const auto& node) {
    return node.first != keeper.self() &&
           node.second.server_name == keeper.known_name(keeper.self());
  };
  const auto is_known = [&metadata](MemberId member) { return metadata.find(member) != nullptr; };
  const auto lives_on = [&](const auto& stream) {
    const std::vector<MemberId>& members = stream.second.members;
    if (!std::all_of(members.begin(), members.end(), is_known)) {
      return false;
    }
    // A leader has every committed entry. Of a stream placed elsewhere, only its size is known.
    if (std::find(members.begin(), members.end(), keeper.self()) == members.end()) {
      return members.size() > 2 || (members.size() == 1 && members == stream.second.founders);
    }
    const RaftGroup* const group = context.groups->find(stream.first);
    return group != nullptr && group->leader().value != 0;
  };
  return keeper.is_current() && is_known(keeper.self()) &&
         std::none_of(metadata.nodes().begin(), metadata.nodes().end(), is_former_self) &&
         std::all_of(metadata.streams().begin(), metadata.streams().end(), lives_on);
}

}  // namespace rubus
