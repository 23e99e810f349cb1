#include "sim/world/shard_shell.h"

#include <algorithm>
#include <utility>

#include "engine/base/text_number.h"
#include "sim/meter/block_counter.h"
#include "sim/meter/step_cost.h"

namespace rubus::sim {

namespace {

constexpr Duration linger = seconds(2);
constexpr std::size_t batch_bytes_of_connection_max = 65536;
constexpr std::size_t turn_bytes_max = std::size_t{1} << 20U;  // applies with Knobs::read_bytes

// Renames the field in each handshake line, and keeps the length.
std::string without_paths(std::string bytes) {
  constexpr std::string_view field = "rubus_paths";
  for (std::size_t at = bytes.find(field); at != std::string::npos; at = bytes.find(field, at)) {
    bytes[at] = '_';
  }
  return bytes;
}

}  // namespace

ShardShell::ShardShell(Network& network, const Options& options, std::uint64_t seed,
                       WallTime started, const ShellHabits& habits, const Knobs& knobs,
                       HeapMeter& heap)
    : network_(network),
      habits_(habits),
      knobs_(knobs),
      heap_(heap),
      batch_inputs_(habits.one_input_per_batch ? 1 : static_cast<std::size_t>(knobs.batch_inputs)),
      driver_([&] {
        const HeapMeter::Scope metered(heap);
        return DrivenShard(options, seed, started);
      }()),
      nonces_(seed, "nonces") {}

DiskDone ShardShell::carry_out(SimDisk& disk) {
  BlockPool unmetered;
  DiskDone done = disk.carry_out(unmetered);
  const HeapMeter::Scope metered(heap_);
  if (unmetered.blocks_in_use() > 0) {
    done.bytes = Slice::copy_of(driver_.shard().blocks(), done.bytes.view());
  }
  return done;
}

ShardShell::Socket* ShardShell::socket_of(Place place) {
  const auto found = slots_.find(place);
  return found == slots_.end() ? nullptr : &sockets_[found->second];
}

// Known to the shard, though perhaps closed on our side already.
ShardShell::Socket* ShardShell::known_socket(ConnectionId id) {
  if (id.slot >= sockets_.size() || sockets_[id.slot].id != id ||
      sockets_[id.slot].wire == nullptr) {
    return nullptr;
  }
  return &sockets_[id.slot];
}

std::size_t ShardShell::open_sockets() const {
  return static_cast<std::size_t>(std::count_if(
      sockets_.begin(), sockets_.end(), [](const Socket& socket) { return socket.is_open; }));
}

std::uint64_t ShardShell::waiting_bytes() const {
  std::uint64_t total = 0;
  for (const Socket& socket : sockets_) {
    total += socket.queued;
  }
  return total;
}

void ShardShell::attach(Wire& wire, std::size_t end, std::uint32_t sibling) {
  std::uint32_t slot = 0;
  while (slot < sockets_.size() && sockets_[slot].wire != nullptr) {
    ++slot;
  }
  if (slot == sockets_.size()) {
    sockets_.emplace_back();
    wires_.emplace_back();
  }
  const std::uint32_t generation = sockets_[slot].id.generation + 1;
  sockets_[slot] = Socket();
  Socket& socket = sockets_[slot];
  socket.wire = &wire;
  socket.end = end;
  socket.id = {slot, generation};
  socket.is_open = true;
  wires_[slot] = &wire;
  slots_[{wire.number, end}] = slot;
  ConnectionOpened opened;
  opened.connection = socket.id;
  opened.remote = wire.addresses[1 - end];
  opened.kind = wire.kind;
  opened.dial = end == 0 ? wire.ticket : DialTicket();
  opened.sibling = sibling;
  for (std::uint8_t& byte : opened.nonce) {
    byte = static_cast<std::uint8_t>(nonces_.next());
  }
  tell(opened);
  if (wire.to(end).has_arrived() || wire.to(end).is_at_end()) {
    on_arrival(wire, end);
  }
}

void ShardShell::on_arrival(Wire& wire, std::size_t end) {
  const Place place(wire.number, end);
  if (std::find(readable_.begin(), readable_.end(), place) == readable_.end() &&
      socket_of(place) != nullptr) {
    readable_.push_back(place);
  }
}

void ShardShell::on_space(Wire& wire, std::size_t end, Instant now) {
  if (Socket* socket = socket_of({wire.number, end}); socket != nullptr && socket->is_open) {
    if (knobs_.cpu_millicores > 0) {
      is_writable_ = is_writable_ || !socket->outbox().empty();
    } else {
      flush(*socket, now);
    }
  }
}

void ShardShell::on_reset(Wire& wire, std::size_t end) {
  if (Socket* socket = socket_of({wire.number, end}); socket != nullptr && socket->is_open) {
    close(*socket, CloseCause::read_error);
  }
}

// The socket is gone: the shard is told once, and what was on its way to it is dropped.
void ShardShell::close(Socket& socket, CloseCause cause) {
  Wire& wire = *socket.wire;
  socket.is_open = false;
  std::erase_if(controls_, [&socket](const Input& input) {
    const BytesSent* sent = std::get_if<BytesSent>(&input);
    return sent != nullptr && sent->connection == socket.id;
  });
  std::erase(readable_, Place(wire.number, socket.end));
  tell(ConnectionClosed{socket.id, cause});
  if (wire.ends[socket.end].has_socket) {
    network_.close_socket(wire, socket.end);
  }
}

// The size of a read as SocketReader chooses it for a busy connection; 0: by segment.
std::size_t ShardShell::read_size(const Socket& socket) const {
  constexpr std::size_t low_memory_bytes = 8192;
  if (knobs_.read_bytes <= 0) {
    return 0;
  }
  const ConnectionKind kind = socket.wire->kind;
  std::size_t usual = kind == ConnectionKind::client && driver_.shard().is_memory_short()
                          ? low_memory_bytes
                          : static_cast<std::size_t>(knobs_.read_bytes);
  if (knobs_.batch_limit != 0) {
    usual = std::min(usual, kind == ConnectionKind::route ? batch_limit_.peer_read_bytes()
                                                          : batch_limit_.bytes());
  }
  return std::min(std::max(usual, socket.next_read_bytes), turn_bytes_max);
}

std::size_t ShardShell::collect_reads(Socket& socket) {
  Pipe& pipe = socket.wire->to(socket.end);
  std::size_t taken = 0;
  while (!socket.is_paused && pipe.has_arrived() && taken < batch_bytes_of_connection_max) {
    const std::size_t wanted = read_size(socket);
    std::string bytes = pipe.take(wanted > 0 ? wanted : habits_.read_bytes_max);
    while (bytes.size() < wanted && pipe.has_arrived()) {
      bytes += pipe.take(wanted - bytes.size());
    }
    taken += bytes.size();
    work_.add_read(bytes);
    const HeapMeter::Scope metered(heap_);
    inputs_.push_back(BytesReceived{socket.id, Slice::copy_of(driver_.shard().blocks(), bytes)});
    if (wanted > 0) {
      break;
    }
  }
  if (taken > 0) {
    network_.on_space(*socket.wire, 1 - socket.end);
  }
  return taken;
}

std::size_t ShardShell::collect() {
  std::vector<Place> readable;
  std::swap(readable, readable_);
  // With production reads, routes come first and do not count towards the limit of a turn.
  const auto has_priority = [this](const Place& place) {
    return knobs_.read_bytes <= 0 ||
           network_.wires()[place.first - 1]->kind == ConnectionKind::route;
  };
  std::stable_partition(readable.begin(), readable.end(), has_priority);
  const std::size_t taken_max = knobs_.batch_limit != 0 ? batch_limit_.bytes() : turn_bytes_max;
  std::size_t taken = 0;
  std::size_t total = 0;
  std::ptrdiff_t deferred = 0;
  for (const Place& place : readable) {
    if (taken >= taken_max) {
      readable_.insert(readable_.begin() + deferred++, place);  // first in the next turn
      continue;
    }
    Socket* socket = socket_of(place);
    if (socket == nullptr || !socket->is_open) {
      continue;
    }
    // The connection's own opening must come first.
    std::move(controls_.begin(), controls_.end(), std::back_inserter(inputs_));
    controls_.clear();
    const std::size_t bytes = collect_reads(*socket);
    taken += has_priority(place) ? 0 : bytes;
    total += bytes;
    const Pipe& pipe = socket->wire->to(socket->end);
    // As in production, only a read that returns nothing shows the end.
    if (socket->is_paused) {
      continue;
    }
    if (pipe.is_at_end() && bytes == 0) {
      close(*socket, CloseCause::peer_closed);
    } else if (pipe.has_arrived() || pipe.is_at_end()) {
      readable_.push_back(place);
    }
  }
  std::move(controls_.begin(), controls_.end(), std::back_inserter(inputs_));
  controls_.clear();
  return total;
}

void ShardShell::turn(Instant now, WallTime wall) {
  read_and_step(now, wall);
  flush_all(now);
}

void ShardShell::read_and_step(Instant now, WallTime wall) {
  ++work_.system_calls;
  for (Socket& socket : sockets_) {
    if (socket.is_open && socket.linger_until <= now) {
      close(socket, CloseCause::write_error);
    }
  }
  inputs_.clear();
  const Duration earlier = work_.cpu_time();
  const std::size_t received = collect();
  std::size_t first = 0;
  do {
    const std::size_t count = std::min(inputs_.size() - first, batch_inputs_);
    step(now, wall, std::span(inputs_).subspan(first, count));
    first += count;
  } while (first < inputs_.size());
  inputs_.clear();
  batch_limit_.on_step(now, received, {work_.cpu_time().nanoseconds - earlier.nanoseconds});
}

// Steps are free here, but would take a whole core in production.
void ShardShell::check_for_spinning(Instant now) {
  constexpr std::uint64_t steps_per_millisecond_max = 20'000;
  if (now >= burst_began_ + milliseconds(1)) {
    burst_began_ = now;
    burst_steps_ = 0;
  }
  ensure(++burst_steps_ < steps_per_millisecond_max, "a shard that waits takes no steps");
}

void ShardShell::step(Instant now, WallTime wall, std::span<Input> inputs) {
  for (const Input& input : inputs) {
    if (const BytesSent* sent = std::get_if<BytesSent>(&input)) {
      if (Socket* socket = known_socket(sent->connection)) {
        socket->queued -= sent->count;
        socket->is_unreported = false;
      }
    } else if (const ConnectionClosed* closed = std::get_if<ConnectionClosed>(&input)) {
      sockets_[closed->connection.slot].queued = 0;
    }
  }
  const InputBatch batch{now, wall, inputs};
  restart_block_count();
  {
    const HeapMeter::Scope metered(heap_);
    driver_.step(batch);
  }
  const bool is_metered = knobs_.metered != 0;
  const StepCost cost = is_metered ? StepCost::read() : StepCost();
  work_.blocks += cost.blocks;
  for (const DiskOp& operation : driver_.output().disk) {
    ++work_.system_calls;
    for (const std::string_view piece : operation.pieces) {
      work_.bytes += piece.size();
    }
  }
  ++steps_;
  // A backlog that a client has sent a few bytes at a time takes as many steps.
  if (std::ranges::none_of(
          inputs, [](const Input& each) { return std::holds_alternative<BytesReceived>(each); })) {
    check_for_spinning(now);
  }
  fresh_.clear();
  for (const ConnectionId id : driver_.output().sendable) {
    take_fresh(id);
  }
  const bool is_digest_due = habits_.digest_interval != 0 && steps_ % habits_.digest_interval == 0;
  on_step({batch, driver_.output(), fresh_, wires_,
           is_digest_due ? std::optional(driver_.shard().digest()) : std::nullopt,
           is_metered ? &cost : nullptr, &driver_.shard()});
  for (Input& input : inputs) {
    if (const ConnectionClosed* closed = std::get_if<ConnectionClosed>(&input)) {
      Socket& socket = sockets_[closed->connection.slot];
      slots_.erase({socket.wire->number, socket.end});
      socket.wire = nullptr;
      wires_[closed->connection.slot] = nullptr;
    }
    input = LameDuckRequested{};  // lets go of its bytes
  }
  obey(now);
}

// What newly waits on a connection goes to the outbox, through the tamper if there is one.
void ShardShell::take_fresh(ConnectionId id) {
  Socket* socket = known_socket(id);
  if (socket == nullptr) {
    return;
  }
  std::uint64_t skip = socket->queued;
  std::uint64_t total = 0;
  const std::size_t begin = socket->bytes.size();
  for (const ByteView& view : driver_.waiting(id)) {
    total += view.size;
    const std::size_t skipped = static_cast<std::size_t>(std::min<std::uint64_t>(skip, view.size));
    skip -= skipped;
    socket->bytes.append(view.data + skipped, view.size - skipped);
  }
  if (total < socket->queued) {
    // Only a close that throws the queue away may take bytes back.
    const bool is_closed =
        std::any_of(driver_.output().closes.begin(), driver_.output().closes.end(),
                    [id](const CloseConnection& wish) { return wish.connection == id; });
    if (!is_closed) {
      violations.push_back("bytes vanished from the queue of a connection");
    }
    return;
  }
  socket->queued = total;
  if (tamper) {
    std::string fresh = socket->bytes.substr(begin);
    tamper(*socket->wire, fresh);
    socket->bytes.replace(begin, std::string::npos, fresh);
  }
  if (socket->bytes.size() > begin) {
    fresh_.push_back({socket->wire, std::string_view(socket->bytes).substr(begin), total});
  }
}

// What is written must still be what was seen when it was queued.
void ShardShell::check_stability(const Socket& socket, std::size_t bytes) {
  std::size_t at = 0;
  for (const ByteView& view : driver_.waiting(socket.id)) {
    const std::size_t size = std::min(view.size, bytes - at);
    if (socket.outbox().compare(at, size, view.data, size) != 0) {
      violations.push_back("bytes changed while they waited to be sent to connection " +
                           number_text(socket.wire->number));
      return;
    }
    at += size;
    if (at == bytes) {
      return;
    }
  }
  violations.push_back("bytes that waited to be sent are gone");
}

// What one write can carry, given the socket buffer and the limits on bytes and iovecs.
std::size_t ShardShell::write_size(const Socket& socket) {
  std::size_t size = std::min(socket.outbox().size(), socket.wire->from(socket.end).space());
  if (knobs_.write_bytes > 0) {
    size = std::min(size, static_cast<std::size_t>(knobs_.write_bytes));
  }
  if (knobs_.write_pieces <= 0 || size == 0 || tamper) {
    return size;
  }
  const std::span<const ByteView> views = driver_.waiting(socket.id);
  const auto pieces = std::min(views.size(), static_cast<std::size_t>(knobs_.write_pieces));
  std::size_t gathered = 0;
  for (const ByteView& view : views.first(pieces)) {
    gathered += view.size;
  }
  constexpr std::size_t production_pieces = 64;
  constexpr std::size_t fragmented_bytes = std::size_t{12} << 10U;
  if (socket.wire->kind == ConnectionKind::route && pieces >= production_pieces &&
      gathered < std::min(size, fragmented_bytes)) {
    violations.push_back("a write to another server carries only " + number_text(gathered) +
                         " bytes in " + number_text(pieces) + " iovecs while more are waiting");
  }
  return std::min(size, gathered);
}

void ShardShell::flush(Socket& socket, Instant now) {
  if (socket.is_unreported || (socket.outbox().empty() && !(tamper && socket.queued > 0))) {
    return;
  }
  Pipe& pipe = socket.wire->from(socket.end);
  const std::size_t size = write_size(socket);
  if (size == 0 && !socket.outbox().empty()) {
    return;
  }
  if (!tamper) {
    check_stability(socket, size);
  }
  const std::string_view written = socket.outbox().substr(0, size);
  if (knobs_.plain_leaf != 0 && socket.wire->kind == ConnectionKind::leaf) {
    pipe.send(now, without_paths(std::string(written)));
  } else {
    pipe.send(now, written);
  }
  ++work_.system_calls;
  work_.bytes += size;
  if (on_written) {
    on_written(*socket.wire, written);
  }
  socket.sent += size;
  if (2 * socket.sent >= socket.bytes.size()) {
    socket.bytes.erase(0, std::exchange(socket.sent, 0));
  }
  // With a tamper the two byte counts differ; the shard then hears of everything at once.
  const std::uint64_t reported = tamper ? socket.queued : size;
  if (reported > 0) {
    socket.is_unreported = true;
    tell(BytesSent{socket.id, reported});
  }
  network_.arm(*socket.wire);
}

void ShardShell::obey(Instant now) {
  for (const ReadAppetite& appetite : driver_.output().appetite) {
    Socket* socket = known_socket(appetite.connection);
    if (socket != nullptr && socket->is_open) {
      socket->is_paused = appetite.paused;
      socket->next_read_bytes = appetite.next_read_bytes;
      if (!appetite.paused) {
        on_arrival(*socket->wire, socket->end);
      }
    }
  }
  for (const CloseConnection& wish : driver_.output().closes) {
    Socket* socket = known_socket(wish.connection);
    if (socket == nullptr || !socket->is_open) {
      continue;
    }
    if (wish.after_flush) {
      socket->is_closing = true;
      socket->linger_until = std::min(socket->linger_until, now + linger);
    } else {
      close(*socket, CloseCause::peer_closed);
    }
  }
  for (const ConnectionId id : driver_.output().closes_if_stuck) {
    Socket* socket = known_socket(id);
    if (socket != nullptr && socket->is_open && network_.is_stuck(*socket->wire, socket->end)) {
      close(*socket, CloseCause::stuck);
    }
  }
}

// Once per turn, so that what the wire carries does not depend on how a turn is cut into batches.
void ShardShell::flush_all(Instant now) {
  is_writable_ = false;
  for (Socket& socket : sockets_) {
    if (!socket.is_open) {
      continue;
    }
    flush(socket, now);
    if (socket.is_closing && socket.outbox().empty() && !socket.is_unreported) {
      close(socket, CloseCause::peer_closed);
    }
  }
}

Instant ShardShell::wake_at() const {
  Instant at = driver_.output().wake_at;
  for (const Socket& socket : sockets_) {
    if (socket.is_open) {
      at = std::min(at, socket.linger_until);
    }
  }
  return at;
}

}  // namespace rubus::sim
