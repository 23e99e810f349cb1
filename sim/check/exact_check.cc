#include "sim/check/exact_check.h"

#include <algorithm>

#include "engine/base/text_number.h"
#include "engine/seam/describe.h"

namespace rubus::sim {

namespace {

// Less than this within the write deadline is no progress (the server's rule, stated again).
constexpr std::uint64_t progress_min = 65'536;

std::string key_of(Serial serial, std::string_view sid, std::string_view id) {
  std::string key = number_text(serial) + "/";
  return key.append(sid).append("/").append(id);
}

bool fits(const ExpectedFrame& expected, const Frame& frame) {
  if (expected.is_prefix) {
    return frame.raw.starts_with(expected.any_of.front());
  }
  return std::find(expected.any_of.begin(), expected.any_of.end(), frame.raw) !=
         expected.any_of.end();
}

std::string shown(std::string_view bytes) {
  std::string text;
  describe_bytes(bytes, text);
  return text;
}

}  // namespace

// No peers, no accounts, and no fault that makes the server say something of its own accord.
bool ExactCheck::applies_to(const Scenario& scenario) {
  const auto is_plain_user = [](const ScenarioUser& user) { return user.account.empty(); };
  const auto is_plain_step = [](const ScenarioStep& step) {
    return step.kind != StepKind::fault || step.fault.kind == FaultKind::crash ||
           step.fault.kind == FaultKind::clock;
  };
  const ScenarioNode& node = scenario.nodes.front();
  return scenario.nodes.size() == 1 && node.shards == 1 && node.routes.empty() &&
         node.max_payload == 0 &&
         std::all_of(scenario.users.begin(), scenario.users.end(), is_plain_user) &&
         std::all_of(scenario.steps.begin(), scenario.steps.end(), is_plain_step);
}

ExactCheck::ExactCheck(const Scenario& scenario) : scenario_(scenario), model_(scenario) {
  model_.is_observed = [this](Serial serial, std::string_view sid, std::string_view id) {
    return observed_.contains(key_of(serial, sid, id));
  };
  model_.is_closed_now = [this](Serial serial) {
    const ModelSession* session = model_.find(serial);
    return closed_now_.contains(serial) || (session != nullptr && session->may_close);
  };
  model_.waiting_before = [this](Serial serial) { return streams_[serial].waiting; };
  model_.is_cut_now = [this](Serial serial) { return cut_now_.contains(serial); };
}

void ExactCheck::violate(Serial serial, const std::string& what) {
  violations.push_back("client " + number_text(streams_[serial].client) + " (connection " +
                       number_text(serial) + "): " + what);
}

void ExactCheck::on_node_gone(std::uint32_t /*node*/, Instant /*now*/) {
  model_.on_crash();
  checks_of_.clear();
}

void ExactCheck::on_said(const Wire& wire, const ClientOperation& what, Instant /*now*/) {
  streams_[wire.number].operations.push_back(what);
}

void ExactCheck::on_lost(const Wire& wire, Instant /*now*/) {
  streams_[wire.number].is_lost = true;
}

void ExactCheck::on_read(const Wire& wire, const Frame& frame, Instant /*now*/) {
  Stream& stream = streams_[wire.number];
  stream.read.add(frame.raw);
  if (stream.frames_read >= stream.digests.size() ||
      stream.digests[stream.frames_read] != stream.read.value()) {
    violate(wire.number, "the client has read other frames than left the server");
  }
  ++stream.frames_read;
}

void ExactCheck::read_fresh(const ShardStep& step) {
  observed_.clear();
  for (const FreshBytes& fresh : step.fresh) {
    const Serial serial = fresh.wire->number;
    Stream& stream = streams_[serial];
    stream.reader.feed(fresh.bytes);
    Frame frame;
    while (stream.reader.next(frame)) {
      stream.left.add(frame.raw);
      stream.digests.push_back(stream.left.value());
      if (frame.kind == FrameKind::message) {
        observed_.insert(key_of(serial, frame.sid, mark_of(frame.payload())));
      }
      stream.frames.push_back(std::move(frame));
    }
    if (!stream.reader.violation().empty()) {
      violate(serial, stream.reader.violation());
    } else if (!stream.reader.is_between_frames()) {
      violate(serial, "half a frame waits at the end of a step");
    }
  }
}

void ExactCheck::note_closes(const ShardStep& step) {
  closed_now_.clear();
  for (const CloseConnection& close : step.output.closes) {
    if (const Wire* wire = step.wire_of(close.connection)) {
      closed_now_.insert(wire->number);
    }
  }
  cut_now_ = closed_now_;
  for (const Input& input : step.batch.inputs) {
    if (const ConnectionClosed* closed = std::get_if<ConnectionClosed>(&input)) {
      closed_now_.insert(step.wire_of(closed->connection)->number);
    }
  }
}

void ExactCheck::on_step(std::uint32_t /*node*/, const ShardStep& step) {
  const Instant now = step.batch.now;
  read_fresh(step);
  note_closes(step);
  logins_.clear();
  for (const Input& input : step.batch.inputs) {
    apply(input, step);
  }
  for (std::size_t at = 0; at < step.output.jobs.size() && at < logins_.size(); ++at) {
    checks_of_[step.output.jobs[at].ticket] = logins_[at];
  }
  std::move(model_.violations().begin(), model_.violations().end(), std::back_inserter(violations));
  model_.violations().clear();
  count_waiting(step);
  for (const FreshBytes& fresh : step.fresh) {
    Stream& stream = streams_[fresh.wire->number];
    for (const Frame& frame : stream.frames) {
      match(fresh.wire->number, frame, now);
    }
    stream.frames.clear();
  }
  for (const Serial serial : cut_now_) {
    judge_close(serial, now);
  }
  judge_queues(step);
  forget_the_idle(step);
}

void ExactCheck::apply(const Input& input, const ShardStep& step) {
  if (const BytesReceived* received = std::get_if<BytesReceived>(&input)) {
    apply_bytes(step.wire_of(received->connection)->number, received->bytes.size(), step.batch.now);
  } else if (const ConnectionOpened* opened = std::get_if<ConnectionOpened>(&input)) {
    const Wire& wire = *step.wire_of(opened->connection);
    streams_[wire.number].client = wire.ends[0].who;
    model_.on_opened(wire.number, wire.ends[0].who, step.batch.now);
  } else if (const ConnectionClosed* closed = std::get_if<ConnectionClosed>(&input)) {
    model_.on_closed(step.wire_of(closed->connection)->number);
  } else if (const JobDone* done = std::get_if<JobDone>(&input)) {
    apply_job(*done, step.batch.now);
  }
}

void ExactCheck::apply_job(const JobDone& done, Instant now) {
  const Serial serial = checks_of_[done.ticket];
  model_.on_login_answered(serial, done.accepted, now);
  if (const ModelSession* session = model_.find(serial)) {
    if (session->is_open && session->is_login_pending) {
      logins_.push_back(serial);  // a CONNECT that was held asks again
    }
    note_begun(serial, streams_[serial]);
  }
}

void ExactCheck::note_begun(Serial serial, const Stream& stream) {
  if (!stream.operations.empty() && stream.handed_in > stream.operations.front().begin) {
    model_.on_begun(serial, stream.operations.front());
  }
}

void ExactCheck::apply_bytes(Serial serial, std::uint64_t bytes, Instant now) {
  Stream& stream = streams_[serial];
  stream.handed_in += bytes;
  while (!stream.operations.empty()) {
    note_begun(serial, stream);
    const ClientOperation& operation = stream.operations.front();
    if (stream.handed_in < operation.end) {
      break;
    }
    if (operation.is_pong) {
      stream.pings_owed = 0;
    }
    const ModelSession* session = model_.find(serial);
    const bool was_pending = session != nullptr && session->is_login_pending;
    model_.on_operation(serial, operation, now);
    if (session != nullptr && session->is_login_pending && !was_pending) {
      logins_.push_back(serial);
    }
    stream.operations.pop_front();
  }
}

void ExactCheck::count_waiting(const ShardStep& step) {
  for (const Input& input : step.batch.inputs) {
    if (const BytesSent* sent = std::get_if<BytesSent>(&input)) {
      Stream& stream = streams_[step.wire_of(sent->connection)->number];
      stream.waiting -= std::min(stream.waiting, sent->count);
      stream.progress += sent->count;
      if (stream.progress >= progress_min) {
        stream.progress = 0;
        stream.blocked_since = step.batch.now;
      }
    }
  }
  for (const FreshBytes& fresh : step.fresh) {
    Stream& stream = streams_[fresh.wire->number];
    stream.waiting = fresh.waiting;
    if (stream.blocked_since == Instant::never()) {
      stream.blocked_since = step.batch.now;
      stream.progress = 0;
    }
  }
}

// Who has nothing waiting is not blocked. Looked at behind the step only, so that this clock never
// starts later than the shard's own.
void ExactCheck::forget_the_idle(const ShardStep& step) {
  for (const Input& input : step.batch.inputs) {
    if (const BytesSent* sent = std::get_if<BytesSent>(&input)) {
      Stream& stream = streams_[step.wire_of(sent->connection)->number];
      stream.blocked_since = stream.waiting == 0 ? Instant::never() : stream.blocked_since;
    }
  }
}

// A queue above max_pending ends the connection in the same step.
void ExactCheck::judge_queues(const ShardStep& step) {
  const std::uint64_t most = static_cast<std::uint64_t>(scenario_.knobs.max_pending);
  for (const FreshBytes& fresh : step.fresh) {
    const ModelSession* session = model_.find(fresh.wire->number);
    if (fresh.waiting > most && !cut_now_.contains(fresh.wire->number) && session != nullptr &&
        session->is_open) {
      violate(fresh.wire->number, "lives with " + number_text(fresh.waiting) + " bytes waiting");
    }
  }
  for (auto& [serial, session] : model_.sessions()) {
    if (session.must_close) {
      violate(serial, "the server keeps a connection that it has to close");
      session.must_close = false;
    }
  }
}

bool ExactCheck::take_expected(ModelSession& session, const Frame& frame) {
  for (auto& [cause, items] : session.expected) {
    for (std::size_t at = 0; at < items.size(); ++at) {
      ExpectedItem& item = items[at];
      const auto found =
          std::find_if(item.frames.begin(), item.frames.end(),
                       [&frame](const ExpectedFrame& one) { return fits(one, frame); });
      if (found != item.frames.end()) {
        session.expected_bytes -= std::min<std::uint64_t>(session.expected_bytes, frame.raw.size());
        session.info_bytes = found->is_prefix ? frame.raw.size() : session.info_bytes;
        item.frames.erase(found);
        if (item.frames.empty()) {
          items.erase(items.begin(), items.begin() + static_cast<std::ptrdiff_t>(at) + 1);
        }
        return true;
      }
      if (!item.is_optional) {
        break;
      }
    }
  }
  return false;
}

// What the server may say of its own accord.
bool ExactCheck::is_unsolicited(ModelSession& session, Stream& stream, const Frame& frame,
                                Instant now) {
  if (frame.kind == FrameKind::ping) {
    ++stream.pings_owed;
    return stream.pings_owed <= static_cast<std::uint32_t>(scenario_.knobs.ping_max);
  }
  if (frame.kind != FrameKind::error) {
    return false;
  }
  if (frame.text == "Stale Connection") {
    stream.has_stale_error = true;
    return stream.pings_owed >= static_cast<std::uint32_t>(scenario_.knobs.ping_max);
  }
  if (frame.text == "Authentication Timeout") {
    stream.has_timeout_error = true;
    return model_.needs_login() && !session.is_logged_in &&
           now - session.opened_at >= milliseconds(scenario_.knobs.auth_timeout_ms);
  }
  if (frame.text == "Invalid Publish Subject" && session.is_odd_begun && !session.is_odd_told) {
    session.is_odd_told = true;
    return true;
  }
  // The answer to something malformed may come before its last byte.
  return session.may_close;
}

void ExactCheck::match(Serial serial, const Frame& frame, Instant now) {
  ModelSession* session = model_.find(serial);
  Stream& stream = streams_[serial];
  if (session == nullptr) {
    return violate(serial, "bytes for a connection that the server does not know");
  }
  if (!take_expected(*session, frame) && !is_unsolicited(*session, stream, frame, now)) {
    name_misfit(*session, frame);
  }
}

void ExactCheck::name_misfit(ModelSession& session, const Frame& frame) {
  const std::string_view mark = mark_of(frame.payload());
  const std::string what = frame.kind == FrameKind::message && !mark.empty()
                               ? "message " + std::string(mark) + " for sid " + frame.sid
                               : shown(frame.raw);
  for (const auto& [cause, items] : session.expected) {
    for (const ExpectedItem& item : items) {
      for (const ExpectedFrame& expected : item.frames) {
        if (fits(expected, frame)) {
          return violate(session.serial, what + " came out of order: " + items.front().name +
                                             " of the same source is missing before it");
        }
        if (item.name == mark && frame.kind == FrameKind::message) {
          return violate(session.serial, what + " is changed: expected " +
                                             shown(expected.any_of.front()) + ", got " +
                                             shown(frame.raw));
        }
      }
    }
  }
  if (frame.kind == FrameKind::message && !mark.empty()) {
    return violate(session.serial,
                   what + " was delivered twice or to somebody who must not get it");
  }
  std::string owed;
  for (const auto& [cause, items] : session.expected) {
    if (!items.empty()) {
      owed += " " + items.front().name;
    }
  }
  violate(session.serial, what + " was not expected" + (owed.empty() ? "" : "; owed is:" + owed));
}

void ExactCheck::judge_close(Serial serial, Instant now) {
  ModelSession* session = model_.find(serial);
  const Stream& stream = streams_[serial];
  if (session == nullptr) {
    return;
  }
  const Knobs& knobs = scenario_.knobs;
  const std::uint64_t most = static_cast<std::uint64_t>(knobs.max_pending);
  const bool is_blocked = stream.blocked_since != Instant::never() &&
                          now - stream.blocked_since >= milliseconds(knobs.write_deadline_ms);
  const bool is_overfull = stream.waiting + session->expected_bytes > most;
  const bool has_reason = session->must_close || session->may_close || stream.has_stale_error ||
                          stream.has_timeout_error || is_overfull || is_blocked ||
                          !session->is_open;
  if (!has_reason) {
    violate(serial, "the server closed a healthy connection at " +
                        number_text(static_cast<std::uint64_t>(now.nanoseconds / 1000)) + " us");
  }
  // Who was too slow is gone before the rest of what it said in the same step is read.
  if (session->must_close && !is_overfull) {
    for (const auto& [cause, items] : session->expected) {
      for (const ExpectedItem& item : items) {
        if (cause == serial && item.name.starts_with("-ERR")) {
          violate(serial, "closed without saying " + item.name);
        }
      }
    }
  }
  session->must_close = false;
  model_.on_closed(serial);
}

void ExactCheck::judge(Instant /*now*/) {
  for (auto& [serial, session] : model_.sessions()) {
    const Stream& stream = streams_[serial];
    if (!stream.is_lost && stream.frames_read != stream.digests.size()) {
      violate(serial, "the client has read " + number_text(stream.frames_read) + " frames of " +
                          number_text(stream.digests.size()));
    }
    if (!session.is_open || session.may_close) {
      continue;
    }
    for (const auto& [cause, items] : session.expected) {
      for (const ExpectedItem& item : items) {
        if (!item.is_optional) {
          violate(serial, item.name + " was never delivered");
          break;
        }
      }
    }
  }
}

}  // namespace rubus::sim
