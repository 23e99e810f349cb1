// The catalogue of a cluster: commands cross the wire unharmed, mean the same everywhere, and
// change nothing once they are pointless; and streams are placed evenly.
#include "engine/meta/catalogue.h"

#include <gtest/gtest.h>

#include <map>

#include "engine/meta/catalogue_decoder.h"
#include "engine/meta/placement.h"
#include "engine/meta/promises.h"
#include "engine/meta/saved_catalogue.h"
#include "engine/routing/subject.h"

namespace rubus {
namespace {

StreamWanted wanted(std::string name, std::vector<MemberId> members) {
  StreamWanted command;
  command.account = "A";
  command.created = {5};
  command.config.name = std::move(name);
  command.config.subjects = {"s"};
  command.config.replicas = static_cast<std::int32_t>(members.size());
  command.members = std::move(members);
  command.reply = "_INBOX.r";
  command.answer = StreamAnswer::created;
  return command;
}

Catalogue three_nodes() {
  Catalogue catalogue;
  for (std::uint64_t number = 1; number <= 3; ++number) {
    catalogue.apply(number, NodeKnown{{number}, "n" + std::to_string(number), "h", {}});
  }
  return catalogue;
}

std::string written(const Catalogue& catalogue) {
  std::string bytes;
  PackWriter writer(bytes);
  catalogue.write(writer);
  return bytes;
}

}  // namespace

TEST(Catalogue, a_log_is_adopted_once_even_after_deletion_and_a_checkpoint) {
  Catalogue catalogue = three_nodes();
  catalogue.apply(4, FeatureLevelRaised{2});
  const StreamAdopted offer{{1}, {7}, "A", {5}, wanted("S", {{1}}).config};
  EXPECT_EQ(catalogue.apply(5, offer), GroupId{5});
  EXPECT_EQ(catalogue.apply(6, StreamAdopted{{2}, {7}, "A", {5}, offer.config}), GroupId());
  catalogue.apply(7, StreamUnwanted{{5}, "A", {}});
  const std::string bytes = written(catalogue);
  PackReader reader(bytes);
  ASSERT_TRUE(catalogue.read(reader));
  EXPECT_EQ(catalogue.apply(8, offer), GroupId());
  EXPECT_EQ(catalogue.find_adopted({1}, {7}), GroupId{5});
}

TEST(Catalogue, keeps_its_first_origin_in_entries_and_checkpoints) {
  Catalogue catalogue = three_nodes();
  for (const std::uint64_t origin : {0U, 77U, 0U, 88U}) {
    CatalogueCommand decoded;
    ASSERT_TRUE(read_catalogue_entry(
        catalogue_entry(FeatureLevelRaised{feature::cluster_origins, origin}), decoded));
    catalogue.apply(catalogue.applied() + 1, decoded);
  }
  const std::string bytes = written(catalogue);
  PackReader reader(bytes);
  Catalogue restored;
  ASSERT_TRUE(restored.read(reader));
  EXPECT_EQ(restored.origin(), 77U);
}

TEST(Catalogue, saves_consumers_up_to_a_limit_until_their_stream_is_deleted) {
  Catalogue catalogue = three_nodes();
  const auto apply = [&catalogue](const CatalogueCommand& command) {
    CatalogueCommand decoded;
    EXPECT_TRUE(read_catalogue_entry(catalogue_entry(command), decoded));
    return catalogue.apply(catalogue.applied() + 1, decoded);
  };
  apply(FeatureLevelRaised{feature::saved_consumers});
  const std::uint64_t empty_bytes = catalogue.memory_bytes();
  const GroupId group = apply(wanted("S", {{1}}));
  const std::string half(SavedConsumers::bytes_max / 2, 'x');
  for (const char* const name : {"kept", "deleted", "grown"}) {
    apply(MemoryConsumerSaved{group, name, "{}"});
  }
  apply(MemoryConsumerSaved{group, "kept", half});
  apply(MemoryConsumerSaved{group, "deleted", {}});
  apply(MemoryConsumerSaved{group, "grown", half});
  const std::string bytes = written(catalogue);
  PackReader reader(bytes);
  ASSERT_TRUE(catalogue.read(reader));
  EXPECT_TRUE(catalogue.consumers().of(group) ==
              (SavedConsumers::Configs{{"grown", "{}"}, {"kept", half}}));
  apply(StreamUnwanted{group, "A", {}});
  apply(MemoryConsumerSaved{group, "late", "{}"});
  EXPECT_TRUE(catalogue.consumers().empty());
  EXPECT_EQ(catalogue.memory_bytes(), empty_bytes);
}

TEST(SavedConsumers, a_large_stream_leaves_a_reserve_for_small_ones) {
  SavedConsumers saved;
  const GroupId small{1};
  const GroupId large{2};
  const std::string config(1000, 'x');
  for (const GroupId group : {large, small}) {
    for (int number = 1000; number < 2000; ++number) {
      saved.apply({group, std::to_string(number), config});
    }
  }
  std::string bytes;
  PackWriter writer(bytes);
  saved.write(writer);
  PackReader reader(bytes);
  SavedConsumers copy;
  ASSERT_TRUE(copy.read(reader));
  EXPECT_EQ(copy.of(large).size(), SavedConsumers::bytes_max / 1004);
  EXPECT_EQ(copy.of(small).size(), SavedConsumers::small_stream_bytes / 1004);
  EXPECT_TRUE(copy.is_change({large, "1000", {}})) << "a deletion needs no capacity";
}

TEST(CatalogueDecoder, gives_the_same_catalogue_for_any_pieces_and_memory) {
  Catalogue catalogue = three_nodes();
  catalogue.apply(catalogue.applied() + 1, FeatureLevelRaised{4});
  for (int number = 0; number < 40; ++number) {
    catalogue.apply(catalogue.applied() + 1, wanted("S" + std::to_string(number), {{1}}));
  }
  SavedCatalogue saved;
  saved.restore(catalogue, {});
  const std::string bytes = written(catalogue);
  EXPECT_LT(saved.piece(0, bytes.size()).size(), bytes.size() / 2) << "a piece has few streams";
  for (const std::size_t size : {1UL, 97UL, bytes.size()}) {
    for (const std::size_t memory : {0UL, bytes.size() / 2, bytes.size()}) {
      CatalogueDecoder decoder;
      while (decoder.received_bytes() < bytes.size()) {
        decoder.add(saved.piece(decoder.received_bytes(), size), decoder.received_bytes() < memory);
      }
      EXPECT_EQ(decoder.decoded_memory_bytes() == catalogue.memory_bytes(), memory == bytes.size());
      std::optional<CatalogueDecoder::Result> result = decoder.finish();
      ASSERT_TRUE(result.has_value());
      EXPECT_EQ(written(result->catalogue), bytes);
      EXPECT_EQ(written(result->copy.value_or(Catalogue())) == bytes, memory == bytes.size());
      SaveCheckpoint checkpoint;
      result->saved.save(result->catalogue, checkpoint);
      Catalogue restarted;
      ASSERT_TRUE(read_catalogue_checkpoint(checkpoint.parts, restarted));
      EXPECT_EQ(written(restarted), bytes);
    }
  }
  CatalogueDecoder cut_off;
  cut_off.add(std::string_view(bytes).substr(0, bytes.size() / 2), true);
  EXPECT_FALSE(cut_off.finish().has_value());
}

TEST(SavedCatalogue, writes_only_changed_streams_from_level_4_and_sends_the_same_bytes) {
  Catalogue catalogue = three_nodes();
  SavedCatalogue saved;
  std::map<std::uint64_t, std::string> stored;
  const auto apply = [&](const CatalogueCommand& command) {
    saved.note_change(catalogue, catalogue.apply(catalogue.applied() + 1, command));
  };
  // Returns how many parts were written. Then it restarts from them.
  const auto save = [&] {
    SaveCheckpoint checkpoint;
    saved.save(catalogue, checkpoint);
    std::string sent;
    while (sent.size() < saved.size()) {
      sent += saved.piece(sent.size(), 97);
    }
    EXPECT_EQ(sent, written(catalogue));
    for (const CheckpointPart& part : checkpoint.parts) {
      stored[part.key] = part.bytes;
    }
    std::vector<CheckpointPart> parts;
    for (const auto& [key, bytes] : stored) {
      if (!bytes.empty()) {
        parts.insert(parts.begin(), {key, bytes});
      }
    }
    EXPECT_TRUE(read_catalogue_checkpoint(parts, catalogue));
    EXPECT_EQ(written(catalogue), sent);
    saved.restore(catalogue, parts);
    return checkpoint.parts.size();
  };
  apply(FeatureLevelRaised{3});
  apply(StreamAdopted{{1}, {7}, "A", {5}, wanted("ADOPTED", {{1}}).config});
  for (int number = 0; number < 9; ++number) {
    apply(wanted("S" + std::to_string(number), {{1}}));
  }
  EXPECT_EQ(save(), 1U);
  apply(FeatureLevelRaised{4});
  EXPECT_EQ(save(), 11U);
  apply(BarrierReached{1});
  EXPECT_EQ(save(), 1U);

  StreamWanted moved = wanted("S1", {{2}});
  moved.group = catalogue.find("A", "S1");
  apply(moved);
  apply(StreamUnwanted{catalogue.find("A", "S2"), "A", {}});
  EXPECT_EQ(save(), 3U);
  EXPECT_EQ(catalogue.streams().size(), 9U);
  EXPECT_EQ(catalogue.find(GroupId{5})->adopted_log, LogId{7});
}

TEST(SavedCatalogue, has_more_streams_than_a_snapshot_piece_below_level_4) {
  Catalogue catalogue = three_nodes();
  for (int number = 0; number < 40; ++number) {
    catalogue.apply(catalogue.applied() + 1, wanted("S" + std::to_string(number), {{1}}));
  }
  SaveCheckpoint checkpoint;
  SavedCatalogue().save(catalogue, checkpoint);
  ASSERT_EQ(checkpoint.parts.size(), 1U);
  EXPECT_EQ(checkpoint.parts.front().bytes, written(catalogue));
}

TEST(Catalogue, the_index_misses_no_overlap) {
  const std::vector<std::string> patterns = {">",
                                             "*",
                                             "a",
                                             "ab",
                                             "a.>",
                                             "a.b",
                                             "a.*.c",
                                             "*.b",
                                             "a.b.c",
                                             "a.bc",
                                             "b.b",
                                             "a.b.c.d.e.f.g.h.i",
                                             "a.b.c.d.e.f.g.h.*"};
  Catalogue catalogue;
  for (const std::string& pattern : patterns) {
    StreamWanted command = wanted(pattern, {{1}});
    command.config.subjects = {pattern};
    catalogue.apply(catalogue.applied() + 1, command);
  }
  for (const std::string& one : patterns) {
    for (const std::string& other : patterns) {
      const auto found = catalogue.stream_index().overlap_candidates("A", std::vector{one, other});
      for (const std::string& each : patterns) {
        EXPECT_TRUE(found.contains(catalogue.find("A", each)) || !subjects_overlap(one, each))
            << one << " " << other << " " << each;
      }
    }
  }
  EXPECT_EQ(
      catalogue.stream_index().overlap_candidates("A", std::vector<std::string>{"b.b"}).size(), 4U);
  EXPECT_TRUE(catalogue.stream_index().overlap_candidates("B", patterns).empty());
}

TEST(Catalogue, the_index_follows_updates_checkpoints_and_deletions) {
  Catalogue catalogue = three_nodes();
  const StreamIndex& index = catalogue.stream_index();
  StreamWanted command = wanted("S", {{1}});
  command.config.mirror.emplace().name = "O";
  const GroupId group = catalogue.apply(4, command);
  EXPECT_EQ(index.mirrors_of("A", "O"), std::vector{group});
  command = wanted("S", {{2}, {3}});
  command.group = group;
  catalogue.apply(5, command);
  EXPECT_TRUE(index.mirrors_of("A", "O").empty());
  EXPECT_EQ(index.load({1}).streams, 0);
  const std::string bytes = written(catalogue);
  PackReader reader(bytes);
  ASSERT_TRUE(catalogue.read(reader));
  EXPECT_EQ(index.load({3}).replicated, 1);
  catalogue.apply(6, StreamUnwanted{group, "A", {}});
  EXPECT_EQ(index.load({2}).led, 0);
  EXPECT_TRUE(index.overlap_candidates("A", command.config.subjects).empty());
}

TEST(Catalogue, a_move_ends_only_with_its_latest_assignment) {
  Catalogue catalogue = three_nodes();
  catalogue.apply(4, FeatureLevelRaised{2});
  StreamWanted command = wanted("S", {{1}});
  command.group = catalogue.apply(5, command);
  command.members = {{2}};
  catalogue.apply(6, command);
  command.members = {{3}};
  catalogue.apply(7, command);
  catalogue.apply(8, MoveFinished{command.group, 6});
  const std::string bytes = written(catalogue);
  PackReader reader(bytes);
  ASSERT_TRUE(catalogue.read(reader));
  ASSERT_TRUE(catalogue.is_moving_off({1}));
  EXPECT_EQ(catalogue.find_move(command.group)->members, std::vector<MemberId>{{1}});
  catalogue.apply(9, MoveFinished{command.group, 7});
  EXPECT_FALSE(catalogue.is_moving_off({1}));
}

TEST(Catalogue, a_move_keeps_the_placement_and_no_second_configuration) {
  Catalogue catalogue = three_nodes();
  catalogue.apply(4, FeatureLevelRaised{2});
  StreamWanted command = wanted("S", {{1}});
  command.config.metadata.emplace_back("large", std::string(50'000, 'x'));
  command.config.has_placement = true;
  command.config.placement.tags = {"ssd"};
  command.group = catalogue.apply(5, command);
  command.members = {{2}};
  command.config.placement.tags = {"disk"};
  catalogue.apply(6, command);
  const std::string bytes = written(catalogue);
  EXPECT_LT(bytes.size(), 55'000U);
  PackReader reader(bytes);
  ASSERT_TRUE(catalogue.read(reader));
  EXPECT_EQ(catalogue.find_move(command.group)->config.placement.tags,
            std::vector<std::string>{"ssd"});
}

TEST(Catalogue, a_minority_of_the_replicas_may_be_offline) {
  using Members = std::vector<MemberId>;
  PlacementRequest request{3, {}, {}};
  request.offline = {{1}};
  EXPECT_EQ(place(three_nodes(), {{2}, {3}}, request), (Members{{2}, {3}, {1}}));
  request.replicas = 2;
  EXPECT_EQ(place(three_nodes(), {{2}, {3}}, request), (Members{{2}, {3}}));
  request.full = {{3}};
  EXPECT_EQ(place(three_nodes(), {{2}, {3}}, request), Members());
  request = {3, {{3}}, {}};
  request.offline = {{1}, {2}};
  EXPECT_EQ(place(three_nodes(), {{3}}, request), Members());
}

TEST(Catalogue, fewer_replicas_keep_the_leader) {
  const std::vector<MemberId> all{{1}, {2}, {3}};
  for (const MemberId leader : all) {
    PlacementRequest request{1, all, {}};
    request.leader = leader;
    EXPECT_EQ(place(three_nodes(), all, request), std::vector{leader});
  }
}

TEST(Catalogue, fewer_replicas_keep_a_server_that_still_has_the_tags) {
  Catalogue catalogue = three_nodes();
  catalogue.apply(4, NodeKnown{{3}, "n3", "h", {"eu"}});
  const std::vector<MemberId> all{{1}, {2}, {3}};
  PlacementRequest request{1, all, {"eu"}};
  request.tags_of_kept.emplace();
  request.leader = {1};
  EXPECT_EQ(place(catalogue, all, request), (std::vector<MemberId>{{3}}));
}

TEST(Catalogue, replicas_go_to_different_unique_tags) {
  Catalogue catalogue = three_nodes();
  catalogue.apply(4, NodeKnown{{2}, "n2", "h", {"az:1"}});
  catalogue.apply(5, NodeKnown{{3}, "n3", "h", {"az:1"}});
  catalogue.apply(6, NodeKnown{{4}, "n4", "h", {"az:2"}});
  const std::vector<MemberId> all{{1}, {2}, {3}, {4}};
  EXPECT_EQ(place(catalogue, all, {2, {}, {}, {}, {}, "AZ"}), (std::vector<MemberId>{{2}, {4}}));
  EXPECT_EQ(place(catalogue, all, {2, {}, {"az:1"}, {}, {}, "az"}),
            (std::vector<MemberId>{{2}, {3}}));
  EXPECT_TRUE(place(catalogue, all, {3, {}, {}, {}, {}, "az"}).empty());
}

TEST(Catalogue, a_command_is_read_as_it_was_written) {
  CatalogueCommand read;
  ASSERT_TRUE(read_catalogue_entry(catalogue_entry(wanted("S", {{2}, {1}})), read));
  const StreamWanted& stream = std::get<StreamWanted>(read);
  EXPECT_EQ(stream.config.name, "S");
  EXPECT_EQ(stream.members, (std::vector<MemberId>{{2}, {1}}));
  EXPECT_EQ(stream.reply, "_INBOX.r");
  EXPECT_EQ(stream.answer, StreamAnswer::created);
  ASSERT_TRUE(read_catalogue_entry(catalogue_entry(StreamUnwanted{{9}, "A", "r"}), read));
  EXPECT_EQ(std::get<StreamUnwanted>(read).group, GroupId{9});
}

TEST(Catalogue, an_entry_that_is_cut_anywhere_is_refused) {
  const std::string entry = catalogue_entry(wanted("S", {{1}}));
  for (std::size_t size = 0; size < entry.size(); ++size) {
    CatalogueCommand read;
    EXPECT_FALSE(read_catalogue_entry(std::string_view(entry).substr(0, size), read)) << size;
  }
}

TEST(Catalogue, a_stream_is_called_by_the_entry_that_made_it) {
  Catalogue catalogue = three_nodes();
  EXPECT_EQ(catalogue.apply(7, wanted("S", {{1}})), GroupId{7});
  EXPECT_EQ(catalogue.find("A", "S"), GroupId{7});
  EXPECT_EQ(catalogue.find("B", "S"), GroupId());
}

TEST(Catalogue, a_name_that_is_taken_is_not_given_again) {
  Catalogue catalogue = three_nodes();
  catalogue.apply(7, wanted("S", {{1}}));
  EXPECT_EQ(catalogue.apply(8, wanted("S", {{2}})), GroupId());
  EXPECT_EQ(catalogue.find(GroupId{7})->members, (std::vector<MemberId>{{1}}));
}

TEST(Catalogue, a_change_of_a_stream_that_was_deleted_changes_nothing) {
  Catalogue catalogue = three_nodes();
  catalogue.apply(7, wanted("S", {{1}}));
  EXPECT_EQ(catalogue.apply(8, StreamUnwanted{{7}, "A", {}}), GroupId{7});
  StreamWanted late = wanted("S", {{2}});
  late.group = {7};
  EXPECT_EQ(catalogue.apply(9, late), GroupId());
  EXPECT_TRUE(catalogue.streams().empty());
  EXPECT_EQ(catalogue.apply(10, StreamUnwanted{{7}, "A", {}}), GroupId());
}

// Clients ask again while the first members are still away: these have to find out who begins.
TEST(Catalogue, the_first_members_of_a_stream_are_remembered_whatever_comes_later) {
  Catalogue catalogue = three_nodes();
  catalogue.apply(7, wanted("S", {{2}, {1}}));
  StreamWanted later = wanted("S", {{1}, {3}});
  later.group = {7};
  catalogue.apply(8, later);
  EXPECT_EQ(catalogue.find(GroupId{7})->members, (std::vector<MemberId>{{1}, {3}}));
  EXPECT_EQ(catalogue.find(GroupId{7})->founders, (std::vector<MemberId>{{2}, {1}}));
}

TEST(Catalogue, who_was_left_out_of_a_stream_is_remembered_when_it_comes_back) {
  Catalogue catalogue = three_nodes();
  catalogue.apply(7, wanted("S", {{1}, {2}}));
  for (std::uint64_t index = 8; index < 12; ++index) {
    StreamWanted later =
        wanted("S", index % 2 == 0 ? std::vector<MemberId>{{1}} : std::vector<MemberId>{{1}, {2}});
    later.group = {7};
    catalogue.apply(index, later);
  }
  EXPECT_EQ(catalogue.find(GroupId{7})->departures_of({1}), 0U);
  EXPECT_EQ(catalogue.find(GroupId{7})->departures_of({2}), 2U);
}

TEST(Catalogue, a_dismissed_server_may_come_again_once_it_was_started_again) {
  Catalogue catalogue = three_nodes();
  catalogue.apply(7, NodeGone{{2}, "first start"});
  EXPECT_EQ(catalogue.find(MemberId{2}), nullptr);
  EXPECT_TRUE(catalogue.is_dismissed({2}, "first start"));
  EXPECT_FALSE(catalogue.is_dismissed({2}, "second start"));
  catalogue.apply(8, NodeKnown{{2}, "n2", "h", {}});
  EXPECT_FALSE(catalogue.is_dismissed({2}, "first start"));
}

TEST(Catalogue, a_checkpoint_holds_everything) {
  Catalogue catalogue = three_nodes();
  catalogue.apply(5, NodeGone{{2}, "its process"});
  catalogue.apply(6, wanted("S", {{1}, {2}}));
  StreamWanted later = wanted("S", {{1}, {3}});
  later.group = {6};
  catalogue.apply(7, later);
  const std::string untagged = written(catalogue);
  catalogue.apply(8, NodeKnown{{3}, "n3", "h", {"ssd", "az:2"}});
  const std::string bytes = written(catalogue);
  EXPECT_GT(bytes.size(), untagged.size());
  Catalogue again;
  PackReader reader(bytes);
  ASSERT_TRUE(again.read(reader));
  EXPECT_EQ(written(again), bytes);
  EXPECT_EQ(again.find("A", "S"), GroupId{6});
  EXPECT_EQ(again.find(GroupId{6})->departures_of({2}), 1U);
  EXPECT_TRUE(again.is_dismissed({2}, "its process"));
  EXPECT_EQ(again.applied(), 8U);
  EXPECT_EQ(again.find(MemberId{3})->tags, (std::vector<std::string>{"ssd", "az:2"}));
}

TEST(Placement, streams_of_one_replica_are_spread_over_all_nodes) {
  Catalogue catalogue = three_nodes();
  const std::vector<MemberId> present{{1}, {2}, {3}};
  for (std::uint64_t index = 10; index < 16; ++index) {
    const std::vector<MemberId> members = place(catalogue, present, {1, {}, {}});
    ASSERT_EQ(members.size(), 1U);
    catalogue.apply(index, wanted("S" + std::to_string(index), members));
  }
  std::vector<int> kept(4);
  for (const auto& [group, stream] : catalogue.streams()) {
    ++kept[stream.members.front().value];
  }
  EXPECT_EQ(kept, (std::vector<int>{0, 2, 2, 2}));
}

TEST(Placement, leaders_of_streams_that_all_keep_are_spread_as_well) {
  Catalogue catalogue = three_nodes();
  std::vector<int> led(4);
  for (std::uint64_t index = 10; index < 16; ++index) {
    const std::vector<MemberId> members = place(catalogue, {{1}, {2}, {3}}, {3, {}, {}});
    ASSERT_EQ(members.size(), 3U);
    ++led[members.front().value];
    catalogue.apply(index, wanted("S" + std::to_string(index), members));
  }
  EXPECT_EQ(led, (std::vector<int>{0, 2, 2, 2}));
}

TEST(Placement, a_stream_that_shrinks_stays_with_those_who_are_there) {
  EXPECT_EQ(place(three_nodes(), {{2}, {3}}, {1, {{1}, {2}, {3}}, {}}),
            (std::vector<MemberId>{{2}}));
  EXPECT_EQ(place(three_nodes(), {{2}, {3}}, {2, {{1}, {2}, {3}}, {}}),
            (std::vector<MemberId>{{2}, {3}}));
}

TEST(Placement, more_replicas_than_nodes_are_refused) {
  EXPECT_TRUE(place(three_nodes(), {{1}, {2}, {3}}, {4, {}, {}}).empty());
  EXPECT_TRUE(place(three_nodes(), {{1}, {2}}, {3, {}, {}}).empty());
}

TEST(Placement, who_keeps_a_stream_keeps_it_and_a_lost_node_is_replaced) {
  const Catalogue catalogue = three_nodes();
  EXPECT_EQ(place(catalogue, {{1}, {2}, {3}}, {2, {{3}}, {}}), (std::vector<MemberId>{{3}, {1}}));
}

TEST(Placement, a_stream_lies_only_where_all_its_tags_are) {
  Catalogue catalogue = three_nodes();
  catalogue.apply(4, NodeKnown{{2}, "n2", "h", {"ssd", "az:1"}});
  catalogue.apply(5, NodeKnown{{3}, "n3", "h", {"ssd"}});
  const std::vector<MemberId> all{{1}, {2}, {3}};
  EXPECT_EQ(place(catalogue, all, {2, {}, {"SSD"}}), (std::vector<MemberId>{{2}, {3}}));
  EXPECT_EQ(place(catalogue, all, {1, {}, {"ssd", "az:1"}}), (std::vector<MemberId>{{2}}));
  EXPECT_TRUE(place(catalogue, all, {3, {}, {"ssd"}}).empty());
  // Who keeps it and has not the tags gives it up.
  EXPECT_EQ(place(catalogue, all, {1, {{1}}, {"ssd"}}), (std::vector<MemberId>{{2}}));
}

StreamConfig of_bytes(std::string name, std::int64_t most) {
  StreamConfig config;
  config.name = std::move(name);
  config.storage = StorageKind::file;
  config.max_bytes = most;
  return config;
}

TEST(Promises, a_node_promises_no_more_than_it_has) {
  Catalogue catalogue = three_nodes();
  StreamWanted large = wanted("LARGE", {{1}, {2}});
  large.config = of_bytes("LARGE", 700);
  catalogue.apply(10, large);
  const SortedMap<MemberId, StorageRoom> rooms{{{1}, {-1, 1000}}, {{2}, {-1, -1}}, {{3}, {0, 300}}};
  const auto full = [&](const StreamConfig& config) {
    return nodes_without_room(catalogue, rooms, "A", config);
  };
  EXPECT_EQ(full(of_bytes("S", 300)), (std::vector<MemberId>{}));
  EXPECT_EQ(full(of_bytes("S", 301)), (std::vector<MemberId>{{1}, {3}}));
  EXPECT_EQ(full(of_bytes("S", -1)), (std::vector<MemberId>{}));
  // What it was promised before counts no more.
  EXPECT_EQ(full(of_bytes("LARGE", 1000)), (std::vector<MemberId>{{3}}));
  StreamConfig in_memory = of_bytes("S", 1);
  in_memory.storage = StorageKind::memory;
  EXPECT_EQ(full(in_memory), (std::vector<MemberId>{{3}}));
  EXPECT_EQ(place(catalogue, {{1}, {2}, {3}}, {2, {}, {}, {{1}}}),
            (std::vector<MemberId>{{2}, {3}}));
  EXPECT_TRUE(has_room(catalogue, {0, 1000}, "A", of_bytes("S", 300)));
  EXPECT_FALSE(has_room(catalogue, {0, 1000}, "A", of_bytes("S", 301)));
  EXPECT_TRUE(has_room(catalogue, {0, 1000}, "another", of_bytes("S", 1000)));
}

}  // namespace rubus
