// ShardLoop: collect → stamp → record → step → perform, for one shard on one thread.
//
// A turn takes what is ready, up to the limits of NextBatch, and stamps it once. Idle: batches of
// one. Busy: large batches. Everything in an Output is done at once and in full, except that writes
// to very many connections take several turns (FlushQueue).
//
// Each part uses only those to its right; the writer calls back once, after a failed write:
//
//   SocketReader ─▶ TlsLayer ─▶ SocketWriter ─▶ ReadyQueue ─▶ SocketTable ─▶ NextBatch
//                                             SiblingLinks ───┘
//
// The shard's blocks belong to this thread.
#pragma once

#include <boost/asio/io_context.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "engine/seam/input.h"
#include "engine/seam/output.h"
#include "io/process/entropy_source.h"
#include "io/process/process_facts.h"
#include "io/shard/poller.h"
#include "io/shard/sibling_links.h"
#include "io/shard/socket_reader.h"
#include "io/shard/step_watch.h"
#include "io/socket/dialer.h"
#include "io/socket/handshake_pool.h"
#include "io/websocket/deflate.h"
#include "storage/durable_shard.h"

namespace rubus::io {

class FlightRecorder;
class HistoryWriter;

class ShardLoop final : TcpSocket::Observer {
 public:
  // What a shard wants from the rest of the process.
  struct Wishes {
    std::function<void(const LogLine&)> log;
    std::function<void(Job&&)> job;
    std::function<void(std::span<DiskOp>, BlockPool&)> disk;
    std::function<void(MonitorReply&&)> reply;
    std::function<void(SnapshotWish&&)> ask_others;
    std::function<void(SnapshotGiven&&)> snapshot;
    std::function<void(ResolveHost&&)> resolve;
    std::function<void()> reload;
    std::function<void()> stop_listening;
    std::function<void()> finished;
  };

  ShardLoop(boost::asio::io_context& context, const Options& options, std::uint64_t seed,
            WallTime started, Wishes wishes);
  ShardLoop(const ShardLoop&) = delete;
  ShardLoop& operator=(const ShardLoop&) = delete;

  // `recorder` outlives the loop; null: nothing is recorded.
  void record_to(FlightRecorder* recorder) { recorder_ = recorder; }
  void write_history_to(HistoryWriter* history) { history_ = history; }

  // For handshakes that begin from now on. Connections whose key is no longer pinned are closed.
  void set_tls(TlsContexts tls) { tls_.configure(std::move(tls)); }

  // Takes over an accepted, non-blocking descriptor.
  void adopt(int descriptor, const Address& remote, ConnectionKind kind,
             const std::shared_ptr<Negotiated>& negotiated = nullptr);
  // Joins another shard of this process; at most once each.
  void join(const SiblingPipes& pipes);
  // An input that is not about a socket: options, jobs, monitoring, shutdown.
  void push(Input input);

  // Turns until stop(); one call of turn() is one step.
  void run();
  void stop() { stopped_ = true; }
  // Waits for something to happen and steps. For run() and tests.
  void run_once();

  const DurableShard& shard() const { return shard_; }
  std::size_t connections() const { return sockets_.connections(); }
  const StepTimes& step_times() const { return step_watch_.times(); }  // from any thread
  // From any thread: how many client connections came and went, failed ones included.
  std::uint64_t clients_closed() const { return sockets_.clients_closed(); }

 private:
  void on_readable(TcpSocket& socket) override { reader_.on_readable(socket, must_report()); }
  void on_writable(TcpSocket& socket) override { writer_.on_writable(socket); }

  void take_options(const Options& options);
  void wait_for_work();
  bool collect_until(Instant deadline);
  bool must_report() const { return writer_.must_report_before(wake_at_); }
  bool has_work() const {
    return !batch_.empty() || must_report() || writer_.has_queued() || siblings_.needs_step();
  }

  void announce(TcpSocket& socket, const Address& remote, DialTicket ticket,
                Negotiated* negotiated);
  void attach(TcpSocket& socket, Negotiated& negotiated);
  void on_dialed(const DialPeer& peer, std::shared_ptr<const TlsContext> tls, int descriptor);
  void adopt_dialed(const DialPeer& peer, std::shared_ptr<const TlsContext> tls, int descriptor,
                    Negotiated* negotiated);
  void fail_dial(DialTicket ticket, std::string text);

  void turn();
  void perform();
  void perform_on_connections();
  void perform_close(const CloseConnection& wish);
  void perform_requests();
  void forget_idle_memory(Instant now);

  Poller& poller_;
  Wishes wishes_;
  EntropySource entropy_;
  DurableShard shard_;
  FlightRecorder* recorder_ = nullptr;
  HistoryWriter* history_ = nullptr;
  websocket::Deflater deflater_;
  ProcessFactsReader facts_;
  StepWatch step_watch_;

  NextBatch batch_{shard_.blocks()};
  SocketTable sockets_{*this, poller_, batch_};
  SiblingLinks siblings_{shard_, batch_, sockets_};
  ReadyQueue ready_;
  SocketWriter writer_{shard_, sockets_, ready_,
                       [this](TcpSocket& socket) { reader_.read_last_bytes(socket); }};
  TlsLayer tls_{batch_, sockets_, ready_, writer_, wishes_.log};
  SocketReader reader_{shard_, batch_, sockets_, ready_, writer_, tls_, wishes_.log};
  HandshakePool dialed_handshakes_;
  Dialer dialer_;

  std::vector<Input> reports_;  // the BytesSent of the next batch
  Output output_;
  std::vector<ConnectionId> opened_;  // of this batch; not read from yet
  std::uint64_t state_peak_ = 0;      // since memory was last returned
  Instant tidy_at_;                   // when idle memory is looked for again

  Instant wake_at_ = Instant::never();  // when the shard wants to be stepped
  bool has_begun_ = false;
  bool stopped_ = false;
  std::uint64_t released_turn_ = 0;  // the batch's number when the code pages were last released
};

}  // namespace rubus::io
