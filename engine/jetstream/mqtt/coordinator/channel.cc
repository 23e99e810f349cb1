#include "engine/jetstream/mqtt/coordinator/channel.h"

#include <algorithm>

namespace rubus::mqtt_state {

Channel::Channel(StateLog& log, Bus& bus, const Request& first, std::uint64_t epoch)
    : log_(log),
      bus_(bus),
      gateway_(first.gateway),
      address_(bus.gateway_address(first.gateway)),
      number_(first.channel),
      epoch_(epoch) {
  log_.confirm_leadership();
  emit(0, Welcome());
}

void Channel::on_request(const Request& request) {
  heard_at_ = log_.context.step.now;
  if (request.epoch == epoch_) {
    acknowledged_ = std::clamp(request.received, acknowledged_, sent_);
    if (!request.commands.empty() && request.batch > batch_) {
      batch_ = request.batch;
      commands_ = Slice::copy_of(log_.context.step.pool, request.commands);
      return;
    }
  }
  send({});
}

void Channel::seal() {
  if (!events_.empty()) {
    sealed_ += events_.size();
    frames_.push_back(
        {log_.barrier(), Slice::copy_of(log_.context.step.pool, std::exchange(events_, {}))});
  }
}

void Channel::send_committed() {
  for (; may_send(); frames_.pop_front()) {
    send(frames_.front().events.view());
  }
}

void Channel::send(std::string_view events) {
  bus_.send(address_, {log_.host.account().name(),
                       Frame{number_, epoch_, sent_, batch_, log_.host.log().durable(), events}});
  sent_ += events.size();
}

}  // namespace rubus::mqtt_state
