#include "sim/commands/replay.h"

#include <memory>
#include <stdexcept>

#include "engine/base/text_number.h"
#include "engine/history/event.h"
#include "engine/seam/describe.h"
#include "storage/durable_shard.h"

namespace rubus::sim {

namespace {

void compare(const RecordedDigest& recorded, const DurableShard& shard, ReplayResult& result) {
  if (!result.is_running()) {
    return;
  }
  const std::uint64_t reached = shard.digest();
  ++result.digests;
  if (recorded.digest != reached && result.first_difference == 0) {
    result.first_difference = recorded.step;
    result.why = "the digest after step " + number_text(recorded.step) + " is " +
                 number_text(reached) + ", recorded was " + number_text(recorded.digest);
  }
}

// A shard whose invariant failed is in an unknown state, so the rest of a story has only inputs.
void step_shard(DurableShard& shard, const InputBatch& batch, Output& output,
                ReplayResult& result) {
  try {
    shard.step(batch, output);
    result.events.insert(result.events.end(), output.events.begin(), output.events.end());
  } catch (const std::logic_error& broken) {
    output.clear();
    result.has_failed_invariant = true;
    if (result.first_difference != 0) {
      return;
    }
    result.first_difference = result.steps + 1;
    result.why = "broken ensure in step " + number_text(result.steps + 1) + ": " + broken.what();
    HistoryEvent& event = result.events.emplace_back();
    event.kind = EventKind::invariant_failed;
    event.run = short_id(result.header.options.identity.server_id);
    event.uptime_us = (batch.now - result.first_step).nanoseconds / 1000;
    event.wall_us = batch.wall.nanoseconds / 1000;
    event.detail = broken.what();
  }
}

void play_batch(DurableShard& shard, const InputBatch& batch, const ReplayOptions& options,
                Output& output, ReplayResult& result) {
  result.first_step = result.steps == 0 ? batch.now : result.first_step;
  result.last_step = batch.now;
  if (result.is_running()) {
    step_shard(shard, batch, output, result);
  }
  ++result.steps;
  if (options.tells_batches) {
    std::string text = "step " + number_text(result.steps) + " ";
    describe(batch, text);
    if (result.is_running()) {
      describe(output, text);
    }
    result.story.push_back({batch.now, std::move(text)});
  }
  if (result.is_running() && options.keeps_chain) {
    result.chain.push_back(shard.digest());
  }
  if (result.is_running() && result.steps == options.describe_at_step) {
    shard.describe(result.description);
  }
}

// The two releases wrote their version number instead of their commit.
std::string build_of(const RecordingHeader& header, unsigned version) {
  if (version <= 2) {
    return version == 1 ? "182c3c7" : "7ccc37e";
  }
  const std::string& commit = header.options.identity.git_commit;
  return commit.empty() || header.build == "simulator" ? header.build : commit;
}

void play(RecordingReader& reader, DurableShard& shard, const ReplayOptions& options,
          ReplayResult& result) {
  Output output;
  while (true) {
    const RecordingReader::Kind kind = reader.next(shard.blocks());
    switch (kind) {
      case RecordingReader::Kind::batch: {
        play_batch(shard, reader.batch().view(), options, output, result);
        reader.batch().inputs.clear();
        if (result.steps == options.stop_after_step) {
          result.is_readable = true;
          return;
        }
        break;
      }
      case RecordingReader::Kind::digest:
        compare(reader.digest(), shard, result);
        break;
      case RecordingReader::Kind::end:
        compare(reader.digest(), shard, result);
        result.is_readable = true;
        return;
      case RecordingReader::Kind::torn:
        result.is_torn = true;
        result.is_readable = true;
        return;
      case RecordingReader::Kind::damaged:
        result.why = reader.why();
        return;
    }
  }
}

}  // namespace

ReplayResult replay(std::string_view file, const ReplayOptions& options) {
  ReplayResult result;
  RecordingReader reader(file);
  if (!reader.read_header(result.header)) {
    result.why = reader.why();
    return result;
  }
  result.header.build = build_of(result.header, reader.version());
  result.is_older_format = reader.version() < recording_version;
  if (result.is_older_format) {
    result.why = "this build can only print the inputs of an older recording, with --story";
  }
  std::unique_ptr<DurableShard> shard = std::make_unique<DurableShard>(
      result.header.options, result.header.seed, result.header.started);
  play(reader, *shard, options, result);
  if (result.has_failed_invariant) {
    [[maybe_unused]] const DurableShard* const abandoned = shard.release();  // unsafe to destroy
  } else {
    result.final_digest = shard->digest();
  }
  reader.batch().inputs.clear();
  result.is_equal = result.is_readable && result.is_running() && result.first_difference == 0;
  return result;
}

}  // namespace rubus::sim
