#include "engine/jetstream/replication/memory/consumer_restore.h"

#include <optional>
#include <utility>

#include "engine/jetstream/api/consumer.h"
#include "engine/jetstream/api/stream_assignment.h"
#include "engine/jetstream/catalogue/catalogue_keeper.h"
#include "engine/jetstream/host/stream_host.h"
#include "engine/text/quoted.h"

namespace rubus {

namespace {

constexpr std::uint64_t work_per_consumer = 800;
constexpr std::uint64_t work_per_lookup = 8;

}  // namespace

std::weak_ptr<ConsumerRestore> ConsumerRestore::begin(JetStreamContext& context, StreamHost& host) {
  const auto restore = std::make_shared<ConsumerRestore>(context, host);
  const auto step = [restore] { return restore->run(); };
  if (!step()) {
    host.wait_for_index({step, sizeof(ConsumerRestore), [] {}});
  }
  return restore;
}

ConsumerRestore::ConsumerRestore(JetStreamContext& context, StreamHost& host)
    : context_(context), host_(host), hold_(host.admission().hold_later_publishes()) {}

bool ConsumerRestore::run() {
  const SavedConsumers::Configs& saved =
      context_.catalogue->certain().consumers().of(host_.log().group_id());
  for (auto next = saved.upper_bound(last_name_); next != saved.end(); ++next) {
    if (host_.is_busy() || !restore(next->first, next->second)) {
      host_.request_index_work();
      return false;
    }
    last_name_ = next->first;
    if (context_.step.work.is_spent()) {
      host_.request_index_work();
      return false;
    }
  }
  return true;
}

bool ConsumerRestore::restore(const std::string& name, const std::string& text) {
  context_.step.work.charge(work_per_lookup);
  std::optional<ConsumerConfig> config =
      host_.find_consumer(name) == nullptr ? read_saved_consumer(text) : std::nullopt;
  if (!config.has_value()) {
    return true;
  }
  context_.step.work.charge(work_per_consumer + host_.consumers().size());
  // On a work queue, the consumer that it has replaced may still be there.
  if (check_work_queue_rules(host_, name, *config).has_value()) {
    context_.step.log(
        LogLevel::warning,
        "JetStream memory stream " +
            in_quotes(std::string(host_.account().name()) + " > " + host_.stream().config().name) +
            " cannot restore consumer " + in_quotes(name) +
            ", because it overlaps an older one; delete that and create it again");
    return true;
  }
  if (!Consumer::load_start(*config, host_.stream())) {
    return false;
  }
  host_.consumers().add(name, std::move(*config));
  return true;
}

}  // namespace rubus
