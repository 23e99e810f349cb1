// StreamTable: all streams of this server, by account, log and number.
//
// A stream comes when a client or the catalogue wants it, or out of its log at the start. A log
// that cannot be served stays as it is on the disk, and is known as lost.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/jetstream/context/account_streams.h"
#include "engine/jetstream/context/jetstream_context.h"
#include "engine/jetstream/host/stream_host.h"
#include "engine/seam/store.h"

namespace rubus {

// A stream whose subjects do not fit the memory budget. It is not served, but follows its log
// without an index until a purge of all its messages. See ADR 83.
struct OversizedStream {
  std::unique_ptr<StreamHost> host;
  // From when it gave up its index.
  std::uint64_t messages = 0;
  std::uint64_t bytes = 0;
  std::uint64_t first = 0;
  std::uint64_t last = 0;

  // Counts the later messages too, but not the later removals.
  std::uint64_t messages_max() const { return messages + host->stream().last_sequence() - last; }
};

inline constexpr std::string_view divergence_advice =
    "copy this store, from which 'rubus stream copy --from-store' can read the messages, and "
    "restart the server; if this repeats, give it an empty store directory";

class StreamTable {
 public:
  using ByAccount = SortedMap<std::string, std::unique_ptr<AccountStreams>>;
  using ByNumber = SortedMap<std::uint32_t, std::unique_ptr<StreamHost>>;
  struct Lost {
    std::string why;
    std::string account;  // empty, like the name: nobody can tell whose it is
    std::string name;
    bool is_oversized = false;    // intact, but it does not fit the memory budget
    bool holds_name = false;      // see reserve_lost_names()
    bool lacked_account = false;  // a reload that adds the account does not recover it
    bool has_diverged = false;    // see ADR 179
    // The last that are known.
    std::vector<std::string> subjects = {};

    bool is_intact() const { return is_oversized || lacked_account || has_diverged; }
  };

  explicit StreamTable(JetStreamContext& context) : context_(context) {}
  StreamTable(const StreamTable&) = delete;
  StreamTable& operator=(const StreamTable&) = delete;

  // None ever goes: streams refer to theirs.
  ByAccount& accounts() { return accounts_; }
  const ByAccount& accounts() const { return accounts_; }
  const ByNumber& all() const { return all_; }
  const SortedMap<LogId, Lost>& lost() const { return lost_; }
  AccountStreams* find_account(std::string_view name) const;
  AccountStreams* find_account(const Account& account) const {
    const bool is_recent = recent_account_ != nullptr && &recent_account_->account == &account;
    return is_recent ? recent_account_ : find_account(account.name());
  }
  AccountStreams& add_account(Account& account);
  // In operator mode a stream is kept and replicated even while its account's JWT is missing.
  AccountStreams* account_for_stream(std::string_view name);
  // True if the configuration gives the account no JetStream, so that no client can use its
  // streams.
  bool is_unreachable(const AccountStreams& streams) const;
  // Logs each of its streams if so. A stream is also logged when it is loaded.
  void report_if_unreachable(const AccountStreams& streams) const;
  StreamHost* find(LogId log) const;
  StreamHost* find(std::uint32_t number) const {
    if (recent_ == nullptr || recent_->number() != number) {
      const auto found = all_.find(number);
      recent_ = found == all_.end() ? nullptr : found->second.get();
    }
    return recent_;
  }

  // Runs `action` once no deleted stream waits for its last entry to be durable, or never if the
  // store closes first.
  void after_removals(std::function<void()> action);
  void run_removal_actions();

  // With its first entry.
  StreamHost& begin(AccountStreams& streams, LogId log, StreamConfig config, WallTime created);
  // Out of a checkpoint. False: it cannot be read, and the stream is lost.
  bool restore(LogId log, std::uint64_t index, std::vector<CheckpointPart>& parts,
               std::span<const DeferredPart> deferred);
  // An entry that was found on the disk, or that others committed. False: the stream is lost.
  bool apply(LogId log, const StoredEntry& entry);
  // Out of a checkpoint, not yet to be found by anybody. Null: it cannot be read.
  std::unique_ptr<StreamHost> build(LogId log, std::uint64_t index,
                                    std::vector<CheckpointPart>& parts,
                                    std::span<const DeferredPart> deferred);
  // In the place of the one that it had, if any.
  StreamHost& install(std::unique_ptr<StreamHost> home);
  void drop(LogId log);
  void clear() {
    all_.clear();
    recent_ = nullptr;
    oversized_.clear();
  }
  // The store has closed. Only streams whose log is in memory may remain.
  void unload(bool keeps_memory_logs);
  // Kept as it is on the disk, but not served. `root`: what is known of it, if it has no home.
  void lose(LogId log, std::string_view why, std::string_view root = {}, bool has_diverged = false);
  // The stream also counts as lost, unless a purge in its backlog ends that at once.
  void set_oversized(LogId log);
  const SortedMap<LogId, OversizedStream>& oversized() const { return oversized_; }
  const OversizedStream* find_oversized(LogId log) const;
  const OversizedStream* find_oversized(const AccountStreams& streams, std::string_view name) const;
  // On the leader: serves the oversized stream again. The caller must purge it at once.
  StreamHost& reopen_for_purge(LogId log);
  // The logs of those streams, since the last call.
  std::vector<LogId> take_reopened() { return std::exchange(reopened_, {}); }
  // Of the index rows in the log's checkpoint; known also while the stream is not loaded.
  std::uint64_t index_generation(LogId log) const {
    return second_generation_.contains(log) ? index_keys::second_generation : 0;
  }
  void forget_index_generation(LogId log) { second_generation_.erase(log); }
  // For metadata that does not list the lost streams: no new stream may take their names.
  void reserve_lost_names();
  // Whether a lost stream holds this name.
  bool has_lost(const AccountStreams& streams, std::string_view name) const {
    return find_lost(streams, name) != lost_.end();
  }
  // The same; it goes from the disk, too.
  bool give_up_lost(const AccountStreams& streams, std::string_view name);
  // Deletes the unrecovered logs for which `is_deleted(log, lost)` holds.
  template <class Predicate>
  void delete_lost_if(const Predicate& is_deleted) {
    erase_if(lost_, [&](const auto& each) {
      if (!is_deleted(each.first, each.second)) {
        return false;
      }
      context_.step.store->list.emplace_back(DropLog{each.first});
      return true;
    });
  }
  // The log stays on the disk but no longer counts as an unrecovered stream.
  void forget_lost(LogId log) { lost_.erase(log); }

  // ---- recovery of local logs -------------------------------------------------------------------
  // Their streams are not found by name: a later entry may delete them.
  void recover(LogFound& found);
  void recover(const EntriesFound& found);
  // True while one of them has yet to apply its log.
  bool is_recovering() const;
  SortedSet<LogId> take_recovered() { return std::exchange(recovering_, {}); }

  // ---- a step -----------------------------------------------------------------------------------
  // At the end of a round, and before somebody else may come to lead.
  void write_touched();
  void write_progress();
  void release_idle_ids();
  void follow_links();
  // Before the inputs. The wall clock has gained `jump` on monotonic time since the last step.
  void follow_clock(Duration jump);

 private:
  void report_if_unreachable(const StreamHost& host) const;
  SortedMap<LogId, Lost>::const_iterator find_lost(const AccountStreams& streams,
                                                   std::string_view name) const;
  // Null: the bytes say nothing that can be served, and the stream is lost.
  std::unique_ptr<StreamHost> build(LogId log, std::string_view identity);
  // Takes the stream out of all tables.
  std::unique_ptr<StreamHost> release(LogId log);
  bool follow_oversized(LogId log, const StoredEntry* entry);
  StreamHost& reopen(LogId log);

  JetStreamContext& context_;
  ByAccount accounts_;
  mutable AccountStreams* recent_account_ = nullptr;  // requests come in runs
  ByNumber all_;
  mutable StreamHost* recent_ = nullptr;  // of all_: publishes and entries come in runs
  SortedMap<LogId, StreamHost*> by_log_;
  SortedMap<LogId, Lost> lost_;
  SortedMap<LogId, OversizedStream> oversized_;
  std::vector<LogId> reopened_;
  SortedSet<LogId> recovering_;
  SortedSet<LogId> second_generation_;
  std::vector<std::function<void()>> removal_actions_;
  std::uint32_t made_ = 0;
  Instant next_id_sweep_;
  std::uint64_t seen_link_changes_ = 0;
};

}  // namespace rubus
