#include "io/shard/shard_loop.h"

#include <unistd.h>

#include <algorithm>

#include "io/process/clock_source.h"
#include "io/process/start_pages.h"
#include "io/shard/flight_recorder.h"
#include "io/shard/sibling_pipe.h"
#include "io/shard/websocket_link.h"
#include "io/socket/handshake.h"

namespace rubus::io {

namespace {

constexpr std::size_t batch_inputs_max = 256;
constexpr std::size_t read_bytes_default = std::size_t{64} << 10U;
constexpr std::size_t read_bytes_max = std::size_t{1} << 20U;
// A connection that fills its reads is read in larger ones: fewer turns, and larger writes to each
// of many receivers. Bounded by what stays in a second-level cache.
constexpr std::size_t read_bytes_busy = std::size_t{256} << 10U;
constexpr std::uint32_t read_bytes_frugal = 8192;
// Longer than the interval of a cluster's periodic work.
constexpr Duration sent_report_delay_max = milliseconds(150);

void adapt_read_bytes(TcpSocket::LoopState& state, std::size_t got, std::size_t wanted) {
  if (got == wanted) {
    // Never lowered here: a read may have been larger than read_bytes_busy, at the engine's wish.
    state.read_bytes = std::max(state.read_bytes,
                                static_cast<std::uint32_t>(std::min(wanted * 2, read_bytes_busy)));
  } else if (got < wanted / 4) {
    state.read_bytes = static_cast<std::uint32_t>(read_bytes_default);
  }
}

}  // namespace

ShardLoop::ShardLoop(boost::asio::io_context& context, const Options& options, std::uint64_t seed,
                     WallTime started, Wishes wishes)
    : poller_(Poller::of(context)),
      wishes_(std::move(wishes)),
      shard_(options, seed, started),
      dialed_handshakes_(context),
      step_watch_(thread_cpu_time) {
  take_options(options);
  dialer_ = std::make_unique<Dialer>(
      context, Dialer::Outcome{
                   .connected = [this](const DialPeer& peer, std::shared_ptr<const TlsContext> tls,
                                       int socket) { on_dialed(peer, std::move(tls), socket); },
                   .failed = [this](DialTicket ticket,
                                    std::string text) { fail_dial(ticket, std::move(text)); },
               });
}

ShardLoop::~ShardLoop() {
  dialer_.reset();
  dialed_handshakes_.clear();
  for (Slot& slot : slots_) {
    if (slot.socket != nullptr) {
      close(*slot.socket, CloseCause::peer_closed);
    }
  }
  closed_.clear();
  inputs_.clear();
  output_.clear();
  if (read_block_ != nullptr) {
    drop_reference(read_block_);
  }
}

void ShardLoop::take_options(const Options& options) {
  socket_allowance_.set_budget(options.memory_budget / options.shard.count);
  step_watch_.set_debug(options.trace.debug);
}

void ShardLoop::push(Input input) {
  if (const auto* const changed = std::get_if<OptionsChanged>(&input)) {
    take_options(*changed->options);
  }
  inputs_.push_back(std::move(input));
}

void ShardLoop::run() {
  while (!stopped_) {
    run_once();
  }
}

void ShardLoop::wait_for_work() {
  if (!siblings_.empty()) {
    bell_->doze();
    collect_until(has_sibling_work() ? Instant() : wake_at_);
    bell_->wake();
    return;
  }
  // One step maps megabytes of code, 64 KiB at a time. A server without connections releases them
  // before a long sleep.
  constexpr Duration quiet_time = milliseconds(200);
  constexpr Duration long_sleep = seconds(1);
  if (open_ == 0 && released_turn_ != turn_ && wake_at_ > now_monotonic() + long_sleep) {
    if (collect_until(now_monotonic() + quiet_time)) {
      return;
    }
    forget_start_pages();
    released_turn_ = turn_;
  }
  collect_until(wake_at_);
}

bool ShardLoop::collect_until(Instant deadline) {
  return poller_.wait(deadline, [this] { return !is_batch_full(); });
}

void ShardLoop::run_once() {
  if (!has_begun_) {  // nothing has happened yet, but the engine may have wishes: peers to dial
    has_begun_ = true;
    turn();
  }
  if (!has_work() && ready_.empty() && flushes_.empty()) {
    wait_for_work();
  } else {
    collect_until(Instant());
  }
  read_ready();
  serve_siblings();
  const Instant now = now_monotonic();
  // A batch can be full without an input: ciphertext that completes no record counts as well.
  if (has_work() || is_batch_full() || !flushes_.empty() || now >= wake_at_) {
    turn();
  }
  closed_.clear();
}

// ---- connections
// ---------------------------------------------------------------------------------

std::uint32_t ShardLoop::take_slot() {
  if (free_slots_.empty()) {
    slots_.emplace_back();
    return static_cast<std::uint32_t>(slots_.size() - 1);
  }
  const std::uint32_t index = free_slots_.back();
  free_slots_.pop_back();
  return index;
}

void ShardLoop::adopt(int descriptor, const Address& remote, ConnectionKind kind,
                      const std::shared_ptr<Negotiated>& negotiated) {
  const std::uint32_t index = take_slot();
  Slot& slot = slots_[index];
  const ConnectionId connection{index, ++slot.generation};
  slot.socket = std::make_unique<TcpSocket>(*this, poller_, descriptor, connection);
  if (slot.socket->is_closed()) {
    slot.socket.reset();
    free_slots_.push_back(index);
    note_gone(kind);
    return;
  }
  slot.socket->kind = kind;
  slot.socket->bound_buffers(socket_allowance_);
  ++open_;
  inputs_.emplace_back(
      ConnectionOpened{connection, remote, entropy_.nonce(), kind, DialTicket{}, 0});
  opened_.push_back(connection);
  if (negotiated != nullptr) {
    std::get<ConnectionOpened>(inputs_.back()).transport =
        std::make_shared<const TransportFacts>(negotiated->facts);
    attach(*slot.socket, *negotiated);
  }
}

void ShardLoop::attach(TcpSocket& socket, Negotiated& negotiated) {
  socket.tls = std::move(negotiated.tls);
  socket.state.phase = socket.tls != nullptr ? TlsPhase::established : TlsPhase::plain;
  if (negotiated.facts.is_websocket) {
    socket.websocket =
        std::make_unique<WebSocketLink>(negotiated.frames, deflater_, negotiated.received);
    if (!close_if_unpinned(socket) && !negotiated.received.empty()) {
      queue_ready(socket);
    }
    return;
  }
  if (close_if_unpinned(socket)) {
    return;
  }
  if (!negotiated.received.empty()) {
    inputs_.emplace_back(
        BytesReceived{socket.connection(), Slice::copy_of(shard_.blocks(), negotiated.received)});
  }
  if (socket.tls != nullptr && socket.tls->state() == TlsStream::State::ended) {
    close(socket, CloseCause::peer_closed);
  }
}

void ShardLoop::fail_dial(DialTicket ticket, std::string text) {
  inputs_.emplace_back(
      DialFailed{ticket, std::make_shared<const DialTrouble>(DialTrouble{std::move(text)})});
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
    adopt_dialed(peer, nullptr, socket, result);
  };
  const auto failed = [this, ticket = peer.ticket](const std::string& error) {
    fail_dial(ticket, error);
  };
  dialed_handshakes_.start(
      descriptor, std::make_shared<const HandshakePlan>(plan_websocket_dial(peer, std::move(tls))),
      {succeeded, failed});
}

void ShardLoop::adopt_dialed(const DialPeer& peer, std::shared_ptr<const TlsContext> tls,
                             int descriptor, const std::shared_ptr<Negotiated>& negotiated) {
  const std::size_t before = inputs_.size();
  adopt(descriptor, peer.address, peer.kind, negotiated);
  if (inputs_.size() == before) {
    return fail_dial(peer.ticket, "too many open files");
  }
  ConnectionOpened& opened = std::get<ConnectionOpened>(inputs_[before]);
  opened.dial = peer.ticket;
  if (TcpSocket* const socket = find(opened.connection)) {
    socket->dialed = std::make_unique<const DialPeer>(peer);
    socket->dialed_tls = std::move(tls);
  }
}

TcpSocket* ShardLoop::find(ConnectionId connection) {
  if (connection.slot >= slots_.size() ||
      slots_[connection.slot].generation != connection.generation) {
    return nullptr;
  }
  return slots_[connection.slot].socket.get();
}

void ShardLoop::close(TcpSocket& socket, CloseCause cause) {
  const ConnectionId connection = socket.connection();
  if (socket.state.sent_bytes > 0) {
    inputs_.emplace_back(BytesSent{connection, socket.state.sent_bytes});
    socket.state.sent_bytes = 0;
  }
  inputs_.emplace_back(ConnectionClosed{connection, cause});
  Slot& slot = slots_[connection.slot];
  std::unique_ptr<TcpSocket> self = std::move(slot.socket);
  free_slots_.push_back(connection.slot);
  --open_;
  note_gone(self->kind);
  // The kernel would otherwise deliver these bytes later, after those of the next connection.
  if (self->kind == ConnectionKind::route || self->kind == ConnectionKind::leaf) {
    self->discard_if_stuck();
  }
  if (self->state.is_refused && cause == CloseCause::peer_closed) {
    refused_.keep(self->release(), now_monotonic());
  } else {
    self->close();
  }
  closed_.push_back(std::move(self));
}

void ShardLoop::note_gone(ConnectionKind kind) {
  if (kind == ConnectionKind::client) {
    clients_closed_.fetch_add(1, std::memory_order_relaxed);
  }
}

// ---- collect
// -------------------------------------------------------------------------------------

bool ShardLoop::is_batch_full() const {
  return inputs_.size() >= batch_inputs_max || batch_bytes_ >= batch_limit_.bytes();
}

void ShardLoop::on_readable(TcpSocket& socket) {
  if (socket.state.closing) {
    return;
  }
  // Who became readable now does not overtake those left over from an earlier turn.
  if (!ready_.empty() && socket.kind != ConnectionKind::route) {
    queue_ready(socket);
    return;
  }
  read_in_turn(socket);
}

void ShardLoop::read_in_turn(TcpSocket& socket) {
  // Why has_work(): a read that gave nothing brings no turn, so it may be tried again at once.
  if ((is_batch_full() && socket.kind != ConnectionKind::route) ||
      (socket.state.read_turn == turn_ && has_work())) {
    queue_ready(socket);
    return;
  }
  read(socket);
}

void ShardLoop::queue_ready(TcpSocket& socket) {
  if (!socket.state.queued_ready) {
    socket.state.queued_ready = true;
    ready_.push_back(socket.connection());
  }
}

void ShardLoop::read_ready() {
  if (ready_.empty()) {
    return;
  }
  ready_now_.swap(ready_);
  // Routes carry replication and heartbeats: they are read in every turn, before any client.
  auto first_client = ready_now_.begin();
  for (auto at = ready_now_.begin(); at != ready_now_.end(); ++at) {
    if (const TcpSocket* const socket = find(*at);
        socket != nullptr && socket->kind == ConnectionKind::route) {
      std::rotate(first_client++, at, at + 1);
    }
  }
  std::size_t served = 0;
  for (; served < ready_now_.size() && !is_batch_full(); ++served) {
    TcpSocket* const socket = find(ready_now_[served]);
    if (socket == nullptr) {
      continue;
    }
    socket->state.queued_ready = false;
    if (!socket->state.closing) {
      read_in_turn(*socket);
    }
  }
  // Who got no turn stands before those read just now (and still counts as queued): otherwise the
  // first few busy connections fill every batch and the others starve.
  ready_.insert(ready_.begin(), ready_now_.begin() + static_cast<std::ptrdiff_t>(served),
                ready_now_.end());
  ready_now_.clear();
}

Block* ShardLoop::take_read_block(std::size_t bytes) {
  if (bytes == read_bytes_default && read_block_ != nullptr) {
    return std::exchange(read_block_, nullptr);
  }
  return shard_.blocks().take(bytes);
}

void ShardLoop::return_read_block(Block* block) {
  if (read_block_ == nullptr && block->capacity == read_bytes_default) {
    read_block_ = block;
  } else {
    drop_reference(block);
  }
}

// Pin rule: what may be kept for long does not hold a block more than eight times its size.
Slice ShardLoop::fitting_slice(Block* block, std::size_t bytes) {
  if (bytes >= block->capacity / 8) {
    return Slice::adopt(block, 0, bytes);
  }
  Slice slice = Slice::copy_of(shard_.blocks(), {block->bytes(), bytes});
  return_read_block(block);
  return slice;
}

void ShardLoop::read(TcpSocket& socket) {
  if (socket.state.paused || socket.state.phase == TlsPhase::clear_first) {
    socket.state.has_input = true;
    return;
  }
  socket.state.read_turn = turn_;
  if (socket.websocket != nullptr) {
    receive_websocket(socket);
  } else if (socket.state.phase == TlsPhase::plain) {
    receive_plain(socket);
  } else {
    receive_tls(socket);
  }
}

std::size_t ShardLoop::read_size(const TcpSocket& socket) const {
  // The engine's wish only ever enlarges: a busy connection is not read in smaller pieces because
  // little is missing of one payload.
  // A paused publisher keeps its last read, so reads are small while memory is short.
  const bool is_client =
      socket.kind == ConnectionKind::client || socket.kind == ConnectionKind::mqtt;
  // They are also small while writes are behind, or publishers would outrun the subscribers.
  const bool is_frugal = flushes_.is_behind() || (is_client && shard_.is_memory_short());
  const std::size_t usual = std::min<std::size_t>(
      is_frugal ? read_bytes_frugal : socket.state.read_bytes,
      socket.kind == ConnectionKind::route ? batch_limit_.peer_read_bytes() : batch_limit_.bytes());
  return std::clamp<std::size_t>(socket.state.next_read_bytes, usual, read_bytes_max);
}

void ShardLoop::receive_plain(TcpSocket& socket) {
  const std::size_t wanted = read_size(socket);
  Block* const block = take_read_block(wanted);
  const Transfer transfer = socket.receive(block->bytes(), wanted);
  if (transfer.status != TransferStatus::done) {
    return_read_block(block);
    on_no_bytes(socket, transfer.status);
    return;
  }
  batch_bytes_ += socket.kind == ConnectionKind::route ? 0 : transfer.bytes;
  inputs_.emplace_back(BytesReceived{socket.connection(), fitting_slice(block, transfer.bytes)});
  adapt_read_bytes(socket.state, transfer.bytes, wanted);
  if (transfer.bytes == wanted) {
    queue_ready(socket);  // most likely there is more
  } else {
    socket.wait_readable();
  }
}

void ShardLoop::receive_websocket(TcpSocket& socket) {
  WebSocketLink& link = *socket.websocket;
  const std::size_t wanted = read_size(socket);
  Block* const block = take_read_block(wanted);
  const WebSocketLink::Received got =
      link.receive(socket, shard_.blocks(), {block->bytes(), wanted});
  batch_bytes_ += std::max(got.bytes, got.wire_bytes);
  adapt_read_bytes(socket.state, got.wire_bytes, wanted);
  if (got.bytes > 0) {
    inputs_.emplace_back(BytesReceived{socket.connection(), fitting_slice(block, got.bytes)});
  } else {
    return_read_block(block);
  }
  if (!link.error().empty()) {
    wishes_.log(
        {LogLevel::error, socket.peer_text().append(" - websocket error: ").append(link.error())});
  }
  if (link.writer.has_control_frames() ||
      (socket.tls != nullptr && !socket.tls->outgoing().empty())) {
    queue_flush(socket);
  }
  if (link.writer.is_closed()) {
    close_after_flush(socket);
  } else if (got.status == TransferStatus::done) {
    queue_ready(socket);
  } else {
    on_no_bytes(socket, got.status);
  }
}

void ShardLoop::on_no_bytes(TcpSocket& socket, TransferStatus status) {
  switch (status) {
    case TransferStatus::would_block:
      socket.wait_readable();
      return;
    case TransferStatus::ended:
      close(socket, CloseCause::peer_closed);
      return;
    case TransferStatus::failed:
      close(socket, CloseCause::read_error);
      return;
    case TransferStatus::done:
      return;
  }
}

// ---- step
// ----------------------------------------------------------------------------------------

// What left comes first in the batch, before anybody asks. Not earlier than in the turn that tells
// the engine: until then gather() still shows the bytes, and sent_bytes says how many to skip.
void ShardLoop::report_sent() {
  told_.clear();
  for (const ConnectionId connection : sent_) {
    TcpSocket* const socket = find(connection);
    Sibling* const sibling = socket == nullptr ? find_sibling(connection) : nullptr;
    if (socket != nullptr && socket->state.sent_bytes > 0) {
      told_.emplace_back(BytesSent{connection, std::exchange(socket->state.sent_bytes, 0)});
    } else if (sibling != nullptr && sibling->sent_bytes > 0) {
      told_.emplace_back(BytesSent{connection, std::exchange(sibling->sent_bytes, 0)});
    }
  }
  sent_.clear();
  inputs_.insert(inputs_.begin(), told_.begin(), told_.end());
}

void ShardLoop::turn() {
  report_sent();
  const InputBatch batch{now_monotonic(), now_wall(), inputs_};
  report_sent_by_ = siblings_.empty() ? batch.now + sent_report_delay_max : Instant();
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
  inputs_.clear();
  batch_bytes_ = 0;
  ++turn_;
  close_overdue(batch.now);
  perform();
  forget_idle_memory(batch.now);
  // Why not at once in adopt(): how the first bytes are to be read (in clear, as a handshake) is
  // for the engine to say, and it has only now been told of the connection.
  for (const ConnectionId connection : opened_) {
    if (TcpSocket* const socket = find(connection)) {
      socket->wait_readable();
    }
  }
  opened_.clear();
  if (const std::optional<LogLine> line = step_watch_.end(now_monotonic(), output_)) {
    wishes_.log(*line);
  }
  // Smaller batches would not shorten the writes: their number depends on the subscribers.
  batch_limit_.on_step(batch.now, step_watch_.last_received_bytes(),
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

void ShardLoop::set_wake_time(Instant wake_at) {
  wake_at_ = std::min({wake_at, refused_.next_due(), closing_.next_due()});
}

}  // namespace rubus::io
