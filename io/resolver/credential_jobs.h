// CredentialJobs: runs the jobs that wait for a disk or a web server: the account store, the URL
// resolver, and the credentials of leaf remotes. Each has its own threads, which start on first
// use, so none delays another or the signature checks of logins. The engine bounds the queues.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "engine/seam/output.h"
#include "io/resolver/account_store.h"
#include "io/socket/tls_context.h"

namespace rubus::io {

class CredentialJobs {
 public:
  using OnDone = std::function<void(JobDone)>;
  // Called on the store's thread, before the job that made the change is reported done.
  using OnChange = std::function<void(AccountsResolved)>;

  CredentialJobs(OnChange on_change, AccountStore::Warn warn);
  ~CredentialJobs();
  CredentialJobs(const CredentialJobs&) = delete;
  CredentialJobs& operator=(const CredentialJobs&) = delete;

  // Before any job. Returns an error, or nothing.
  std::optional<std::string> open(const ServerConfig& config, std::uint64_t memory_budget,
                                  AccountsResolved& stored);
  void reload(const ServerConfig& config);

  static bool handles(JobKind kind);
  // From any thread.
  void submit(Job job, OnDone on_done);

 private:
  class Workers;

  std::optional<std::string> load_tls(const ServerConfig& config);
  JobDone change_store(const Job& job);
  JobDone fetch(const std::string& key, Instant deadline);
  void publish_changes();

  const OnChange on_change_;
  const AccountStore::Warn warn_;
  std::unique_ptr<AccountStore> store_;  // null outside operator mode
  RemoteUrl url_;
  Duration fetch_timeout_;
  std::mutex tls_mutex_;
  std::shared_ptr<const TlsContext> tls_;
  std::unique_ptr<Workers> store_worker_;
  std::unique_ptr<Workers> fetch_workers_;
  std::unique_ptr<Workers> signing_worker_;
};

}  // namespace rubus::io
