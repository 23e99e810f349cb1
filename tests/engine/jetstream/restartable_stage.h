// RestartableStage: a StreamsStage that restarts on the same disk while the wall clock goes on.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "tests/engine/streams_stage.h"

namespace rubus::test {

inline std::size_t count_of(std::string_view text, std::string_view part) {
  std::size_t count = 0;
  for (auto at = text.find(part); at != std::string_view::npos; at = text.find(part, at + 1)) {
    ++count;
  }
  return count;
}

class RestartableStage {
 public:
  static constexpr std::string_view with_headers = R"({"verbose":false,"headers":true})";

  explicit RestartableStage(Options initial = StreamsStage::default_options())
      : options(std::move(initial)) {
    stage_.emplace(options, nullptr, Duration(), with_headers);
  }

  StreamsStage* operator->() { return &*stage_; }
  // Returns what the client received meanwhile.
  std::string wait(Duration length) {
    elapsed_ = elapsed_ + length;
    stage_->shard.advance(length);
    return stage_->shard.take(stage_->client);
  }
  // Returns what the client received during the shutdown.
  std::string restart(const std::function<void(SimDisk&)>& meanwhile = nullptr) {
    stage_->shard.step({ShutdownRequested{}});
    std::string last_words = wait(seconds(1));
    const std::shared_ptr<SimDisk> disk = stage_->shard.disk();
    stage_.reset();
    disk->kill_process();
    if (meanwhile != nullptr) {
      meanwhile(*disk);
    }
    stage_.emplace(options, disk, elapsed_, with_headers);
    return last_words;
  }
  // Fills segments of the journal, which makes every stream write a checkpoint.
  void checkpoint() {
    stage_->add_stream("FILL", R"(,"max_msgs":1)");
    for (int count = 0; count < 20; ++count) {
      stage_->ask("FILL.a", std::string(1'000'000, 'x'));
    }
  }

  Options options;  // of the next start

 private:
  std::optional<StreamsStage> stage_;
  Duration elapsed_;
};

}  // namespace rubus::test
