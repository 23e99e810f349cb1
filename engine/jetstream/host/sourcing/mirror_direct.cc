#include "engine/jetstream/host/sourcing/mirror_direct.h"

#include <algorithm>

#include "engine/jetstream/host/stream_host.h"

namespace rubus {

MirrorDirect::MirrorDirect(JetStreamContext& context, StreamHost& host)
    : context_(context),
      host_(host),
      origin_(*host.stream().config().mirror),
      subject_("$JS.API.DIRECT.GET." + origin_.name),
      inbox_(
          host.account(), [this](const PublishCommand& request) { return forward(request); },
          OriginKind::request),
      subscriptions_(host.account()),
      take_over_at_(origin_.is_external ? context.step.now : Instant::never()) {}

bool MirrorDirect::has_other_responder() {
  const StreamHost* const local = host_.streams().find(origin_.name);
  const MatchResult& match = responders_.find(host_.account(), subject_);
  const auto is_other = [this](const Subscription* each) {
    return each->subject() == subject_ &&
           (each->kind != SubscriptionKind::service || each->service != &inbox_);
  };
  return (local != nullptr && local->leads()) ||
         std::any_of(match.peers.begin(), match.peers.end(), is_other) ||
         std::any_of(match.services.begin(), match.services.end(), is_other);
}

void MirrorDirect::update(bool is_current) {
  const Instant now = context_.step.now;
  was_current_ = was_current_ || is_current;
  if (has_other_responder()) {
    subscriptions_.clear();
    take_over_at_ = Instant::never();
  } else if (take_over_at_ == Instant::never()) {
    // Longer than an election of the origin, and random so that one of several mirrors is first.
    take_over_at_ =
        now + milliseconds(1500 + static_cast<std::int64_t>(context_.tokens.below(1000)));
  } else if (was_current_ && now >= take_over_at_ && subscriptions_.empty()) {
    subscriptions_.add(inbox_, subject_);
    subscriptions_.add(inbox_, subject_ + ".>");
  }
  host_.wake_at(take_over_at_ > now ? std::min(take_over_at_, now + seconds(1)) : now + seconds(1));
}

// JetStream queues what the engine itself sends to it, so nothing is published here.
bool MirrorDirect::forward(const PublishCommand& request) {
  if (!request.subject.starts_with(subject_) || has_other_responder()) {
    return false;
  }
  std::string subject = "$JS.API.DIRECT.GET." + host_.stream().config().name;
  PublishCommand own = request;
  own.subject = subject.append(request.subject.substr(subject_.size()));
  const Service api{ServiceKind::jetstream, &host_.account(), static_cast<std::uint32_t>(Ear::api)};
  return context_.delivery.ask_jetstream(api, MessageSource::of_engine(), own);
}

}  // namespace rubus
