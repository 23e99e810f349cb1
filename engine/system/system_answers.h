// SystemAnswers: $SYS requests that wait for facts of the whole process, and their documents.
//
// Each account has a short queue, and a request that finds it full is dropped. The system account
// is served first, the others in turn. One document is built and published before the next one
// begins, while the step has work left.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "engine/base/sorted.h"
#include "engine/monitor/monitor_desk.h"
#include "engine/system/system_events.h"
#include "engine/system/system_outbox.h"
#include "engine/system/system_request.h"

namespace rubus {

class SystemAnswers {
 public:
  // Requests of one account that wait for their documents, and the bytes of all of them together.
  static constexpr std::size_t asked_max = 64;
  static constexpr std::size_t asked_bytes_max = std::size_t{1} << 20U;

  SystemAnswers(StepContext& context, Accounts& accounts, MonitorDesk& desk, SystemOutbox& outbox,
                SystemEvents& events)
      : context_(context), accounts_(accounts), desk_(desk), outbox_(outbox), events_(events) {}
  SystemAnswers(const SystemAnswers&) = delete;
  SystemAnswers& operator=(const SystemAnswers&) = delete;

  void ask_later(SystemRequest request);
  bool may_answer() const {
    return !asked_.empty() && !answering_.has_value() && !context_.work.is_spent();
  }
  // Only while the outbox is empty.
  void begin_answering();

  void count_dropped() { ++dropped_; }
  // Logs the requests that were dropped since the last call.
  void log_dropped();

  template <class V>
  void visit(V& v) const {
    for (const auto& [account, line] : asked_) {
      v("asker", std::string_view(account));
      v("requests", line.requests.size());
    }
    v("requests_dropped", dropped_);
  }

 private:
  struct AskedLine {
    std::deque<SystemRequest> requests;
    std::size_t bytes = 0;
  };

  void answer_in_slice();
  void count_turn(std::size_t bytes);
  SystemRequest next_asked();
  bool is_heard(std::string_view account, std::string_view subject, int imports_max) const;
  bool answer_at_once(const SystemRequest& request);
  void on_facts(const MonitorFacts& facts);
  void on_document(const MonitorReply& document);
  void answer_asked(const SystemRequest& request, const MonitorFacts& facts);
  void answer_document(const SystemRequest& request, const MonitorReply& reply);
  void answer_account(const SystemRequest& request, const MonitorFacts& facts);
  void answer_count(const SystemRequest& request, const MonitorFacts& facts);

  StepContext& context_;
  Accounts& accounts_;
  MonitorDesk& desk_;
  SystemOutbox& outbox_;
  SystemEvents& events_;
  SortedMap<std::string, AskedLine> asked_;  // by account; none is empty
  std::string last_served_;                  // never the system account
  std::uint64_t dropped_ = 0;
  std::uint64_t dropped_told_ = 0;
  std::optional<SystemRequest> answering_;  // its facts are being gathered
  SliceQueue::Job answer_job_{context_.slices, [this] { answer_in_slice(); }};
};

}  // namespace rubus
