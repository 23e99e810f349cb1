#include "io/backup/restore_run.h"

#include <unistd.h>

#include <algorithm>
#include <functional>
#include <map>

#include "engine/mqtt_state/protocol.h"
#include "engine/stream/stream_config_rules.h"
#include "io/backup/archive_check.h"
#include "io/backup/backup_error.h"
#include "io/backup/origin_holds.h"
#include "io/backup/replacement_check.h"
#include "io/backup/spare_copies.h"
#include "io/backup/stream_survey.h"
#include "io/backup/transfer_progress.h"
#include "io/client/client_command.h"
#include "io/client/json_view.h"

namespace rubus::io {

namespace {

std::vector<SavedStream> chosen_streams(const Generation& generation, const RestoreChoice& choice) {
  std::vector<SavedStream> streams = generation.streams;
  std::erase_if(streams, [&](const SavedStream& each) { return !choice.includes(each.name); });
  return streams;
}

// `action` returns the line to print.
void for_each_saved(const std::vector<SavedStream>& streams,
                    const std::function<std::string(const SavedStream&)>& action) {
  std::uint64_t failures = 0;
  for (const SavedStream& stream : streams) {
    try {
      print(action(stream));
    } catch (const std::runtime_error& error) {
      remark("restore", visible_text(stream.name + ": " + error.what()));
      ++failures;
    }
  }
  if (failures > 0) {
    throw BackupError(number_text(failures) + " of " + number_text(streams.size()) +
                      " streams failed");
  }
}

class RestoreRun {
 public:
  RestoreRun(BackupClient& client, const BackupDirectory& directory, const Generation& generation,
             const RestoreChoice& choice)
      : client_(client),
        directory_(directory),
        choice_(choice),
        streams_(chosen_streams(generation, choice)),
        existing_(list_account_streams(client)),
        is_writable_(::access(directory.root().c_str(), W_OK) == 0) {
    // Otherwise a restored stream could move messages to one that is about to be replaced, and a
    // restored copy could read from such an origin (ADR 107).
    std::ranges::reverse(streams_);
  }

  void run() {
    find_unused_streams();
    refuse_conflicts();
    find_damaged_archive();
    read_links();
    warn_of_limits();
    hold_replaced_streams();
    find_feeders();
    try {
      remove_linked_streams();
      restore_all();
    } catch (const BackupError&) {
      spare_copies_.report();
      origin_holds_.release_all();
      throw;
    }
    spare_copies_.report();
    origin_holds_.release_all();
  }

 private:
  void restore_all() {
    for_each_saved(streams_, [this](const SavedStream& stream) {
      if (is_left_alone(stream.name) && unanswered_.contains(stream.name)) {
        throw BackupError(
            "it exists but is offline; bring it back, or delete it and restore again");
      }
      if (is_left_alone(stream.name)) {
        return visible_text(stream.name) + ": exists, not restored\n";
      }
      if (!is_reachable_) {
        throw BackupError("no server is reachable");
      }
      try {
        restore_one(stream);
      } catch (const BackupError&) {
        is_reachable_ = client_.is_reachable();
        throw;
      }
      client_.release_stream(stream.name);
      return saved_stream_line(stream, exists(stream.name) ? "replaced" : "restored");
    });
  }

  struct Archived {
    StreamLinks links;
    std::uint64_t last_sequence = 0;
    bool can_expire = true;  // also if its metadata could not be read
  };

  bool exists(const std::string& name) const {
    return std::ranges::binary_search(existing_, name, {}, &ListedStream::name);
  }
  const ListedStream& listed(const std::string& name) const {
    return *std::ranges::lower_bound(existing_, name, {}, &ListedStream::name);
  }
  bool is_left_alone(const std::string& name) const {
    return choice_.only_missing && is_in_the_way(name);
  }
  bool is_in_the_way(const std::string& name) const {
    return exists(name) && !unused_.contains(name);
  }

  // Its sessions are not messages.
  bool is_mqtt_state(const SavedStream& saved) const {
    return saved.name == mqtt_state::state_stream_name && client_.is_rubus();
  }

  bool was_never_used(const SavedStream& saved) {
    StreamAnswer info;
    client_.retry(
        [&](int /*attempt*/) { info = client_.request("STREAM.INFO." + saved.name, {}); });
    const boost::json::object& state = object_of(info.value, "state");
    const boost::json::object& config = object_of(info.value, "config");
    // A new mirror skips to its origin's first sequence, but stays behind its archive.
    const std::uint64_t first =
        config.contains("mirror") ? saved.last_sequence : number_of(config, "first_seq");
    const bool is_unused = number_of(state, "messages") == 0 &&
                           number_of(state, "last_seq") < std::max<std::uint64_t>(first, 1);
    return is_unused && !(is_mqtt_state(saved) && may_have_mqtt_sessions());
  }

  bool may_have_mqtt_sessions() {
    bool has_sessions = true;
    try {
      client_.retry([&](int /*attempt*/) { has_sessions = has_persistent_mqtt_session(client_); });
    } catch (const BackupError& error) {
      remark("restore", visible_text(std::string(mqtt_state::state_stream_name) +
                                     " counts as used, because its sessions cannot be listed: " +
                                     error.what()));
    }
    return has_sessions;
  }

  bool is_archive_empty(const SavedStream& saved) const {
    try {
      // The manifests of 0.2.0 have no last sequence.
      return saved.last_sequence == 0 && saved.messages == 0 &&
             !(is_mqtt_state(saved) &&
               verify_saved_stream(directory_.path_of(saved), saved, true).has_mqtt_sessions);
    } catch (const BackupError&) {
      return false;  // its restore reports the damage
    }
  }

  // After a loss of all volumes, rubus apply creates the declared streams again, empty.
  void find_unused_streams() {
    if (choice_.overwrites) {
      return;
    }
    for (const SavedStream& stream : streams_) {
      if (exists(stream.name)) {
        examine_existing(stream);
      }
    }
    // A server can have returned during the wait for a later stream.
    list_offline_streams_again();
    for (const SavedStream& stream : streams_) {
      if (!exists(stream.name)) {
        continue;
      }
      if (listed(stream.name).is_offline) {
        unused_.erase(stream.name);  // its origins are unknown
        unanswered_.insert(stream.name);
      } else if (unanswered_.contains(stream.name) && answers_now(stream.name)) {
        examine_existing(stream);
      }
    }
  }

  void list_offline_streams_again() {
    const auto is_unknown = [this](const ListedStream& stream) {
      return stream.is_offline || unanswered_.contains(stream.name);
    };
    if (std::ranges::none_of(existing_, is_unknown)) {
      return;
    }
    std::vector<ListedStream> fresh = list_account_streams(client_);
    std::erase_if(fresh, [&](const ListedStream& each) {
      return !exists(each.name) || !is_unknown(listed(each.name));
    });
    std::erase_if(existing_, is_unknown);
    existing_.insert(existing_.end(), fresh.begin(), fresh.end());
    std::ranges::sort(existing_, {}, &ListedStream::name);
  }

  void examine_existing(const SavedStream& stream) {
    try {
      // With --missing, an empty archive gives no reason to replace anything.
      if (was_never_used(stream) && !(choice_.only_missing && is_archive_empty(stream))) {
        unused_.insert(stream.name);
      }
      unanswered_.erase(stream.name);
    } catch (const BackupError& error) {
      unanswered_.insert(stream.name);
      remark("restore", visible_text(stream.name + ": " + error.what()));
    }
  }

  bool answers_now(const std::string& name) {
    try {
      client_.request("STREAM.INFO." + name, {});
      return true;
    } catch (const BackupError&) {
      return false;
    }
  }

  void refuse_conflicts() const {
    std::string names;
    for (const SavedStream& stream : streams_) {
      names.insert(0, is_in_the_way(stream.name) ? " " + stream.name : "");
    }
    if (!names.empty() && !choice_.only_missing && !choice_.overwrites) {
      throw BackupError("nothing was restored; use --missing or --overwrite, because these exist:" +
                        names);
    }
  }

  // What its stream has moved since the backup may exist only in a stream that is replaced first.
  void find_damaged_archive() {
    const auto is_replaced = [this](const SavedStream& each) { return exists(each.name); };
    if (!choice_.overwrites || streams_.size() < 2 || std::ranges::none_of(streams_, is_replaced)) {
      return;
    }
    for (const SavedStream& stream : streams_) {
      try {
        verify_saved_stream(directory_.path_of(stream), stream, true);
      } catch (const std::runtime_error&) {
        spare_copies_.note_damaged_archive(stream.name);  // reported when it is the stream's turn
        return;
      }
    }
  }

  // The settings of the existing consumers say where messages have moved since the backup.
  void find_feeders() {
    for (const SavedStream& stream : streams_) {
      if (choice_.overwrites && streams_.size() > 1 && exists(stream.name)) {
        spare_copies_.expect(stream.name, current_links(stream.name));
      }
    }
  }

  std::optional<StreamLinks> current_links(const std::string& name) {
    try {
      return listed(name).is_offline
                 ? std::nullopt
                 : survey_stream(client_, name).transform([](const StreamSurvey& found) {
                     return found.links;
                   });
    } catch (const std::runtime_error&) {
      return std::nullopt;  // reported when it is the stream's turn
    }
  }

  void read_links() {
    for (const SavedStream& stream : streams_) {
      if (is_left_alone(stream.name)) {
        continue;
      }
      try {
        const boost::json::object saved = read_saved_metadata(directory_.path_of(stream));
        const boost::json::object& config = object_of(saved, "config");
        archived_[stream.name] = {
            links_of_config(config), number_of(object_of(saved, "state"), "last_seq"),
            number_of(config, "max_age") > 0 || truth_of(config, "allow_msg_ttl")};
      } catch (const BackupError&) {
        continue;  // reported when it is the stream's turn
      }
    }
  }

  void warn_of_limits() {
    for (const ListedStream& stream : existing_) {
      if (stream.is_offline && !archived_.empty() && !archived_.contains(stream.name)) {
        remark("restore", visible_text(stream.name) +
                              " is offline; if it mirrors a restored stream and is ahead of it, "
                              "create it again");
      }
    }
    if (archived_.contains("$MQTT_sess") && client_.is_rubus()) {
      remark("restore",
             "Rubus does not use the $MQTT_ streams of nats-server: their sessions and retained "
             "messages do not carry over");
    }
  }

  // The order does not keep a restored stream's dead letters from a stream that is about to be
  // replaced if they form a cycle, or if release 0.2.0 wrote the generation.
  void hold_replaced_streams() {
    std::vector<std::string> names;
    for (const SavedStream& stream : streams_) {
      if ((choice_.overwrites || unused_.contains(stream.name)) && exists(stream.name)) {
        names.push_back(stream.name);
      }
    }
    if (!names.empty() && client_.is_rubus() && !client_.hold_streams(names)) {
      remark("restore",
             "a dead letter can be lost if it moves to a stream that is yet to be replaced; allow "
             "the user to subscribe to $JS.SNAPSHOT.HOLD.*");
    }
    if (!names.empty() && client_.is_rubus() && !client_.hold_redrives()) {
      remark("restore",
             "a message that is redriven during the restore can be lost; allow the user to "
             "subscribe to _INBOX.>");
    }
  }

  // A restored copy would advance its position by reading from the origin that is being replaced,
  // and then skip messages of the restored origin. A copy that is being replaced would acknowledge
  // the messages of a restored queue. A subject may have moved to another stream since the backup.
  void remove_linked_streams() {
    std::set<std::string> origins;      // of the streams that are restored earlier
    std::set<std::string> queues;       // among those streams
    std::vector<std::string> subjects;  // of those streams
    for (const SavedStream& stream : streams_) {
      const auto found = archived_.find(stream.name);
      if (found == archived_.end()) {
        continue;
      }
      if (exists(stream.name) &&
          (origins.contains(stream.name) || copies_any(stream.name, queues) ||
           is_unused_copy(stream.name) ||
           subjects_collide(listed(stream.name).subjects, subjects)) &&
          client_.is_reachable()) {
        try {
          prepare_replacement(stream).remove();
        } catch (const BackupError& error) {
          remark("restore", visible_text(stream.name + ": " + error.what()));
        }
      }
      const StreamLinks& links = found->second.links;
      origins.insert(links.origins.begin(), links.origins.end());
      subjects.insert(subjects.end(), links.subjects.begin(), links.subjects.end());
      if (links.removes_consumed) {
        queues.insert(stream.name);
      }
    }
  }

  // It would start to copy as soon as its origin is restored, and so no longer be unused.
  bool is_unused_copy(const std::string& name) const {
    return unused_.contains(name) && !listed(name).origins.empty();
  }

  bool copies_any(const std::string& existing, const std::set<std::string>& names) const {
    return std::ranges::any_of(listed(existing).origins, [&names](const std::string& origin) {
      return names.contains(origin);
    });
  }

  ReplacedStream& prepare_replacement(const SavedStream& stream) {
    if (!replaced_.contains(stream.name)) {
      check_replacement(client_, directory_.path_of(stream), stream, choice_.settings);
      if (unused_.contains(stream.name) && !was_never_used(stream)) {
        throw BackupError("it has received messages meanwhile; use --overwrite to replace it");
      }
      for (const std::string& origin : listed(stream.name).origins) {
        origin_holds_.add(origin, stream.name);
      }
    }
    const std::filesystem::path parent =
        is_writable_ ? directory_.root() : std::filesystem::temp_directory_path();
    return replaced_.try_emplace(stream.name, client_, stream.name, parent).first->second;
  }

  bool is_staying_mirror_of(const ListedStream& stream, const std::string& origin) const {
    return stream.mirrored == origin && !archived_.contains(stream.name);
  }
  bool has_staying_mirror(const std::string& origin) const {
    return std::ranges::any_of(
        existing_, [&](const ListedStream& each) { return is_staying_mirror_of(each, origin); });
  }

  // A mirror skips every sequence up to its own last one, so its origin must not use them again.
  std::uint64_t last_mirrored_sequence(const std::string& origin, int depth = 0) {
    constexpr int depth_max = 16;  // ends a cycle
    std::uint64_t last = 0;
    for (const auto& [name, each] : archived_) {
      if (each.links.mirrored() == origin && depth < depth_max) {
        last = std::max({last, each.last_sequence, last_mirrored_sequence(name, depth + 1)});
      }
    }
    if (has_staying_mirror(origin)) {
      for (const ListedStream& each : list_account_streams(client_)) {
        last = std::max(last, is_staying_mirror_of(each, origin) ? each.last_sequence : 0);
      }
    }
    return last;
  }

  void restore_one(const SavedStream& stream) {
    const std::filesystem::path folder = directory_.path_of(stream);
    ReplacedStream* const replaced = exists(stream.name) ? &prepare_replacement(stream) : nullptr;
    if (replaced == nullptr) {
      verify_saved_stream(folder, stream, false);
      for (const std::string& origin : archived_[stream.name].links.origins) {
        if (exists(origin) && listed(origin).removes_consumed) {
          origin_holds_.adopt(origin, stream.name);
        }
      }
    } else if (has_staying_mirror(stream.name)) {
      replaced->remove();  // so that the mirror stops advancing
    }
    RestoreSettings settings = choice_.settings;
    if (!archived_[stream.name].links.is_mirror) {  // a mirror follows its origin forward
      settings.last_sequence_min = last_mirrored_sequence(stream.name);
    }
    if (replaced == nullptr) {
      restore_stream(client_, folder, stream, settings);
    } else {
      replaced->replace(folder, stream, settings);
    }
    const bool has_expired = examine_restored(stream, settings.last_sequence_min);
    if (replaced != nullptr && has_expired && !unused_.contains(stream.name)) {
      spare_copies_.keep(stream.name, replaced->spare_folder());
    } else if (replaced != nullptr) {
      spare_copies_.on_replaced(stream.name, replaced->spare_folder());
    }
  }

  // Returns true if all of the archive's messages have expired, or may have.
  bool examine_restored(const SavedStream& stream, std::uint64_t last_mirrored) {
    const bool can_expire = archived_[stream.name].can_expire && stream.messages > 0;
    bool has_expired = can_expire;
    try {
      std::optional<StreamSurvey> found;
      client_.retry([&](int /*attempt*/) { found = survey_stream(client_, stream.name); });
      if (found.has_value() && found->last_sequence < last_mirrored) {
        remark("restore", visible_text(stream.name) +
                              ": a mirror is ahead of it, and will not copy " +
                              "new messages up to sequence " + number_text(last_mirrored) +
                              "; create the mirror again");
      }
      if (found.has_value() && can_expire) {
        has_expired = found->first_sequence >
                      std::max(archived_[stream.name].last_sequence, stream.last_sequence);
        if (has_expired || found->messages < stream.messages) {
          remark("restore", visible_text(stream.name) +
                                ": archived messages have expired, and only " +
                                number_text(has_expired ? 0 : found->messages) + " of " +
                                number_text(stream.messages) + " remain");
        }
      }
      if (found.has_value() && is_writable_) {
        directory_.record_restore(stream, found->created);
      }
    } catch (const BackupError& error) {
      remark("restore", visible_text(stream.name + ": the next backup may take it for a new " +
                                     "stream: " + error.what()));
    }
    return has_expired;
  }

  BackupClient& client_;
  const BackupDirectory& directory_;
  const RestoreChoice& choice_;
  std::vector<SavedStream> streams_;
  std::vector<ListedStream> existing_;  // before the restore
  const bool is_writable_;
  std::map<std::string, Archived> archived_;  // the streams that will be restored
  std::map<std::string, ReplacedStream> replaced_;
  std::set<std::string> unused_;  // they exist, but never held a message
  std::set<std::string> unanswered_;
  SpareCopies spare_copies_;
  OriginHolds origin_holds_{client_};
  bool is_reachable_ = true;
};

}  // namespace

void verify_generation(const BackupDirectory& directory, const Generation& generation,
                       const RestoreChoice& choice) {
  for_each_saved(chosen_streams(generation, choice), [&directory](const SavedStream& stream) {
    verify_saved_stream(directory.path_of(stream), stream, true);
    return saved_stream_line(stream, "verified");
  });
}

void restore_generation(BackupClient& client, const BackupDirectory& directory,
                        const Generation& generation, const RestoreChoice& choice) {
  RestoreRun(client, directory, generation, choice).run();
}

}  // namespace rubus::io
