#include "io/backup/stream_restore.h"

#include <fcntl.h>

#include <algorithm>

#include "engine/jetstream/backup/backup_errors.h"
#include "engine/jetstream/host/sourcing/origin_protocol.h"
#include "engine/mqtt_state/protocol.h"
#include "engine/stream/stream_config_rules.h"
#include "engine/text/go_text.h"
#include "io/backup/archive_check.h"
#include "io/backup/backup_error.h"
#include "io/backup/backup_file.h"
#include "io/backup/stream_save.h"
#include "io/backup/stream_survey.h"
#include "io/backup/transfer_progress.h"
#include "io/client/client_command.h"
#include "io/client/json_view.h"
#include "io/client/stream_api.h"

namespace rubus::io {

namespace {

class StreamRestore {
 public:
  StreamRestore(BackupClient& client, const std::filesystem::path& folder,
                const SavedStream& stream, const RestoreSettings& settings)
      : client_(client),
        archive_(saved_archive_path(folder)),
        stream_(stream),
        settings_(settings),
        must_delete_(settings.replaces) {
    const boost::json::object saved = read_saved_metadata(folder);
    config_ = restored_config(saved, settings);
    state_ = object_of(saved, "state");
  }

  void attempt() {
    if (must_delete_ && !has_sent_all_) {
      client_.request("STREAM.DELETE." + stream_.name, {}, api_errors::stream_not_found.error_code);
      // A connected MQTT client makes the server create its stream again at once.
      must_delete_ = stream_.name == mqtt_state::state_stream_name;
    }
    boost::json::object request{{"config", config_}, {"state", state_}};
    if (settings_.keeps_creation_time && !stream_.created.empty() && client_.is_rubus()) {
      request["created"] = stream_.created;
    } else if (WallTime created;
               go_parse_time(stream_.created, created).empty() && client_.is_rubus()) {
      // So that sources recognize it. Only Rubus's own archives name their stream's identity.
      request["state"].as_object()["rubus_sources"].emplace_array().emplace_back(
          boost::json::object{{"key", std::string(ancestor_note) + stream_identity_text(created)},
                              {"seq", archive::sequence_max}});
    }
    if (settings_.last_sequence_min > number_of(state_, "last_seq") && client_.is_rubus()) {
      request["state"].as_object()["last_seq"] = settings_.last_sequence_min;
    }
    const StreamAnswer answer =
        client_.request("STREAM.RESTORE." + stream_.name, serialize(request),
                        api_errors::restore_name_in_use.error_code);
    if (answer.error != 0) {
      examine_existing_stream();
      return;
    }
    has_sent_all_ = false;
    upload(std::string(string_of(answer.value, "deliver_subject")));
  }

 private:
  bool has_all_messages(const StreamAnswer& info) const {
    return number_of(object_of(info.value, "state"), "last_seq") >= number_of(state_, "last_seq");
  }

  // Returns if an earlier attempt has succeeded and only its last reply was lost.
  void examine_existing_stream() {
    const StreamAnswer info =
        client_.request("STREAM.INFO." + stream_.name, {}, api_errors::stream_not_found.error_code);
    if (info.error != 0) {
      throw TransientBackupError("an earlier restore still holds the stream's name");
    }
    if (has_sent_all_ && has_all_messages(info)) {
      return;
    }
    has_sent_all_ = false;
    if (must_delete_) {
      throw TransientBackupError("an MQTT client has created the stream again");
    }
    throw BackupError("a stream with this name was created meanwhile");
  }

  // Servers limit the time for each chunk, so its size follows the speed of the link.
  void upload(const std::string& subject) {
    const std::size_t size_max = std::clamp<std::size_t>(
        client_.connection().server().publish_max / 2, 256, std::size_t{256} << 10U);
    const std::size_t size_min = std::min<std::size_t>(size_max, 8 << 10);
    std::size_t size = size_min;
    BackupFile file(archive_, O_RDONLY);
    TransferProgress progress(stream_.name, "sent");
    for (std::string_view chunk = file.read(size); !chunk.empty(); chunk = file.read(size)) {
      const Instant start = now_monotonic();
      if (ClientMessage reply = exchange(subject, chunk, {});
          !reply.body.empty() || reply.status() != 0) {
        client_.read(std::move(reply));
      }
      const bool is_fast = now_monotonic() - start < milliseconds(500);
      size = std::clamp(is_fast ? size * 2 : size / 2, size_min, size_max);
      progress.add(chunk.size(), progress.bytes() + chunk.size(), stream_.archive_bytes);
    }
    // nats-server can do most of its work after the last chunk, and shows no progress meanwhile.
    has_sent_all_ = true;
    const auto mebibytes = static_cast<std::int64_t>(number_of(state_, "bytes") >> 20U);
    const Duration extra =
        seconds(client_.is_rubus() ? 0 : std::min<std::int64_t>(mebibytes, 86'400));
    if (!has_all_messages(client_.read(exchange(subject, {}, extra)))) {
      throw BackupError("the server has restored only a part of the stream");
    }
  }

  ClientMessage exchange(const std::string& subject, std::string_view chunk, Duration extra) {
    const std::string reply = client_.connection().answer_subject();
    client_.connection().publish(subject, chunk, reply);
    ClientMessage message;
    while (message.subject != reply) {
      message = client_.next(extra);
    }
    return message;
  }

  BackupClient& client_;
  const std::filesystem::path archive_;
  const SavedStream& stream_;
  const RestoreSettings settings_;
  boost::json::object config_;
  boost::json::object state_;
  bool must_delete_;
  bool has_sent_all_ = false;  // the last attempt reached the end of the archive
};

std::filesystem::path create_spare_folder(const std::filesystem::path& parent,
                                          const std::string& stream) {
  const std::string prefix = "replaced-" + stream_folder_name(stream) + "-";
  std::uint64_t number = 1;
  while (!create_backup_folder(parent / (prefix + number_text(number)))) {
    ++number;
  }
  return parent / (prefix + number_text(number));
}

// Those of a saved stream that other streams have now.
std::vector<std::string> taken_subjects(BackupClient& client, const std::filesystem::path& folder) {
  StreamLinks saved = links_of_config(object_of(read_saved_metadata(folder), "config"));
  const std::vector<ListedStream> streams = list_account_streams(client);
  std::erase_if(saved.subjects, [&](const std::string& subject) {
    return std::ranges::none_of(streams, [&](const ListedStream& each) {
      return each.name != saved.name && subjects_collide(each.subjects, {&subject, 1});
    });
  });
  return saved.subjects;
}

}  // namespace

boost::json::object restored_config(const boost::json::object& saved,
                                    const RestoreSettings& settings) {
  boost::json::object config = object_of(saved, "config");
  if (settings.replicas != 0) {
    set_replicas(config, settings.replicas);
  }
  if (settings.drops_placement) {
    config.erase("placement");
  }
  if (!settings.dropped_subjects.empty()) {
    boost::json::array kept;
    for (const std::string& subject : links_of_config(config).subjects) {
      if (!std::ranges::contains(settings.dropped_subjects, subject)) {
        kept.emplace_back(subject);
      }
    }
    if (kept.empty()) {  // the default, its name, may be taken too
      kept.emplace_back("rubus-restore." + std::string(string_of(config, "name")));
    }
    config["subjects"] = std::move(kept);
  }
  return config;
}

void restore_stream(BackupClient& client, const std::filesystem::path& folder,
                    const SavedStream& stream, const RestoreSettings& settings) {
  StreamRestore restore(client, folder, stream, settings);
  // For a moment, the followers' reports still count a deleted stream towards the quota.
  constexpr int quota_retries_max = 5;
  const Instant quota_deadline = now_monotonic() + seconds(10);
  client.retry([&](int attempt) {
    try {
      restore.attempt();
    } catch (const BackupError& error) {
      const std::string cause = error.what();
      if (attempt < quota_retries_max && now_monotonic() < quota_deadline &&
          cause.find(api_errors::account_resources_exceeded.text) != std::string::npos &&
          cause.find(api_errors::restored_without) == std::string::npos) {
        throw TransientBackupError(cause);
      }
      throw;
    }
  });
}

ReplacedStream::ReplacedStream(BackupClient& client, const std::string& name,
                               const std::filesystem::path& spare_parent)
    : client_(client), spare_folder_(create_spare_folder(spare_parent, name)) {
  spare_.name = name;
  try {
    client_.retry([&](int attempt) {
      spare_.created = survey_stream(client_, spare_.name).value_or(StreamSurvey()).created;
      save_stream(client_, spare_folder_, spare_, attempt);
    });
  } catch (const BackupError& error) {
    std::filesystem::remove_all(spare_folder_);
    throw BackupError("the existing stream is unchanged, because it cannot be saved first: " +
                      std::string(error.what()));
  }
  remark("restore", visible_text(name) + ": until it is replaced, the existing stream is " +
                        "kept in " + visible_text(spare_folder_.string()));
}

void ReplacedStream::remove() {
  client_.retry([this](int /*attempt*/) {
    client_.request("STREAM.DELETE." + spare_.name, {}, api_errors::stream_not_found.error_code);
  });
}

void ReplacedStream::replace(const std::filesystem::path& folder, const SavedStream& stream,
                             RestoreSettings settings) {
  settings.replaces = true;
  try {
    restore_stream(client_, folder, stream, settings);
  } catch (const BackupError& error) {
    const std::string cause = error.what();
    if (cause.find(api_errors::restored_without) != std::string::npos) {
      throw BackupError(cause + "; the previous stream is in " + spare_folder_.string());
    }
    RestoreSettings previous{.keeps_creation_time = true};
    try {
      std::optional<StreamSurvey> current;
      client_.retry([&](int /*attempt*/) { current = survey_stream(client_, spare_.name); });
      if (!current.has_value() || current->created != spare_.created) {
        previous.dropped_subjects = taken_subjects(client_, spare_folder_);
        restore_stream(client_, spare_folder_, spare_, previous);
      }
    } catch (const BackupError& second) {
      throw BackupError(cause + "; the previous stream could not be put back (" + second.what() +
                        ") and is in " + spare_folder_.string());
    }
    std::filesystem::remove_all(spare_folder_);
    std::string dropped;
    for (const std::string& subject : previous.dropped_subjects) {
      dropped += (dropped.empty() ? ", without the subjects that other streams now have: " : " ") +
                 subject;
    }
    throw BackupError(cause + "; the server has the previous stream" + dropped);
  }
}

}  // namespace rubus::io
