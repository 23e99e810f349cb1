// The small requests of the API: which bodies are read, and what is said of bad ones. The cases are
// those of the recorded conversations.
#include "engine/jetstream/api/requests.h"

#include <gtest/gtest.h>

#include "engine/consumer/pull_request.h"

namespace rubus {
namespace {

template <class Request>
std::string refusal_of(std::string_view body, bool is_strict = true) {
  Request request;
  const std::optional<ApiError> error = read_request(body, is_strict, request);
  return error.has_value() ? std::to_string(error->error_code) + " " + error->description : "";
}

std::string direct_refusal(std::string_view body) {
  MessageGetRequest request;
  return read_direct_get(body, request);
}

std::string pull_refusal(std::string_view body) {
  PullRequest request;
  const std::string status = read_pull_request(body, request);
  return status.empty() ? std::string(priority_refusal({}, request)) : status;
}

PullRequest pull(std::string_view body) {
  PullRequest request;
  EXPECT_EQ(read_pull_request(body, request), "") << body;
  return request;
}

TEST(OptionalRequests, are_read_only_if_they_begin_like_json) {
  StreamListRequest list;
  EXPECT_FALSE(read_request(" {\"offset\":3,\"Subject\":\"a\"}", true, list).has_value());
  EXPECT_EQ(list.offset, 3);
  EXPECT_EQ(list.subject, "a");
  for (const std::string_view body : {"", " ", "xyz", "5", "{}", "{ }"}) {
    EXPECT_EQ(refusal_of<StreamListRequest>(body), "") << body;
    EXPECT_EQ(refusal_of<PauseRequest>(body), "") << body;
  }
  EXPECT_EQ(refusal_of<StreamInfoRequest>(" {\"bogus\":1}"),
            "10025 invalid JSON: json: unknown field \"bogus\"");
  EXPECT_EQ(refusal_of<StreamInfoRequest>("{\"offset\":"), "10025 invalid JSON: unexpected EOF");
  EXPECT_EQ(refusal_of<ConsumerListRequest>("{\"subject\":\"a\"}"),
            "10025 invalid JSON: json: unknown field \"subject\"");
}

TEST(LenientRequests, may_have_unknown_fields) {
  EXPECT_EQ(refusal_of<ConsumerListRequest>("{\"subject\":\"a\"}", false), "");
  EXPECT_EQ(refusal_of<ConsumerListRequest>("{\"offset\":", false),
            "10025 invalid JSON: unexpected end of JSON input");
}

TEST(PurgeRequest, has_a_sequence_or_a_number_to_keep_but_not_both) {
  EXPECT_EQ(refusal_of<PurgeRequest>(R"({"filter":"s.1","keep":2})"), "");
  EXPECT_EQ(refusal_of<PurgeRequest>(R"({"seq":5,"keep":2})"), "10003 bad request");
}

TEST(MessageDeleteRequest, must_say_something) {
  EXPECT_EQ(refusal_of<MessageDeleteRequest>(""), "10003 bad request");
  EXPECT_EQ(refusal_of<MessageDeleteRequest>(" {\n} "), "10003 bad request");
  EXPECT_EQ(refusal_of<MessageDeleteRequest>("{\"seq\":0}"), "");
  EXPECT_EQ(refusal_of<MessageDeleteRequest>("{\"seq\":\"a\"}"),
            "10025 invalid JSON: json: cannot unmarshal string into Go struct field "
            "JSApiMsgDeleteRequest.seq of type uint64");
}

TEST(PauseRequest, resumes_with_the_zero_time) {
  PauseRequest request;
  EXPECT_FALSE(
      read_request(R"({"pause_until":"2099-01-01T00:00:00Z"})", true, request).has_value());
  EXPECT_TRUE(request.pause_until.has_value());
  EXPECT_FALSE(
      read_request(R"({"pause_until":"0001-01-01T00:00:00Z"})", true, request).has_value());
  EXPECT_FALSE(request.pause_until.has_value());
}

TEST(MessageGetRequest, names_its_message_in_one_way) {
  for (const std::string_view body :
       {R"({"seq":1})", R"({"last_by_subj":"s.*"})", R"({"next_by_subj":"s"})",
        R"({"seq":3,"next_by_subj":"s"})", R"({"start_time":"2020-01-01T00:00:00Z"})",
        R"({"start_time":"2020-01-01T00:00:00Z","next_by_subj":"s.2"})"}) {
    EXPECT_EQ(refusal_of<MessageGetRequest>(body), "") << body;
    EXPECT_EQ(direct_refusal(body), "") << body;
  }
  for (const std::string_view body :
       {"", "{}", R"({"seq":0})", R"({"seq":1,"last_by_subj":"s"})",
        R"({"seq":1,"start_time":"2020-01-01T00:00:00Z"})",
        R"({"last_by_subj":"s","next_by_subj":"s"})", R"({"seq":1,"batch":2})",
        R"({"last_by_subj":"s","start_time":"2020-01-01T00:00:00Z"})", R"({"seq":1,"max_bytes":2})",
        R"({"multi_last":["s.>"]})"}) {
    EXPECT_EQ(refusal_of<MessageGetRequest>(body), "10003 bad request") << body;
  }
}

TEST(DirectGet, is_refused_with_a_status) {
  for (const std::string_view body : {"", "{}", R"({"seq":0})", R"({"bogus":1})", R"({"batch":2})",
                                      R"({"multi_last":[]})", R"({"up_to_seq":3})"}) {
    EXPECT_EQ(direct_refusal(body), "408 Empty Request") << body;
  }
  EXPECT_EQ(direct_refusal("x"), "408 Malformed Request");
  EXPECT_EQ(direct_refusal("{\"seq\":"), "408 Malformed Request");
  for (const std::string_view body :
       {R"({"seq":1,"last_by_subj":"s"})", R"({"last_by_subj":"s","batch":2})",
        R"({"last_by_subj":"s","multi_last":["s"]})", R"({"next_by_subj":"s","multi_last":["s"]})",
        R"({"multi_last":["s"],"up_to_seq":3,"up_to_time":"2099-01-01T00:00:00Z"})"}) {
    EXPECT_EQ(direct_refusal(body), "408 Bad Request") << body;
  }
  EXPECT_EQ(direct_refusal(R"({"seq":1,"multi_last":["s.1"]})"), "");
}

TEST(PullRequest, asks_for_one_message_unless_it_says_more) {
  for (const std::string_view body : {"", "  ", "xx", "0", "-3", "{}", R"({"batch":-1})", "[5]"}) {
    EXPECT_EQ(pull(body), PullRequest{}) << body;
  }
  EXPECT_EQ(pull(" 12\n").batch, 12);
  const PullRequest full =
      pull(R"({"batch":5,"expires":100,"idle_heartbeat":50,"max_bytes":7,"no_wait":true,"x":1})");
  EXPECT_EQ(full.batch, 5);
  EXPECT_EQ(full.expires, nanoseconds(100));
  EXPECT_EQ(full.idle_heartbeat, nanoseconds(50));
  EXPECT_EQ(full.max_bytes, 7);
  EXPECT_TRUE(full.no_wait);
}

TEST(PullRequest, is_refused_with_a_status) {
  EXPECT_EQ(pull_refusal(R"({"idle_heartbeat":1000})"),
            "400 Bad Request - heartbeat value too large");
  EXPECT_EQ(pull_refusal(R"({"expires":100,"idle_heartbeat":51})"),
            "400 Bad Request - heartbeat value too large");
  EXPECT_EQ(pull_refusal("{\"batch\":"), "400 Bad Request - unexpected end of JSON input");
  EXPECT_EQ(pull_refusal(R"({"min_pending":3})"),
            "400 Bad Request - Not a Overflow Priority consumer");
  EXPECT_EQ(pull_refusal(R"({"id":"x"})"),
            "400 Bad Request - Not a Pinned Client Priority consumer");
  EXPECT_EQ(pull_refusal(R"({"priority":10})"),
            "400 Bad Request - Priority must be between 0 and 9");
  EXPECT_EQ(pull_refusal(R"({"priority":3,"group":"g"})"), "");
}

TEST(RequestsWithoutContent, may_be_an_empty_object) {
  EXPECT_FALSE(check_empty("").has_value());
  EXPECT_FALSE(check_empty("{ }").has_value());
  EXPECT_EQ(check_empty("x"), ApiError(api_errors::request_not_empty));
  EXPECT_EQ(check_empty("{\"a\":1}"), ApiError(api_errors::request_not_empty));
}

}  // namespace
}  // namespace rubus
