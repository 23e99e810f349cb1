#include "io/backup/backup_run.h"

#include <algorithm>
#include <map>
#include <utility>

#include "engine/stream/backup_report.h"
#include "io/backup/backup_error.h"
#include "io/backup/stream_history.h"
#include "io/backup/stream_save.h"
#include "io/backup/transfer_progress.h"
#include "io/client/client_command.h"

namespace rubus::io {

namespace {

class BackupRun {
 public:
  BackupRun(BackupClient& client, BackupDirectory& directory, const BackupSettings& settings)
      : client_(client), directory_(directory), settings_(settings) {
    generation_.number = directory.next_number();
    generation_.started = now_wall();
    generation_.account = client.account_name();
  }

  Generation run() {
    check_account();
    if (client_.is_rubus() && !client_.hold_redrives()) {
      remark("backup",
             "a message that is redriven during the backup can be missing from it; allow the user "
             "to subscribe to _INBOX.>");
    }
    survey_account();
    check_for_total_loss();
    apply_retention();  // a lowered retention makes space for this generation
    history_.emplace(client_, directory_);
    save_in_order([](const std::string& /*name*/) { return Change::any; });
    catch_up_with_moves();
    if (has_lost_a_stream_) {
      check_for_total_loss();
    }
    history_->add_vanished(generation_, account_, settings_.retention, settings_.forgotten);
    directory_.commit(generation_);
    describe_vanished();
    apply_retention();
    if (generation_.is_complete()) {
      directory_.remove_restore_records();
    }
    return generation_;
  }

 private:
  enum class Change : std::uint8_t { any, new_message };

  struct Turn {
    std::string name;
    std::size_t last_feeder = 0;  // the position of the last stream that moves messages to it
  };

  // A stream's archive shows it at step `from`, and no message moved to it until step `until`.
  struct Steps {
    std::uint64_t from = 0;
    std::uint64_t until = 0;
    std::uint64_t connection = 0;  // at step `from`
    std::uint64_t held_by = 0;     // the connection whose hold the server has confirmed
  };

  void check_account() const {
    if (generation_.account.empty()) {
      remark("backup",
             "cannot check that the directory belongs to this account, except by its streams; "
             "allow the user to publish to $SYS.REQ.USER.INFO");
      return;
    }
    for (const Generation& older : directory_.generations()) {
      if (!older.account.empty() && older.account != generation_.account) {
        throw BackupError("the directory has backups of the account " + older.account + ", not " +
                          generation_.account + "; give each account its own");
      }
    }
  }

  void survey_account() {
    std::set<std::string> unknown = settings_.skipped;
    for (const ListedStream& stream : list_account_streams(client_)) {
      const std::string& name = stream.name;
      if (unknown.erase(name) > 0 || name == backup_report_stream) {
        continue;
      }
      account_[name] = std::nullopt;
      attempt(name, [&](int /*number*/) { survey(name); });
    }
    for (const std::string& name : unknown) {
      remark("backup", "--skip: there is no stream " + visible_text(name));
    }
  }

  void check_for_total_loss() {
    std::set<std::string> ignored = settings_.skipped;
    ignored.insert(settings_.forgotten.begin(), settings_.forgotten.end());
    if (!settings_.allows_empty &&
        StreamHistory(client_, directory_).has_lost_all(account_, ignored)) {
      throw BackupError(
          "every stream of the last backup is gone or was created again, so nothing was saved; "
          "check the server and the account, and restore it, or use --allow-empty");
    }
  }

  void apply_retention() {
    for (const std::string& name : directory_.apply(settings_.retention)) {
      print("Deleted generation " + name + "\n");
    }
  }

  std::vector<Turn> surveyed_streams_in_order() const {
    std::vector<StreamLinks> streams;
    for (const auto& [name, found] : account_) {
      if (found.has_value()) {
        streams.push_back(found->links);
      }
    }
    std::vector<Turn> order;
    for (const std::string& name : save_order(std::move(streams))) {
      for (Turn& earlier : order) {
        if (moves_messages(account_.at(name)->links, account_.at(earlier.name)->links)) {
          earlier.last_feeder = order.size();
        }
      }
      order.push_back({name, 0});
    }
    return order;
  }

  // In a cycle, a stream is saved before one that feeds it, and is held until then (ADR 126).
  void save_in_order(const std::function<std::optional<Change>(const std::string&)>& change_of) {
    const std::vector<Turn> order = surveyed_streams_in_order();
    std::vector<Turn> held;
    for (std::size_t at = 0; at < order.size(); ++at) {
      const Turn& turn = order[at];
      if (const std::optional<Change> change = change_of(turn.name)) {
        if (turn.last_feeder > at && is_reachable_ && client_.is_rubus() &&
            client_.hold_streams({turn.name})) {
          held.push_back(turn);
        }
        save(turn.name, *change);
      }
      for (const Turn& each : held) {
        if (Steps& steps = steps_.at(each.name); steps.held_by == client_.connection_number()) {
          steps.until = step_;
        }
        if (each.last_feeder == at) {
          client_.release_stream(each.name);
        }
      }
      std::erase_if(held, [at](const Turn& each) { return each.last_feeder == at; });
    }
  }

  // Retries `action`. If it still fails, the stream is not in the generation.
  bool attempt(const std::string& name, const std::function<void(int)>& action) {
    if (is_reachable_) {
      try {
        client_.retry(action);
        return true;
      } catch (const std::runtime_error& error) {
        remark("backup", visible_text(name + ": " + error.what()));
        is_reachable_ = client_.is_reachable();
      }
    }
    generation_.failed.push_back(name);
    return false;
  }

  // One attempt. Nothing if the stream no longer exists.
  std::optional<StreamSurvey> survey(const std::string& name) {
    std::optional<StreamSurvey> found = survey_stream(client_, name);
    std::optional<StreamSurvey>& known = account_[name];
    if (known.has_value() && (!found.has_value() || found->created != known->created)) {
      has_lost_a_stream_ = true;
    }
    if (found.has_value()) {
      known = found;
    } else {
      print(visible_text(name) + ": deleted during the backup\n");
      account_.erase(name);
    }
    return found;
  }

  // If this run has saved the stream before, copies it again only after such a change.
  void save(const std::string& name, Change change) {
    const SavedStream* const earlier = generation_.find(name);
    SavedStream copy;
    std::optional<SavedStream> result;
    Steps& steps = steps_[name];
    attempt(name, [&](int number) {
      // Taken before the copy, so a change during the copy causes another one next time.
      const std::optional<StreamSurvey> found = survey(name);
      if (!found.has_value()) {
        return;
      }
      steps.held_by = found->is_held ? client_.connection_number() : 0;
      const bool is_current =
          earlier != nullptr && earlier->created == found->created &&
          (change == Change::any ? is_unchanged(*earlier, *found)
                                 : earlier->last_sequence == found->last_sequence);
      result = is_current ? *earlier : reuse_or_copy(*found, copy, number);
    });
    if (!copy.folder.empty() && (!result.has_value() || result->folder != copy.folder)) {
      std::filesystem::remove_all(directory_.path_of(copy));  // the next one may need the space
    }
    steps.until = ++step_;
    if (earlier != nullptr && result.has_value() && result->folder == earlier->folder &&
        change == Change::new_message) {
      return;
    }
    steps.from = step_;
    steps.connection = client_.connection_number();
    std::erase_if(generation_.streams, [&name](const auto& each) { return each.name == name; });
    if (result.has_value()) {
      generation_.streams.push_back(*std::move(result));
    }
  }

  // One attempt. `copy` keeps its folder for the next one.
  SavedStream reuse_or_copy(const StreamSurvey& found, SavedStream& copy, int number) {
    const SavedStream* const last = history_->predecessor_of(found);
    if (last != nullptr && is_unchanged(*last, found)) {
      const std::string& damage = directory_.damage_of(*last);
      if (damage.empty()) {
        print(saved_stream_line(*last, "unchanged"));
        SavedStream same = *last;
        same.created = found.created;
        same.last_sequence = found.last_sequence;
        return same;
      }
      remark("backup", visible_text(last->name + ": copying it again: " + damage));
    }
    copy.name = found.links.name;
    copy.lineage = last == nullptr ? generation_.name() : last->lineage;
    copy.created = found.created;
    copy.fingerprint = found.fingerprint;
    if (copy.folder.empty()) {
      directory_.create_folder(generation_, copy);
    }
    save_stream(client_, directory_.path_of(copy), copy, number);
    if (creation_time_of(client_, copy.name).value_or(found.created) != found.created) {
      throw TransientBackupError("the stream was created again while it was saved");
    }
    print(saved_stream_line(copy, "saved"));
    return copy;
  }

  // Which change shows that a message has moved to this stream from one that was saved later.
  std::optional<Change> change_to_check(const std::string& name) const {
    if (!steps_.contains(name)) {
      return Change::any;  // a new target
    }
    if (generation_.find(name) == nullptr) {
      return std::nullopt;
    }
    const Steps& own = steps_.at(name);
    const StreamLinks& links = account_.at(name)->links;
    std::optional<Change> change;
    for (const SavedStream& other : generation_.streams) {
      const Steps& steps = steps_.at(other.name);
      const StreamLinks& other_links = account_.at(other.name)->links;
      if (steps.from > own.from && steps.connection != own.connection &&
          sends_dead_letters(links, other_links)) {
        return Change::any;  // nothing held redrives back between the two connections
      }
      if (steps.from > own.until && moves_messages(other_links, links)) {
        change = Change::new_message;
      }
    }
    return change;
  }

  bool has_saved_stream(const std::function<bool(const StreamLinks&)>& test) const {
    return std::ranges::any_of(generation_.streams, [&](const SavedStream& each) {
      return test(account_.at(each.name)->links);
    });
  }

  // A stream that was created during the run can hold messages that have left a saved one.
  void survey_new_targets() {
    const auto can_feed = [](const StreamLinks& each) {
      return each.removes_consumed || !each.dead_letter_subjects.empty();
    };
    if (!is_reachable_ || !has_saved_stream(can_feed)) {
      return;
    }
    try {
      for (const ListedStream& stream : list_account_streams(client_)) {
        if (!account_.contains(stream.name) && !settings_.skipped.contains(stream.name) &&
            stream.name != backup_report_stream) {
          client_.retry([&](int /*attempt*/) { survey_if_target(stream.name); });
        }
      }
    } catch (const std::runtime_error& error) {
      remark("backup", visible_text(std::string("a message that has moved to a new stream can be "
                                                "missing: ") +
                                    error.what()));
      is_reachable_ = client_.is_reachable();
    }
  }

  void survey_if_target(const std::string& name) {
    const std::optional<StreamSurvey> found = survey_stream(client_, name);
    const auto feeds = [&](const StreamLinks& each) { return moves_messages(each, found->links); };
    if (found.has_value() && has_saved_stream(feeds)) {
      account_[name] = found;
      steps_.erase(name);  // of a deleted stream with this name
    }
  }

  // No order suits a cycle that was not held, a redrive, or a link that appeared during the run.
  void catch_up_with_moves() {
    constexpr int rounds = 3;
    for (int round = 0; round < rounds; ++round) {
      survey_new_targets();
      save_in_order([this](const std::string& name) { return change_to_check(name); });
    }
    for (const Turn& turn : surveyed_streams_in_order()) {
      if (change_to_check(turn.name).has_value()) {
        remark("backup", visible_text(turn.name) +
                             ": messages keep moving to it in a cycle of streams, and one that has "
                             "moved during the backup can be missing; upgrade all servers, and "
                             "allow the user to subscribe to $JS.SNAPSHOT.HOLD.*");
      }
    }
  }

  void describe_vanished() {
    for (const std::string& name : settings_.forgotten) {
      if (std::ranges::count(generation_.released, name, &ReleasedStream::name) == 0) {
        remark("backup", "--forget: there is no vanished stream " + visible_text(name));
      }
    }
    for (const VanishedStream& vanished : generation_.vanished) {
      const std::string& name = vanished.stream.name;
      const char* const cause = settings_.skipped.contains(name) ? "skipped"
                                : account_.contains(name)        ? "vanished and was created again"
                                                                 : "vanished";
      remark("backup", visible_text(name) + ": " + cause + "; its last archive, of generation " +
                           number_text(vanished.generation_number) + ", is kept for another " +
                           number_text(days_left(vanished, settings_.retention)) +
                           " days; restore it, or release it with --forget");
      if (const std::string& damage = directory_.damage_of(vanished.stream); !damage.empty()) {
        remark("backup",
               visible_text(name) + ": its last archive is damaged: " + visible_text(damage));
      }
    }
  }

  BackupClient& client_;
  BackupDirectory& directory_;
  const BackupSettings& settings_;
  Generation generation_;
  AccountSurvey account_;
  std::optional<StreamHistory> history_;
  std::map<std::string, Steps> steps_;
  std::uint64_t step_ = 0;
  bool is_reachable_ = true;
  bool has_lost_a_stream_ = false;  // since the run began
};

}  // namespace

Generation write_generation(BackupClient& client, BackupDirectory& directory,
                            const BackupSettings& settings) {
  return BackupRun(client, directory, settings).run();
}

}  // namespace rubus::io
