#include "engine/accounts/accounts.h"

#include <algorithm>

#include "engine/accounts/account_exports.h"
#include "engine/accounts/account_imports.h"
#include "engine/accounts/import_check.h"
#include "engine/accounts/system_accounts.h"
#include "engine/base/text_number.h"
#include "engine/routing/origin_rules.h"
#include "engine/text/quoted.h"

namespace rubus {

namespace {

void add_field(std::string& text, std::string_view field) { text.append(field).append("\n"); }

void add_field(std::string& text, std::int64_t field) {
  append_number(text, field);
  text.append("\n");
}

// All that the imports of an account depend on; equal texts, equal imports.
std::string imports_text(const std::vector<AccountOptions>& accounts,
                         const AccountOptions& importer,
                         const std::vector<ImportProblem>& problems) {
  std::string text;
  for (const StreamImport& each : importer.stream_imports) {
    add_field(text, each.account);
    add_field(text, each.subject);
    add_field(text, each.to);
    add_field(text, each.allows_trace ? 1 : 0);
  }
  for (const ServiceImport& each : importer.service_imports) {
    add_field(text, each.account);
    add_field(text, each.subject);
    add_field(text, each.to);
    add_field(text, each.share ? 1 : 0);
    const AccountOptions* const exporter = find_account_options(accounts, each.account);
    const ServiceExport* const exported =
        exporter == nullptr ? nullptr : find_service_export(*exporter, importer.name, each.subject);
    if (exported != nullptr) {
      add_field(text, exported->subject);
      add_field(text, static_cast<std::int64_t>(exported->response_type));
      add_field(text, exported->response_threshold.nanoseconds);
      add_field(text, exported->allows_trace ? 1 : 0);
      add_field(text, exported->latency_subject);
      add_field(text, exported->latency_sampling);
    }
  }
  for (const ImportProblem& problem : problems) {
    add_field(text, problem.is_service ? 1 : 0);
    add_field(text, static_cast<std::int64_t>(problem.import));
  }
  return text;
}

std::vector<ImportProblem> problems_of(const std::vector<ImportProblem>& all, std::size_t account) {
  std::vector<ImportProblem> own;
  std::copy_if(all.begin(), all.end(), std::back_inserter(own),
               [account](const ImportProblem& each) { return each.account == account; });
  return own;
}

// The named accounts and all that they import from, directly or not; sorted by name.
std::vector<AccountOptions> with_exporters(const std::vector<AccountOptions>& all,
                                           std::vector<std::string> open) {
  SortedSet<std::string> seen;
  std::vector<AccountOptions> related;
  while (!open.empty()) {
    const AccountOptions* const next = find_account_options(all, open.back());
    open.pop_back();
    if (next == nullptr || !seen.insert(next->name).second) {
      continue;
    }
    for (const StreamImport& import : next->stream_imports) {
      open.push_back(import.account);
    }
    for (const ServiceImport& import : next->service_imports) {
      open.push_back(import.account);
    }
  }
  for (const std::string& name : seen) {
    related.push_back(*find_account_options(all, name));
  }
  return related;
}

}  // namespace

Account& Accounts::make(std::string_view name) {
  std::unique_ptr<Account>& place = table_[std::string(name)];
  if (place == nullptr) {
    const Options& options = *step.options;
    place = std::make_unique<Account>(std::string(name), options.match_cache,
                                      name == options.system_account, step.table_seed);
    if (is_joined_) {
      place->join(links_);
    }
  }
  return *place;
}

Account* Accounts::find(std::string_view name) const {
  const auto found = table_.find(name.empty() ? global_account_name : name);
  return found == table_.end() ? nullptr : found->second.get();
}

std::vector<Account*> Accounts::set_up() {
  const Options& options = *step.options;
  make(global_account_name);
  if (!options.system_account.empty()) {
    make(options.system_account);
  }
  for (const AccountOptions& account : options.accounts) {
    make(account.name);
  }
  if (effective_.empty() || !options.authorization.operators.is_enabled()) {
    effective_ = with_system_services(options);
  }
  const std::vector<ImportProblem> problems = check(effective_);
  std::vector<Account*> changed;
  for (const auto& [name, account] : table_) {
    set_up(*account, effective_, problems, changed);
  }
  return changed;
}

std::vector<Account*> Accounts::update(std::vector<AccountOptions> changes) {
  std::vector<std::string> open;
  for (AccountOptions& change : changes) {
    open.push_back(make(change.name).name());
    add_system_services(change, step.options->system_account);
    const auto place = std::ranges::lower_bound(effective_, change.name, {}, &AccountOptions::name);
    if (place != effective_.end() && place->name == change.name) {
      *place = std::move(change);
    } else {
      effective_.insert(place, std::move(change));
    }
  }
  const std::vector<AccountOptions> related = with_exporters(effective_, std::move(open));
  const std::vector<ImportProblem> problems = check(related);
  std::vector<Account*> changed;
  for (const AccountOptions& each : related) {
    set_up(make(each.name), related, problems, changed);
  }
  return changed;
}

std::vector<ImportProblem> Accounts::check(const std::vector<AccountOptions>& accounts) {
  std::vector<ImportProblem> problems = check_imports(accounts);
  problems_.clear();
  for (const ImportProblem& problem : problems) {
    problems_.push_back("Account " + in_quotes(accounts[problem.account].name) + ": " +
                        problem.text);
  }
  return problems;
}

void Accounts::set_up(Account& account, const std::vector<AccountOptions>& checked,
                      const std::vector<ImportProblem>& problems, std::vector<Account*>& changed) {
  const AccountOptions none;
  const AccountOptions* const found = find_account_options(checked, account.name());
  const AccountOptions& own = found == nullptr ? none : *found;
  account.limits = own.limits;
  account.trace_destination = own.trace_destination;
  account.trace_sampling = own.trace_sampling;
  account.tell_connections();
  std::vector<MappingOptions> mappings = own.mappings;
  if (const std::string prefix = own_domain_prefix(*step.options);
      !prefix.empty() && !account.is_system()) {
    // A client writes to a bucket of another domain under that domain's API prefix.
    for (const char* const bucket : {"$KV.>", "$OBJ.>"}) {
      const std::string source = prefix + bucket;
      if (std::ranges::find(mappings, source, &MappingOptions::source) == mappings.end()) {
        mappings.push_back({source, {{bucket, 100, {}}}});
      }
    }
  }
  account.set_mappings(mappings, step.cluster_name);
  const std::vector<ImportProblem> own_problems =
      found == nullptr ? std::vector<ImportProblem>()
                       : problems_of(problems, static_cast<std::size_t>(found - checked.data()));
  std::string text = imports_text(effective_, own, own_problems);
  if (!text.empty() && own.jetstream.has_value()) {
    text.append(" jetstream");  // see AccountImports::provides_jetstream_api()
  }
  const AccountImports* const imports = account.imports();
  if (text == (imports == nullptr ? std::string_view() : imports->text())) {
    return;
  }
  account.make_imports(*this).set(own, own_problems, std::move(text));
  account.renew_service_shadows();
  if (imports != nullptr) {
    forget_answers(account);
  }
  changed.push_back(&account);
}

void Accounts::forget_answers(const Account& importer) const {
  for (const auto& [name, account] : table_) {
    if (ServiceResponses* const responses = account->known_responses(); responses != nullptr) {
      responses->forget_unasked(importer);
    }
  }
}

void Accounts::log_left_imports() const {
  if (step.options->shard.index == 0) {
    for (const std::string& problem : problems_) {
      step.log(LogLevel::error, "Import skipped: " + problem);
    }
  }
}

std::vector<Account*> Accounts::join() {
  std::vector<Account*> joined;
  if (is_joined_) {
    return joined;
  }
  is_joined_ = true;
  for (const auto& [name, account] : table_) {
    account->join(links_);
    joined.push_back(account.get());
  }
  for (Account* const each : joined) {
    for (const auto& [name, account] : table_) {
      if (const AccountImports* const imports = account->imports(); imports != nullptr) {
        imports->count_interest(*each);
      }
    }
    if (const ServiceResponses* const responses = each->known_responses(); responses != nullptr) {
      responses->count_interest();
    }
  }
  return joined;
}

void Accounts::forget_late_answers() const {
  for (const auto& [name, account] : table_) {
    if (ServiceResponses* const responses = account->known_responses(); responses != nullptr) {
      responses->on_timer();
    }
  }
}

}  // namespace rubus
