// ReportExchange: sends this server's NodeReport to its peers and keeps their latest ones.
//
// A report goes out when it changes, and is repeated because frames can be lost. Figures that take
// a pass over all streams are sent only on request.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>

#include "engine/jetstream/catalogue/node_report.h"
#include "engine/jetstream/context/jetstream_context.h"
#include "engine/links/member_links.h"

namespace rubus {

class StreamTable;

class ReportExchange {
 public:
  struct Peer {
    NodeReport report;
    std::string sent;  // the last periodic frame
    Instant repeat_at;
  };

  ReportExchange(JetStreamContext& context, StreamTable& streams, MemberLinks& links)
      : context_(context), streams_(streams), links_(links) {}

  // Called periodically, and when a peer has announced its feature level.
  void update(bool offers_streams);
  void set_stopping();
  // False: the frame is malformed.
  bool on_report(MemberId from, std::string_view frame);
  // Call before greeting `member`.
  void on_joined(MemberId member);
  void on_left(MemberId member);
  // Calls `then` once every connected peer has reported again, or after half a second.
  void refresh(std::function<void()> then);
  // Monitoring shows the summaries that peers() has, and gets newer ones next time.
  void want_stream_summaries() const { wants_streams_ = true; }

  const SortedMap<MemberId, Peer>& peers() const { return peers_; }
  bool any_peer(bool NodeReport::*flag) const;
  // Also for a while after such a peer has left, so that its restart causes no name conflict.
  bool has_offering_peer() const;
  std::uint64_t count_leaders() const;
  bool reaches_more(const NodeReport& report) const { return report.peers > peers_.size(); }
  // For some seconds, a peer has reached more servers than this one does.
  bool is_cut_off() const { return context_.step.now >= cut_off_at_; }

 private:
  struct Refresh {
    std::uint64_t question = 0;
    Instant deadline;
    std::function<void()> then;
  };

  bool understands_reports(MemberId member) const;
  NodeReport report_for(MemberId receiver) const;
  void answer(MemberId receiver, const NodeReport& question);
  void ask();
  void sum_usage();
  void note_stopping_members();
  void finish_refreshes();

  JetStreamContext& context_;
  StreamTable& streams_;
  MemberLinks& links_;
  SortedMap<MemberId, Peer> peers_;
  SortedMap<MemberId, Instant> offering_until_;  // of peers that left while they offered streams
  std::deque<Refresh> refreshes_;
  std::uint64_t questions_ = 0;
  bool offers_streams_ = false;
  bool is_stopping_ = false;
  bool is_impaired_ = false;  // its disk hangs, or is_cut_off()
  ClockReading clock_;        // at the last update
  Instant cut_off_at_ = Instant::never();
  mutable bool wants_streams_ = false;
};

}  // namespace rubus
