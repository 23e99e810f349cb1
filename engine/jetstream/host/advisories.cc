#include "engine/jetstream/host/advisories.h"

#include <string>

#include "engine/jetstream/catalogue/replicas.h"
#include "engine/jetstream/context/advisory.h"
#include "engine/jetstream/host/stream_log.h"
#include "engine/text/go_text.h"
#include "engine/text/json_writer.h"

namespace rubus {

namespace {

std::string_view past_tense(std::string_view action) {
  return action == "create" ? "CREATED" : action == "delete" ? "DELETED" : "UPDATED";
}

}  // namespace

// One event: subject and JSON with what all of them begin with. `write` adds the rest.
template <class Write>
void StreamAdvisories::advise(std::string_view event, std::string_view consumer,
                              std::string_view type, const Write& write) const {
  std::string names = std::string(event).append(".").append(stream_.config().name);
  if (!consumer.empty()) {
    names.append(".").append(consumer);
  }
  const auto write_all = [&](JsonWriter& json) {
    if (type.starts_with("consumer_group")) {
      json.text("account", account_.name());
    }
    json.text("stream", stream_.config().name);
    json.text_if_set("consumer", consumer);
    write(json);
  };
  if (type.ends_with("leader_elected")) {
    publish_group_advisory(context_, account_, names, type, write_all);
  } else {
    publish_advisory(context_, account_, names, type, write_all, type == "consumer_ack");
  }
}

void StreamAdvisories::stream_action(std::string_view action) const {
  advise(std::string("STREAM.").append(past_tense(action)), {}, "stream_action",
         [action](JsonWriter& json) { json.text("action", action); });
}

void StreamAdvisories::consumer_action(const Consumer& consumer, std::string_view action) const {
  if (consumer.config().is_direct) {
    return;  // internal to a mirror or source
  }
  advise(std::string("CONSUMER.").append(past_tense(action)), consumer.name(), "consumer_action",
         [action](JsonWriter& json) { json.text("action", action); });
}

void StreamAdvisories::leader_elected(const StreamLog& log, const Consumer* consumer) const {
  if (log.term() == 0 || stream_.config().replicas == 1) {
    return;
  }
  const auto write = [&](JsonWriter& json) {
    json.text("leader", context_.step.options->identity.server_name);
    write_replicas(json, context_, log.group(), true);
  };
  if (consumer == nullptr) {
    advise("STREAM.LEADER_ELECTED", {}, "stream_leader_elected", write);
  } else if (consumer->config().replicas != 1 && !consumer->config().is_direct) {
    advise("CONSUMER.LEADER_ELECTED", consumer->name(), "consumer_leader_elected", write);
  }
}

void StreamAdvisories::possible_loss(std::uint64_t last_kept, std::uint64_t next) const {
  advise("STREAM.POSSIBLE_LOSS", {}, "stream_possible_loss", [&](JsonWriter& json) {
    json.number("last_kept_seq", last_kept);
    json.number("next_seq", next);
  });
}

void StreamAdvisories::batch_abandoned(std::string_view batch, std::string_view reason) const {
  advise("STREAM.BATCH_ABANDONED", {}, "stream_batch_abandoned", [&](JsonWriter& json) {
    json.text("batch", batch);
    json.text("reason", reason);
  });
}

void StreamAdvisories::consumer_pause(const Consumer& consumer) const {
  const std::optional<WallTime>& until = consumer.config().pause_until;
  const bool is_paused = until.has_value() && *until > context_.step.wall;
  advise("CONSUMER.PAUSE", consumer.name(), "consumer_pause", [&](JsonWriter& json) {
    json.truth("paused", is_paused);
    json.text("pause_until", until.has_value() ? go_time_text(*until) : "0001-01-01T00:00:00Z");
  });
}

void StreamAdvisories::max_deliver(const Consumer& consumer, const PendingMessage& message) const {
  advise("CONSUMER.MAX_DELIVERIES", consumer.name(), "max_deliver", [&message](JsonWriter& json) {
    json.number("stream_seq", message.sequence);
    json.number("deliveries", std::uint64_t{message.deliveries});
  });
}

void StreamAdvisories::nak(const Consumer& consumer, const PendingMessage& message) const {
  advise("CONSUMER.MSG_NAKED", consumer.name(), "nak", [&message](JsonWriter& json) {
    json.number("consumer_seq", message.consumer_sequence);
    json.number("stream_seq", message.sequence);
    json.number("deliveries", std::uint64_t{message.deliveries});
  });
}

void StreamAdvisories::terminated(const Consumer& consumer, const PendingMessage& message,
                                  std::string_view reason) const {
  advise("CONSUMER.MSG_TERMINATED", consumer.name(), "terminated", [&](JsonWriter& json) {
    json.number("consumer_seq", message.consumer_sequence);
    json.number("stream_seq", message.sequence);
    json.number("deliveries", std::uint64_t{message.deliveries});
    json.text_if_set("reason", reason);
  });
}

void StreamAdvisories::pinned(const Consumer& consumer, std::string_view group,
                              std::string_view id) const {
  advise("CONSUMER.PINNED", consumer.name(), "consumer_group_pinned", [&](JsonWriter& json) {
    json.text("group", group);
    json.text("pinned_id", id);
  });
}

void StreamAdvisories::unpinned(const Consumer& consumer, std::string_view group,
                                std::string_view reason) const {
  advise("CONSUMER.UNPINNED", consumer.name(), "consumer_group_unpinned", [&](JsonWriter& json) {
    json.text("group", group);
    json.text("reason", reason);
  });
}

void StreamAdvisories::ack_sample(const Consumer& consumer, const PendingMessage& message) const {
  advise("CONSUMER.ACK", consumer.name(), "consumer_ack", [&](JsonWriter& json) {
    json.number("consumer_seq", message.consumer_sequence);
    json.number("stream_seq", message.sequence);
    json.number("ack_time",
                EventTime::recorded(message.since, {}, context_.step.wall).age.nanoseconds);
    json.number("deliveries", std::uint64_t{message.deliveries});
  });
}

}  // namespace rubus
