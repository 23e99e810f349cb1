#include "engine/jetstream/host/pending_replies.h"

#include <utility>

namespace rubus {

void PendingReplies::add_after_commit(std::string_view reply, std::string_view text) {
  const std::uint64_t ticket = request_read_index();
  if (ticket == 0) {
    context_.post.send(account_, reply, text);
    return;
  }
  by_ticket_.hold(ticket, reply, text);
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

// A reader that takes nothing keeps its gets here, and no pause would help.
bool PendingReplies::add_get(WaitingStep get) {
  const MemoryBudget& memory = context_.step.memory;
  if (!gets_.empty() && (gets_.bytes() > memory.cap(shares::transfer) || memory.is_exceeded())) {
    return false;
  }
  gets_.push(std::move(get));
  return true;
}

void PendingReplies::continue_gets() {
  if (!gets_.empty()) {
    gets_.run([] { return true; });
  }
}

void PendingReplies::on_commit(std::uint64_t index) {
  by_index_.release(index, [this](std::string_view reply, std::string_view text) {
    context_.post.send(account_, reply, text);
  });
  continue_gets();
}

void PendingReplies::on_read_index(ReadTicket ticket, bool is_granted) {
  granted_ticket_ = is_granted ? ticket.value : granted_ticket_;
  by_ticket_.release(ticket.value, [&](std::string_view reply, std::string_view text) {
    if (is_granted) {
      context_.post.send(account_, reply, text);
    }
  });
  continue_gets();
}

void PendingReplies::on_leadership_lost() { by_ticket_.clear(); }

}  // namespace rubus
