// The rules for message origins, and how an origin crosses a link.
#include <gtest/gtest.h>

#include <string>
#include <tuple>
#include <vector>

#include "engine/accounts/request_info.h"
#include "engine/peer/peer_lines.h"
#include "engine/peer/peer_parser.h"
#include "engine/routing/origin_rules.h"
#include "engine/routing/reply_address.h"

namespace rubus::test {
namespace {

TEST(OriginRules, reserved_subjects_need_a_request_or_an_event) {
  using enum OriginKind;
  // The subject, and what it needs in an ordinary account and in the system account.
  const std::vector<std::tuple<std::string_view, OriginKind, OriginKind>> table = {
      {"orders.new", reply, reply},
      {"_INBOX.a.b", reply, reply},
      {"$KV.bucket.key", reply, reply},
      {"$JS.M.token", reply, reply},
      {"$JS.S.token", reply, reply},
      {"$JSC.R.token", reply, reply},
      {"$SYS._INBOX.server.1", reply, reply},
      {"$JS.EVENT.ADVISORY.API", event, event},
      {"$SYS.SERVER.id.STATSZ", reply, event},
      {"$SYS.ACCOUNT.A.CLAIMS.UPDATE", reply, event},
      {"$MQTT.1.C.2", reply, request},
      {"$JSC.SYNC.x", reply, request},
      {"$SYS.DEBUG.SUBSCRIBERS", reply, request},
      {"$JS.API.INFO", request, request},
      {"$JS.hub.API.STREAM.DELETE.S", request, request},
      {"$JS.ACK.S.C.1.1.1.1.0", request, request},
      {"$JS.FC.S.C.x", request, request},
      {"$JS.SNAPSHOT.RESTORE.S.x", request, request},
      {"$SYS.REQ.USER.AUTH", request, request},
      {"$NRG.FLOW.x", request, request},
      {"_GR_.x", request, request}};
  for (const auto& [subject, ordinary, system] : table) {
    EXPECT_EQ(required_origin(subject, false), ordinary) << subject;
    EXPECT_EQ(required_origin(subject, true), system) << subject;
  }
}

TEST(OriginRules, a_response_is_a_request_only_on_a_subject_that_a_server_chose) {
  using enum OriginKind;
  EXPECT_EQ(response_origin(request, "$JS.ACK.S.C.1.1.1.1.0", false), request);
  EXPECT_EQ(response_origin(request, "$JS.ACK.S.C.1.1.1.1.0", true), reply);
  EXPECT_EQ(response_origin(output, "$JS.FC.S.C.x", false), output);
  EXPECT_EQ(response_origin(request, "alias.delete", false), output);
  EXPECT_EQ(response_origin(request, "alias.delete", true), reply);
}

TEST(ReplyAddress, keeps_the_restriction_with_the_subject) {
  for (const std::string_view subject : {"vault.x", "_R_.a.b"}) {
    const std::string address = restricted_reply_address(subject);
    EXPECT_EQ(read_reply_address(address).subject, subject);
    EXPECT_EQ(read_reply_address(address).origin, OriginKind::reply);
  }
  EXPECT_EQ(read_reply_address("vault.x").origin, OriginKind::output);
}

TEST(RequestInfoHeader, is_removed_in_every_spelling_and_the_rest_stays) {
  const std::string block = "NATS/1.0\r\nA: 1\r\nnats-REQUEST-info : {}\r\nB: 2\nC: 3\r\n\r\n";
  EXPECT_TRUE(mentions_request_info(block));
  EXPECT_EQ(without_request_info(block), "NATS/1.0\r\nA: 1\r\nB: 2 C: 3\r\n\r\n");
  EXPECT_EQ(without_request_info("NATS/1.0\r\nNats-Request-Info: {}\r\n\r\n"), "");
  EXPECT_FALSE(mentions_request_info("NATS/1.0\r\nNats-Request-Id: q\r\n\r\n"));
}

// The origin and the sender of each message; PeerResult::argument_error ends the list with "error".
std::vector<std::string> read_origins(const std::string& bytes, std::size_t chunk) {
  BlockPool pool;
  PeerParser parser(pool, PeerFlavour::route);
  std::vector<std::string> lines;
  for (std::size_t at = 0; at < bytes.size(); at += chunk) {
    parser.feed(Slice::copy_of(pool, std::string_view(bytes).substr(at, chunk)));
    for (PeerResult result = parser.next(); result != PeerResult::need_more;
         result = parser.next()) {
      if (result != PeerResult::message) {
        lines.emplace_back(result == PeerResult::argument_error ? "error" : "unexpected");
        return lines;
      }
      lines.push_back(origin_line(parser.message().message.origin, parser.sender()));
    }
  }
  return lines;
}

TEST(OriginLine, holds_until_the_next_one_in_any_chunks) {
  const std::string message = "RMSG $G a 16\r\n0123456789abcdef\r\n";
  const std::string initial = origin_line(initial_link_origin, {});
  const std::string reply = origin_line({OriginKind::reply, true}, {});
  const std::string named = origin_line({OriginKind::request, false}, R"(user="a b" server="n")");
  const std::string bytes = message + reply + message + message + named + message;
  for (std::size_t chunk = 1; chunk <= bytes.size(); ++chunk) {
    EXPECT_EQ(read_origins(bytes, chunk), (std::vector{initial, reply, reply, named})) << chunk;
  }
}

TEST(OriginLine, with_an_unknown_word_ends_the_connection) {
  for (const char* line : {"ORIGIN reply\r\n", "ORIGIN root open\r\n", "ORIGIN reply shut\r\n"}) {
    EXPECT_EQ(read_origins(line, 64), std::vector<std::string>{"error"}) << line;
  }
}

}  // namespace
}  // namespace rubus::test
