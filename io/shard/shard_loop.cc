#include "io/shard/shard_loop.h"

#include <unistd.h>

#include <algorithm>

#include "io/history/history_writer.h"
#include "io/process/clock_source.h"
#include "io/process/start_pages.h"
#include "io/shard/flight_recorder.h"
#include "io/shard/sibling_pipe.h"
#include "io/shard/websocket_link.h"
#include "io/socket/handshake.h"

namespace rubus::io {

namespace {

// Longer than the interval of a cluster's periodic work.
constexpr Duration sent_report_delay_max = milliseconds(150);

}  // namespace

ShardLoop::ShardLoop(boost::asio::io_context& context, const Options& options, std::uint64_t seed,
                     WallTime started, Wishes wishes)
    : poller_(Poller::of(context)),
      wishes_(std::move(wishes)),
      shard_(options, seed, started),
      step_watch_(thread_cpu_time),
      dialed_handshakes_(context),
      dialer_(context, {.connected = std::bind_front(&ShardLoop::on_dialed, this),
                        .failed = std::bind_front(&ShardLoop::fail_dial, this)}) {
  take_options(options);
}

void ShardLoop::take_options(const Options& options) {
  sockets_.set_budget(options.memory_budget / options.shard.count);
  step_watch_.set_debug(options.trace.debug);
}

void ShardLoop::push(Input input) {
  if (const auto* const changed = std::get_if<OptionsChanged>(&input)) {
    take_options(*changed->options);
  }
  batch_.add(std::move(input));
}

void ShardLoop::run() {
  while (!stopped_) {
    run_once();
  }
}

void ShardLoop::wait_for_work() {
  if (!siblings_.empty()) {
    LoopBell& bell = siblings_.bell();
    bell.doze();
    collect_until(siblings_.has_pipe_work() ? Instant() : wake_at_);
    bell.wake();
    return;
  }
  // One step maps megabytes of code, 64 KiB at a time. A server without connections releases them
  // before a long sleep.
  constexpr Duration quiet_time = milliseconds(200);
  constexpr Duration long_sleep = seconds(1);
  if (connections() == 0 && released_turn_ != batch_.number() &&
      wake_at_ > now_monotonic() + long_sleep) {
    if (collect_until(now_monotonic() + quiet_time)) {
      return;
    }
    forget_start_pages();
    released_turn_ = batch_.number();
  }
  collect_until(wake_at_);
}

bool ShardLoop::collect_until(Instant deadline) {
  return poller_.wait(deadline, [this] { return !batch_.is_full(); });
}

void ShardLoop::run_once() {
  if (!has_begun_) {  // nothing has happened yet, but the engine may have wishes: peers to dial
    has_begun_ = true;
    turn();
  }
  if (!has_work() && ready_.empty() && !tls_.has_hellos()) {
    wait_for_work();
  } else {
    collect_until(Instant());
  }
  reader_.read_ready(must_report());
  tls_.answer_hellos();
  siblings_.serve();
  if (has_work() || batch_.is_full() || now_monotonic() >= wake_at_) {
    turn();
  }
  sockets_.destroy_closed();
}

// ---- connections --------------------------------------------------------------------------------

void ShardLoop::join(const SiblingPipes& pipes) {
  batch_.add(ConnectionOpened{siblings_.add(pipes), Address{}, entropy_.nonce(),
                              ConnectionKind::sibling, DialTicket{}, pipes.shard});
}

void ShardLoop::adopt(int descriptor, const Address& remote, ConnectionKind kind,
                      const std::shared_ptr<Negotiated>& negotiated) {
  if (TcpSocket* const socket = sockets_.open(descriptor, kind)) {
    announce(*socket, remote, DialTicket{}, negotiated.get());
  }
}

void ShardLoop::announce(TcpSocket& socket, const Address& remote, DialTicket ticket,
                         Negotiated* negotiated) {
  ConnectionOpened opened{socket.connection(), remote, entropy_.nonce(), socket.kind, ticket, 0};
  if (negotiated != nullptr) {
    opened.transport = std::make_shared<const TransportFacts>(negotiated->facts);
  }
  batch_.add(std::move(opened));
  opened_.push_back(socket.connection());
  if (negotiated != nullptr) {
    attach(socket, *negotiated);
  }
}

void ShardLoop::attach(TcpSocket& socket, Negotiated& negotiated) {
  socket.tls = std::move(negotiated.tls);
  socket.state.phase = socket.tls != nullptr ? TlsPhase::established : TlsPhase::plain;
  if (negotiated.facts.is_websocket) {
    socket.websocket =
        std::make_unique<WebSocketLink>(negotiated.frames, deflater_, negotiated.received);
    if (!tls_.close_if_unpinned(socket) && !negotiated.received.empty()) {
      ready_.add(socket);
    }
    return;
  }
  if (tls_.close_if_unpinned(socket)) {
    return;
  }
  if (!negotiated.received.empty()) {
    batch_.add_copy(socket.connection(), negotiated.received);
  }
  if (socket.tls != nullptr && socket.tls->state() == TlsStream::State::ended) {
    sockets_.close(socket, CloseCause::peer_closed);
  }
}

void ShardLoop::fail_dial(DialTicket ticket, std::string text) {
  batch_.add(DialFailed{ticket, std::make_shared<const DialTrouble>(DialTrouble{std::move(text)})});
}

void ShardLoop::on_dialed(const DialPeer& peer, std::shared_ptr<const TlsContext> tls,
                          int descriptor) {
  if (!peer.websocket) {
    return adopt_dialed(peer, std::move(tls), descriptor, nullptr);
  }
  if (peer.websocket->tls != (tls != nullptr)) {
    ::close(descriptor);
    return fail_dial(peer.ticket, "a reload changed the TLS settings");
  }
  const auto succeeded = [this, peer](int socket, const std::shared_ptr<Negotiated>& result) {
    adopt_dialed(peer, nullptr, socket, result.get());
  };
  const auto failed = [this, ticket = peer.ticket](const std::string& error) {
    fail_dial(ticket, error);
  };
  dialed_handshakes_.start(
      descriptor, std::make_shared<const HandshakePlan>(plan_websocket_dial(peer, std::move(tls))),
      {succeeded, failed});
}

void ShardLoop::adopt_dialed(const DialPeer& peer, std::shared_ptr<const TlsContext> tls,
                             int descriptor, Negotiated* negotiated) {
  TcpSocket* const socket = sockets_.open(descriptor, peer.kind);
  if (socket == nullptr) {
    return fail_dial(peer.ticket, "too many open files");
  }
  socket->dialed = std::make_unique<const DialPeer>(peer);
  socket->dialed_tls = std::move(tls);
  announce(*socket, peer.address, peer.ticket, negotiated);
}

// ---- step ---------------------------------------------------------------------------------------

void ShardLoop::turn() {
  const Instant now = now_monotonic();
  // What left comes first in the batch, before anybody asks.
  reports_.clear();
  writer_.report(reports_, siblings_.empty() ? now + sent_report_delay_max : Instant());
  siblings_.report(reports_);
  batch_.add_first(reports_);
  const InputBatch batch{now, now_wall(), batch_.inputs()};
  if (recorder_ != nullptr) {
    recorder_->append_batch(batch, shard_.blocks().bytes_in_use());
  }
  output_.clear();
  step_watch_.begin(batch);
  shard_.step(batch, output_);
  const Duration engine_time = now_monotonic() - batch.now;
  if (recorder_ != nullptr) {
    recorder_->after_step(shard_);
    if (const std::string trouble = recorder_->take_trouble(); !trouble.empty()) {
      wishes_.log(LogLine{LogLevel::error, trouble});
    }
  }
  batch_.on_stepped();
  sockets_.refused().close_due(batch.now);
  writer_.close_overdue(batch.now);
  perform();
  forget_idle_memory(batch.now);
  // Why not at once in adopt(): how the first bytes are to be read (in clear, as a handshake) is
  // for the engine to say, and it has only now been told of the connection.
  for (const ConnectionId connection : opened_) {
    if (TcpSocket* const socket = sockets_.find(connection)) {
      socket->wait_readable();
    }
  }
  opened_.clear();
  if (const std::optional<LogLine> line = step_watch_.end(now_monotonic(), output_)) {
    wishes_.log(*line);
  }
  // Smaller batches would not shorten the writes: their number depends on the subscribers.
  batch_.limit().on_step(batch.now, step_watch_.last_received_bytes(),
                         std::min(engine_time, step_watch_.last_cpu_time()));
}

// What a burst needed goes back to the system when nothing like it came again.
void ShardLoop::forget_idle_memory(Instant now) {
  constexpr Duration interval = seconds(10);
  constexpr std::size_t worth_it = std::size_t{1} << 20U;
  const std::uint64_t state = shard_.state_bytes();
  state_peak_ = std::max(state_peak_, state);
  if (now < tidy_at_) {
    return;
  }
  tidy_at_ = now + interval;
  if (shard_.blocks().forget_idle() >= worth_it || state_peak_ - state >= 8 * worth_it) {
    state_peak_ = state;
    forget_start_pages();
  }
}

// ---- perform ------------------------------------------------------------------------------------

void ShardLoop::perform() {
  // First: disk and network work side by side.
  if (!output_.disk.empty()) {
    wishes_.disk(output_.disk, shard_.blocks());
  }
  // Before the log: who reads there that no new client is taken may rely on it.
  if (output_.stop_listening) {
    wishes_.stop_listening();
    writer_.on_server_stopping();
  }
  for (const LogLine& line : output_.logs) {
    wishes_.log(line);
  }
  perform_on_connections();
  perform_requests();
  wake_at_ = std::min({output_.wake_at, sockets_.refused().next_due(), writer_.next_due()});
  if (output_.store_read) {
    forget_start_pages();
  }
  if (output_.finished) {
    wishes_.finished();
  }
}

void ShardLoop::perform_on_connections() {
  for (const ReadAppetite& wish : output_.appetite) {
    if (TcpSocket* const socket = sockets_.find(wish.connection)) {
      reader_.set_appetite(*socket, wish);
    } else {
      siblings_.set_appetite(wish);
    }
  }
  writer_.flush_queued();
  siblings_.flush_queued();
  for (const ConnectionId connection : output_.sendable) {
    if (TcpSocket* const socket = sockets_.find(connection)) {
      // What precedes a TLS handshake has to leave first.
      output_.tls.empty() ? writer_.flush_soon(*socket) : writer_.flush(*socket);
    } else {
      siblings_.flush(connection);
    }
  }
  for (const StartTls& wish : output_.tls) {
    if (TcpSocket* const socket = sockets_.find(wish.connection)) {
      tls_.start(*socket, wish.start);
    }
  }
  for (const CloseConnection& wish : output_.closes) {
    perform_close(wish);
  }
  for (const ConnectionId connection : output_.closes_if_stuck) {
    if (TcpSocket* const socket = sockets_.find(connection);
        socket != nullptr && socket->is_stuck()) {
      sockets_.close(*socket, CloseCause::stuck);
    }
  }
}

void ShardLoop::perform_close(const CloseConnection& wish) {
  TcpSocket* const socket = sockets_.find(wish.connection);
  if (socket == nullptr) {
    siblings_.close(wish);  // or the peer was faster; its ConnectionClosed is on the way
    return;
  }
  if (!wish.after_flush) {
    if (socket->state.queued_flush) {
      writer_.flush(*socket);
    }
    if (!socket->is_closed()) {
      sockets_.close(*socket, CloseCause::peer_closed);
    }
    return;
  }
  if (socket->websocket != nullptr) {
    socket->websocket->set_close_reason(wish.reason);
  }
  socket->state.is_refused = refuses_login(wish.reason);
  writer_.close_after_flush(*socket);
}

// What others do for the shard.
void ShardLoop::perform_requests() {
  if (history_ != nullptr && !output_.events.empty()) {
    history_->append(output_.events);
  }
  for (Job& job : output_.jobs) {
    wishes_.job(std::move(job));
  }
  for (MonitorReply& reply : output_.replies) {
    wishes_.reply(std::move(reply));
  }
  for (SnapshotWish& wish : output_.snapshot_wishes) {
    wishes_.ask_others(std::move(wish));
  }
  for (SnapshotGiven& given : output_.snapshots) {
    wishes_.snapshot(std::move(given));
  }
  for (ResolveHost& wish : output_.resolves) {
    wishes_.resolve(std::move(wish));
  }
  for (DialPeer& peer : output_.dials) {
    std::shared_ptr<const TlsContext> tls = tls_.context_for_dial(peer);
    dialer_.dial(std::move(peer), std::move(tls));
  }
  if (output_.sample_process) {
    push(ProcessSampled{facts_.read()});
  }
  if (output_.reload_wanted) {
    wishes_.reload();
  }
  if (!output_.replies.empty() || !output_.dials.empty() || output_.reload_wanted ||
      output_.stop_listening) {
    poller_.expect_handlers();
  }
}

}  // namespace rubus::io
