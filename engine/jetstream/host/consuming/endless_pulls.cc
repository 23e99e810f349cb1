#include "engine/jetstream/host/consuming/endless_pulls.h"

#include <algorithm>
#include <string>
#include <utility>

#include "engine/base/packed.h"
#include "engine/jetstream/host/stream_replica.h"

namespace rubus {

namespace {

constexpr Duration endless_pulls_interval = milliseconds(250);
// By then a relay has repeated the request, and a silent route has closed or counts as paused.
constexpr Duration repeated_within = seconds(7);
constexpr Duration reconnected_within = seconds(120);
constexpr std::size_t inbox_list_bytes_max = 4096;

}  // namespace

EndlessPulls::EndlessPulls(JetStreamContext& context, StreamReplica& home, Consumer& consumer,
                           PullQueue& pulls)
    : context_(context), home_(home), consumer_(consumer), pulls_(pulls) {
  for (PackReader reader(consumer.endless_pulls()); !reader.is_done() && !reader.failed();) {
    const std::string_view reply = reader.text();
    const auto focus = static_cast<Focus>(std::clamp<std::uint64_t>(
        reader.number(), std::to_underlying(Focus::any), std::to_underlying(Focus::literal)));
    missing_.emplace_back(std::string(reply), focus);
  }
}

std::uint64_t EndlessPulls::memory_bytes() const {
  std::uint64_t bytes = sizeof *this + missing_.capacity() * sizeof(Inbox);
  for (const Inbox& inbox : missing_) {
    bytes += inbox.reply.size();
  }
  return bytes;
}

// Sorted, because the requests take turns in their queue.
std::vector<PullQueue::Inbox> EndlessPulls::list_inboxes() const {
  std::vector<Inbox> inboxes = pulls_.list_endless();
  inboxes.append_range(missing_);
  std::ranges::sort(inboxes);
  inboxes.erase(std::ranges::unique(inboxes).begin(), inboxes.end());
  std::size_t bytes = 0;
  std::erase_if(inboxes, [&bytes](const Inbox& inbox) {
    const bool fits = bytes + inbox.reply.size() <= inbox_list_bytes_max;
    bytes += fits ? inbox.reply.size() : 0;
    return !fits;
  });
  return inboxes;
}

void EndlessPulls::record(const std::vector<Inbox>& inboxes) {
  std::string text;
  PackWriter writer(text);
  for (const Inbox& inbox : inboxes) {
    writer.text(inbox.reply);
    writer.number(std::to_underlying(inbox.focus));
  }
  const std::string& logged = consumer_.endless_pulls();
  const std::size_t added = text.size() - std::min(text.size(), logged.size());
  if (text != logged && (added == 0 || home_.log().admits_consumer_state(added))) {
    home_.log().charge_consumer(added);
    home_.writer().record_event(consumer_, {ConsumerEvent::Kind::endless_pulls, 0, 0, text});
  }
}

void EndlessPulls::on_taking_pulls() {
  missing_ = list_inboxes();
  if (home_.serves()) {
    record(missing_);
  }
  on_resume();
}

void EndlessPulls::on_resume() { missing_since_ = context_.step.now; }

void EndlessPulls::run() {
  const Instant now = context_.step.now;
  is_outdated_ = now < run_at_;
  if (is_outdated_) {
    return;
  }
  run_at_ = now + endless_pulls_interval;
  if (now >= missing_since_ + repeated_within) {
    std::erase_if(missing_, [&](const Inbox& inbox) {
      return pulls_.end_missing(inbox) || now >= missing_since_ + reconnected_within;
    });
  }
  record(list_inboxes());
}

}  // namespace rubus
