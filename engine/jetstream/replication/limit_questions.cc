#include "engine/jetstream/replication/limit_questions.h"

#include <optional>
#include <string>
#include <utility>

#include "engine/jetstream/catalogue/catalogue_keeper.h"
#include "engine/jetstream/catalogue/node_frames.h"
#include "engine/jetstream/host/state/consumer_limits.h"
#include "engine/jetstream/host/stream_table.h"

namespace rubus {

LimitQuestions::LimitQuestions(JetStreamContext& context, MetaGroup& metadata,
                               const StreamTable& streams, MemberLinks& links)
    : context_(context), streams_(streams), links_(links) {
  metadata.ask_consumers_exceeding = [this](GroupId group, const ConsumerLimits& limits,
                                            std::int64_t count_max, MetaGroup::Then then) {
    return ask(group, limits, count_max, std::move(then));
  };
}

bool LimitQuestions::ask(GroupId group, const ConsumerLimits& limits, std::int64_t count_max,
                         MetaGroup::Then then) {
  constexpr std::size_t open_max = 4;  // each holds a request of up to max_payload
  if (open_.size() >= open_max || (limits == ConsumerLimits() && count_max <= 0)) {
    return false;
  }
  std::string text;
  PackWriter writer(text);
  writer.signed_number(limits.inactive_threshold.nanoseconds);
  writer.signed_number(limits.max_ack_pending);
  writer.signed_number(count_max);
  const std::string frame = stream_note(NodeFrame::limits_question, {++tickets_, group, text});
  bool is_asked = false;
  for (const MemberId member : context_.metadata->latest().find(group)->members) {
    if (context_.catalogue->peer_level(member) >= feature::limit_questions) {
      send_node_frame(links_, context_.step.pool, member, frame);
      is_asked = true;
    }
  }
  if (is_asked) {
    open_.emplace(tickets_, Question{std::move(then), context_.step.now + seconds(1)});
  }
  return is_asked;
}

bool LimitQuestions::on_question(MemberId from, std::string_view frame) {
  const std::optional<StreamNote> asked = read_stream_note(frame);
  if (!asked.has_value()) {
    return false;
  }
  PackReader reader(asked->text);
  const ConsumerLimits limits{Duration{reader.signed_number()}, reader.signed_number()};
  const std::int64_t count_max = reader.signed_number();
  const StreamHost* const host = streams_.find(context_.groups->log_of(asked->group));
  if (reader.is_done() && host != nullptr && host->leads()) {
    const std::string names = names_exceeding(host->state().consumers(), limits, count_max);
    send_node_frame(links_, context_.step.pool, from,
                    stream_note(NodeFrame::limits_answer, {asked->number, asked->group, names}));
  }
  return reader.is_done();
}

bool LimitQuestions::on_answer(std::string_view frame) {
  const std::optional<StreamNote> told = read_stream_note(frame);
  if (!told.has_value()) {
    return false;
  }
  if (const auto question = open_.extract(told->number)) {
    question.mapped().then(told->text);
  }
  return true;
}

// The update goes ahead, and the stream's next leader lowers the consumers that exceed it.
void LimitQuestions::expire() {
  while (!open_.empty() && open_.begin()->second.until <= context_.step.now) {
    open_.extract(open_.begin()).mapped().then({});
  }
}

}  // namespace rubus
