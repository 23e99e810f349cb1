#include "sim/check/overheard.h"

#include <utility>
#include <variant>

namespace rubus::sim {

void Overheard::on_node_gone() {
  is_leaving_ = false;
  holds_until_.reset();
  for (const WireNumber wire : std::exchange(holding_, {})) {
    talks_[wire].held.clear();
  }
}

void Overheard::take_received(WireNumber wire, std::uint64_t bytes, bool is_starting) {
  Talk& talk = talks_[wire];
  if (talk.is_refused) {
    return;
  }
  talk.handed_in += bytes;
  while (!talk.operations.empty() && talk.operations.front().end <= talk.handed_in) {
    Operation& next = talk.operations.front();
    const bool begins_to_wait = is_starting && talk.held.empty() && !next.is_pong &&
                                next.step.kind == StepKind::publish &&
                                !next.step.subject.starts_with("$SYS.");
    if (begins_to_wait) {
      holding_.push_back(wire);
    }
    (begins_to_wait || !talk.held.empty() ? talk.held : told).push_back(std::move(next));
    talk.operations.pop_front();
  }
}

void Overheard::release(WireNumber wire) {
  for (Operation& each : std::exchange(talks_[wire].held, {})) {
    told.push_back(std::move(each));
  }
}

void Overheard::listen(const ShardStep& step) {
  told.clear();
  said.clear();
  holds_until_ = holds_until_.value_or(step.batch.now + seconds(60));
  const bool is_starting = step.batch.now < *holds_until_;
  for (const Input& input : step.batch.inputs) {
    is_leaving_ = is_leaving_ || std::holds_alternative<LameDuckRequested>(input) ||
                  std::holds_alternative<ShutdownRequested>(input);
    const ConnectionOpened* const opened = std::get_if<ConnectionOpened>(&input);
    const Wire* const fresh = opened == nullptr ? nullptr : step.wire_of(opened->connection);
    if (fresh != nullptr && is_leaving_) {
      talks_[fresh->number].is_refused = true;
    }
    const ConnectionClosed* const closed = std::get_if<ConnectionClosed>(&input);
    if (const Wire* const gone = closed == nullptr ? nullptr : step.wire_of(closed->connection)) {
      release(gone->number);
    }
    const BytesReceived* const received = std::get_if<BytesReceived>(&input);
    const Wire* const wire = received == nullptr ? nullptr : step.wire_of(received->connection);
    if (wire != nullptr && wire->kind == ConnectionKind::client) {
      take_received(wire->number, received->bytes.size(), is_starting);
    }
  }
  if (!is_starting) {
    for (const WireNumber wire : std::exchange(holding_, {})) {
      release(wire);
    }
  }
  for (const CloseConnection& close : step.output.closes) {
    if (const Wire* const wire = step.wire_of(close.connection)) {
      talks_[wire->number].held.clear();
    }
  }
  for (const FreshBytes& fresh : step.fresh) {
    if (fresh.wire->kind != ConnectionKind::client) {
      continue;
    }
    ServerFrames& reader = talks_[fresh.wire->number].reader;
    reader.feed(fresh.bytes);
    Frame frame;
    while (reader.next(frame)) {
      said.push_back(std::move(frame));
    }
    violation = violation.empty() ? reader.violation() : violation;
  }
}

}  // namespace rubus::sim
