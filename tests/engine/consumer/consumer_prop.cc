// Laws of a consumer over a stream that changes: each message that is wanted is handed out once,
// in order, and again until it is acknowledged; what is left is counted exactly; and the state that
// a checkpoint keeps goes on as if nothing had happened.
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <set>

#include "engine/base/random.h"
#include "engine/consumer/consumer.h"

namespace rubus::test {
namespace {

StreamConfig stream_config(std::int64_t messages_max) {
  StreamConfig config;
  config.name = "S";
  config.subjects = {"s.*"};
  config.max_messages = messages_max;
  return config;
}

class Play {
 public:
  explicit Play(std::uint64_t seed)
      : draw_(seed, "consumer"),
        stream_(stream_config(draw_.below(2) == 0 ? -1 : 20), WallTime{1}, seed),
        consumer_(1, "C", consumer_config(), WallTime{1}, stream_) {}

  void step() {
    now_ = now_ + milliseconds(static_cast<std::int64_t>(draw_.below(30)));
    switch (draw_.below(6)) {
      case 0:
      case 1:
        publish();
        break;
      case 2:
      case 3:
        hand_out();
        break;
      case 4:
        acknowledge();
        break;
      default:
        remove();
        break;
    }
    check();
  }

  void save_and_read() {
    std::string bytes;
    PackWriter writer(bytes);
    consumer_.write(writer);
    Consumer again(1, "C", consumer_.config(), WallTime{1}, stream_);
    PackReader reader(bytes);
    RC_ASSERT(again.read(reader, now_));
    RC_ASSERT(reader.is_done());
    RC_ASSERT(again.left() == consumer_.left());
    RC_ASSERT(again.pending().unacknowledged() == consumer_.pending().unacknowledged());
    const Instant later = now_ + seconds(100);
    const auto next = consumer_.next(stream_.last_sequence(), later).message;
    const auto same = again.next(stream_.last_sequence(), later).message;
    RC_ASSERT(next.has_value() == same.has_value());
    if (next.has_value()) {
      RC_ASSERT(next->sequence == same->sequence);
    }
  }

 private:
  ConsumerConfig consumer_config() {
    ConsumerConfig config;
    config.ack_policy = AckPolicy::explicit_acks;
    config.ack_wait = milliseconds(200);
    config.max_ack_pending = 5;
    if (draw_.below(2) == 0) {
      config.filter_subject = "s.1";
    }
    return config;
  }
  bool wants(std::string_view subject) const {
    return consumer_.config().filter_subject.empty() ||
           consumer_.config().filter_subject == subject;
  }

  void publish() {
    const std::string subject = "s." + std::to_string(draw_.below(3));
    time_ = time_ + nanoseconds(1);
    const MessageView message{time_, subject, "x\r\n", 0};
    const std::uint64_t sequence = stream_.store(message, {});
    const MessageTable& messages = stream_.messages();
    consumer_.unread().on_stored(sequence, messages.subjects().at(messages.at(sequence).subject));
    if (wants(subject)) {
      unread_.insert(sequence);
    }
    settle();
  }
  void settle() {
    for (const Stream::Removed& removed : stream_.removed()) {
      consumer_.on_removed(removed);
      unread_.erase(removed.sequence);
      out_.erase(removed.sequence);
    }
    stream_.removed().clear();
  }
  void hand_out() {
    const auto next = consumer_.next(stream_.last_sequence(), now_).message;
    if (!next.has_value()) {
      // Nothing is held back that could be handed out.
      RC_ASSERT(unread_.empty() || out_.size() >= 5U);
      return;
    }
    if (next->deliveries == 1) {
      RC_ASSERT(next->sequence == *unread_.begin());
      unread_.erase(unread_.begin());
      out_.insert(next->sequence);
    } else {
      RC_ASSERT(out_.count(next->sequence) == 1U);
    }
    consumer_.deliver(*next, {now_, time_});
  }
  void acknowledge() {
    const std::uint64_t sequence =
        out_.empty() ? 1 : *std::next(out_.begin(), static_cast<long>(draw_.below(out_.size())));
    std::vector<std::uint64_t> settled;
    consumer_.acknowledge(sequence, time_, settled);
    RC_ASSERT(settled.size() == out_.erase(sequence));
  }
  void remove() {
    const std::uint64_t sequence = 1 + draw_.below(stream_.last_sequence() + 1);
    if (stream_.remove(sequence)) {
      settle();
    }
  }
  void check() const {
    RC_ASSERT(consumer_.left() == unread_.size());
    RC_ASSERT(consumer_.pending().unacknowledged() == out_.size());
    RC_ASSERT(consumer_.ack_floor().stream <= consumer_.delivered().stream);
    if (!out_.empty()) {
      RC_ASSERT(consumer_.ack_floor().stream < *out_.begin());
    }
  }

  RandomStream draw_;
  Stream stream_;
  Consumer consumer_;
  Instant now_;
  WallTime time_{1};
  std::set<std::uint64_t> unread_;
  std::set<std::uint64_t> out_;
};

RC_GTEST_PROP(Consumer, hands_out_each_wanted_message_until_it_is_acknowledged,
              (std::uint16_t seed)) {
  Play play(seed);
  for (int step = 0; step < 300; ++step) {
    play.step();
  }
  play.save_and_read();
}

// Only the node that leads looks ahead: what it learns is unknown to the others.
TEST(Consumer, shares_nothing_of_what_it_looked_past) {
  Stream stream(stream_config(-1), WallTime{1}, 1);
  for (int number = 0; number < 10; ++number) {
    stream.store({WallTime{2}, number == 9 ? "s.wanted" : "s.other", "x\r\n", 0}, {});
  }
  ConsumerConfig config;
  config.filter_subject = "s.wanted";
  Consumer consumer(1, "C", config, WallTime{1}, stream);
  ASSERT_EQ(consumer.next(10, {}).message->sequence, 10U);
  config.filter_subject = "s.*";
  consumer.configure(config);
  EXPECT_EQ(consumer.left(), 10U);
  EXPECT_EQ(consumer.next(10, {}).message->sequence, 1U);
}

}  // namespace
}  // namespace rubus::test
