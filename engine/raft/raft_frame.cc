#include "engine/raft/raft_frame.h"

#include <algorithm>
#include <cstring>
#include <string>
#include <type_traits>
#include <utility>

#include "engine/base/packed.h"
#include "engine/base/scratch_text.h"

namespace rubus {

namespace {

constexpr std::uint8_t version = 1;
// Kinds of letters are the places of their bodies in RaftBody, from 1 on.
constexpr std::uint8_t stale_vote_kind = 37;   // a VoteReply with is_stale
constexpr std::uint8_t held_reply_kind = 38;   // an AppendReply, followed by `held`
constexpr std::uint8_t held_append_kind = 39;  // an AppendRequest with wants_held
constexpr std::uint8_t pulse_kind = 40;
constexpr std::uint8_t pulse_reply_kind = 41;
constexpr std::size_t copied_bytes_max = 4096;

// ---- writing ------------------------------------------------------------------------------------

void write(PackWriter& head, LogPosition at) {
  head.number(at.index);
  head.number(at.term);
}

void write(PackWriter& head, const VoteRequest& body) {
  write(head, body.last);
  head.truth(body.is_trial);
  head.truth(body.is_handover);
}
void write(PackWriter& head, const VoteReply& body) {
  head.truth(body.is_trial);
  head.truth(body.is_granted);
}
void write(PackWriter& head, const AppendRequest& body) {
  write(head, body.before);
  head.number(body.commit);
  head.number(body.entries.size());
  std::uint64_t term = body.before.term;
  constexpr std::size_t numbers_bytes = 512;
  char numbers[numbers_bytes + 3 * packed_number_size_max];
  char* end = numbers;
  for (const RaftEntry& entry : body.entries) {
    end = put_packed_number(end, entry.at.term - std::exchange(term, entry.at.term));
    end = put_packed_number(end, entry.sequence);
    end = put_packed_number(end, std::uint64_t{entry.size()} << 1U | (entry.is_urgent ? 1U : 0U));
    if (end > numbers + numbers_bytes) {
      head.raw(text_between(numbers, std::exchange(end, numbers)));
    }
  }
  head.raw(text_between(numbers, end));
}
void write(PackWriter& head, const AppendReply& body) {
  head.number(body.index);
  head.truth(body.is_refused);
  write(head, body.hint);
  head.truth(body.is_counted);
  if (body.held > body.index) {
    head.number(body.held);
  }
}
void write(PackWriter& head, const Beat& body) {
  head.number(body.commit);
  head.number(body.round);
}
void write(PackWriter& head, const BeatReply& body) {
  head.number(body.round);
  head.truth(body.is_behind);
}
void write(PackWriter& /*head*/, const TakeOver& /*body*/) {}
void write(PackWriter& head, const SnapshotPiece& body) {
  write(head, body.snapshot.at);
  write(head, body.snapshot.membership);
  head.number(body.offset);
  head.truth(body.is_last);
}
void write(PackWriter& head, const SnapshotReply& body) {
  head.number(body.index);
  head.number(body.offset);
}
void write(PackWriter& head, const RepairRequest& body) { head.number(body.ticket); }
void write(PackWriter& head, const RepairReply& body) {
  head.number(body.ticket);
  head.number(body.last);
}

std::uint8_t kind_of(const RaftBody& body) {
  if (const auto* const append = std::get_if<AppendRequest>(&body); append && append->wants_held) {
    return held_append_kind;
  }
  if (const auto* const reply = std::get_if<AppendReply>(&body);
      reply && reply->held > reply->index) {
    return held_reply_kind;
  }
  const auto* const vote = std::get_if<VoteReply>(&body);
  return vote != nullptr && vote->is_stale ? stale_vote_kind
                                           : static_cast<std::uint8_t>(body.index() + 1);
}

void write(PackWriter& head, const RaftLetter& letter) {
  head.byte(kind_of(letter.message.body));
  head.number(letter.group.value);
  head.number(letter.message.term);
  std::visit([&head](const auto& body) { write(head, body); }, letter.message.body);
}
void write(PackWriter& head, const Pulse& pulse) {
  head.byte(pulse_kind);
  head.number(pulse.number);
  head.number(pulse.sum);
  head.truth(pulse.is_all);
  head.number(pulse.claims.size());
  for (const LeaderClaim& claim : pulse.claims) {
    head.number(claim.group.value);
    head.number(claim.term);
    head.number(claim.commit);
  }
}
void write(PackWriter& head, const PulseReply& reply) {
  head.byte(pulse_reply_kind);
  head.number(reply.number);
  head.truth(reply.wants_all);
}

// Calls with each slice that follows the head.
template <class Take>
void for_each_payload(const RaftFrame& frame, const Take& take) {
  const auto* const letter = std::get_if<RaftLetter>(&frame);
  if (letter == nullptr) {
    return;
  }
  if (const auto* const append = std::get_if<AppendRequest>(&letter->message.body)) {
    for (const RaftEntry& entry : append->entries) {
      take(entry.text);
      take(entry.body);
    }
  } else if (const auto* const piece = std::get_if<SnapshotPiece>(&letter->message.body)) {
    take(piece->bytes);
  }
}

// ---- reading ------------------------------------------------------------------------------------

// A frame as its head and what of it is still to come.
struct Reader {
  const Slice& frame;
  PackReader head;

  Slice payload(std::uint64_t size) {
    const std::string_view bytes = head.take(size);
    return bytes.empty()
               ? Slice()
               : frame.part(static_cast<std::size_t>(bytes.data() - frame.data()), bytes.size());
  }
};

void read(Reader& reader, LogPosition& at) {
  at.index = reader.head.number();
  at.term = reader.head.number();
}

void read(Reader& reader, VoteRequest& body) {
  read(reader, body.last);
  body.is_trial = reader.head.truth();
  body.is_handover = reader.head.truth();
}
void read(Reader& reader, VoteReply& body) {
  body.is_trial = reader.head.truth();
  body.is_granted = reader.head.truth();
}
void read(Reader& reader, AppendRequest& body) {
  read(reader, body.before);
  body.commit = reader.head.number();
  std::vector<std::uint64_t> sizes;
  LogPosition at = body.before;
  const std::uint64_t count = reader.head.count();
  sizes.reserve(std::min<std::uint64_t>(count, RaftSettings().message_entries_max));
  body.entries.reserve(sizes.capacity());
  for (std::uint64_t left = count; left > 0 && !reader.head.failed(); --left) {
    ++at.index;
    at.term += reader.head.number();
    RaftEntry& entry = body.entries.emplace_back();
    entry.at = at;
    entry.sequence = reader.head.number();
    const std::uint64_t size = reader.head.number();
    entry.is_urgent = (size & 1U) != 0;
    sizes.push_back(size >> 1U);
  }
  for (std::size_t each = 0; each < sizes.size(); ++each) {
    body.entries[each].body = reader.payload(sizes[each]);
  }
}
void read(Reader& reader, AppendReply& body) {
  body.index = reader.head.number();
  body.is_refused = reader.head.truth();
  read(reader, body.hint);
  body.is_counted = reader.head.truth();
}
void read(Reader& reader, Beat& body) {
  body.commit = reader.head.number();
  body.round = reader.head.number();
}
void read(Reader& reader, BeatReply& body) {
  body.round = reader.head.number();
  body.is_behind = reader.head.truth();
}
void read(Reader& /*reader*/, TakeOver& /*body*/) {}
void read(Reader& reader, SnapshotPiece& body) {
  read(reader, body.snapshot.at);
  std::optional<Membership> membership = read_membership(reader.head);
  if (!membership.has_value()) {
    reader.head.fail();
    return;
  }
  body.snapshot.membership = std::move(*membership);
  body.offset = reader.head.number();
  body.is_last = reader.head.truth();
  body.bytes = reader.payload(reader.head.rest().size());
}
void read(Reader& reader, SnapshotReply& body) {
  body.index = reader.head.number();
  body.offset = reader.head.number();
}
void read(Reader& reader, RepairRequest& body) { body.ticket = reader.head.number(); }
void read(Reader& reader, RepairReply& body) {
  body.ticket = reader.head.number();
  body.last = reader.head.number();
}

template <std::size_t place = 0>
void read_body(Reader& reader, std::size_t kind, RaftBody& body) {
  if constexpr (place == std::variant_size_v<RaftBody>) {
    reader.head.fail();
  } else if (kind == place + 1) {
    read(reader, body.emplace<place>());
  } else {
    read_body<place + 1>(reader, kind, body);
  }
}

void read(Reader& reader, Pulse& pulse) {
  pulse.number = reader.head.number();
  pulse.sum = reader.head.number();
  pulse.is_all = reader.head.truth();
  for (std::uint64_t left = reader.head.count(); left > 0 && !reader.head.failed(); --left) {
    const GroupId group{reader.head.number()};
    const std::uint64_t term = reader.head.number();
    pulse.claims.push_back({group, term, reader.head.number()});
  }
}

}  // namespace

std::string framed(std::string_view text) {
  std::string frame;
  for (unsigned shift = 0; shift < 32; shift += 8) {
    frame.push_back(static_cast<char>(text.size() >> shift & 0xFFU));
  }
  return frame.append(text);
}

void write_frame(const RaftFrame& frame, BlockPool& blocks, ByteQueue& queue) {
  std::string head(4, '\0');
  PackWriter writer(head);
  writer.byte(version);
  std::visit([&writer](const auto& each) { write(writer, each); }, frame);
  const std::size_t size = head.size() - 4 + payload_bytes(frame);
  ensure(size <= 0xFFFF'FFFFU, "entries are far smaller than a frame may be");
  for (std::size_t byte = 0; byte < 4; ++byte) {
    head[byte] = static_cast<char>(static_cast<unsigned char>(size >> (8 * byte)));
  }
  queue.append(blocks, head);
  for_each_payload(frame, [&](const Slice& bytes) {
    // A reference takes one of the few vectors of a write, so small entries are copied.
    if (bytes.size() > copied_bytes_max) {
      queue.append_slice(blocks, bytes);
    } else if (!bytes.empty()) {
      put_short_text(queue.reserve(blocks, bytes.size()), bytes.view());
      queue.commit(bytes.size());
    }
  });
}

std::size_t payload_bytes(const RaftFrame& frame) {
  std::size_t size = 0;
  for_each_payload(frame, [&size](const Slice& bytes) { size += bytes.size(); });
  return size;
}

bool read_frame(const Slice& bytes, RaftFrame& frame) {
  Reader reader{bytes, PackReader(bytes.view())};
  if (reader.head.byte() != version) {
    return false;
  }
  const std::uint8_t kind = reader.head.byte();
  if (kind == pulse_kind) {
    read(reader, frame.emplace<Pulse>());
  } else if (kind == pulse_reply_kind) {
    PulseReply& reply = frame.emplace<PulseReply>();
    reply.number = reader.head.number();
    reply.wants_all = reader.head.truth();
  } else {
    RaftLetter& letter = frame.emplace<RaftLetter>();
    letter.group = {reader.head.number()};
    letter.message.term = reader.head.number();
    if (kind == held_append_kind) {
      AppendRequest& append = letter.message.body.emplace<AppendRequest>();
      append.wants_held = true;
      read(reader, append);
    } else if (kind == held_reply_kind) {
      AppendReply& reply = letter.message.body.emplace<AppendReply>();
      read(reader, reply);
      reply.held = reader.head.number();
    } else if (kind == stale_vote_kind) {
      VoteReply& vote = letter.message.body.emplace<VoteReply>();
      vote.is_stale = true;
      read(reader, vote);
    } else {
      read_body(reader, kind, letter.message.body);
    }
    if (letter.group.value == 0 || letter.message.term > term_max) {
      return false;
    }
  }
  return reader.head.is_done();
}

bool FrameSplitter::next(Slice& bytes, Slice& frame) {
  while (size_read_ < size_.size() && !bytes.empty()) {
    size_[size_read_++] = static_cast<unsigned char>(bytes.data()[0]);
    bytes = bytes.part(1, bytes.size() - 1);
  }
  const std::size_t size = size_[0] | std::size_t{size_[1]} << 8U | std::size_t{size_[2]} << 16U |
                           std::size_t{size_[3]} << 24U;
  if (size_read_ < size_.size() || is_broken_) {
    return false;
  }
  if (size == 0 || size > bytes_max_) {
    is_broken_ = true;
    return false;
  }
  if (filled_ == 0 && bytes.size() >= size) {
    frame = bytes.part(0, size);
    bytes = bytes.part(size, bytes.size() - size);
    size_read_ = 0;
    return true;
  }
  if (bytes.empty()) {
    return false;
  }
  if (filled_ == 0) {
    Block* const block = blocks_.take(size);
    room_ = block->bytes();
    partial_ = Slice::adopt(block, 0, size);
  }
  const std::size_t taken = std::min(bytes.size(), size - filled_);
  std::memcpy(room_ + filled_, bytes.data(), taken);
  bytes = bytes.part(taken, bytes.size() - taken);
  filled_ += taken;
  if (filled_ < size) {
    return false;
  }
  frame = std::exchange(partial_, {});
  filled_ = size_read_ = 0;
  return true;
}

}  // namespace rubus
