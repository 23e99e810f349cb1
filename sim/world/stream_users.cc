#include "sim/world/stream_users.h"

#include <algorithm>

#include "engine/base/text_number.h"
#include "sim/client/stream_words.h"

namespace rubus::sim {

namespace {

constexpr std::uint32_t tries_of_request = 60;
constexpr std::uint32_t tries_of_ack = 8;
constexpr std::int64_t patience_ms_min = 400;
constexpr std::uint64_t patience_ms_more = 400;
constexpr std::int64_t usual_ack_wait_ms = 30'000;
constexpr std::int64_t batch_of_readers = 100;
constexpr std::string_view answers = "_JS.";
constexpr std::string_view pulled = "_JP.";
constexpr std::string_view api_prefix = "$JS.API.";

std::string_view answer_text(AckWish wish) {
  switch (wish) {
    case AckWish::none:
    case AckWish::plain:
    case AckWish::sync:
      return "+ACK";
    case AckWish::refuse:
      return "-NAK";
    case AckWish::end:
      return "+TERM";
    case AckWish::progress:
      return "+WPI";
    case AckWish::later:
      return "-NAK 8s";
  }
  return "";
}

// "7" of "_JS.2.7.1": the number of the request.
std::uint64_t number_in(std::string_view inbox) {
  inbox.remove_prefix(std::min(inbox.size(), answers.size()));
  inbox.remove_prefix(std::min(inbox.size(), inbox.find('.') + 1));
  return parse_unsigned(inbox.substr(0, inbox.find('.'))).value_or(0);
}

// Nobody is there, servers have not found each other, or nobody has made the stream of a consumer
// yet: it may be otherwise soon.
bool is_too_early(const Frame& answer) {
  const std::string text = answer_of(answer);
  return status_of(answer) == 503 || text.starts_with("refused 10005") ||
         text.starts_with("refused 10008") || text.starts_with("refused 10118") ||
         (answer.raw.find("consumer_create") != std::string::npos &&
          answer_of(answer).starts_with("refused 10059"));
}

void add_header(std::string& block, std::string_view name, std::string_view value) {
  if (!value.empty()) {
    block.append(block.empty() ? "NATS/1.0\r\n" : "").append(name).append(": ");
    block.append(value).append("\r\n");
  }
}

}  // namespace

StreamUsers::StreamUsers(Stage& stage, Clients& clients)
    : stage_(stage), clients_(clients), patience_(stage.scenario.seed, "patience with streams") {}

void StreamUsers::play(const ScenarioStep& step) {
  if (!clients_.is_wanted(step.client)) {
    return;
  }
  if (step.kind == StepKind::api) {
    ask({step.client,
         {std::string(api_prefix) + step.subject, "", "", step.body},
         tries_of_request,
         nullptr});
  } else if (step.kind == StepKind::store) {
    store(step);
  } else {
    pull({step.client, step.subject, step.ack, step.number, 0, nullptr}, step.expires_ms,
         step.body);
  }
}

void StreamUsers::listen(std::uint32_t client, const std::string& subject, const std::string& sid) {
  ScenarioStep step;
  step.client = client;
  step.kind = StepKind::subscribe;
  step.subject = subject;
  step.sid = sid;
  clients_.say(step);
}

// ---- requests ----------------------------------------------------------------------------------

void StreamUsers::ask(Request request) {
  requests_.emplace(++made_, std::move(request));
  say(made_);
}

// Again and again, until there is an answer. Who is not connected waits.
void StreamUsers::say(Number number) {
  const auto found = requests_.find(number);
  if (found == requests_.end()) {
    return;
  }
  Request& request = found->second;
  if (!clients_.is_wanted(request.client) || request.tries == 0) {
    // At the end all is calm, and somebody has to answer.
    if (request.tries == 0 && reading_ > 0 && stage_.scenario.knobs.streams != 0 &&
        request.message.subject.starts_with(api_prefix)) {
      stage_.violate("client " + number_text(std::uint64_t{request.client}) +
                     " never had an answer from " + request.message.subject);
    }
    requests_.erase(found);
    return;
  }
  Duration patience = milliseconds(20);
  if (clients_.is_connected(request.client)) {
    clients_.keep_listening(
        request.client, std::string(answers) + number_text(std::uint64_t{request.client}) + ".>");
    request.message.reply = std::string(answers) + number_text(std::uint64_t{request.client}) +
                            "." + number_text(number) + "." +
                            number_text(std::uint64_t{request.tries});
    --request.tries;
    patience = milliseconds(patience_ms_min +
                            static_cast<std::int64_t>(patience_.below(patience_ms_more)));
    clients_.publish(request.client, request.message);
  }
  stage_.agenda.add(stage_.now + patience, [this, number] { say(number); });
}

void StreamUsers::store(const ScenarioStep& step) {
  const std::string client = number_text(std::uint64_t{step.client});
  ClientMessage message;
  message.subject = step.subject;
  message.payload = marked_payload("m" + client + "-s" + number_text(++marks_) + ";", step.number);
  add_header(message.header, "Nats-Msg-Id", step.message_id);
  if (step.is_conditional) {
    add_header(message.header, "Nats-Expected-Last-Subject-Sequence",
               number_text(known_[{step.client, step.subject}]));
  }
  add_header(message.header, "Nats-Rollup", step.rolls_up ? "sub" : "");
  std::string more = step.body;
  std::replace(more.begin(), more.end(), '~', ' ');
  for (std::string_view rest = more; !rest.empty();) {
    const std::string_view line = rest.substr(0, rest.find(','));
    add_header(message.header, line.substr(0, line.find(':')), line.substr(line.find(':') + 1));
    rest.remove_prefix(std::min(rest.size(), line.size() + 1));
  }
  if (!more.empty() && step.number == 0) {
    message.payload.clear();
  }
  message.header.append(message.header.empty() ? "" : "\r\n");
  ask({step.client, std::move(message), step.message_id.empty() ? 1 : tries_of_request,
       [this, client_number = step.client, subject = step.subject](const Frame& answer) {
         learn(client_number, subject, answer);
       }});
}

// "stored 5", or "refused 10071 wrong last sequence: 5".
void StreamUsers::learn(std::uint32_t client, const std::string& subject, const Frame& answer) {
  const std::string text = answer_of(answer);
  const std::string_view last = std::string_view(text).substr(text.rfind(' ') + 1);
  const bool is_stored = text.starts_with("stored");
  stage_.result.acknowledged += is_stored ? 1 : 0;
  if (is_stored || text.starts_with("refused 10071")) {
    known_[{client, subject}] = parse_unsigned(last).value_or(0);
  }
}

void StreamUsers::on_message(std::uint32_t client, const Frame& frame) {
  if (frame.subject.starts_with(answers) && frame.sid == "js") {
    const auto found = requests_.find(number_in(frame.subject));
    if (found != requests_.end() && (found->second.tries == 0 || !is_too_early(frame))) {
      const Request request = std::move(found->second);
      requests_.erase(found);
      if (request.then) {
        request.then(frame);
      }
    }
  } else if (frame.sid.starts_with("p")) {
    const Number number = parse_unsigned(std::string_view(frame.sid).substr(1)).value_or(0);
    const auto found = pulls_.find(number);
    if (found != pulls_.end() && found->second.client == client) {
      take_pulled(number, frame);
    }
  }
}

// ---- pulls -------------------------------------------------------------------------------------

void StreamUsers::pull(Pull pull, std::int64_t expires_ms, const std::string& members) {
  const Number number = ++made_;
  const std::string client = number_text(std::uint64_t{pull.client});
  const std::string inbox = std::string(pulled) + client + "." + number_text(number);
  listen(pull.client, inbox, "p" + number_text(number));
  std::string body = "{\"batch\":" + number_text(static_cast<std::uint64_t>(pull.left));
  body.append(members.empty() ? "" : ",").append(members);
  body +=
      expires_ms == 0
          ? ",\"no_wait\":true}"
          : ",\"expires\":" + number_text(static_cast<std::uint64_t>(expires_ms) * 1'000'000) + "}";
  clients_.publish(pull.client, {std::string(api_prefix) + "CONSUMER.MSG.NEXT." + pull.consumer,
                                 inbox, "", std::move(body)});
  pulls_.emplace(number, std::move(pull));
  // Who hears nothing asks no more; the connection may be another by then.
  stage_.agenda.add(stage_.now + milliseconds(expires_ms + patience_ms_min) + stage_.settle * 4,
                    [this, number] { end_pull(number); });
}

void StreamUsers::take_pulled(Number number, const Frame& frame) {
  Pull& pull = pulls_.at(number);
  if (!read_delivery(frame.reply)) {
    pull.is_at_end = status_of(frame) == 404;
    end_pull(number);
    return;
  }
  ++pull.got;
  --pull.left;
  acknowledge(pull, frame.reply);
  if (pull.left == 0) {
    end_pull(number);
  }
}

void StreamUsers::acknowledge(const Pull& pull, const std::string& subject) {
  if (pull.ack == AckWish::none) {
    return;
  }
  const ClientMessage message{subject, "", "", std::string(answer_text(pull.ack))};
  if (pull.ack == AckWish::sync || pull.ack == AckWish::end) {
    ask({pull.client, message, tries_of_ack,
         [this, client = pull.client, done = *read_delivery(subject)](const Frame& answer) {
           if (status_of(answer) == 0) {
             look_for_done(client, done);
           }
         }});
  } else {
    clients_.publish(pull.client, message);
  }
}

// Whose acknowledgement was confirmed has left a work queue.
void StreamUsers::look_for_done(std::uint32_t client, const Delivery& done) {
  bool is_queue = false;
  for (const ScenarioStep& step : stage_.scenario.steps) {
    const bool is_wipe = step.kind == StepKind::fault && step.fault.kind == FaultKind::wipe;
    if (step.subject == "STREAM.DELETE." + done.stream || (is_wipe && !has_others())) {
      return;  // its number may be that of another message by now
    }
    is_queue = is_queue || (step.subject == "STREAM.CREATE." + done.stream &&
                            json_member(step.body, "retention") == "workqueue");
  }
  if (!is_queue) {
    return;
  }
  ask({client,
       {std::string(api_prefix) + "STREAM.MSG.GET." + done.stream, "", "",
        "{\"seq\":" + number_text(done.sequence) + "}"},
       tries_of_request,
       [this, done](const Frame& answer) {
         if (answer_of(answer) == "success") {
           stage_.violate("queue " + done.stream + " still has message " +
                          number_text(done.sequence) + ", which was acknowledged");
         }
       }});
}

void StreamUsers::end_pull(Number number) {
  const auto found = pulls_.find(number);
  if (found == pulls_.end()) {
    return;
  }
  const Pull pull = std::move(found->second);
  pulls_.erase(found);
  ScenarioStep step;
  step.client = pull.client;
  step.kind = StepKind::unsubscribe;
  step.sid = "p" + number_text(number);
  clients_.say(step);
  if (pull.then) {
    pull.then(pull);
  }
}

// ---- the end -----------------------------------------------------------------------------------

void StreamUsers::finish_everything() {
  constexpr std::string_view stream_create = "STREAM.CREATE.";
  constexpr std::string_view consumer_create = "CONSUMER.CREATE.";
  std::vector<std::string> begun;
  std::uint32_t worker = 0;
  for (const ScenarioStep& step : stage_.scenario.steps) {
    const bool is_known = std::find(begun.begin(), begun.end(), step.subject) != begun.end();
    if (step.kind != StepKind::api || is_known) {
      continue;
    }
    begun.push_back(step.subject);
    if (step.subject.starts_with(stream_create)) {
      const std::string stream = step.subject.substr(stream_create.size());
      if (has_others()) {
        read_elsewhere(0, stream);
        continue;
      }
      for (std::uint32_t client = 0; client < clients_.size(); ++client) {
        read(client, stream);
      }
    } else if (step.subject.starts_with(consumer_create)) {
      const std::int64_t ack_wait_ms =
          json_number(step.body, "ack_wait", usual_ack_wait_ms * 1'000'000) / 1'000'000;
      work_off(worker++ % clients_.size(), step.subject.substr(consumer_create.size()),
               ack_wait_ms + patience_ms_min);
    }
  }
}

void StreamUsers::read(std::uint32_t client, const std::string& stream) {
  if (!clients_.is_wanted(client)) {
    return;
  }
  const std::string name = std::string(reader_prefix) + number_text(std::uint64_t{client});
  const std::string body = "{\"stream_name\":\"" + stream + "\",\"config\":{\"name\":\"" + name +
                           "\",\"ack_policy\":\"none\",\"mem_storage\":true}}";
  ++reading_;
  ask({client,
       {std::string(api_prefix) + "CONSUMER.CREATE." + stream + "." + name, "", "", body},
       tries_of_request,
       [this, client, consumer = stream + "." + name](const Frame& answer) {
         --reading_;
         // A work queue lets nobody read beside its workers; a stream may have been deleted.
         if (!answer_of(answer).starts_with("refused")) {
           read_on(client, consumer);
         }
       }});
}

// One client after the other, each from another server: all have to hold the same.
void StreamUsers::read_elsewhere(std::uint32_t client, const std::string& stream) {
  while (client < clients_.size() && !clients_.is_wanted(client)) {
    ++client;
  }
  if (client < clients_.size()) {
    ask({client,
         {std::string(api_prefix) + "STREAM.LEADER.STEPDOWN." + stream, "", "", ""},
         tries_of_request,
         [this, client, stream](const Frame& /*answer*/) { read(client, stream); }});
  }
}

void StreamUsers::read_on(std::uint32_t client, const std::string& consumer) {
  ++reading_;
  pull({client, consumer, AckWish::none, batch_of_readers, 0,
        [this, client, consumer](const Pull& ended) {
          --reading_;
          if (ended.got > 0 || (has_others() && !ended.is_at_end)) {
            read_on(client, consumer);
          } else if (has_others()) {
            read_elsewhere(client + 1, consumer.substr(0, consumer.find('.')));
          }
        }},
       0);
}

// Until nothing comes any more for longer than a message may be out.
void StreamUsers::work_off(std::uint32_t client, const std::string& consumer,
                           std::int64_t patience_ms) {
  if (!clients_.is_wanted(client)) {
    return;
  }
  ++reading_;
  pull({client, consumer, AckWish::sync, batch_of_readers, 0,
        [this, client, consumer, patience_ms](const Pull& ended) {
          --reading_;
          if (ended.got > 0) {
            work_off(client, consumer, patience_ms);
          }
        }},
       patience_ms);
}

std::string StreamUsers::waits_for() const {
  if (!requests_.empty()) {
    const Request& request = requests_.begin()->second;
    return "client " + number_text(std::uint64_t{request.client}) + " has no answer from " +
           request.message.subject;
  }
  return reading_ == 0 ? "" : number_text(reading_) + " readers have not finished";
}

}  // namespace rubus::sim
