// Backup archives. The input is read as an archive, and again with its S2 checksums corrected.
// Properties: the result does not depend on the chunk size; messages are valid and ascend; what was
// accepted survives both formats; compression is lossless.
#include <optional>
#include <string>
#include <vector>

#include "engine/archive/archive_reader.h"
#include "engine/archive/archive_writer.h"
#include "fuzz/target.h"

namespace rubus::fuzz {

namespace {

constexpr std::size_t item_size_max = 1U << 20U;
constexpr std::size_t expanded_size_max = 8U << 20U;

struct ArchiveResult {
  std::string messages;  // as records
  archive::Contents contents;
};

ArchiveResult read_archive(std::string_view bytes, std::size_t chunk_size) {
  ArchiveResult result;
  archive::ArchiveReader reader(item_size_max);
  std::optional<archive::Record> record;
  std::uint64_t last = 0;
  std::size_t processed = 0;
  for (std::size_t at = 0; at < bytes.size(); at += chunk_size) {
    reader.feed(bytes.substr(at, chunk_size));
    while (const std::size_t size = reader.advance(record)) {
      processed += size;
      if (processed > expanded_size_max) {
        result.contents.error = "too large for this target";
        return result;
      }
      if (record.has_value() && record->kind == archive::Record::Kind::message) {
        law(archive::message_error(record->message).empty() && record->message.sequence > last,
            "messages are valid and ascend");
        last = record->message.sequence;
        archive::append_record(result.messages, {}, *record);
      }
    }
  }
  reader.finish();
  result.contents = reader.contents();
  return result;
}

void check_rewritten(const ArchiveResult& original, archive::Format format) {
  archive::StreamState state = original.contents.state;
  state.consumers = 0;
  archive::ArchiveWriter writer(format, {"S", {}, R"({"name":"S"})"}, state);
  archive::Record record;
  for (std::string_view rest = original.messages; !rest.empty(); writer.add(record.message)) {
    rest.remove_prefix(archive::read_record(rest, {}, record).size);
  }
  writer.finish();
  const ArchiveResult again = read_archive(writer.output(), 4096);
  law(again.contents.error.empty() && again.messages == original.messages &&
          again.contents.state.last_sequence == state.last_sequence,
      "messages survive a backup", again.contents.error);
}

void check_archive(std::string_view bytes) {
  const ArchiveResult whole = read_archive(bytes, bytes.size());
  const ArchiveResult split = read_archive(bytes, 13);
  law(whole.messages == split.messages && whole.contents.error == split.contents.error,
      "the chunk size does not matter", split.contents.error, whole.contents.error);
  if (whole.contents.error.empty() && whole.messages.size() < item_size_max / 16) {
    check_rewritten(whole, archive::Format::tar);
    check_rewritten(whole, archive::Format::natsarc);
  }
}

// The content up to and including the first frame with an error. Without any, `input` itself.
std::string content_of(std::string_view input) {
  std::string content;
  for (std::string_view rest = input; content.size() < item_size_max;) {
    const std::size_t size = archive::read_s2_frame(rest, content).size;
    if (size == 0) {
      break;
    }
    rest.remove_prefix(size);
  }
  return content.empty() ? std::string(input) : content.substr(0, item_size_max / 4);
}

}  // namespace

void run_target(std::string_view input) {
  check_archive(input);
  std::string compressed(archive::s2_stream_header);
  const std::string content = content_of(input);
  archive::append_s2_frames(compressed, content);
  std::string plain;
  for (std::string_view rest = compressed; !rest.empty();) {
    const archive::Parsed frame = archive::read_s2_frame(rest, plain);
    law(frame.size > 0, "a written frame can be read", frame.error);
    rest.remove_prefix(frame.size);
  }
  law(plain == content, "compression is lossless");
  check_archive(compressed);
}

}  // namespace rubus::fuzz
