#include "engine/jetstream/host/pending_replies.h"

#include <array>
#include <limits>
#include <string>
#include <utility>

#include "engine/jetstream/readers/status_block.h"
#include "engine/stream/api_error.h"
#include "engine/text/json_writer.h"

namespace rubus {

// The commit of an older entry does not confirm leadership: a newer leader may have committed it,
// and further entries, before the request arrived.
void PendingReplies::add_without_entry(std::string_view reply, std::string_view text) {
  const std::uint64_t ticket = request_read_index();
  if (ticket == 0 && log_.is_settled()) {
    context_.post.send(account_, reply, text);
    return;
  }
  held_.hold(log_.last(), reply, text, ticket);
}

std::uint64_t PendingReplies::request_read_index() {
  if (!log_.has_followers()) {
    return 0;
  }
  if (!std::exchange(has_ticket_, true)) {
    scheduler_.request_end_round();
    log_.confirm_leadership({++last_ticket_});
  }
  return last_ticket_;
}

// After a pause, the followers' replies prove nothing: they may have waited in a socket, and the
// reply to a pulse names no term.
bool PendingReplies::may_be_deposed() {
  if (!log_.has_followers()) {
    return false;
  }
  const std::uint64_t pauses = context_.groups->pauses();
  if (std::exchange(known_pauses_, pauses) != pauses ||
      (pause_ticket_ > granted_ticket_ && pause_ticket_ <= failed_ticket_)) {
    pause_ticket_ = request_read_index();
  }
  return pause_ticket_ > granted_ticket_ || !log_.hears_quorum();
}

// A reader that takes nothing keeps its gets here, and no pause would help.
bool PendingReplies::add_get(WaitingStep get) {
  const MemoryBudget& memory = context_.step.memory;
  if (!gets_.empty() && (gets_.bytes() > memory.cap(shares::transfer) || memory.is_exceeded())) {
    return false;
  }
  gets_.push(std::move(get));
  return true;
}

bool PendingReplies::add_large_get(WaitingStep get) {
  const MemoryBudget& memory = context_.step.memory;
  if (paced_gets_.bytes() > memory.cap(shares::transfer) || memory.is_exceeded()) {
    return false;
  }
  paced_gets_.push(std::move(get));
  return true;
}

void PendingReplies::refuse_large_gets() {
  while (!paced_gets_.empty()) {
    paced_gets_.pop().on_deleted();
  }
}

void PendingReplies::on_timer() {
  continue_gets();
  if (paced_gets_.empty()) {
    return;
  }
  if (context_.step.now < large_gets_->turn_at) {
    scheduler_.wake_at(large_gets_->turn_at);
    return;
  }
  large_gets_->turn_at = Instant::never();
  paced_gets_.run([] { return true; });
}

void PendingReplies::continue_gets() {
  if (!gets_.empty()) {
    gets_.run([] { return true; });
  }
}

void PendingReplies::release() {
  const auto send = [this](std::string_view reply, std::string_view text) {
    context_.post.send(account_, reply, text);
  };
  held_.release(log_.durable(), send, granted_ticket_);
}

void PendingReplies::on_commit() {
  release();
  continue_gets();
}

void PendingReplies::on_read_index(ReadTicket ticket, bool is_granted) {
  if (is_granted) {
    granted_ticket_ = ticket.value;
    release();
  } else {
    on_leadership_lost();
  }
  continue_gets();
}

void PendingReplies::end_round() {
  has_ticket_ = false;
  sent_index_ = log_.last();
}

void PendingReplies::on_leadership_lost() {
  if (std::exchange(failed_ticket_, last_ticket_) != last_ticket_) {
    const HeldAnswers unconfirmed = held_.take_unconfirmed(granted_ticket_);
    release();
    unconfirmed.for_each([this](const HeldAnswers::Answer& answer) {
      if (answer.wrote_after == answer.index) {
        context_.post.send(account_, answer.subject, {}, no_responders_block, {});
      }
    });
  }
}

void PendingReplies::refuse_held() {
  static constexpr std::array<std::string_view, 4> read_endings{
      "_info_response", "_list_response", "_names_response", "_msg_get_response"};
  const auto refuse = [this](std::string_view reply, std::string_view response) {
    constexpr std::string_view start = R"({"type":")";
    if (!response.starts_with(start)) {
      return;
    }
    response.remove_prefix(start.size());
    const std::string_view type = response.substr(0, response.find('"'));
    // An error is final, and a request that changes something may have taken effect.
    const auto has_ending = [type](std::string_view ending) { return type.ends_with(ending); };
    if (std::ranges::none_of(read_endings, has_ending)) {
      return;
    }
    std::string text;
    JsonWriter json(text, JsonStyle::compact);
    json.begin_object({});
    json.text("type", type);
    write(json, ApiError(api_errors::stream_not_found));
    json.end_object();
    context_.post.send(account_, reply, text);
  };
  constexpr std::uint64_t any = std::numeric_limits<std::uint64_t>::max();
  held_.release(any, refuse, any);
}

}  // namespace rubus
