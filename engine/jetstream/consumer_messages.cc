#include "engine/jetstream/consumer_messages.h"

#include <algorithm>
#include <utility>

#include "engine/jetstream/context/kept_message.h"
#include "engine/jetstream/host/stream_host.h"
#include "engine/jetstream/readers/status_block.h"

namespace rubus {

bool ConsumerMessages::on_pull(AccountStreams& streams, std::string_view names,
                               const PublishCommand& publish) {
  const std::size_t dot = names.find('.');
  StreamHost* const home = streams.find(names.substr(0, dot));
  if (home != nullptr && !home->leads()) {
    return true;
  }
  ConsumerHost* const host = home == nullptr || dot == std::string_view::npos
                                 ? nullptr
                                 : home->find_consumer(names.substr(dot + 1));
  if (host == nullptr) {
    return false;
  }
  host->ask(payload_of(publish), publish.reply);
  return true;
}

bool ConsumerMessages::hold(StreamHost& home, const PublishCommand& publish,
                            std::function<bool(const PublishCommand&)> handle) {
  const KeptMessage message = KeptMessage::copy_of(context_.step.pool, publish);
  // Clients take any other answer to an ack for a confirmation.
  const auto refuse = [this, &account = home.account(), message] {
    context_.post.send(account, message.command().reply, {}, no_responders_block, {});
  };
  if (!home.admits_requests()) {
    refuse();
    context_.drops.add(home.account().name(), home.stream().config().name,
                       "too many requests wait for the stream's index");
    return false;
  }
  const auto later = [message, refuse, run = std::move(handle)] {
    if (!run(message.command())) {
      refuse();
    }
    return true;
  };
  home.wait_for_index({later, message.size(), refuse});
  return true;
}

void ConsumerMessages::hold_ack(StreamHost& home, ConsumerHost& host, std::uint64_t sequence,
                                const PublishCommand& publish) {
  const auto run = [this, &home, number = host.state().number(),
                    sequence](const PublishCommand& ack) {
    const bool has_consumer = on_ack(home.streams(), ack);
    if (ConsumerHost* const same = home.find_consumer(number)) {
      same->resume_timeout(sequence);
    }
    return has_consumer;
  };
  if (hold(home, publish, run)) {
    host.state().pending().suspend_timeout(sequence);
  }
}

bool ConsumerMessages::on_ack(AccountStreams& streams, const PublishCommand& publish) {
  const AckSubject* const subject = ack_subjects_.read(publish.subject);
  // Another scope belongs to another domain or account, or names a consumer that the sender's
  // permissions allow in front of one that they do not.
  if (subject == nullptr || (!subject->scope.empty() && subject->scope != streams.ack_scope)) {
    return false;
  }
  StreamHost* const home = streams.find(subject->stream);
  if (home != nullptr && !home->leads()) {
    return true;
  }
  ConsumerHost* const host = home == nullptr ? nullptr : home->find_consumer(subject->consumer);
  const std::string_view payload = payload_of(publish);
  if (host != nullptr && payload == pause_notice) {
    host->postpone_deadlines(pause_notice_lifetime);
    return true;
  }
  if (host == nullptr || host->state().config().ack_policy == AckPolicy::none) {
    return false;
  }
  // The ack of a message that the stream never had gets no answer.
  if (subject->sequence.has_value() && *subject->sequence <= home->stream().last_sequence()) {
    if (home->holds_requests() || !host->load_for_ack(*subject)) {
      hold_ack(*home, *host, *subject->sequence, publish);
      return true;
    }
    host->on_ack(*subject, read_ack(payload), publish.reply);
  } else if (const Ack ack = read_ack(payload);
             subject->sequence.has_value() && ack.kind == AckKind::next) {
    host->ask(ack.detail, publish.reply);  // its worker has outlived the messages of the stream
  }
  return true;
}

bool ConsumerMessages::on_flow_reply(AccountStreams& streams, const PublishCommand& publish) {
  std::string_view names = publish.subject.substr(std::string_view("$JS.FC.").size());
  names.remove_prefix(names.starts_with(streams.ack_scope) ? streams.ack_scope.size() : 0);
  const std::string_view stream = names.substr(0, names.find('.'));
  names.remove_prefix(std::min(names.size(), stream.size() + 1));
  StreamHost* const home = streams.find(stream);
  if (home != nullptr && !home->leads()) {
    return true;
  }
  ConsumerHost* const host =
      home == nullptr ? nullptr : home->find_consumer(names.substr(0, names.find('.')));
  if (host == nullptr) {
    return false;
  }
  if (home->is_busy() || home->holds_requests()) {
    hold(*home, publish,
         [this, &streams](const PublishCommand& reply) { return on_flow_reply(streams, reply); });
    return true;
  }
  host->on_flow_answer(publish.subject, publish.body.substr(0, publish.header_size));
  return true;
}

}  // namespace rubus
