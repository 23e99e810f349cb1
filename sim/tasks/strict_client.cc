#include "sim/tasks/strict_client.h"

#include <algorithm>
#include <utility>

#include "engine/base/text_number.h"
#include "sim/client/stream_words.h"

namespace rubus::sim {

namespace {

constexpr std::uint64_t batch_size = 3;
constexpr std::uint64_t pinned_pull_size = 4;
constexpr std::uint64_t paced_bytes_per_second = 100;  // less than the client publishes

std::uint64_t number_of(const Frame& frame) { return parse_unsigned(frame.payload()).value_or(0); }

bool has_status(const Frame& frame) { return mentions(frame.raw, "NATS/1.0 "); }

}  // namespace

StrictClient::StrictClient(TaskWorld& world, Node& node, std::string stream, Duration wait_max,
                           bool expects_crash)
    : world_(world),
      name_("client" + number_text(node.number())),
      stream_(std::move(stream)),
      api_(world.knobs().leaf != 0 ? "$JS.hub.API." : "$JS.API."),
      wait_max_(wait_max),
      expects_crash_(expects_crash),
      connection_(world.stage(), node, name_, name_ + ".>,push." + name_),
      subscriber_(world.stage(), node, name_ + "'s subscriber", stream_ + ".>,A.>"),
      created_(world.now()) {
  create_consumer("pull", R"("ack_policy":"explicit","ack_wait":)" +
                              number_text(expects_crash ? 1'000'000'000U : 60'000'000'000U));
  create_consumer("late", R"("ack_policy":"none")");
  if (!expects_crash) {
    create_consumer("push", R"("ack_policy":"none","deliver_subject":"push.)" + name_ + "\"");
    create_consumer("paced", R"("ack_policy":"none","deliver_subject":"push.)" + name_ +
                                 R"(","rate_limit_bps":)" +
                                 number_text(8 * paced_bytes_per_second));
    create_consumer("pinned", R"("ack_policy":"none","priority_policy":"pinned_client",)"
                              R"("priority_groups":["A"])");
    pull_with_pin();
    pull_with_pin();  // of a worker that stands by
  }
  connection_.publish(api_ + "CONSUMER.MSG.NEXT." + stream_ + ".late" + name_, name_ + ".late", {});
  pull();
  connection_.flush();
}

std::string StrictClient::subject_for(const std::string& kind) const {
  return stream_ + "." + name_ + "." + kind;
}

void StrictClient::create_consumer(const std::string& kind, const std::string& settings) {
  world_.api("CONSUMER.CREATE." + stream_ + "." + kind + name_,
             R"({"stream_name":")" + stream_ + R"(","config":{"durable_name":")" + kind + name_ +
                 R"(","filter_subject":")" + subject_for(kind == "late" ? kind : "plain") + "\"," +
                 settings + "}}");
}

void StrictClient::check(bool is_true, const std::string& otherwise) const {
  require(is_true, name_ + " of stream " + stream_ + ": " + otherwise);
}

// ---- requests -----------------------------------------------------------------------------------

std::string StrictClient::expect_answer(const std::string& subject, std::uint64_t number) {
  std::string reply = name_ + ".answer." + number_text(++requests_);
  waiting_[reply] = {subject, world_.now(), world_.now() < excused_until_, number};
  return reply;
}

void StrictClient::request(const std::string& subject, const std::string& payload,
                           std::uint64_t number) {
  connection_.publish(subject, expect_answer(subject, number), payload);
}

void StrictClient::publish(bool has_reply) {
  const std::string subject = subject_for("plain");
  ++published_;
  connection_.publish(subject, has_reply ? expect_answer(subject, published_) : "",
                      number_text(published_));
  if (world_.now() < excused_until_) {
    maybe_lost_.insert(published_);
  }
}

void StrictClient::continue_batch() {
  const std::uint64_t place = batch_messages_ % batch_size + 1;
  const std::string subject = subject_for("batch");
  const std::string headers = "Nats-Batch-Id: " + name_ +
                              number_text(batch_messages_ / batch_size) +
                              "\r\nNats-Batch-Sequence: " + number_text(place) + "\r\n" +
                              (place == batch_size ? "Nats-Batch-Commit: 1\r\n" : "");
  connection_.publish_with_headers(subject, place == batch_size ? expect_answer(subject) : "",
                                   headers, number_text(++batch_messages_));
}

// Without an expiry, and only once the earlier ones are nearly served: a lost pull stops it.
void StrictClient::pull() {
  while (asked_for_ - pulled_ < 2) {
    const auto batch = static_cast<std::uint64_t>(1 + draw(world_, 9));
    asked_for_ += batch;
    connection_.publish(api_ + "CONSUMER.MSG.NEXT." + stream_ + ".pull" + name_, name_ + ".pull",
                        R"({"batch":)" + number_text(batch) + "}");
  }
}

void StrictClient::pull_with_pin() {
  connection_.publish(
      api_ + "CONSUMER.MSG.NEXT." + stream_ + ".pinned" + name_, name_ + ".pinned",
      R"({"group":"A","id":")" + pin_ + R"(","batch":)" + number_text(pinned_pull_size) + "}");
}

void StrictClient::send_something() {
  if (one_in(world_, 8)) {
    pull();
  }
  const std::int64_t choice = draw(world_, 16);
  if (choice < 7) {
    publish(choice < 4);
  } else if (choice < 10 && !expects_crash_) {
    continue_batch();
  } else if (choice < 12 && acknowledged_ > 0) {
    request(api_ + "DIRECT.GET." + stream_ + "." + subject_for("plain"), {}, acknowledged_);
  } else if (choice == 12) {
    request(api_ + "STREAM.INFO." + stream_);
  } else if (choice == 13) {
    request(api_ + "CONSUMER.INFO." + stream_ + ".pull" + name_);
  } else if (choice == 14 && acknowledged_ > 0) {
    request(api_ + "STREAM.MSG.GET." + stream_, R"({"seq":1})");
  } else {
    request(api_ + (one_in(world_, 2) ? "STREAM.NAMES" : "INFO"));
  }
  connection_.flush();
}

void StrictClient::excuse_until(Instant until) {
  excused_until_ = until;
  for (auto& [reply, request] : waiting_) {
    request.is_excused = true;
  }
  for (std::uint64_t number = acknowledged_ + 1; number <= published_; ++number) {
    maybe_lost_.insert(number);
  }
}

void StrictClient::end_batch() {
  while (batch_messages_ % batch_size != 0) {
    continue_batch();
  }
  connection_.flush();
}

void StrictClient::finish() {
  is_finishing_ = true;
  pull();
  end_batch();
  publish(true);
  request(subject_for("late"), "1");
  connection_.flush();
}

// ---- answers ------------------------------------------------------------------------------------

void StrictClient::read() {
  connection_.read(
      [this](const Frame& frame) { frame.reply.empty() ? on_answer(frame) : on_delivery(frame); });
  subscriber_.read([this](const Frame& frame) {
    check(number_of(frame) == ++overheard_[frame.subject],
          "a subscriber got a message twice or out of order");
    if (frame.subject.starts_with("A.")) {
      check(parse_unsigned(header_value(frame.raw, "Nats-Sequence")) == ++republished_,
            "a republished message is missing or out of order");
    }
  });
  for (auto at = waiting_.begin(); at != waiting_.end();) {
    const bool is_late = world_.now() - at->second.sent > wait_max_;
    check(!is_late || at->second.is_excused, "no answer in time to " + at->second.subject);
    if (is_late) {
      excused_.insert(at->first);
    }
    at = is_late ? waiting_.erase(at) : std::next(at);
  }
}

void StrictClient::on_answer(const Frame& frame) {
  const auto found = waiting_.find(frame.subject);
  if (found == waiting_.end()) {
    check(excused_.erase(frame.subject) > 0, "a pull ended, or an answer came twice: " + frame.raw);
    return;
  }
  const Request asked = found->second;
  waiting_.erase(found);
  if (has_status(frame) || mentions(frame.payload(), R"("error")")) {
    check(asked.is_excused, asked.subject + " failed: " + frame.raw);
  } else if (asked.subject == subject_for("plain")) {
    acknowledged_ = std::max(acknowledged_, asked.number);  // two leaders answer on two routes
    maybe_lost_.erase(asked.number);
  } else if (mentions(asked.subject, "DIRECT.GET")) {
    check(number_of(frame) >= asked.number, "a get returned an overwritten value");
  } else if (mentions(asked.subject, "STREAM.INFO")) {
    leaders_seen_.emplace(json_member(frame.payload(), "leader"));
  }
}

void StrictClient::on_paced(const Frame& frame) {
  paced_bytes_ += frame.subject.size() + frame.reply.size() + frame.payload().size();
  const auto elapsed_ms =
      static_cast<std::uint64_t>((world_.now() - created_).nanoseconds / 1'000'000);
  check(paced_bytes_ <= message_size_max + (elapsed_ms + 1) * paced_bytes_per_second / 1000,
        "a consumer exceeds its rate limit");
}

void StrictClient::on_pinned(const Frame& frame) {
  const std::string_view pin = header_value(frame.raw, "Nats-Pin-Id");
  check(pin_.empty() || pin == pin_, "another worker got the pin");
  check(number_of(frame) == ++pinned_, "the pinned consumer skipped or repeated a message");
  pin_ = pin;
  if (pinned_ % pinned_pull_size == 0) {
    pull_with_pin();
  }
}

void StrictClient::on_delivery(const Frame& frame) {
  if (mentions(frame.reply, ".push" + name_)) {
    check(number_of(frame) == ++pushed_, "the push consumer skipped or repeated a message");
  } else if (mentions(frame.reply, ".paced" + name_)) {
    on_paced(frame);
  } else if (mentions(frame.reply, ".pinned" + name_)) {
    on_pinned(frame);
  } else if (mentions(frame.reply, ".late" + name_)) {
    has_late_message_ = true;
  } else {
    check(++pulled_ <= asked_for_, "pulls got more messages than they asked for");
    check(expects_crash_ || number_of(frame) == pulled_,
          "the pull consumer skipped or repeated a message");
    highest_pulled_ = std::max(highest_pulled_, number_of(frame));
    // A leader confirms nothing for a delivery that a crash has undone.
    expects_crash_ ? connection_.publish(frame.reply, {}, {}) : request(frame.reply);
    if (is_finishing_ || one_in(world_, 3)) {  // in a break, a doubled pull shows
      pull();
    }
  }
}

std::string StrictClient::missing() const {
  if (!waiting_.empty()) {
    return name_ + " has no answer to " + waiting_.begin()->second.subject;
  }
  if (highest_pulled_ < published_ || !has_late_message_ ||
      (!expects_crash_ && pinned_ < published_)) {
    return name_ + " has a pull that is not served";
  }
  return expects_crash_ || pushed_ == published_ ? "" : name_ + "'s push consumer has stopped";
}

void StrictClient::check_stored(const std::vector<Frame>& stored) const {
  std::uint64_t last = 0;
  std::uint64_t in_batches = 0;
  for (const Frame& frame : stored) {
    if (frame.subject == subject_for("batch")) {
      check(number_of(frame) == ++in_batches, "a batch is stored twice, in part or out of order");
    } else if (frame.subject == subject_for("plain")) {
      check(number_of(frame) > last, "a message is stored twice or out of order");
      while (++last < number_of(frame)) {
        check(maybe_lost_.contains(last), "message " + number_text(last) + " is not stored");
      }
    }
  }
  check(last == published_ && in_batches == batch_messages_, "the last messages are not stored");
}

void StrictClient::close() {
  connection_.close();
  subscriber_.close();
}

}  // namespace rubus::sim
