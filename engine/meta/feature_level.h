// Feature levels: which log entries and node frames every member of a cluster understands.
//
// A server reads everything up to its own level, and writes only what the committed level allows.
// A release that adds an entry kind, a field or a way of applying an entry adds a level. The
// meaning of an existing entry never changes. See engine/decisions/0020-feature-levels.md.
#pragma once

#include <cstdint>

namespace rubus {

// A server that announces no level has level 0.
using FeatureLevel = std::uint32_t;

inline constexpr FeatureLevel newest_feature_level = 5;

// The level that each feature needs.
namespace feature {
inline constexpr FeatureLevel clock_corrections = 1;  // EntryKind::clock_set_back
// A stream leader answers flow control probes on routes.
inline constexpr FeatureLevel publish_credit = 1;
inline constexpr FeatureLevel disk_reports = 1;       // NodeFrame::disk_full, disk_has_space
inline constexpr FeatureLevel message_id_parts = 1;   // ids in checkpoint parts of their own
inline constexpr FeatureLevel node_reports = 2;       // NodeFrame::report, proposal
inline constexpr FeatureLevel stream_adoption = 2;    // StreamAdopted
inline constexpr FeatureLevel request_origins = 2;    // RequestOrigin in commands
inline constexpr FeatureLevel stream_moves = 2;       // MoveFinished, NodeEvacuated
inline constexpr FeatureLevel permanent_removal = 2;  // NodeGone::every_process
// ConsumerEvent steps, and the consumer settings of first_level_2_setting().
inline constexpr FeatureLevel consumer_events = 2;
inline constexpr FeatureLevel stream_features = 2;  // its stream settings
// RestoreEnded, EntryKind::consumer_restored, withheld payloads in checkpoints.
inline constexpr FeatureLevel backups = 2;
inline constexpr FeatureLevel skipped_message_ids = 2;   // SkippedEntry::message_id
inline constexpr FeatureLevel timed_stream_updates = 2;  // StreamUpdateEntry::time
// Memory streams off the disk: MemoryStreamReseeded, NodeFrame::replica_status.
inline constexpr FeatureLevel memory_logs = 2;
inline constexpr FeatureLevel span_counts = 5;      // index_keys::first_span_counts
inline constexpr FeatureLevel trims = 5;            // EntryKind::removal_deferred, trimmed
inline constexpr FeatureLevel table_blocks = 5;     // TTLs and the like in parts of their own
inline constexpr FeatureLevel limit_questions = 5;  // NodeFrame::limits_question, limits_answer
// The meta leader passes a request on to the leader of its stream.
inline constexpr FeatureLevel second_hop = 5;
inline constexpr FeatureLevel pair_survivors = 5;   // one of two replicas restarts its stream
inline constexpr FeatureLevel served_accounts = 5;  // node reports list no others
inline constexpr FeatureLevel peer_counts = 5;      // NodeReport::peers
inline constexpr FeatureLevel purged_pages = 5;     // index_keys::purged_below
// Checkpoints that keep large consumer and MQTT tables in chains of parts.
inline constexpr FeatureLevel part_chains = 5;
inline constexpr FeatureLevel mqtt_sessions = 3;  // EntryKind::mqtt and its checkpoint part
// NodeFrame::memory_report.
inline constexpr FeatureLevel memory_reports = 4;
// Checkpoints with listed subjects, merged index pages, summary blocks and unfinished counts.
inline constexpr FeatureLevel paged_index = 4;
inline constexpr FeatureLevel snapshot_skips = 4;         // NodeFrame::snapshot_skip
inline constexpr FeatureLevel reply_addresses = 4;        // restricted replies in metadata commands
inline constexpr FeatureLevel selecting_resets = 4;       // ConsumerEvent::selects_last_per_subject
inline constexpr FeatureLevel leader_relay = 4;           // LEADER lines on routes
inline constexpr FeatureLevel catalogue_parts = 4;        // a checkpoint part for each stream
inline constexpr FeatureLevel replicated_durability = 4;  // StreamConfig::durability
// ConsumerConfig::settings, and the ConsumerEvent steps from `held_back` on.
inline constexpr FeatureLevel consumer_settings = 4;
// ConsumerEvent::Kind::set_aside, and confirmations of dead letters that no client can send.
inline constexpr FeatureLevel safe_dead_letters = 5;
// ConsumerEvent::Kind::handed_over, and pins in the pull requests of a pausing leader.
inline constexpr FeatureLevel consumer_handover = 5;
// ConsumerEvent::Kind::keep_first_values and replaced_value_sent.
inline constexpr FeatureLevel kept_first_values = 5;
// OrderedPublish, Live and SyncRound, and the log changes that go with them.
inline constexpr FeatureLevel ordered_mqtt = 4;
// TimedRequest, WantsClock, DateWill and Unstored, and the log changes WillDated, GatewayHeard
// and RetainedUnsent.
inline constexpr FeatureLevel dated_mqtt = 5;
inline constexpr FeatureLevel expiry_lags = 5;          // expiry_note
inline constexpr FeatureLevel restored_schedules = 5;   // schedules_note
inline constexpr FeatureLevel shifted_message_ids = 5;  // EntryKind::message_ids_shifted
inline constexpr FeatureLevel batch_handover = 5;       // EntryKind::batches_handed_over
inline constexpr FeatureLevel mqtt_ids = 5;             // mqtt_id_header
inline constexpr FeatureLevel plain_copies = 5;         // mqtt_state::plain_copy_flag
inline constexpr FeatureLevel resumed_refreshes = 5;    // Missed for one connection
inline constexpr FeatureLevel unreadable_skips = 5;     // ConsumerEvent::Kind::finished
inline constexpr FeatureLevel reselections = 5;         // ConsumerEvent::Kind::reselected
inline constexpr FeatureLevel searched_positions = 5;   // ConsumerEvent::Kind::searched
inline constexpr FeatureLevel pause_probes = 5;         // the leader notices probe and probed
inline constexpr FeatureLevel deletion_receipts = 5;    // the leader notice deleted is confirmed
inline constexpr FeatureLevel saved_consumers = 5;      // MemoryConsumerSaved
inline constexpr FeatureLevel cluster_origins = 5;      // FeatureLevelRaised::origin
inline constexpr FeatureLevel endless_pulls = 5;        // ConsumerEvent::Kind::endless_pulls
}  // namespace feature

}  // namespace rubus
