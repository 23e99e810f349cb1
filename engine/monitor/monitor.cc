#include "engine/monitor/monitor.h"

#include <array>
#include <utility>

#include "engine/monitor/absent.h"
#include "engine/monitor/accountz.h"
#include "engine/monitor/accstatz.h"
#include "engine/monitor/connz.h"
#include "engine/monitor/healthz.h"
#include "engine/monitor/jsz.h"
#include "engine/monitor/leafz.h"
#include "engine/monitor/metrics.h"
#include "engine/monitor/query.h"
#include "engine/monitor/raftz.h"
#include "engine/monitor/routez.h"
#include "engine/monitor/subsz.h"
#include "engine/monitor/varz.h"

namespace rubus {

namespace {

Document answer_varz_query(const MonitorFacts& facts, Query& /*query*/) {
  return answer_varz(facts);
}

// A document that is written at once.
template <MonitorReply (*answer)(const MonitorFacts&, Query&)>
Document whole(const MonitorFacts& facts, Query& query) {
  return answer(facts, query);
}

using Answer = Document (*)(const MonitorFacts&, Query&);

constexpr std::array<std::pair<std::string_view, Answer>, 14> answers = {{
    {"/varz", answer_varz_query},
    {"/connz", answer_connz},
    {"/routez", answer_routez},
    {"/leafz", answer_leafz},
    {"/subsz", answer_subsz},
    {"/subscriptionsz", answer_subsz},
    {"/accountz", whole<answer_accountz>},
    {"/accstatz", whole<answer_accstatz>},
    {"/healthz", whole<answer_healthz>},
    {"/gatewayz", whole<answer_gatewayz>},
    {"/jsz", answer_jsz},
    {"/raftz", whole<answer_raftz>},
    {account_jsz_path, answer_account_jsz},
    {"/metrics", answer_metrics},
}};

}  // namespace

Document answer_monitor(const MonitorFacts& facts, const MonitorQuestion& question) {
  Query query(question.query);
  for (const auto& [path, answer] : answers) {
    if (path == question.path) {
      return answer(facts, query);
    }
  }
  MonitorReply unknown = refusal_reply("404 page not found\n");
  unknown.status = 404;
  return unknown;
}

}  // namespace rubus
