// The steps that the memory tasks share. Their stream is called A unless they name another.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "sim/world/task/task_world.h"

namespace rubus::sim {

using SubjectOf = std::function<std::string(std::uint64_t)>;

inline constexpr const char* one_per_subject = R"(,"max_msgs_per_subject":1)";

SubjectOf long_subjects(const std::string& stream, std::uint64_t distinct = UINT64_MAX,
                        std::size_t length = 400);
// A JSON array of wildcard subjects with many tokens.
std::string deep_subjects(const std::string& stream);
void publish_many(TaskWorld& world, const SubjectOf& subject, std::uint64_t count,
                  std::size_t bytes = 8);
// Adds keys until the server refuses one, and returns about how many it took.
std::uint64_t fill_until_refused(TaskWorld& world, const SubjectOf& key);

// What the first node has charged for streams and consumers, without the cache of index pages.
std::uint64_t stream_state_bytes(TaskWorld& world);
// The first node's heap must not grow by more than its charges during `grow`, plus the eighth that
// the budget leaves free at any limit. Both leave out the block pool.
void require_charged(TaskWorld& world, const std::string& what, const std::function<void()>& grow);
void require_within_budget(TaskWorld& world);

void add_consumer(TaskWorld& world, const std::string& name, const std::string& settings);
// Pulls `count` messages in batches.
void consume(TaskWorld& world, const std::string& consumer, std::uint64_t count, bool acks);

Node& follower_of(TaskWorld& world);
void replace_a_volume(TaskWorld& world);
// Restarts, replicates, backs up and purges the stream. `traffic` must be possible while a follower
// is away. `verify` checks the stream's messages.
void outlive_everything(TaskWorld& world, const std::function<void()>& traffic,
                        const std::function<void()>& verify);

}  // namespace rubus::sim
