// What nodes tell each other beside what their groups do (engine/raft/raft_frame.h), over the same
// links: size, version, kind, then packed numbers and texts.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/base/block.h"
#include "engine/base/packed.h"
#include "engine/links/member_links.h"
#include "engine/raft/raft_types.h"

namespace rubus {

inline constexpr std::uint8_t node_frame_version = 1;

// Never renumbered, and above the kinds of raft_frame.h.
enum class NodeFrame : std::uint8_t {
  greeting = 60,   // how many servers this one expects, and whom it would have begin
  dismissal = 61,  // a group that the receiver no longer belongs to
  list_question = 62,
  list_answer = 63,
  message_question = 64,  // of a message that the disk gives back damaged (message_repair.h)
  message_answer = 65,
  disk_full = 66,  // this and the next have no content (cluster_space.h)
  disk_has_space = 67,
  proposal = 68,                // a metadata command for the meta leader
  report = 69,                  // node_report.h
  replica_status_request = 72,  // memory_recovery.h
  replica_status = 73,
  snapshot_skip = 76,    // snapshot_receiver.h
  memory_report = 80,    // memory_report.h
  limits_question = 84,  // limit_questions.h
  limits_answer = 85,
};

// Version and kind; the rest is packed behind them.
std::string begin_node_frame(NodeFrame kind);
PackReader open_node_frame(std::string_view frame);
// Lost if there is no link to it, or if more waits there than should.
void send_node_frame(MemberLinks& links, BlockPool& pool, MemberId to, std::string_view frame);

// A question about a stream that the other node keeps, and its answer.
struct StreamNote {
  std::uint64_t number = 0;  // what it means is the asker's affair
  GroupId group;
  std::string_view text;  // nothing in a question
};
std::string stream_note(NodeFrame kind, const StreamNote& note);
// Nothing: it makes no sense. The text lies in the frame.
std::optional<StreamNote> read_stream_note(std::string_view frame);

}  // namespace rubus
