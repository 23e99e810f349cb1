#include "engine/raft/hold_marker.h"

namespace rubus {

// Clearing need not wait for a flush: the store writes in order, and nothing more is reported.
bool HoldMarker::update(const RaftContext& context, bool is_whole) {
  const State before = state_;
  if (context.now < needed_until_ && is_whole && !context.is_stopping) {
    state_ = state_ == State::off ? State::setting : state_;
  } else if (!is_stale_ && (state_ == State::on || (is_set() && context.is_stopping))) {
    state_ = State::clearing;
  }
  return state_ != before;
}

void HoldMarker::on_saved(bool is_marked) {
  if (state_ == (is_marked ? State::setting : State::clearing)) {
    state_ = is_marked ? State::on : State::off;
  }
}

}  // namespace rubus
