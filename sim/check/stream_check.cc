#include "sim/check/stream_check.h"

#include <algorithm>
#include <utility>

#include "engine/base/text_number.h"
#include "sim/check/described_number.h"
#include "sim/client/speech.h"
#include "sim/client/stream_words.h"
#include "sim/model/naive_subject.h"
#include "storage/durable_shard.h"

namespace rubus::sim {

namespace {

constexpr std::string_view api_prefix = "$JS.API.";
// What a request may wait for besides the message: a turn, the disk, the reading of others.
constexpr Duration grace = milliseconds(300);

// "STREAM.CREATE.S" of "STREAM.CREATE." is "S"; nothing: it is another request.
bool take_prefix(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) {
    return false;
  }
  text.remove_prefix(prefix.size());
  return true;
}

std::vector<std::string> texts_of(std::string_view list) {
  std::vector<std::string> texts;
  for (std::size_t begin = list.find('"'); begin != std::string_view::npos;) {
    const std::size_t end = list.find('"', begin + 1);
    texts.emplace_back(list.substr(begin + 1, end - begin - 1));
    begin = list.find('"', end + 1);
  }
  return texts;
}

// Refusals about a stream's name rest on nothing that has to be durable first.
bool is_held(std::string_view answer) {
  return !answer.starts_with("nobody") &&
         (!answer.starts_with("refused 1005") || answer.starts_with("refused 10057"));
}

}  // namespace

bool StreamCheck::applies_to(const Scenario& scenario) {
  return scenario.nodes.size() == 1 && scenario.nodes.front().shards == 1;
}

void StreamCheck::violate(std::string_view stream, const std::string& what) {
  violations.push_back("stream " + std::string(stream) + ": " + what);
}

StreamCheck::Stream* StreamCheck::find(std::string_view name) {
  const auto found = streams_.find(std::string(name));
  return found == streams_.end() ? nullptr : &found->second;
}

ConsumerModel* StreamCheck::find(std::string_view stream, const std::string& consumer) {
  Stream* const home = find(stream);
  if (home == nullptr) {
    return nullptr;
  }
  const auto found = home->consumers.find(consumer);
  return found == home->consumers.end() ? nullptr : &found->second;
}

void StreamCheck::on_said(const Wire& wire, const ClientOperation& what, Instant /*now*/) {
  heard_.on_said(wire, what);
}

void StreamCheck::on_node_gone(std::uint32_t /*node*/, Instant /*now*/) {
  is_serving_ = is_refusing_ = false;
  early_.clear();
  reads_.clear();
  read_failed_at_.reset();
  heard_.on_node_gone();
}

void StreamCheck::on_wiped(std::uint32_t /*node*/) { is_wiped_ = true; }

void StreamCheck::on_step(std::uint32_t /*node*/, const ShardStep& step) {
  heard_.listen(step);
  if (!heard_.violation.empty()) {
    violations.push_back(heard_.violation);
  }
  follow_clock(step.batch);
  const bool was_closed = is_refusing_ && !is_serving_;
  read_logs(step);
  for (const Overheard::Operation& what : heard_.told) {
    // In the step that reopens the store, a request may come first.
    const auto is_refusal = [&what](const Frame& frame) {
      return frame.subject == what.step.reply &&
             (status_of(frame) == 503 || json_number(frame.payload(), "err_code") == 10008);
    };
    if (what.is_pong || what.step.kind != StepKind::publish ||
        (was_closed && std::ranges::any_of(heard_.said, is_refusal))) {
      continue;
    }
    if (is_serving_) {
      take_told(what, step.batch);
    } else if (!is_refusing_ && what.step.subject.starts_with(api_prefix)) {
      early_.push_back(what);
    }
  }
  follow_queues(step);
  note_closed(step);
  take_answers();
  note_gone(step);
  take_given(step.batch.now);
  for (const Frame& frame : heard_.said) {
    if (frame.kind == FrameKind::message && !read_delivery(frame.reply)) {
      take_status(frame, step.batch.now);
    }
  }
  follow_reads(step);
}

void StreamCheck::follow_reads(const ShardStep& step) {
  for (const Input& input : step.batch.inputs) {
    if (const auto* const done = std::get_if<DiskDone>(&input)) {
      reads_.erase(done->ticket);
    }
  }
  for (const DiskOp& operation : step.output.disk) {
    if (operation.action == DiskAction::read) {
      reads_.insert(operation.ticket);
    }
  }
}

void StreamCheck::follow_clock(const InputBatch& batch) {
  const Duration offset{batch.wall.nanoseconds - batch.now.nanoseconds};
  StreamOperation operation;
  operation.kind = StreamOperation::Kind::clock_jump;
  operation.at = batch.wall;
  operation.jump = {offset.nanoseconds - std::exchange(clock_offset_, offset).nanoseconds};
  if (is_serving_ && operation.jump > seconds(1)) {
    for (auto& [name, stream] : streams_) {
      stream.worlds.on_told(operation);
    }
  }
}

// No client can see when a publish leaves its stream's queue, and its duplicate window starts then.
void StreamCheck::follow_queues(const ShardStep& step) {
  std::string state;
  for (auto& [name, stream] : streams_) {
    if (stream.worlds.has_unadmitted_publishes()) {
      if (state.empty()) {
        step.shard->describe(state);
      }
      stream.worlds.on_queue_length(described_number(state, "queue_of=" + name + " queued"),
                                    step.batch.wall);
    }
  }
}

// No file is damaged here, so there is nothing to complain of but a disk that returns errors.
void StreamCheck::read_logs(const ShardStep& step) {
  if (std::exchange(wrong_reads_, step.wrong_reads) < step.wrong_reads) {
    read_failed_at_ = step.batch.now;
  }
  for (const Input& input : step.batch.inputs) {
    const auto* const done = std::get_if<DiskDone>(&input);
    if (done != nullptr && done->status != DiskStatus::done && reads_.contains(done->ticket)) {
      read_failed_at_ = step.batch.now;
    }
  }
  for (const LogLine& line : step.output.logs) {
    if (line.text.starts_with("JetStream is ready")) {
      heard_.on_startup_ended();
      begin_again(step.batch);
    } else if (line.text.starts_with("JetStream storage is unavailable") ||
               line.text.starts_with("JetStream lost its store directory")) {
      heard_.on_startup_ended();
      is_serving_ = false;
      is_refusing_ = true;
      early_.clear();
      pulls_.clear();
    } else if (read_failed_at_.has_value() &&
               line.text.find("cannot be read; its consumers wait") != line.text.npos) {
      continue;
    } else if (line.level == LogLevel::error && line.text.find("JetStream") != line.text.npos) {
      violations.push_back("the server complains: " + line.text);
    }
  }
}

// A new process listens, with what the last one has left.
void StreamCheck::begin_again(const InputBatch& batch) {
  is_serving_ = true;
  pulls_.clear();
  confirms_.clear();
  makes_.clear();
  for (auto& [name, stream] : streams_) {
    if (is_wiped_) {
      stream.worlds.on_wipe();
      stream.marks.clear();
      stream.consumers.clear();
      stream.made.clear();
      stream.readers.clear();
    } else if (has_served_) {
      stream.worlds.on_crash();
      for (auto& [consumer, model] : stream.consumers) {
        model.on_restart(batch.now);
      }
    }
  }
  has_served_ = true;
  is_wiped_ = false;
  for (const Overheard::Operation& what : std::exchange(early_, {})) {
    if (what.step.subject.find(".MSG.NEXT.") == std::string::npos) {
      take_told(what, batch);
    }
  }
}

void StreamCheck::note_closed(const ShardStep& step) {
  const auto note = [this](const Wire* wire) {
    for (auto& [name, stream] : streams_) {
      stream.worlds.on_closed(wire == nullptr ? 0 : wire->number);
    }
  };
  for (const Input& input : step.batch.inputs) {
    if (const auto* const closed = std::get_if<ConnectionClosed>(&input)) {
      note(step.wire_of(closed->connection));
    }
  }
  for (const CloseConnection& close : step.output.closes) {
    note(step.wire_of(close.connection));
  }
}

void StreamCheck::note_gone(const ShardStep& step) {
  const auto gone = std::count_if(
      step.batch.inputs.begin(), step.batch.inputs.end(), [&step](const Input& input) {
        const ConnectionClosed* const closed = std::get_if<ConnectionClosed>(&input);
        const Wire* const wire = closed == nullptr ? nullptr : step.wire_of(closed->connection);
        return wire != nullptr && wire->kind == ConnectionKind::client;
      });
  if (gone == 0) {
    return;
  }
  std::set<ConsumerModel*> asked;
  for (const auto& [inbox, pull] : pulls_) {
    asked.insert(find(pull.stream, pull.consumer));
  }
  asked.erase(nullptr);
  for (ConsumerModel* const consumer : asked) {
    consumer->on_readers_gone(static_cast<std::uint64_t>(gone), step.batch.now);
  }
}

// ---- what it is told ---------------------------------------------------------------------------

void StreamCheck::take_told(const Overheard::Operation& what, const InputBatch& batch) {
  std::string_view subject = what.step.subject;
  if (take_prefix(subject, api_prefix)) {
    take_request(subject, what, batch);
  } else if (const std::optional<Delivery> given = read_delivery(subject)) {
    if (ConsumerModel* const consumer = find(given->stream, given->consumer)) {
      consumer->on_answer(given->sequence, what.payload, batch.now);
      // A client may repeat an acknowledgement for the consumer that a wiped disk held.
      if ((what.payload == "+ACK" || what.payload == "+TERM") &&
          consumer->has_given(given->sequence)) {
        confirms_[what.step.reply] = *given;
      }
    }
  } else {
    take_publish(what, batch.wall);
  }
}

void StreamCheck::take_request(std::string_view name, const Overheard::Operation& what,
                               const InputBatch& batch) {
  using Kind = StreamOperation::Kind;
  StreamOperation operation;
  operation.reply = what.step.reply;
  operation.connection = what.wire;
  operation.at = batch.wall;
  if (take_prefix(name, "CONSUMER.")) {
    const bool is_pull = take_prefix(name, "MSG.NEXT.");
    if (!is_pull && !take_prefix(name, "CREATE.")) {
      return;
    }
    const std::string stream(name.substr(0, name.find('.')));
    const std::string consumer(name.substr(std::min(name.size(), stream.size() + 1)));
    Stream* const home = find(stream);
    if (home != nullptr && is_pull) {
      const StreamState* const state = home->worlds.certain();
      pulls_[what.step.reply] = {stream, consumer, batch.now, state == nullptr ? 0 : state->last()};
    } else if (home != nullptr && !consumer.starts_with(reader_prefix)) {
      home->consumers.try_emplace(consumer, what.payload);
      makes_[what.step.reply] = {stream, consumer};
    }
    return;
  }
  if (take_prefix(name, "STREAM.CREATE.")) {
    operation.kind = Kind::create;
    operation.config = what.payload;
    Stream& stream = streams_[std::string(name)];
    stream.name = name;
    stream.subjects = texts_of(json_member(what.payload, "subjects"));
  } else if (take_prefix(name, "STREAM.DELETE.")) {
    operation.kind = Kind::remove;
  } else if (take_prefix(name, "STREAM.INFO.")) {
    operation.kind = Kind::info;
  } else if (take_prefix(name, "STREAM.PURGE.")) {
    operation.kind = Kind::purge;
    operation.subject = json_member(what.payload, "filter");
    operation.sequence = static_cast<std::uint64_t>(json_number(what.payload, "seq"));
    operation.keep = static_cast<std::uint64_t>(json_number(what.payload, "keep"));
  } else if (take_prefix(name, "STREAM.MSG.DELETE.")) {
    operation.kind = Kind::erase;
    operation.sequence = static_cast<std::uint64_t>(json_number(what.payload, "seq"));
  } else {
    return;
  }
  if (Stream* const home = find(name)) {
    home->is_renewed = home->is_renewed || operation.kind == Kind::remove;
    home->worlds.on_told(std::move(operation));
  }
}

void StreamCheck::take_publish(const Overheard::Operation& what, WallTime wall) {
  for (auto& [name, stream] : streams_) {
    const bool is_wanted = std::any_of(
        stream.subjects.begin(), stream.subjects.end(),
        [&](const std::string& pattern) { return is_match(pattern, what.step.subject); });
    if (!is_wanted) {
      continue;
    }
    StreamOperation operation;
    operation.reply = what.step.reply;
    operation.connection = what.wire;
    operation.at = wall;
    operation.subject = what.step.subject;
    operation.mark = mark_of(what.payload);
    operation.id = header_value(what.header, "Nats-Msg-Id");
    operation.rolls_up = !header_value(what.header, "Nats-Rollup").empty();
    operation.expected =
        parse_unsigned(header_value(what.header, "Nats-Expected-Last-Subject-Sequence"));
    stream.worlds.on_told(std::move(operation));
  }
}

// ---- what it says ------------------------------------------------------------------------------

void StreamCheck::take_answers() {
  std::map<std::string, std::map<std::string, std::string>> answers;  // by stream and inbox
  for (const Frame& frame : heard_.said) {
    if (frame.kind != FrameKind::message || read_delivery(frame.reply)) {
      continue;
    }
    if (const auto confirm = confirms_.find(frame.subject); confirm != confirms_.end()) {
      const Delivery& given = confirm->second;
      ConsumerModel* const consumer = find(given.stream, given.consumer);
      if (consumer != nullptr && status_of(frame) == 0) {
        consumer->on_confirmed(given.sequence);
      }
      confirms_.erase(confirm);
      continue;
    }
    if (const auto made = makes_.find(frame.subject); made != makes_.end()) {
      Stream* const home = find(made->second.first);
      if (home != nullptr && !answer_of(frame).starts_with("refused")) {
        home->made.insert(made->second.second);
      }
      makes_.erase(made);
      continue;
    }
    for (auto& [name, stream] : streams_) {
      if (!stream.worlds.is_waiting_for(frame.subject)) {
        continue;
      }
      const std::string answer = answer_of(frame);
      if (is_held(answer)) {
        answers[name][frame.subject] = answer;
      } else if (const std::string what = stream.worlds.on_early_answer(frame.subject, answer);
                 !what.empty()) {
        violate(name, what);
      }
    }
  }
  for (auto& [name, those] : answers) {
    if (const std::string what = streams_[name].worlds.on_answers(std::move(those));
        !what.empty()) {
      violate(name, what);
    }
  }
}

// In the order of the server: it is lost where a step tells several clients.
void StreamCheck::take_given(Instant now) {
  std::vector<std::pair<Delivery, const Frame*>> all;
  for (const Frame& frame : heard_.said) {
    if (const std::optional<Delivery> given = read_delivery(frame.reply)) {
      all.emplace_back(*given, &frame);
    }
  }
  std::stable_sort(all.begin(), all.end(),
                   [](const auto& a, const auto& b) { return a.first.number < b.first.number; });
  for (const auto& [given, frame] : all) {
    judge_given(given, *frame, now);
  }
}

void StreamCheck::judge_given(const Delivery& given, const Frame& frame, Instant now) {
  Stream* const stream = find(given.stream);
  if (stream == nullptr) {
    return violate(given.stream, "gives messages, but nobody has made it");
  }
  if (stream->is_renewed) {
    return;
  }
  const std::string mark(mark_of(frame.payload()));
  const auto [known, is_new] = stream->marks.try_emplace(given.sequence, mark);
  if (!is_new && known->second != mark) {
    return violate(given.stream, "message " + number_text(given.sequence) + " was " +
                                     known->second + " and is now " + mark);
  }
  if (given.consumer.starts_with(reader_prefix)) {
    stream->readers[given.consumer][given.sequence] = {frame.subject, mark};
    return;
  }
  ConsumerModel* const consumer = find(given.stream, given.consumer);
  if (consumer == nullptr) {
    return violate(given.stream, "consumer " + given.consumer + " was never made");
  }
  if (!consumer->has_room(now)) {
    consumer->note_present(stream->worlds.present().front().messages());
  }
  std::string what = consumer->on_given(given, now);
  if (what.empty() && !consumer->wants(frame.subject)) {
    what = "a message on " + frame.subject + " is not wanted";
  }
  if (!what.empty()) {
    violate(given.stream, "consumer " + given.consumer + ": " + what);
  }
}

// A request for messages ends without one: then there was none.
void StreamCheck::take_status(const Frame& frame, Instant now) {
  const auto found = pulls_.find(frame.subject);
  if (found == pulls_.end()) {
    return;
  }
  const Pull pull = found->second;
  pulls_.erase(found);
  const int status = status_of(frame);
  const bool is_nothing = frame.raw.find("No Messages") != std::string::npos ||
                          frame.raw.find("Request Timeout") != std::string::npos;
  Stream* const stream = find(pull.stream);
  const ConsumerModel* const consumer = find(pull.stream, pull.consumer);
  // A failed read is repeated within a second.
  const bool is_reading = !reads_.empty() || read_failed_at_ > now - seconds(1) - grace;
  const bool awaits_disk = status == 408 && (now - pull.asked < grace || is_reading);
  if ((status != 404 && status != 408) || awaits_disk || !is_nothing || consumer == nullptr ||
      stream->is_renewed || stream->worlds.certain() == nullptr ||
      stream->worlds.has_removals_under_way()) {
    return;
  }
  for (const auto& [sequence, message] : stream->worlds.certain()->messages()) {
    if (sequence <= pull.last && consumer->wants(message.subject) &&
        consumer->owes(sequence, std::min(pull.asked, now - grace))) {
      return violate(pull.stream, "consumer " + pull.consumer + " had message " +
                                      number_text(sequence) +
                                      " for somebody who waited, and kept it");
    }
  }
}

// ---- the end -----------------------------------------------------------------------------------

void StreamCheck::judge(Instant /*now*/) {
  for (const auto& [name, stream] : streams_) {
    if (const std::string reply = stream.worlds.unanswered(); !reply.empty()) {
      violate(name, "never answered to " + reply);
    }
    judge_readers(stream);
    judge_consumers(stream);
  }
}

void StreamCheck::judge_readers(const Stream& stream) {
  const std::vector<StreamState> present = stream.worlds.present();
  for (const auto& [reader, messages] : stream.readers) {
    const bool is_right = std::any_of(
        present.begin(), present.end(),
        [&wanted = messages](const StreamState& state) { return state.messages() == wanted; });
    if (is_right) {
      continue;
    }
    const StreamState::Messages& expected = present.front().messages();
    const auto [left, right] =
        std::mismatch(expected.begin(), expected.end(), messages.begin(), messages.end());
    std::string what = reader + " has read " + number_text(std::uint64_t{messages.size()}) +
                       " messages of " + number_text(std::uint64_t{expected.size()});
    if (left != expected.end()) {
      what += ", not " + number_text(left->first) + " " + left->second.mark;
    }
    if (right != messages.end()) {
      what += ", but " + number_text(right->first) + " " + right->second.mark;
    }
    violate(stream.name, what);
  }
}

void StreamCheck::judge_consumers(const Stream& stream) {
  const std::vector<StreamState> present = stream.worlds.present();
  if (present.size() > 1 || stream.is_renewed) {
    return;
  }
  for (const auto& [name, consumer] : stream.consumers) {
    for (const auto& [sequence, message] : present.front().messages()) {
      if (stream.made.contains(name) && consumer.wants(message.subject) &&
          !consumer.is_through_with(sequence)) {
        return violate(stream.name, "consumer " + name + " was never through with message " +
                                        number_text(sequence) + " " + message.mark);
      }
    }
  }
}

}  // namespace rubus::sim
