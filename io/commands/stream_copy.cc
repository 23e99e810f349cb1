#include "io/commands/stream_copy.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <unordered_set>
#include <utility>

#include "engine/base/checksum.h"
#include "engine/base/text_number.h"
#include "engine/routing/subject.h"
#include "engine/text/go_text.h"
#include "io/client/client_command.h"
#include "io/client/json_view.h"
#include "io/client/stream_api.h"
#include "io/commands/message_source.h"
#include "io/commands/stored_stream.h"
#include "io/process/clock_source.h"

namespace rubus::io {

namespace {

namespace json = boost::json;

constexpr std::size_t questions_max = 64;  // under way at once
constexpr std::size_t answers_bytes_max = std::size_t{32} << 20U;
constexpr std::size_t unanswered_max = 256;  // messages that the other server has not confirmed
constexpr int error_no_message = 10037;
constexpr Duration between_remarks = seconds(5);
constexpr Duration patience = seconds(30);  // for an answer behind many others

std::string without_lines(std::string_view headers, std::string_view prefix) {
  std::string kept;
  while (!headers.empty()) {
    const std::string_view line = headers.substr(0, headers.find("\r\n") + 2);
    headers.remove_prefix(line.size());
    kept += line.starts_with(prefix) ? "" : line;
  }
  return kept;
}

// Of a server, whatever was deleted and whoever reads the stream else.
class ServedStream : public MessageSource {
 public:
  // Up to the message `last`: what comes later may be a copy that found its way back.
  ServedStream(ServerConnection& server, std::string stream, std::uint64_t last)
      : server_(server),
        api_(server),
        subject_("$JS.API.STREAM.MSG.GET." + std::move(stream)),
        last_(last),
        questions_max_(std::clamp<std::size_t>(
            answers_bytes_max / (server.server().max_payload * 4 / 3 + 1), 1, questions_max)) {}

  // Asks for the first message from each of the next numbers on: where there are gaps, several
  // questions have the same answer.
  Messages read() override {
    std::size_t asked = 0;
    for (; asked < questions_ && next_ + asked <= last_; ++asked) {
      server_.publish(subject_, R"({"next_by_subj":">","seq":)" + number_text(next_ + asked) + "}",
                      server_.answer_subject());
    }
    Messages found;
    for (; asked > 0 && problem_.empty(); --asked) {
      take(api_.read(server_.next(now_monotonic() + patience)), found);
    }
    for (auto& [number, message] : found) {
      if (problem_.empty() && message.headers.contains("\r\nNats-Schedule:")) {
        disarm_if_stopped(number, message);
      }
    }
    // Where all questions would have the same answer, one is enough.
    const bool is_sparse = !found.empty() && found.begin()->first - next_ >= questions_max_;
    questions_ = is_sparse ? 1 : questions_max_;
    next_ = found.empty() ? last_ + 1 : found.rbegin()->first + 1;
    return problem_.empty() ? std::move(found) : Messages();
  }

 private:
  // A later message on its subject has stopped a schedule, but might reach the target too late.
  void disarm_if_stopped(std::uint64_t number, ClientMessage& schedule) {
    server_.publish(subject_, json::serialize(json::object{{"last_by_subj", schedule.subject}}),
                    server_.answer_subject());
    const StreamAnswer last = api_.read(server_.next(now_monotonic() + patience));
    if (last.error != error_no_message && !last.problem.empty()) {
      problem_ = last.problem;
    } else if (number_of(object_of(last.value, "message"), "seq") != number) {
      schedule.headers = without_lines(schedule.headers, "Nats-Schedule");
    }
  }

  void take(const StreamAnswer& answer, Messages& found) {
    if (answer.error == error_no_message) {
      return;
    }
    const json::object& told = object_of(answer.value, "message");
    const std::uint64_t number = number_of(told, "seq");
    ClientMessage message = stored_message(told);
    const bool has_headers =
        message.headers.starts_with("NATS/1.0") && message.headers.ends_with("\r\n\r\n");
    // A stream stores wildcard tokens as they are, in any position.
    const bool fits_control_line =
        !message.subject.empty() && message.subject.find_first_of(" \t\r\n") == std::string::npos;
    if (!answer.problem.empty()) {
      problem_ = answer.problem;
    } else if (number < next_ || !fits_control_line || !(message.headers.empty() || has_headers)) {
      problem_ = "message " + std::to_string(number) + " is malformed and cannot be published";
    } else if (number <= last_) {
      found.emplace(number, std::move(message));
    }
  }

  ServerConnection& server_;
  const StreamApi api_;
  const std::string subject_;
  const std::uint64_t last_;
  const std::size_t questions_max_;
  std::size_t questions_ = questions_max_;
  std::uint64_t next_ = 1;
};

// Publishes in order, and knows what came of it.
class StreamTarget {
 public:
  StreamTarget(ServerConnection& server, std::string stream, const json::object& config)
      : server_(server),
        stream_(std::move(stream)),
        allows_rollup_(truth_of(config, "allow_rollup_hdrs")) {
    if (const json::value* const subjects = config.if_contains("subjects");
        subjects != nullptr && subjects->is_array()) {
      for (const json::value& subject : subjects->get_array()) {
        subjects_.emplace_back(subject.is_string() ? subject.get_string().c_str() : "");
      }
    }
  }

  const std::string& problem() const { return problem_; }

  void add(const ClientMessage& message) {
    const auto covers = [&message](const std::string& pattern) {
      return subject_matches(pattern, message.subject);
    };
    if (problem_.empty() && std::ranges::none_of(subjects_, covers)) {  // another stream may
      problem_ = "the target stream does not cover the subject " + go_quoted(message.subject);
    }
    if (!problem_.empty()) {
      return;
    }
    // A published rollup would purge all that such a subject matches. The marker's own did not.
    const bool is_wide_marker =
        has_wildcard(message.subject) && message.headers.contains("\r\nNats-Marker-Reason:");
    server_.publish(message.subject, message.body, server_.answer_subject(),
                    headers_for(is_wide_marker ? without_lines(message.headers, "Nats-Rollup:")
                                               : message.headers));
    ++unanswered_;
    settle(unanswered_max);
  }

  // Until no more than so many are under way.
  void settle(std::size_t left) {
    while (unanswered_ > left && problem_.empty()) {
      take(server_.next(now_monotonic() + patience));
    }
  }

 private:
  // Without what only mattered to the publish, and would now be wrong. A stream forgets an
  // identifier after a while, and here all messages come within a moment: the second that has the
  // same would be taken for the first.
  std::string headers_for(std::string_view headers) {
    std::string kept;
    bool has_any = false;
    while (!headers.empty()) {
      const std::string_view line = headers.substr(0, headers.find("\r\n") + 2);
      headers.remove_prefix(line.size());
      const bool is_stale = line.starts_with("Nats-Expected-") || line.starts_with("Nats-Batch-") ||
                            line.starts_with("Nats-Stream-Source") ||
                            line.starts_with("Nats-Scheduler:") ||
                            line.starts_with("Nats-Schedule-Next:") ||
                            (line.starts_with("Nats-Rollup:") && !allows_rollup_);
      const bool is_known =
          line.starts_with("Nats-Msg-Id:") && !identifiers_.insert(hash_of(line)).second;
      if (!is_stale && !is_known) {
        kept += line;
        has_any = has_any || (line.size() > 2 && !line.starts_with("NATS/1.0\r\n"));
      }
    }
    return has_any ? kept : "";
  }

  void take(const std::optional<ClientMessage>& answer) {
    --unanswered_;
    if (!answer) {
      problem_ = server_.is_well() ? "timed out waiting for an ack" : server_.trouble();
      return;
    }
    const json::object said = object_in(answer->body).value_or(json::object());
    const json::object& error = object_of(said, "error");
    if (answer->status() != 0 || !error.empty()) {
      problem_ = answer->status() != 0 ? "the target stream does not cover the subject of a message"
                                       : visible_text(string_of(error, "description"));
    } else if (string_of(said, "stream") != stream_) {
      problem_ = "another stream stored a message: " + visible_text(string_of(said, "stream"));
    } else if (truth_of(said, "duplicate")) {
      problem_ = "the target stream discarded a message as a duplicate";
    }
  }

  ServerConnection& server_;
  const std::string stream_;
  const bool allows_rollup_;  // sealing the source has cleared it
  std::vector<std::string> subjects_;
  std::size_t unanswered_ = 0;
  std::unordered_set<std::uint64_t> identifiers_;
  std::string problem_;
};

// Of the source when the copy began.
struct Reader {
  std::string name;
  std::uint64_t done = 0;    // all messages up to this number
  std::uint64_t copied = 0;  // how many of them
};

struct Copy {
  std::string stream;
  std::uint64_t replicas = 0;  // 0: as there
  std::string from_store;      // a directory; empty: from a server
  std::string account;         // there
  bool is_standalone = false;
};

// What is copied, and why some of it may not come.
struct Origin {
  std::string place;
  MessageSource& messages;
  json::object config;
  std::uint64_t expected = 0;
  std::vector<Reader> readers;
  std::string excuse;
};

std::string config_for(const json::object& source, std::uint64_t replicas) {
  json::object config = source;
  config.erase("placement");  // speaks of other servers
  config.erase("sealed");     // or nothing could be written
  config.erase("republish");  // see finish_target()
  if (replicas > 0) {
    set_replicas(config, replicas);
  }
  if (json::value* const metadata = config.if_contains("metadata");
      metadata != nullptr && metadata->is_object()) {
    json::object kept;
    for (const auto& [key, value] : metadata->get_object()) {
      if (!std::string_view(key).starts_with("_nats.")) {  // what the server says of itself
        kept.emplace(key, value);
      }
    }
    *metadata = std::move(kept);
  }
  return json::serialize(config);
}

struct Target {
  StreamAnswer info;
  bool is_created = false;
};

// An empty stream of this name; `info.problem` says what is wrong.
Target prepare(StreamApi& api, const Copy& copy, const json::object& source) {
  const std::string& name = copy.stream;
  StreamAnswer known = api.ask("STREAM.INFO." + name, "");
  const json::object& config = known.error != 0 ? source : object_of(known.value, "config");
  for (const char* const key : {"sources", "subject_transform"}) {
    if (config.contains(key)) {  // the stream would store other messages than it is sent
      known.problem = name + " cannot be filled with '" + key +
                      "' set: create the target without it, on the subjects of the messages";
      return {known};
    }
  }
  const bool is_missing = known.error != 0;
  if (is_missing) {
    known = api.ask("STREAM.CREATE." + name, config_for(source, copy.replicas));
  }
  const json::object& state = object_of(known.value, "state");
  const std::uint64_t messages = number_of(state, "messages");
  if (known.problem.empty() && messages > 0) {
    known.problem = name + " holds " + std::to_string(messages) +
                    " messages already: the target stream must be empty or not exist";
  } else if (known.problem.empty() && number_of(state, "consumer_count") == 0 &&
             string_of(object_of(known.value, "config"), "retention") == "interest") {
    known.problem = name + " has interest retention: create its consumers on the target first";
  }
  return {known, is_missing};
}

// A target that the command has created gets `republish` only now, so that it does not republish
// the history. Returns the error, if any.
std::string finish_target(StreamApi& api, const Target& target, const json::object& source) {
  json::object config = object_of(target.info.value, "config");
  if (truth_of(source, "sealed")) {
    remark("stream copy", "the source is sealed, but the copy is not");
  }
  if (!source.contains("republish") || config.contains("republish")) {
    return {};
  }
  if (!target.is_created) {
    remark("stream copy", "the source has 'republish' set, but the existing target does not");
    return {};
  }
  config["republish"] = source.at("republish");
  const std::string name(string_of(config, "name"));
  return api.ask("STREAM.UPDATE." + name, json::serialize(config)).problem;
}

// Whether what is published at the one is heard at the other: then a stream there would take the
// copies, too.
bool are_joined(ServerConnection& there, ServerConnection& here) {
  const std::string subject = there.answer_subject();
  there.sync();
  here.publish(subject, "");
  here.sync();
  const std::optional<ClientMessage> heard = there.next(now_monotonic() + milliseconds(300));
  return heard && heard->subject == subject;
}

// What cannot be copied, and why; empty: it can.
std::string fault_in(const json::object& config) {
  if (config.contains("mirror")) {
    return "it is a mirror: copy its origin stream";
  }
  if (truth_of(config, "allow_msg_counter")) {
    return "it holds counters, which cannot be published again: use a backup";
  }
  return truth_of(config, "no_ack") ? "it has no_ack set, so the copy cannot be confirmed" : "";
}

std::vector<Reader> readers_of(StreamApi& api, const std::string& stream) {
  std::vector<Reader> readers;
  api.list("CONSUMER.LIST." + stream, "consumers", [&readers](const json::object& consumer) {
    if (!string_of(object_of(consumer, "config"), "durable_name").empty()) {
      readers.push_back({std::string(string_of(consumer, "name")),
                         number_of(object_of(consumer, "ack_floor"), "stream_seq")});
    }
  });
  return readers;
}

std::string readers_text(const std::vector<Reader>& readers, std::uint64_t before) {
  std::string text =
      readers.empty() ? "" : "Consumers are not copied. Recreate them at these start sequences:\n";
  for (const Reader& reader : readers) {
    text += "    " + visible_text(reader.name) + ": message " +
            std::to_string(before + reader.copied + 1) + "\n";
  }
  return text;
}

std::uint64_t copy_messages(Origin& origin, StreamTarget& target) {
  std::uint64_t copied = 0;
  Instant remark_at = now_monotonic() + between_remarks;
  for (MessageSource::Messages some = origin.messages.read();
       !some.empty() && target.problem().empty(); some = origin.messages.read()) {
    for (const auto& [number, message] : some) {
      target.add(message);
      ++copied;
      for (Reader& reader : origin.readers) {
        reader.copied += number <= reader.done ? 1 : 0;
      }
    }
    if (now_monotonic() >= remark_at) {
      remark_at = now_monotonic() + between_remarks;
      remark("stream copy", std::to_string(copied) + " of " + std::to_string(origin.expected));
    }
  }
  target.settle(0);
  return copied;
}

int fail(const std::string& where, const std::string& why) {
  return complain("stream copy", where + ": " + why, exit_failed);
}

// An existing target can have lower limits than the source, or lack a consumer. Its acks hide that.
int check_kept(StreamApi& api, const Copy& copy, std::uint64_t copied, const std::string& place) {
  const std::string& stream = copy.stream;
  const StreamAnswer info = api.ask("STREAM.INFO." + stream, "");
  if (!info.problem.empty()) {
    return fail(place, "the messages are copied, but cannot be counted: " + info.problem);
  }
  const std::uint64_t kept = number_of(object_of(info.value, "state"), "messages");
  if (kept >= copied) {
    return exit_done;
  }
  const json::object& config = object_of(info.value, "config");
  // A store also yields messages that the same limits had removed since its checkpoint.
  bool may_have_ended = !copy.from_store.empty() || number_of(config, "max_age") > 0 ||
                        truth_of(config, "allow_msg_ttl") ||
                        truth_of(config, "allow_msg_schedules");
  if (string_of(config, "retention") != "limits") {
    api.list("CONSUMER.LIST." + stream, "consumers", [&](const json::object& consumer) {
      may_have_ended |= number_of(object_of(consumer, "delivered"), "consumer_seq") > 0;
    });
  }
  const std::string text = "the target holds only " + std::to_string(kept) +
                           " of them: check its limits, retention and consumers";
  if (may_have_ended) {
    remark("stream copy", text + ", unless the others had ended anyway");
    return exit_done;
  }
  return fail(place, text);
}

int copy_from(Origin& origin, const Copy& wish, ServerConnection& here) {
  const std::string target_place = "the server at " + here.address();
  if (const std::string fault = fault_in(origin.config); !fault.empty()) {
    return fail(origin.place, wish.stream + " cannot be copied: " + fault);
  }
  StreamApi api(here);
  const Target prepared = prepare(api, wish, origin.config);
  const StreamAnswer& made = prepared.info;
  if (!made.problem.empty()) {
    return fail(target_place, made.problem);
  }
  const json::object& config = object_of(made.value, "config");
  if (config.contains("republish")) {
    remark("stream copy", "the target has 'republish' set, and republishes every copied message");
  }
  StreamTarget target(here, wish.stream, config);
  const std::uint64_t copied = copy_messages(origin, target);
  if (!origin.messages.problem().empty() || !target.problem().empty()) {
    const bool is_source = !origin.messages.problem().empty();
    return fail(is_source ? origin.place : target_place,
                (is_source ? origin.messages.problem() : target.problem()) +
                    ". The partial copy remains: remove the target stream before you try again");
  }
  if (const std::string problem = finish_target(api, prepared, origin.config); !problem.empty()) {
    return fail(target_place, "the messages are copied, but 'republish' is not set: " + problem);
  }
  const std::uint64_t before = number_of(object_of(made.value, "state"), "last_seq");
  if (const int code = print("Copied " + std::to_string(copied) + " messages of " + wish.stream +
                             "\n" + readers_text(origin.readers, before));
      code != exit_done) {
    return code;
  }
  if (!prepared.is_created && check_kept(api, wish, copied, target_place) != exit_done) {
    return exit_failed;
  }
  return copied >= origin.expected
             ? exit_done
             : fail(origin.place, std::to_string(origin.expected - copied) + " of " +
                                      std::to_string(origin.expected) +
                                      " messages were not copied: " + origin.excuse);
}

int copy_from_server(const Copy& wish, ServerConnection& there, ServerConnection& here) {
  const std::string place = "the server at " + there.address();
  StreamApi api(there);
  const StreamAnswer known = api.ask("STREAM.INFO." + wish.stream, "");
  if (!known.problem.empty()) {
    return complain("stream copy", place + ": " + known.problem,
                    known.is_missing ? exit_nothing : exit_failed);
  }
  if (are_joined(there, here)) {
    return fail(place, "messages published at " + here.address() +
                           " also reach the source: the stream would store its own copies");
  }
  const json::object& state = object_of(known.value, "state");
  ServedStream messages(there, wish.stream, number_of(state, "last_seq"));
  Origin origin{place,
                messages,
                object_of(known.value, "config"),
                number_of(state, "messages"),
                readers_of(api, wish.stream),
                "they were removed during the copy or are unreadable at the source"};
  return copy_from(origin, wish, here);
}

int copy_from_store(const Copy& wish, ServerConnection& here) {
  StoredStream messages(wish.from_store, wish.stream, wish.account, wish.is_standalone);
  if (!messages.problem().empty()) {
    return fail(wish.from_store, messages.problem());
  }
  if (messages.is_in_use()) {
    remark("stream copy", "a server uses " + wish.from_store +
                              ": messages that it stores from now on are not copied");
  }
  remark("stream copy",
         "messages that were deleted, expired or acknowledged since the last checkpoint, which may "
         "be old, reappear in the copy");
  Origin origin{
      wish.from_store,     messages, object_in(messages.config()).value_or(json::object()),
      messages.expected(), {},       "they cannot be read, or were deleted"};
  return copy_from(origin, wish, here);
}

}  // namespace

int run_stream_copy(const std::vector<std::string>& arguments) {
  Copy wish;
  std::vector<ParsedUrl> from;
  ServerLogin login;
  const ClientCommand command{
      "stream copy",
      "STREAM",
      "Copies a stream's messages from another Rubus or NATS server. Order, subjects and "
      "headers\nare kept; sequence numbers and timestamps are new. Consumers are not copied. A "
      "missing\ntarget stream is created with the source's configuration.\n",
      {{"", "--from", "URL", "Source server: nats://[USER:PASSWORD@]HOST[:PORT]",
        [&from](const std::string& url) { return read_servers(url, from); }, true},
       {"", "--from-store", "DIR",
        "Copy readable messages from this store; its server may be running",
        text_into(wish.from_store)},
       {"", "--account", "NAME", "Account of the stream in that store", text_into(wish.account)},
       {"", "--standalone", "", "Copy the stream from before that store joined its cluster",
        truth_into(wish.is_standalone)},
       {"", "--replicas", "COUNT", "Number of replicas (default: as the source)",
        number_into(wish.replicas, 1, 5)}},
      1,
      1};
  const CommandStart start = start_command(command, arguments, login);
  if (start.exit_code) {
    return *start.exit_code;
  }
  wish.stream = start.words[0];
  if (!is_asset_name(wish.stream)) {
    return refuse_arguments(command, go_quoted(wish.stream) + " is not a valid name");
  }
  if (from.empty() == wish.from_store.empty()) {
    return refuse_arguments(command, "give either --from or --from-store");
  }
  if (!wish.account.empty() && wish.from_store.empty()) {
    return refuse_arguments(command, "--account requires --from-store");
  }
  if (wish.is_standalone && wish.from_store.empty()) {
    return refuse_arguments(command, "--standalone requires --from-store");
  }
  ServerConnection here(login);
  if (!here.is_well()) {
    return complain(command.name, here.trouble(), exit_failed);
  }
  if (!wish.from_store.empty()) {
    return copy_from_store(wish, here);
  }
  ServerLogin origin = login;  // the same certificates; the URL says who we are there
  origin.servers = from;
  origin.credentials = origin.environment = {};
  ServerConnection there(origin);
  return there.is_well() ? copy_from_server(wish, there, here)
                         : complain(command.name, there.trouble(), exit_failed);
}

}  // namespace rubus::io
