// The headers of a dead letter, and the way back to the original message. See ADR 95.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/consumer/deferred_messages.h"
#include "engine/stream/message_view.h"

namespace rubus {

namespace dead_letter_header {
inline constexpr std::string_view stream = "Rubus-Dead-Letter-Stream";
inline constexpr std::string_view consumer = "Rubus-Dead-Letter-Consumer";
inline constexpr std::string_view subject = "Rubus-Dead-Letter-Subject";
inline constexpr std::string_view sequence = "Rubus-Dead-Letter-Sequence";
inline constexpr std::string_view time = "Rubus-Dead-Letter-Time";
inline constexpr std::string_view deliveries = "Rubus-Dead-Letter-Deliveries";
inline constexpr std::string_view reason = "Rubus-Dead-Letter-Reason";
inline constexpr std::string_view detail = "Rubus-Dead-Letter-Detail";
inline constexpr std::string_view hops = "Rubus-Dead-Letter-Hops";
}  // namespace dead_letter_header

// No message is redriven in an account while a client subscribes to exactly this subject, as
// `rubus backup` does. The refusal has this description. See ADR 109.
inline constexpr std::string_view backup_marker_subject = "_INBOX.rubus-backup";
inline constexpr std::string_view redrive_waits_for_backup = "a backup is in progress";

struct DeadLetterFacts {
  std::string_view message_id;
  std::string_view stream;
  std::string_view consumer;
  std::uint64_t sequence = 0;
  std::uint64_t deliveries = 0;
  bool is_terminated = false;
  std::string_view detail;
};

// How often the message has already been a dead letter.
std::uint64_t dead_letter_hops(std::string_view headers);

// Headers that a stream would act on get the prefix "Rubus-Original-".
std::string dead_letter_headers(const MessageView& message, const DeadLetterFacts& facts);

struct RedrivenMessage {
  std::uint64_t sequence = 0;
  std::string bytes;  // for read_message()
};

// Nullopt unless the headers give a valid subject, sequence and time.
std::optional<RedrivenMessage> read_dead_letter(std::string_view headers, std::string_view payload);

// The form of a redrive request for a dead letter that exceeds max_payload. The subject ends with
// "SEQUENCE.TIME.HEADER_SIZE.SUBJECT", and the body is the original message with its headers.
std::optional<RedrivenMessage> read_compact_redrive(std::string_view tokens, std::string_view body);

// The bytes of a copy that gets another sequence. A header names the one that it had.
std::string renumbered_bytes(const RedrivenMessage& message);

// The redriven copies of a stream's consumers as a backup keeps them, in the archive's attachment.
// Each is a consumer's name, and the headers and payload of a dead letter. See ADR 109.
void append_saved_copies(std::string& attachment, std::string_view consumer,
                         const DeferredMessages& deferred);

// Those of one consumer, in the order of their redrives. Nullopt if the attachment is malformed.
std::optional<std::vector<RedrivenMessage>> read_saved_copies(std::string_view attachment,
                                                              std::string_view consumer);

}  // namespace rubus
