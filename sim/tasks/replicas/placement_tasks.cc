// An operator removes, evacuates and replaces servers, without waiting or with a changed
// configuration. No such request may cost a stream or the metadata its quorum.
#include <algorithm>
#include <string>
#include <vector>

#include "engine/base/text_number.h"
#include "sim/tasks/task.h"

namespace rubus::sim {
namespace {

std::string server_name(const Node& node) { return "node" + number_text(node.number()); }

std::string ask_about(TaskWorld& world, const std::string& operation, const Node& node) {
  return std::string(world
                         .request("$JS.API." + operation,
                                  R"({"peer":")" + server_name(node) + "\"}",
                                  TaskWorld::operator_client)
                         .payload());
}

void replace_disk(Node& node) {
  node.end(false);
  node.lose_files();
  node.start_later(1000);
}

bool is_healthy(TaskWorld& world, Node& node) {
  return node.is_listening() && mentions(world.monitor(node, "/healthz"), R"("ok")");
}

// Each server's replicas move while the next removal is accepted.
void remove_two_servers_at_once(TaskWorld& world) {
  constexpr std::string_view names = "ABC";
  for (const char name : names) {
    world.api("STREAM.CREATE." + std::string{name}, config_with_replicas(name, 1));
    store_messages(world, std::string{name} + ".x", 5);
  }
  world.wait(milliseconds(draw(world, 1000)));
  for (const std::uint32_t number : {2U, 1U}) {
    world.eventually(seconds(20), "the server cannot be removed", [&] {
      const std::string answer = ask_about(world, "SERVER.REMOVE", world.nodes()[number]);
      return mentions(answer, R"("success":true)") || mentions(answer, "not a member");
    });
  }
  for (const std::uint32_t number : {2U, 1U}) {
    Node& node = world.nodes()[number];
    world.eventually(seconds(30), "a removed server does not stop", [&] {
      return mentions(world.monitor(node, "/healthz"), "was removed from the cluster");
    });
    node.end(false);
  }
  world.api("STREAM.CREATE.D", config_with_replicas('D', 1));  // needs a meta leader
  for (const char name : names) {
    world.verify({name});
  }
}

void try_to_move_a_survivor(TaskWorld& world) {
  world.api("STREAM.CREATE.A", config_with_replicas('A', 2));
  store_messages(world, "A.x", 20);
  Node& survivor = world.nodes()[world.leader_of("A")];
  const std::string info = world.api("STREAM.INFO.A");
  Node& lost = *std::ranges::find_if(world.nodes(), [&](const Node& node) {
    return &node != &survivor && mentions(info, "\"" + server_name(node) + "\"");
  });
  lost.end(false);
  const bool are_both_down = world.nodes().size() == 5;
  if (are_both_down) {
    survivor.end(false);
  }
  world.wait(seconds(6));
  world.api("STREAM.NAMES");  // until the clients have a server
  // Three servers would lose their quorum, and the removal of an offline server gives it up.
  const bool removes = world.nodes().size() == 4 && one_in(world, 2);
  const std::string answer =
      one_in(world, 3) ? std::string(world
                                         .request("$JS.API.ACCOUNT.STREAM.MOVE.$G.A",
                                                  R"({"server":")" + server_name(survivor) + "\"}",
                                                  TaskWorld::operator_client)
                                         .payload())
                       : ask_about(world, removes ? "SERVER.REMOVE" : "SERVER.EVACUATE", survivor);
  replace_disk(lost);
  if (are_both_down) {
    survivor.start_later(1000 + draw(world, 3'000'000));
  }
  store_messages(world, "A.x", 5);
  world.verify("A");
  require(mentions(answer, "may have the only copy"), "the request was answered: " + answer);
}

// The stream wants the tag "ssd". From its second start on, a server has `later_tags`.
void tag_servers(Scenario& scenario, const std::vector<std::vector<std::string>>& later_tags) {
  scenario.configure_node = [](std::uint32_t, Options& options) { options.monitor.tags = {"ssd"}; };
  scenario.reconfigure_node = [later_tags](std::uint32_t node, Options& options) {
    options.monitor.tags = later_tags[node];
  };
}

void create_tagged_stream(TaskWorld& world) {
  world.create_stream("A", R"(,"placement":{"tags":["ssd"]})");
  store_messages(world, "A.x", 20);
  wait_for_replicas(world, "A");
}

void refill_beside_a_retagged_server(TaskWorld& world) {
  create_tagged_stream(world);
  world.nodes()[1].end(false);
  world.nodes()[1].start_later(1000);
  world.end_faults();
  replace_disk(world.nodes()[2]);
  world.eventually(seconds(30), "a server stays unhealthy on its new disk",
                   [&] { return is_healthy(world, world.nodes()[2]); });
  world.nodes()[1].end(false);
  store_messages(world, "A.x", 5);
  world.verify("A");
}

void replace_a_server_by_an_unfit_one(TaskWorld& world) {
  create_tagged_stream(world);
  Node& node = world.nodes()[1 + world.random().below(2)];
  replace_disk(node);
  for (const Instant end = world.now() + seconds(10); world.now() < end;
       world.wait(milliseconds(20))) {
    require(!is_healthy(world, node), "a server is healthy without its replica");
  }
  const std::string health = world.monitor(node, "/healthz");
  require(mentions(health, "cannot restore a replica") &&
              mentions(health, node.number() == 1 ? "tags not matched" : "exclude tag set"),
          "the error names no cause: " + health);
  world.api("STREAM.UPDATE.A",
            R"({"name":"A","subjects":["A.>"],"allow_direct":true,"num_replicas":2,)"
            R"("placement":{"tags":["ssd"]}})");
  world.end_faults();
  world.verify("A");
}

}  // namespace

std::vector<Task> placement_tasks() {
  std::vector<Task> tasks = {
      {.name = "operations/two_removals", .play = remove_two_servers_at_once, .nodes = {3}},
      {.name = "operations/needed_survivor", .play = try_to_move_a_survivor, .nodes = {3, 4, 5}},
      {.name = "operations/retagged_server",
       .play = refill_beside_a_retagged_server,
       .nodes = {3},
       .configure =
           [](Scenario& scenario) {
             tag_servers(scenario, {{"ssd"}, {}, {"ssd"}});
           }},
      {.name = "operations/unfit_server",
       .play = replace_a_server_by_an_unfit_one,
       .nodes = {3},
       .configure =
           [](Scenario& scenario) {
             tag_servers(scenario, {{"ssd"}, {}, {"ssd", "!jetstream"}});
           }},
  };
  for (Task& task : tasks) {
    task.has_random_faults = false;
  }
  return tasks;
}

}  // namespace rubus::sim
