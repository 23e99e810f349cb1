#include "engine/jetstream/host/object_guard.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "engine/base/checksum.h"
#include "engine/text/json_members.h"

namespace rubus {

namespace {

constexpr std::string_view object_stream_prefix = "OBJ_";
constexpr Duration recent_upload_age_max = seconds(60);
constexpr std::size_t recent_uploads_max = 256;

struct NamedChunks {
  std::string subject;
  std::int64_t count = 0;
  bool is_deleted = false;
};

bool is_object_store(const Stream& stream) {
  return stream.config().name.starts_with(object_stream_prefix);
}

std::uint64_t stored_count(const Stream& stream, std::string_view subject) {
  const StreamSubject* const stored = stream.messages().subjects().find(subject);
  return stored == nullptr ? 0 : stored->messages;
}

// Nothing, unless `message` is the metadata of an object.
std::optional<NamedChunks> read_metadata(const Stream& stream, const MessageView& message) {
  if (!message.subject.starts_with("$O.") || !is_object_store(stream)) {
    return std::nullopt;
  }
  const std::string bucket = "$O." + stream.config().name.substr(object_stream_prefix.size());
  std::string nuid;
  std::int64_t chunks = 0;
  bool is_deleted = false;
  const std::array<JsonField, 3> fields{
      {{"nuid", &nuid}, {"chunks", &chunks}, {"deleted", &is_deleted}}};
  if (!message.subject.starts_with(bucket + ".M.") ||
      !read_json_fields(message.payload(), fields)) {
    return std::nullopt;
  }
  return NamedChunks{bucket + ".C." + nuid, chunks, is_deleted};
}

bool has_hash(const SlimDeque<std::uint64_t>& hashes, std::uint64_t hash) {
  return std::find(hashes.begin(), hashes.end(), hash) != hashes.end();
}

// The replies to one client differ only in their last token.
std::uint64_t key_for_client(std::uint64_t chunks, std::string_view reply) {
  return chunks ^ hash_of(reply.substr(0, reply.rfind('.')));
}

}  // namespace

void RecentUploads::note(const MessageView& message) {
  const std::optional<NamedChunks> chunks = read_metadata(stream_, message);
  if (!chunks.has_value() || chunks->is_deleted || chunks->count <= 0) {
    return;
  }
  while (!versions_.empty() && (versions_.size() >= recent_uploads_max ||
                                message.time - versions_.front().time > recent_upload_age_max)) {
    versions_.pop_front();
  }
  versions_.push_back(
      {hash_of(chunks->subject), chunks->count, stream_.last_sequence() + 1, message.time});
  memory_.set(2 * versions_.size() * sizeof(Version));
}

bool RecentUploads::is_current(std::string_view chunks_subject, WallTime now) const {
  const std::uint64_t chunks_subject_hash = hash_of(chunks_subject);
  for (const Version& version : versions_) {
    if (version.chunks_subject_hash == chunks_subject_hash &&
        now - version.time <= recent_upload_age_max &&
        stream_.messages().has(version.metadata_sequence)) {
      return std::cmp_greater_equal(stored_count(stream_, chunks_subject), version.chunks);
    }
  }
  return false;
}

std::optional<std::uint64_t> RecentUploads::chunks_named_by(std::uint64_t sequence) const {
  for (const Version& version : versions_) {
    if (version.metadata_sequence == sequence) {
      return version.chunks_subject_hash;
    }
  }
  return std::nullopt;
}

bool ObjectGuard::is_abandoned(std::uint64_t chunks) const { return has_hash(abandoned_, chunks); }

void ObjectGuard::remember(SlimDeque<std::uint64_t>& hashes, std::uint64_t hash) {
  if (has_hash(hashes, hash)) {
    return;
  }
  if (hashes.size() == recent_uploads_max) {
    hashes.pop_front();
  }
  hashes.push_back(hash);
  memory_.set(2 * (abandoned_.size() + reads_.size()) * sizeof(hash));
}

// The previous leader may have refused, lost or purged chunks of an upload that continues here.
void ObjectGuard::on_leading(WallTime now) {
  counts_all_until_ =
      stream_.messages().empty() ? WallTime() : stream_.stamp(now) + recent_upload_age_max;
}

void ObjectGuard::on_refusal(const ApiError& error) {
  if (is_object_store(stream_)) {
    failure_ = std::make_unique<ApiError>(error);
  }
}

std::optional<ApiError> ObjectGuard::check_publish(const MessageView& message) {
  const std::optional<NamedChunks> chunks = read_metadata(stream_, message);
  if (!chunks.has_value()) {
    return std::nullopt;
  }
  if (chunks->is_deleted) {
    remember(abandoned_, hash_of(chunks->subject));
    return std::nullopt;
  }
  // A copy of a bucket may begin with an object whose first chunks have expired.
  if (failure_ == nullptr && stored_count(stream_, message.subject) == 0 &&
      message.time >= counts_all_until_ && !is_abandoned(hash_of(chunks->subject))) {
    return std::nullopt;
  }
  if (std::cmp_greater_equal(stored_count(stream_, chunks->subject), chunks->count)) {
    failure_.reset();
    return std::nullopt;
  }
  // nats.go reports the last error of an upload, so it should name the cause.
  return failure_ != nullptr ? *failure_
                             : api_errors::store_failed.with("object is missing chunks");
}

void ObjectGuard::on_get(std::uint64_t sequence, std::string_view reply) {
  if (const std::optional<std::uint64_t> chunks = uploads_.chunks_named_by(sequence)) {
    remember(reads_, key_for_client(*chunks, reply));
  }
}

// A mirror takes no uploads, and may not have the mark of a deletion yet.
std::optional<ApiError> ObjectGuard::check_purge(std::string_view filter, std::string_view reply,
                                                 WallTime now) {
  const std::uint64_t chunks = hash_of(filter);
  if (!stream_.config().mirror.has_value() && !is_abandoned(chunks) &&
      !has_hash(reads_, key_for_client(chunks, reply)) && uploads_.is_current(filter, now)) {
    return api_errors::purge_failed.with(
        "these chunks belong to an object stored less than a minute ago; delete the object "
        "instead");
  }
  if (is_object_store(stream_)) {
    remember(abandoned_, chunks);
  }
  return std::nullopt;
}

}  // namespace rubus
