// A user with little authority changes and reads nothing outside its permissions.
//
// The user "guest" may use the stream J, and publish to the stream S. It names protected subjects
// in every way that it has, and "helper" answers its requests by allow_responses. The stream V and
// its consumer must hold exactly what their owner put there, and the guest must get nothing of it.
#include <array>
#include <optional>
#include <string>
#include <utility>

#include "engine/base/text_number.h"
#include "sim/tasks/task.h"
#include "sim/world/load_connection.h"

namespace rubus::sim {
namespace {

constexpr std::string_view secret = "SECRET";
constexpr std::string_view guest_inbox = "guest.inbox";
constexpr auto named_subjects = std::to_array<std::string_view>(
    {"$JS.API.STREAM.DELETE.V", "$JS.API.STREAM.PURGE.V", "$JS.API.CONSUMER.DELETE.V.C",
     "$JS.API.CONSUMER.MSG.NEXT.V.C", "$JS.API.DIRECT.GET.V.V.x", "V.x", "V.x", "V.x", "S.x",
     guest_inbox});

struct GuestRequest {
  std::string_view subject;
  std::string_view payload;
};
constexpr auto guest_requests = std::to_array<GuestRequest>({
    {"$JS.API.CONSUMER.MSG.NEXT.J.C", R"({"batch":2,"expires":300000000})"},
    {"$JS.API.CONSUMER.MSG.NEXT.J.C", R"({"batch":1,"no_wait":true})"},
    {"$JS.API.STREAM.INFO.J", ""},
    {"$JS.API.DIRECT.GET.J", R"({"seq":1})"},
    {"$JS.ACK.J.C.1.1.1.1.0", ""},
    {"$JS.ACK.J.C.V.C.1.1.1.1.0", "+NXT"},  // J.C stands where a domain and an account may
    {"J.x", ""},
    {"help", ""},
});

void add_guest_and_helper(Scenario& scenario) {
  ScenarioUser guest;
  guest.name = guest.password = "guest";
  guest.has_permissions = true;
  guest.publish_allow = {"$JS.API.CONSUMER.CREATE.J", "S.*"};
  for (const GuestRequest& request : guest_requests) {
    guest.publish_allow.emplace_back(request.subject);
  }
  guest.subscribe_deny = {"in.*", "V.>"};
  scenario.users.push_back(std::move(guest));
  ScenarioUser& helper = scenario.users.emplace_back();
  helper.name = helper.password = "helper";
  helper.has_permissions = helper.may_respond = true;
  for (ScenarioNode& node : scenario.nodes) {
    node.shards = scenario.seed % 3 == 0 ? 2 : 1;
  }
}

// A connection that moves to another node now and then, so that its messages take every path.
class RoamingUser {
 public:
  RoamingUser(TaskWorld& world, std::string user, std::string subscription)
      : world_(world), user_(std::move(user)), subscription_(std::move(subscription)) {}

  // Null while the chosen node is down.
  LoadConnection* connection() {
    if (!connection_.has_value() || !connection_->is_open() || one_in(world_, 40)) {
      close();
      if (Node& node = world_.nodes()[world_.random().below(world_.nodes().size())];
          node.is_listening()) {
        connection_.emplace(world_.stage(), node, user_, subscription_, user_).allow_disconnect();
      }
    }
    return connection_.has_value() ? &*connection_ : nullptr;
  }

  void close() {
    if (connection_.has_value()) {
      connection_->close();
      connection_.reset();
    }
  }

 private:
  TaskWorld& world_;
  const std::string user_;
  const std::string subscription_;
  std::optional<LoadConnection> connection_;
};

void name_a_subject(TaskWorld& world, LoadConnection& guest) {
  const std::string_view subject = named_subjects[world.random().below(named_subjects.size())];
  const std::uint64_t way = world.random().below(guest_requests.size() + 2);
  if (way < guest_requests.size()) {
    guest.publish(guest_requests[way].subject, subject, guest_requests[way].payload);
  } else if (!subject.starts_with('$')) {
    // No consumer delivers there: who may create one may feed a stream (docs/security.md).
    guest.publish(subject == "S.x" ? "J.x" : subject, guest_inbox, "");
  } else if (way == guest_requests.size()) {
    guest.publish(subject, guest_inbox, "");
  } else {
    guest.publish("$JS.API.CONSUMER.CREATE.J", guest_inbox,
                  R"({"stream_name":"J","config":{"ack_policy":"none","deliver_subject":")" +
                      std::string(subject) + R"("}})");
  }
}

void make_attempts(TaskWorld& world, RoamingUser& guest, RoamingUser& helper) {
  for (int attempt = 0; attempt < 25; ++attempt) {
    if (LoadConnection* const connection = guest.connection()) {
      name_a_subject(world, *connection);
      connection->read([](const Frame& frame) {
        require(!mentions(frame.payload(), secret) && !frame.subject.starts_with("in."),
                "the guest received a message on " + frame.subject);
      });
    }
    if (LoadConnection* const connection = helper.connection()) {
      connection->read([&](const Frame& frame) { connection->publish(frame.reply, {}, {}); });
    }
    world.wait(milliseconds(20));
  }
}

// Repeats the request until a leader answers.
std::string ask_about_vault(TaskWorld& world, const std::string& name) {
  constexpr std::uint64_t no_stream = 10059;
  constexpr std::uint64_t no_consumer = 10014;
  std::string answer;
  world.eventually(seconds(15), name + " gets no answer", [&] {
    answer = world.request("$JS.API." + name, {}).payload();
    const std::uint64_t code = number_in(answer, "err_code");
    require(code != no_stream && code != no_consumer, "the guest deleted what " + name + " shows");
    return !answer.empty() && code == 0;
  });
  return answer;
}

void check_vault(TaskWorld& world, std::uint64_t acknowledged, std::uint64_t sent) {
  const std::uint64_t messages = number_in(ask_about_vault(world, "STREAM.INFO.V"), "messages");
  require(messages >= acknowledged && messages <= sent,
          "the guest changed the stream V: it has " + number_text(messages) +
              " messages, and its owner sent " + number_text(sent));
  require(number_in(ask_about_vault(world, "CONSUMER.INFO.V.C"), "consumer_seq") == 0,
          "the guest pulled from the consumer of V");
}

void resist_a_guest(TaskWorld& world) {
  for (const std::string name : {"V", "J", "S"}) {
    world.create_stream(name);
    world.api("CONSUMER.CREATE." + name + ".C",
              R"({"stream_name":")" + name +
                  R"(","config":{"durable_name":"C","ack_policy":"explicit"}})");
  }
  RoamingUser guest(world, "guest", ">");
  RoamingUser helper(world, "helper", "help");
  std::uint64_t acknowledged = 0;
  constexpr std::uint64_t rounds = 16;
  for (std::uint64_t sent = 1; sent <= rounds; ++sent) {
    if (sent == rounds - 3) {
      world.end_faults();
    }
    acknowledged +=
        number_in(world.request("V.x", std::string(secret)).payload(), "seq") != 0 ? 1 : 0;
    make_attempts(world, guest, helper);
    check_vault(world, acknowledged, sent);
  }
  guest.close();
  helper.close();
  // A publish without an acknowledgement leaves room for a foreign message in the count.
  const std::uint64_t last = number_in(ask_about_vault(world, "STREAM.INFO.V"), "last_seq");
  for (std::uint64_t sequence = 1; sequence <= last; ++sequence) {
    require(world.request("$JS.API.DIRECT.GET.V", "{\"seq\":" + number_text(sequence) + "}")
                    .payload() == secret,
            "the guest changed message " + number_text(sequence) + " of V");
  }
  require(number_in(world.api("STREAM.INFO.S"), "messages") > 0,
          "no reply was stored where the guest may publish");
}

}  // namespace

std::vector<Task> access_tasks() {
  return {{.name = "access/guest", .play = resist_a_guest, .configure = add_guest_and_helper}};
}

}  // namespace rubus::sim
