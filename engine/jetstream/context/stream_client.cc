#include "engine/jetstream/context/stream_client.h"

#include <algorithm>
#include <utility>

namespace rubus {

void StreamClient::listen(std::string_view subject,
                          std::function<void(const PublishCommand&)> handler, OriginKind least) {
  const auto take = [next = std::move(handler)](const PublishCommand& publish) {
    next(publish);
    return true;
  };
  inbox_.emplace(account_, subject, take, least);
}

void StreamClient::count_interest() const {
  if (inbox_.has_value()) {
    inbox_->count_interest(account_);
  }
}

// Longer than the relay holds a request, so that no attempt waits beside the one before it.
void StreamClient::await_answer() { postpone(seconds(5 + std::min<std::int64_t>(failures_, 3))); }

// At once the first time, then after 0.1 s and up to 3.1 s.
void StreamClient::back_off() {
  postpone(milliseconds(100 * ((std::int64_t{1} << std::min(failures_++, 5U)) - 1)));
}

bool StreamClient::may_warn() {
  if (context_.step.now < next_warning_) {
    return false;
  }
  next_warning_ = context_.step.now + seconds(60);
  return true;
}

}  // namespace rubus
