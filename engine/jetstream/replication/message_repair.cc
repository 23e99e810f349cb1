#include "engine/jetstream/replication/message_repair.h"

#include <algorithm>
#include <string>
#include <vector>

#include "engine/jetstream/host/stream_table.h"
#include "engine/raft/group_table.h"
#include "engine/seam/memory_log_id.h"

namespace rubus {

namespace {

constexpr std::size_t wanted_max = 1000;  // others are found again
constexpr std::size_t asked_max = 16;     // at a time
constexpr std::size_t reading_max = 16;   // for others; they ask again
constexpr std::size_t patience_s_max = 60;

bool is_meant(const MessageTable& messages, std::uint64_t sequence, std::string_view bytes) {
  const std::optional<MessageView> message = read_message(bytes);
  return message.has_value() && messages.has(sequence) &&
         (!messages.is_loaded(sequence) ||
          messages.subject_of(sequence).name() == message->subject);
}

// Lost messages come in runs. A survivor of a memory stream can have many runs, and reading its
// messages is cheap, so only its search goes on behind readable ones.
void find_next_gap(JetStreamContext& context, StreamTable& streams, LogId log, std::uint64_t from) {
  constexpr std::uint32_t read_bytes = 65'536;
  const StreamHost* const home = streams.find(log);
  if (home == nullptr || from > home->committed()) {
    return;
  }
  context.read(log, from, home->committed(), read_bytes,
               [&context, &streams](const MessagesRead& read) {
                 if (StreamHost* const host = streams.find(read.log); host && read.damaged != 0) {
                   host->replica().damaged().note(read.damaged);
                 } else if (!read.messages.empty() && is_replicated_memory_log(read.log)) {
                   find_next_gap(context, streams, read.log, read.messages.back().sequence + 1);
                 }
               });
}

}  // namespace

void MessageRepair::want(GroupId group, std::uint64_t sequence) {
  if (wanted_.size() < wanted_max && wanted_.try_emplace({group, sequence}).second) {
    look();
  }
}

void MessageRepair::look() {
  const auto under_way = static_cast<std::size_t>(
      std::count_if(wanted_.begin(), wanted_.end(),
                    [this](const auto& each) { return is_under_way(each.second); }));
  std::size_t left = asked_max - std::min(asked_max, under_way);
  for (auto at = wanted_.begin(); at != wanted_.end() && left > 0;) {
    const auto [group, sequence] = at->first;
    const StreamHost* const home = streams_.find(groups_.log_of(group));
    if (home == nullptr || !home->stream().messages().has(sequence)) {
      at = wanted_.erase(at);
      continue;
    }
    Wanted& wanted = at->second;
    if (wanted.ask_at <= context_.step.now) {
      left -= ask(group, sequence, wanted.asked) ? 1 : 0;
      ++wanted.asked;
      const std::size_t wait = std::min(wanted.asked, patience_s_max);
      wanted.ask_at = context_.step.now + seconds(static_cast<std::int64_t>(wait));
    }
    ++at;
  }
}

std::vector<MemberId> MessageRepair::others_of(GroupId group) const {
  std::vector<MemberId> others;
  if (const RaftGroup* const known = groups_.find(group)) {
    others = known->membership().voters;
    std::erase(others, groups_.self());
  }
  return others;
}

// False: nobody is there whose turn it is.
bool MessageRepair::ask(GroupId group, std::uint64_t sequence, std::size_t turn) {
  std::vector<MemberId> others = others_of(group);
  std::erase_if(others, [this](MemberId each) { return links_.find(each) == nullptr; });
  if (others.empty()) {
    return false;
  }
  // A member that waits for a snapshot seldom has the message, and then does not answer.
  const auto first = std::ranges::find_if(others, [this, group](MemberId member) {
    return std::ranges::none_of(groups_.find(group)->followers(), [member](const auto& each) {
      return each.id == member && each.state == FollowerProgress::State::snapshot;
    });
  });
  turn += static_cast<std::size_t>(first - others.begin());
  send(others[turn % others.size()], NodeFrame::message_question, {sequence, group, {}});
  return true;
}

void MessageRepair::send(MemberId to, NodeFrame kind, const StreamNote& note) {
  send_node_frame(links_, context_.step.pool, to, stream_note(kind, note));
}

// Only of what is certain here: then both mean the same message.
bool MessageRepair::on_question(MemberId from, std::string_view text) {
  const std::optional<StreamNote> asked = read_stream_note(text);
  if (!asked.has_value()) {
    return false;
  }
  const GroupId group = asked->group;
  const std::uint64_t sequence = asked->number;
  const StreamHost* const home = streams_.find(groups_.log_of(group));
  if (home == nullptr || sequence > home->committed() || !home->stream().messages().has(sequence) ||
      reading_ >= reading_max) {
    return true;
  }
  ++reading_;
  context_.read(home->log_id(), sequence, sequence, 1,
                [this, from, group, sequence](const MessagesRead& read) {
                  --reading_;
                  if (!read.messages.empty()) {
                    send(from, NodeFrame::message_answer,
                         {sequence, group, read.messages.front().bytes.view()});
                  } else if (read.damaged == sequence && !read.is_io_error) {
                    send(from, NodeFrame::message_answer, {sequence, group, {}});
                  }
                });
  return true;
}

bool MessageRepair::on_answer(MemberId from, const Slice& frame) {
  const std::optional<StreamNote> told = read_stream_note(frame.view());
  if (!told.has_value()) {
    return false;
  }
  const auto& [sequence, group, bytes] = *told;
  StreamHost* const home = streams_.find(groups_.log_of(group));
  if (home == nullptr) {
    return true;
  }
  if (bytes.empty()) {
    note_damaged_there(from, group, sequence, *home);
  } else if (is_meant(home->stream().messages(), sequence, bytes) &&
             wanted_.erase({group, sequence}) > 0) {
    const auto at = static_cast<std::size_t>(bytes.data() - frame.data());
    context_.step.store->list.emplace_back(
        AdoptMessage{home->log_id(), sequence, frame.part(at, bytes.size())});
    home->replica().damaged().on_mended(sequence);
    home->consumers().pump();
    look();
  }
  return true;
}

// When all have said so it is lost, and nobody is to wait for it any more.
void MessageRepair::note_damaged_there(MemberId from, GroupId group, std::uint64_t sequence,
                                       StreamHost& home) {
  const auto found = wanted_.find({group, sequence});
  if (found == wanted_.end()) {
    return;
  }
  SortedSet<MemberId>& without = found->second.without;
  const std::vector<MemberId> others = others_of(group);
  if (std::find(others.begin(), others.end(), from) != others.end() &&
      without.insert(from).second) {
    found->second.ask_at = context_.step.now;  // the next member need not wait for its turn
  }
  if (!home.replica().damaged().is_unreadable(sequence) &&
      std::all_of(others.begin(), others.end(),
                  [&without](MemberId each) { return without.contains(each); })) {
    wanted_.erase(found);  // or a few lost messages would hold up the repair of all others
    home.replica().damaged().on_lost(sequence);
    // A lost entry had deleted it, and the survivor had freed it for a snapshot. See ADR 60.
    const bool is_memory = is_replicated_memory_log(home.log_id());
    const bool must_remove =
        is_memory && home.serves() && home.stream().messages().load_for_removal(sequence);
    if (must_remove) {
      home.writer().remove_message(sequence, false);
    }
    if (must_remove || !is_memory) {
      find_next_gap(context_, streams_, home.log_id(), sequence + 1);
    }
    home.consumers().pump();
  }
  look();
}

}  // namespace rubus
