// nats-server's message blocks, the files msgs/N.blk. Each record is, in little endian:
//
//   length:4 sequence:8 time:8 subject size:2 subject [header size:4 headers] payload checksum:8
//
// The top bit of the length announces headers. The top two bits of the sequence mark an erased
// message and a tombstone, which deletes a message of this or an earlier block.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/archive/checksums.h"
#include "engine/archive/s2.h"
#include "engine/base/time.h"

namespace rubus::archive {

// Readers refuse larger values, so that later arithmetic cannot overflow.
inline constexpr std::uint64_t sequence_max = std::uint64_t{1} << 53U;
inline constexpr WallTime time_max{std::int64_t{7} << 60U};  // the year 2225
constexpr bool is_valid_time(WallTime time) { return time.nanoseconds >= 0 && time <= time_max; }

struct Message {
  std::uint64_t sequence = 0;
  WallTime time = {};
  std::string_view subject = {};
  std::string_view data = {};  // headers and payload
  std::uint32_t header_size = 0;
};

// Empty if a stream can hold the message and deliver it to clients.
std::string_view message_error(const Message& message);

struct Record {
  enum class Kind : std::uint8_t { message, erased, tombstone };

  Kind kind = Kind::message;
  Message message;
};

inline constexpr std::size_t record_overhead = 30;  // of a message without headers

// The number of a file named "N.blk".
std::optional<std::uint64_t> block_number(std::string_view file_name);
HashKey block_key(std::string_view stream, std::uint64_t number);

// The length that the first record declares; 0 if `input` is too short to tell.
std::size_t record_size(std::string_view input);
Parsed read_record(std::string_view input, const HashKey& key, Record& record);
void append_record(std::string& block, const HashKey& key, const Record& record);

// Replaces the content of an S2-compressed block file with its records. Returns an error, if any.
std::string_view decompress_if_needed(std::string& block, std::size_t size_max);

}  // namespace rubus::archive
