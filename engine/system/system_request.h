// SystemRequest: what a $SYS.REQ message asks for, read from its subject and its JSON options.
//
// Options become the parameters of the monitoring document that answers; the filter says whether
// this server is meant at all. Reading decides nothing about the answer.
// Source: monitoring.md, "$SYS requests".
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/step_context.h"

namespace rubus {

enum class SystemZone : std::uint8_t {
  idz,
  statsz,
  varz,
  subsz,
  connz,
  routez,
  gatewayz,
  leafz,
  accountz,
  accstatz,
  jsz,
  healthz,
  ipqueuesz,
  raftz,
  account_info,
  account_conns,
  account_jsz,
  reload,
  kick,
  lame_duck,
  user_info,
  count_subscribers,
  account_subscribers,
  remote_statsz,
  remote_shutdown,
};

// A subject that is listened for. In it "<id>" stands for the server's id.
struct SystemSubject {
  std::string_view subject;
  SystemZone zone = SystemZone::idz;
  bool in_every_shard = false;  // who is concerned answers
};

std::span<const SystemSubject> system_subjects();

struct SystemOptions {
  std::string query;      // of the document, percent-encoded
  std::string fault;      // not empty: the JSON is wrong
  bool is_meant = true;   // by its filter
  std::uint64_t cid = 0;  // of kick and lame_duck
  bool has_subject_filter = false;
  std::string account;  // of account_subscribers
  std::string subject;
  std::string queue;
};

struct SystemRequest {
  SystemZone zone = SystemZone::idz;
  std::string subject;
  std::string reply;
  std::string asker;    // account; empty: one that is not known here
  std::string account;  // named by the subject
  SystemOptions options;

  std::size_t size() const {
    constexpr std::size_t overhead = 512;
    return overhead + subject.size() + reply.size() + account.size() + options.query.size() +
           options.subject.size() + options.queue.size();
  }
};

SystemOptions read_options(const StepContext& context, SystemZone zone, std::string_view json);

// Adds a parameter; the value is encoded.
void add_parameter(std::string& query, std::string_view name, std::string_view value);

// The engine itself named the reply subject: the request came from another account.
inline bool came_through_import(std::string_view reply) { return reply.starts_with("_R_."); }

// The path of the document that answers; empty: none does.
std::string_view path_of(SystemZone zone);

}  // namespace rubus
