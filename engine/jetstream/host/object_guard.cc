#include "engine/jetstream/host/object_guard.h"

#include <array>
#include <string>
#include <utility>

#include "engine/base/checksum.h"
#include "engine/text/json_members.h"

namespace rubus {

namespace {

constexpr std::string_view object_stream_prefix = "OBJ_";
constexpr Duration overwrite_protection_time = seconds(60);
constexpr std::size_t protected_overwrites_max = 256;

struct NamedChunks {
  std::string subject;
  std::int64_t count = 0;
};

std::uint64_t stored_count(const Stream& stream, std::string_view subject) {
  const StreamSubject* const stored = stream.messages().subjects().find(subject);
  return stored == nullptr ? 0 : stored->messages;
}

// Nothing, unless `message` is the metadata of an object that is not deleted.
std::optional<NamedChunks> read_metadata(const Stream& stream, const MessageView& message) {
  if (!message.subject.starts_with("$O.") ||
      !stream.config().name.starts_with(object_stream_prefix)) {
    return std::nullopt;
  }
  const std::string bucket = "$O." + stream.config().name.substr(object_stream_prefix.size());
  std::string nuid;
  std::int64_t chunks = 0;
  bool is_deleted = false;
  const std::array<JsonField, 3> fields{
      {{"nuid", &nuid}, {"chunks", &chunks}, {"deleted", &is_deleted}}};
  if (!message.subject.starts_with(bucket + ".M.") ||
      !read_json_fields(message.payload(), fields) || is_deleted) {
    return std::nullopt;
  }
  return NamedChunks{bucket + ".C." + nuid, chunks};
}

}  // namespace

void ObjectGuard::on_refusal(const ApiError& error) {
  if (stream_.config().name.starts_with(object_stream_prefix)) {
    refusal_ = std::make_unique<ApiError>(error);
  }
}

std::optional<ApiError> ObjectGuard::check(const MessageView& message) {
  const std::optional<NamedChunks> chunks = read_metadata(stream_, message);
  // A copy of a bucket may begin with an object whose first chunks have expired.
  if (!chunks.has_value() || (refusal_ == nullptr && stored_count(stream_, message.subject) == 0)) {
    return std::nullopt;
  }
  if (std::cmp_greater_equal(stored_count(stream_, chunks->subject), chunks->count)) {
    refusal_.reset();
    return std::nullopt;
  }
  // nats.go reports the last error of an upload, so it should name the cause.
  return refusal_ != nullptr ? *refusal_
                             : api_errors::store_failed.with("object is missing chunks");
}

void RecentOverwrites::note(const MessageView& message) {
  const std::optional<NamedChunks> chunks = read_metadata(stream_, message);
  if (!chunks.has_value() || chunks->count <= 0 || stored_count(stream_, message.subject) == 0) {
    return;
  }
  while (!versions_.empty() &&
         (versions_.size() >= protected_overwrites_max ||
          message.time - versions_.front().time > overwrite_protection_time)) {
    versions_.pop_front();
  }
  versions_.push_back({hash_of(chunks->subject), stream_.last_sequence() + 1, message.time});
  memory_.set(2 * versions_.size() * sizeof(Version));
}

std::optional<ApiError> RecentOverwrites::check_purge(std::string_view filter, WallTime now) const {
  const std::uint64_t hash = hash_of(filter);
  for (const Version& version : versions_) {
    if (version.chunks_subject_hash == hash && now - version.time <= overwrite_protection_time &&
        stream_.messages().has(version.metadata_sequence)) {
      return api_errors::purge_failed.with(
          "these chunks replaced an object less than a minute ago; delete the object instead");
    }
  }
  return std::nullopt;
}

}  // namespace rubus
