// MonitorDesk: takes questions about the process, gathers what other shards know, has the document
// built and hands out the answer.
//
// With one shard an answer of ordinary size leaves in the step of its question. With several, the
// desk of shard 0 asks the others first and answers when the last one has told; shards that have
// ended count as told. Few questions are out at once, the others wait in order.
// Answers that grow with what clients did are made one at a time, in slices; short ones do not wait
// for them. The monitoring port and the system account take turns.
// Shards other than 0 only give snapshots. It decides nothing about the broker.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/monitor/document.h"
#include "engine/monitor/document_writer.h"
#include "engine/monitor/stream_walk.h"
#include "engine/routing/subscription_record.h"

namespace rubus {

class PeerTable;

class MonitorDesk {
 public:
  using UseFacts = std::function<void(const MonitorFacts& facts)>;
  using UseDocument = std::function<void(MonitorReply document)>;

  // Questions that other shards are asked at once: their snapshots stay until the last has come.
  static constexpr std::size_t gatherings_max = 2;

  // All of them are only read, and outlive the desk.
  MonitorDesk(StepContext& context, const Accounts& accounts, const JetStream& jetstream,
              const Connections& connections, const PeerTable& routes)
      : context_(context),
        accounts_(accounts),
        jetstream_(jetstream),
        connections_(connections),
        routes_(routes) {}
  MonitorDesk(const MonitorDesk&) = delete;
  MonitorDesk& operator=(const MonitorDesk&) = delete;

  void on(const MonitorAsked& asked);
  void on(const SnapshotAsked& asked);
  void on(const SnapshotTaken& taken);
  void on(const ProcessSampled& sampled);
  void on(const ReloadDone& done);
  // A connection has ended.
  void on_ended(ConnectionRecord connection) {
    closed_.add(std::move(connection), context_.options->limits.max_closed_clients,
                context_.memory.limit() / closed_clients_divisor);
    closed_memory_.set(closed_.bytes());
  }
  void on_closed_list(ClientNumber client, std::vector<SubscriptionRecord> list) {
    closed_.set_list(client, std::move(list), context_.memory.limit() / closed_clients_divisor);
    closed_memory_.set(closed_.bytes());
  }

  // For the system account. `use` is called once, now or in a later step, with facts that are valid
  // during the call, or with a document. The question's own process facts and request counts are
  // not looked at: the last known ones are.
  void gather(std::shared_ptr<const MonitorQuestion> question, UseFacts use);
  void answer(std::shared_ptr<const MonitorQuestion> question, UseDocument use);

  template <class V>
  void visit(V& v) const {
    v("closed", closed_.total());
    v("gatherings", gatherings_.size());
    v("questions", waiting_[0].size() + waiting_[1].size());
    v("gatherings_made", made_);
    v("is_busy", is_busy_);
    v("config_refused", config_refused_.nanoseconds);
  }

 private:
  struct Gathering {
    std::shared_ptr<const MonitorQuestion> question;
    std::size_t line = 0;  // who asks: the monitoring port, or the system account
    UseFacts use_facts;    // or else, with a document:
    UseDocument use_document;
    bool is_long = false;
    std::uint32_t missing = 0;
    std::vector<std::shared_ptr<const ShardSnapshot>> taken;
  };
  struct Writing {
    Writing(MonitorDesk& desk, std::uint64_t number, Gathering asked, PeerRecords records,
            Document document, std::size_t limit);

    Gathering gathering;
    PeerRecords peers;
    DocumentWriter writer;
    MemoryCharge memory;
    SliceQueue::Job job;
  };

  void begin(Gathering gathering);
  void begin_waiting();
  bool begin_one(std::size_t line);
  bool may_begin(const Gathering& gathering);
  void finish(Gathering gathering);
  void write(std::uint64_t number);
  void watch_consumers();
  MonitorFacts facts_for(const Gathering& gathering, const PeerRecords& peers) const;
  PeerRecords peer_records(SubscriptionRoom* routes, SubscriptionRoom* leafs) const;

  StepContext& context_;
  const Accounts& accounts_;
  const JetStream& jetstream_;
  const Connections& connections_;
  const PeerTable& routes_;
  ClosedClients closed_;
  MemoryCharge closed_memory_{context_.memory, MemoryUse::clients};
  ProcessFacts process_;
  RequestCounts requests_;
  WallTime config_refused_;  // 0: the newest configuration is in force
  SortedMap<SnapshotTicket, Gathering> gatherings_;
  // That nobody was asked for yet: of the monitoring port, and of the system account.
  std::array<std::deque<Gathering>, 2> waiting_;
  std::size_t turn_ = 0;  // the line that begins the next long answer
  std::uint64_t made_ = 0;
  bool is_busy_ = false;  // with a long answer
  SortedMap<std::uint64_t, std::unique_ptr<Writing>> writings_;
  std::uint64_t writings_made_ = 0;
  SliceQueue::Job begin_job_{context_.slices, [this] { begin_waiting(); }};
  std::optional<StreamWalk> watched_;
  SliceQueue::Job watch_job_{context_.slices, [this] { watch_consumers(); }};
};

}  // namespace rubus
