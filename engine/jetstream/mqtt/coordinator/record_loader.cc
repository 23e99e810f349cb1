#include "engine/jetstream/mqtt/coordinator/record_loader.h"

namespace rubus::mqtt_state {

bool RecordLoader::poll() {
  const Instant now = log_.context.step.now;
  if (now < wake_at()) {
    return false;
  }
  const MessageTable& messages = log_.host.stream().messages();
  if (const std::uint64_t damaged = std::exchange(results_->damaged, 0); messages.has(damaged)) {
    if (!log_.host.replica().give_up(damaged)) {
      retry_at_ = now + milliseconds(100);
      withheld_ = log_.host.replica().damaged().is_out_of_reach(damaged) ? damaged : 0;
      return withheld_ != 0;
    }
    results_->records[damaged] = {};
  }
  std::erase_if(missing_, [&](std::uint64_t each) {
    return results_->records.contains(each) || !messages.has(each);
  });
  if (!log_.context.may_read()) {
    retry_at_ = now + milliseconds(5);
  }
  for (std::size_t at = 0; at < missing_.size() && log_.context.may_read(); ++at) {
    const std::uint64_t first = missing_[at];
    while (at + 1 < missing_.size() && missing_[at + 1] == missing_[at] + 1) {
      ++at;
    }
    read(first, missing_[at]);
  }
  return missing_.empty();
}

Instant RecordLoader::wake_at() const {
  const bool is_committed = missing_.empty() || missing_.back() <= log_.host.committed();
  return results_->reads == 0 && is_committed ? retry_at_ : Instant::never();
}

void RecordLoader::read(std::uint64_t first, std::uint64_t last) {
  const auto on_read = [results = results_](MessagesRead& found) {
    --results->reads;
    if (found.damaged != 0 && (results->damaged == 0 || found.damaged < results->damaged)) {
      results->damaged = found.damaged;
    }
    for (const StoredMessage& each : found.messages) {
      StoredRecord& record = results->records[each.sequence];
      if (const std::optional<MessageView> view = read_message(each.bytes.view())) {
        const std::size_t size = view->payload().size();
        record = {view->time, each.bytes.part(each.bytes.size() - size - 2, size)};
      }
    }
  };
  std::uint32_t bytes = 0;
  for (std::uint64_t at = first; at <= last; ++at) {
    bytes += log_.host.stream().messages().at(at).size + 32;
  }
  ++results_->reads;
  log_.context.read(log_.host.log_id(), first, last, bytes, on_read);
}

const StoredRecord* RecordLoader::find(std::uint64_t sequence) const {
  const auto found = results_->records.find(sequence);
  return found == results_->records.end() ? nullptr : &found->second;
}

}  // namespace rubus::mqtt_state
