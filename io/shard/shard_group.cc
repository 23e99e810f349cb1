#include "io/shard/shard_group.h"

#include <unistd.h>

#include <algorithm>
#include <boost/system/system_error.hpp>
#include <system_error>
#include <thread>
#include <utility>

#include "io/disk/data_directory.h"
#include "io/disk/disk_threads.h"
#include "io/history/history_files.h"
#include "io/history/history_writer.h"
#include "io/process/ensure_abort.h"
#include "io/process/signals_blocked.h"
#include "io/shard/flight_recorder.h"
#include "io/shard/shard_mailbox.h"
#include "io/shard/sibling_pipe.h"
#include "io/socket/host_resolver.h"
#include "io/version.h"

namespace rubus::io {

namespace {

constexpr std::size_t job_threads_max = 2;
// Client libraries give a connect up after 2 s, so hardly anybody waits longer for a verdict; a
// server whose clients are given more time to log in allows its checks as much.
constexpr Duration job_waiting_least = seconds(5);
constexpr Duration mqtt_job_waiting_least = seconds(30);  // MQTT libraries wait longer

Duration job_waiting_max(const Options& options) {
  return std::max({options.mqtt_listener.enabled ? mqtt_job_waiting_least : job_waiting_least,
                   options.authorization.timeout, options.cluster.authentication_timeout,
                   options.leaf.authentication_timeout});
}

const std::string& metrics_server_id_of(const Options& options) {
  return options.monitor.metrics_server_id.empty() ? options.identity.server_name
                                                   : options.monitor.metrics_server_id;
}

// What a shard saves when an invariant fails.
struct Evidence {
  FlightRecorder* recorder;
  HistoryWriter* history;
};

void save_evidence(void* argument, const char* text) {
  const Evidence& evidence = *static_cast<Evidence*>(argument);
  evidence.recorder->flush();
  if (evidence.history != nullptr) {
    evidence.history->append_failure(text);
  }
}

// An accepted socket on its way to its shard, closed if it never gets there.
class SocketUnderWay {
 public:
  explicit SocketUnderWay(int descriptor) : descriptor_(descriptor) {}
  ~SocketUnderWay() {
    if (descriptor_ >= 0) {
      ::close(descriptor_);
    }
  }
  SocketUnderWay(const SocketUnderWay&) = delete;
  SocketUnderWay& operator=(const SocketUnderWay&) = delete;

  int take() { return std::exchange(descriptor_, -1); }

 private:
  int descriptor_;
};

}  // namespace

struct ShardGroup::Shard {
  std::uint32_t index = 0;
  std::uint64_t clients_given = 0;  // of the main thread
  // Order of life: the loop uses all above it.
  std::unique_ptr<boost::asio::io_context> own_context;  // not of the first
  FlightRecorder recorder;
  std::unique_ptr<LoopBell> bell;  // where there are siblings
  std::unique_ptr<ShardMailbox<Order>> mailbox;
  std::unique_ptr<HostResolver> resolver;
  // Where there are streams.
  std::unique_ptr<ShardMailbox<DiskDone>> disk_answers;
  std::unique_ptr<DiskThreads> disk;
  std::unique_ptr<ShardLoop> loop;
  std::thread thread;
};

ShardGroup::ShardGroup(boost::asio::io_context& context, Wishes wishes)
    : context_(context), wishes_(std::move(wishes)) {}

ShardGroup::~ShardGroup() {
  jobs_.reset();
  for (const std::unique_ptr<Shard>& shard : shards_) {
    shard->resolver.reset();
    if (shard->disk != nullptr) {
      shard->disk.reset();  // from here on nobody posts
      shard->disk_answers->discard();
    }
  }
  for (const std::unique_ptr<Shard>& shard : shards_) {
    shard->loop.reset();
  }
}

std::optional<std::string> ShardGroup::make(const Options& options, std::uint32_t count,
                                            EntropySource& entropy, WallTime started,
                                            const RecordingSettings& recording,
                                            const DataDirectory* data) {
  if (auto problem = rotate_recordings(recording)) {
    return problem;
  }
  jobs_ = std::make_unique<JobPool>(job_threads_max, job_waiting_max(options), &secrets_);
  metrics_server_id_ = metrics_server_id_of(options);
  has_finished_.assign(count, false);
  last_adopter_ = count - 1;
  for (std::uint32_t i = 0; i < count; ++i) {
    Options own = options;
    own.shard = ShardPlace{i, count};
    try {
      if (auto problem = make_shard(own, i, entropy.seed(), started, recording)) {
        return problem;
      }
      if (data != nullptr && i < data->shards()) {
        open_disk(*shards_.back(), data->shard_folder(i));
      }
      if (data != nullptr && i == 0) {
        open_history(options);
      }
    } catch (const boost::system::system_error& problem) {
      return std::string("Can't open an event descriptor: ") + problem.what();
    } catch (const std::system_error& problem) {
      return std::string("Can't start a thread for the disk: ") + problem.what();
    }
  }
  join_siblings();
  return std::nullopt;
}

std::optional<std::string> ShardGroup::make_shard(const Options& options, std::uint32_t index,
                                                  std::uint64_t seed, WallTime started,
                                                  const RecordingSettings& recording) {
  shards_.push_back(std::make_unique<Shard>());
  Shard& shard = *shards_.back();
  shard.index = index;
  if (index > 0) {
    shard.own_context =
        std::make_unique<boost::asio::io_context>(BOOST_ASIO_CONCURRENCY_HINT_UNSAFE);
  }
  boost::asio::io_context& context = index > 0 ? *shard.own_context : context_;
  if (options.shard.count > 1) {
    shard.bell = std::make_unique<LoopBell>(context);
  }
  // At the start, not with the first use: then descriptors may have run out.
  shard.mailbox = std::make_unique<ShardMailbox<Order>>(
      context, [&shard, &poller = Poller::of(context)](Order&& order) {
        order(shard);
        poller.expect_handlers();
      });
  shard.resolver = std::make_unique<HostResolver>([&shard](const HostResolved& resolved) {
    shard.mailbox->post([resolved](Shard& self) { self.loop->push(resolved); });
  });
  shard.loop = std::make_unique<ShardLoop>(context, options, seed, started, wishes_of(shard));
  if (recording.file.empty()) {
    return std::nullopt;
  }
  RecordingHeader header;
  header.seed = seed;
  header.started = started;
  header.build = options.identity.git_commit.empty() ? own_version : options.identity.git_commit;
  header.options = options;
  header.elides_payloads = may_elide_payloads(options);
  shard.loop->record_to(&shard.recorder);
  return shard.recorder.open(recording.path(0, index), header, recording.bytes_max);
}

void ShardGroup::open_history(const Options& options) {
  const std::string folder = history_folder(options.jetstream.store_dir);
  const auto warn = [this](const std::string& text) { wishes_.log({LogLevel::warning, text}); };
  StoredHistory stored = read_history(folder);
  if (!stored.error.empty()) {
    warn("The event history is incomplete: " + stored.error);
  }
  history_ = std::make_unique<HistoryWriter>(folder, options.identity.server_name, warn);
  first_loop()->push(HistoryLoaded{std::move(stored.records)});
  first_loop()->write_history_to(history_.get());
}

void ShardGroup::open_disk(Shard& shard, const std::string& folder) {
  shard.disk_answers = std::make_unique<ShardMailbox<DiskDone>>(
      shard.index > 0 ? *shard.own_context : context_,
      [&shard](DiskDone&& done) { shard.loop->push(std::move(done)); });
  shard.disk = std::make_unique<DiskThreads>(
      folder, [&shard](DiskDone&& done) { shard.disk_answers->post(std::move(done)); });
}

void ShardGroup::join_siblings() {
  const auto pipe = [this](const Shard& writer, const Shard& reader) {
    pipes_.push_back(std::make_unique<SiblingPipe>(*writer.bell, *reader.bell));
    return pipes_.back().get();
  };
  for (std::size_t i = 0; i < shards_.size(); ++i) {
    for (std::size_t j = i + 1; j < shards_.size(); ++j) {
      Shard& first = *shards_[i];
      Shard& second = *shards_[j];
      SiblingPipe* const there = pipe(first, second);
      SiblingPipe* const back = pipe(second, first);
      first.loop->join({second.index, first.bell.get(), back, there});
      second.loop->join({first.index, second.bell.get(), there, back});
    }
  }
}

ShardLoop::Wishes ShardGroup::wishes_of(Shard& shard) {
  Shard& first = *shards_.front();
  return {
      .log = wishes_.log,
      .job =
          [this, &shard](Job&& job) {
            const JobPool::OnDone on_done = [&shard](const JobDone& done) {
              shard.mailbox->post([done](Shard& self) { self.loop->push(done); });
            };
            if (!wishes_.take_job || !wishes_.take_job(job, on_done)) {
              jobs_->submit(std::move(job), on_done);
            }
          },
      .disk =
          [&shard](std::span<DiskOp> ops, BlockPool& blocks) {
            ensure(shard.disk != nullptr, "a shard without streams wants nothing of a disk");
            shard.disk->submit(ops, blocks);
          },
      .reply =
          [this](MonitorReply&& reply) {
            if (reply.is_metrics) {
              reply.body.append(step_metrics());
            }
            wishes_.reply(std::move(reply));
          },
      .ask_others =
          [this, &shard](SnapshotWish&& wish) {
            const SnapshotAsked asked{wish.ticket, std::move(wish.question)};
            for (const std::unique_ptr<Shard>& other : shards_) {
              if (other.get() != &shard) {
                other->mailbox->post([asked](Shard& self) { self.loop->push(asked); });
              }
            }
          },
      .snapshot =
          [&shard, &first](SnapshotGiven&& given) {
            const SnapshotTaken taken{given.ticket, shard.index, std::move(given.snapshot)};
            first.mailbox->post([taken](Shard& self) { self.loop->push(taken); });
          },
      .resolve = [&shard](ResolveHost&& wish) { shard.resolver->resolve(std::move(wish)); },
      .reload = [this, &first] { first.mailbox->post([this](Shard&) { wishes_.reload(); }); },
      .stop_listening =
          [this, &shard, &first] {
            // At once where it can be: the log lines of this turn come after it.
            if (&shard == &first) {
              wishes_.stop_listening();
            }
          },
      .finished = [this, &shard] { on_finished(shard); },
  };
}

// The engine reads no clock, so the shell adds this family to its page.
std::string ShardGroup::step_metrics() const {
  std::vector<const StepTimes*> times;
  times.reserve(shards_.size());
  for (const std::unique_ptr<Shard>& shard : shards_) {
    times.push_back(&shard->loop->step_times());
  }
  return StepTimes::metrics_text(times, metrics_server_id_);
}

// On the shard's thread.
void ShardGroup::on_finished(Shard& shard) {
  if (shard.index == 0) {
    count_finished(0);
    return;
  }
  shards_.front()->mailbox->post([this, index = shard.index](Shard&) { count_finished(index); });
}

void ShardGroup::count_finished(std::uint32_t index) {
  has_finished_[index] = true;
  if (std::all_of(has_finished_.begin(), has_finished_.end(), [](bool has) { return has; })) {
    wishes_.finished();
  }
}

// Null until make() has succeeded.
ShardLoop* ShardGroup::first_loop() const {
  return shards_.empty() ? nullptr : shards_.front()->loop.get();
}

std::optional<std::string> ShardGroup::reload_refusal(const Options& options) const {
  const ShardLoop* const first = first_loop();
  return first == nullptr ? std::nullopt : first->shard().reload_refusal(options);
}

void ShardGroup::adopt_client(int descriptor, const Address& remote,
                              const std::shared_ptr<Negotiated>& negotiated) {
  SocketUnderWay socket(descriptor);
  ShardLoop* const first = first_loop();
  if (first == nullptr) {
    return;
  }
  if (shards_.size() == 1) {
    first->adopt(socket.take(), remote, ConnectionKind::client, negotiated);
    return;
  }
  // Equal ones take turns.
  std::size_t best = (last_adopter_ + 1) % shards_.size();
  const auto clients = [this](std::size_t index) {
    const Shard& shard = *shards_[index];
    return shard.clients_given - shard.loop->clients_closed();
  };
  for (std::size_t i = 0, at = best; i < shards_.size(); ++i, at = (at + 1) % shards_.size()) {
    if (clients(at) < clients(best)) {
      best = at;
    }
  }
  last_adopter_ = best;
  Shard& shard = *shards_[best];
  ++shard.clients_given;
  if (best == 0) {
    first->adopt(socket.take(), remote, ConnectionKind::client, negotiated);
    return;
  }
  // Shared, because an order is a value that could be copied.
  shard.mailbox->post(
      [sent = std::make_shared<SocketUnderWay>(socket.take()), remote, negotiated](Shard& self) {
        self.loop->adopt(sent->take(), remote, ConnectionKind::client, negotiated);
      });
}

void ShardGroup::adopt_peer(int descriptor, const Address& remote, ConnectionKind kind,
                            const std::shared_ptr<Negotiated>& negotiated) {
  SocketUnderWay socket(descriptor);
  if (ShardLoop* const first = first_loop()) {
    first->adopt(socket.take(), remote, kind, negotiated);
  }
}

void ShardGroup::set_tls(const TlsContexts& tls) {
  if (ShardLoop* const first = first_loop()) {
    first->set_tls(tls);
  }
  for (std::size_t i = 1; i < shards_.size(); ++i) {
    shards_[i]->mailbox->post([tls](Shard& self) { self.loop->set_tls(tls); });
  }
}

void ShardGroup::set_options(const Options& options) {
  metrics_server_id_ = metrics_server_id_of(options);
  if (jobs_ != nullptr) {
    jobs_->extend_waiting(job_waiting_max(options));
  }
  for (const std::unique_ptr<Shard>& shard : shards_) {
    auto own = std::make_shared<Options>(options);
    own->shard = ShardPlace{shard->index, static_cast<std::uint32_t>(shards_.size())};
    const OptionsChanged changed{std::move(own)};
    if (shard->index > 0) {
      shard->mailbox->post([changed](Shard& self) { self.loop->push(changed); });
    } else {
      shard->loop->push(changed);
    }
  }
}

void ShardGroup::tell_all(const Input& input) {
  if (ShardLoop* const first = first_loop()) {
    first->push(input);
  }
  for (std::size_t i = 1; i < shards_.size(); ++i) {
    shards_[i]->mailbox->post([input](Shard& self) { self.loop->push(input); });
  }
}

void ShardGroup::post_all(const Input& input) {
  for (const std::unique_ptr<Shard>& shard : shards_) {
    shard->mailbox->post([input](Shard& self) { self.loop->push(input); });
  }
}

void ShardGroup::ask(MonitorAsked question) {
  if (ShardLoop* const first = first_loop()) {
    first->push(std::move(question));
  }
}

void ShardGroup::end_recording(Shard& shard) {
  shard.recorder.finish(shard.loop->shard());
  if (const std::string trouble = shard.recorder.take_trouble(); !trouble.empty()) {
    wishes_.log(LogLine{LogLevel::error, trouble});
  }
}

void ShardGroup::live(Shard& shard) {
  Evidence evidence{&shard.recorder, history_.get()};
  set_abort_hook(&save_evidence, &evidence);
  shard.loop->run();
  end_recording(shard);
  set_abort_hook(nullptr, nullptr);
}

bool ShardGroup::start_threads() {
  const SignalsBlocked blocked;
  try {
    for (std::size_t i = 1; i < shards_.size(); ++i) {
      shards_[i]->thread = std::thread([this, &shard = *shards_[i]] { live(shard); });
    }
  } catch (const std::system_error& problem) {
    wishes_.log(LogLine{LogLevel::fatal, std::string("Can't start a shard: ") + problem.what()});
    return false;
  }
  return true;
}

bool ShardGroup::run() {
  const bool is_started = start_threads();
  if (is_started) {
    live(*shards_.front());
  }
  for (const std::unique_ptr<Shard>& shard : shards_) {
    if (shard->thread.joinable()) {
      shard->mailbox->post([](Shard& self) { self.loop->stop(); });
      shard->thread.join();
    }
  }
  return is_started;
}

void ShardGroup::stop() {
  if (ShardLoop* const first = first_loop()) {
    first->stop();
  }
}

}  // namespace rubus::io
