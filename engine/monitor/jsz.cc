#include "engine/monitor/jsz.h"

#include <algorithm>
#include <memory>
#include <optional>

#include "engine/jetstream/api/asset_info.h"
#include "engine/jetstream/host/sourcing/stream_sources.h"
#include "engine/monitor/jetstream_stats.h"
#include "engine/monitor/meta_group.h"
#include "engine/monitor/stream_walk.h"
#include "engine/observer/observer.h"
#include "engine/stream/stream_config_json.h"

namespace rubus {

namespace {

struct Asked {
  std::string_view account;
  bool accounts = false;
  bool config = false;
  bool direct_consumers = false;
  bool leader_only = false;
  bool raft = false;
  bool streams_led_only = false;
  bool remote_streams = false;
  PageAsked page;
  StreamWalk::Depth depth = StreamWalk::Depth::accounts;
};

// In the order in which nats-server looks for bad values.
Asked read_asked(Query& query) {
  Asked asked;
  asked.account = query.text("acc");
  asked.accounts = query.truth("accounts");
  const bool has_streams = query.truth("streams");
  const bool has_consumers = query.truth("consumers");
  asked.direct_consumers = query.truth("direct-consumers") && has_consumers;
  asked.config = query.truth("config");
  asked.page = PageAsked::read(query);
  asked.leader_only = query.truth("leader-only");
  asked.raft = query.truth("raft");
  asked.streams_led_only = query.truth("stream-leader-only");
  asked.remote_streams = query.truth("remote-streams");
  if (has_consumers) {
    asked.depth = StreamWalk::Depth::consumers;
  } else if (has_streams) {
    asked.depth = StreamWalk::Depth::streams;
  }
  asked.accounts =
      asked.accounts || (asked.depth != StreamWalk::Depth::accounts && asked.account.empty());
  return asked;
}

// An account that has streams wins over the page of all.
std::vector<std::string> accounts_shown(const JetStream& jetstream, const Asked& asked) {
  const std::vector<std::string> all = accounts_with_streams(jetstream);
  if (std::binary_search(all.begin(), all.end(), asked.account)) {
    return {std::string(asked.account)};
  }
  if (!asked.accounts) {
    return {};
  }
  const Page page = asked.page.of(all.size());
  return {all.begin() + static_cast<std::ptrdiff_t>(page.first),
          all.begin() + static_cast<std::ptrdiff_t>(page.last)};
}

// What comes before the accounts, and behind them.
struct Frame {
  std::string text;
  std::size_t level = 0;
  std::optional<std::uint64_t> total;  // none: one account is the whole document
};

// A document, as far as it is written.
class AccountsWriter {
 public:
  AccountsWriter(const MonitorFacts& facts, const Asked& asked, std::vector<std::string> accounts,
                 Frame frame)
      : context_(facts.jetstream.context()),
        with_config_(asked.config),
        with_direct_(asked.direct_consumers),
        with_groups_(asked.raft),
        is_of_leaders_(asked.streams_led_only),
        walk_(facts.jetstream, std::move(accounts), asked.depth),
        text_(std::move(frame.text)),
        json_(text_, facts.style, frame.level, true),
        total_(frame.total) {}
  AccountsWriter(const AccountsWriter&) = delete;
  AccountsWriter& operator=(const AccountsWriter&) = delete;

  // At most so many bytes more, or a little over; true: `body` is the whole.
  bool write(std::size_t bytes, std::string& body) {
    const std::size_t until = text_.size() + bytes;
    bool is_complete = false;
    while (!is_complete && text_.size() < until && text_.size() <= document_bytes_max) {
      is_complete = !write_next();
    }
    if (is_complete || text_.size() > document_bytes_max) {
      body = std::move(text_);
      return true;
    }
    return false;
  }

 private:
  bool write_next() {
    switch (walk_.next()) {
      case StreamWalk::Found::account:
        end_account();
        begin_account();
        return true;
      case StreamWalk::Found::stream:
        end_stream();
        if (!is_of_leaders_ || walk_.stream().log().is_leader()) {
          begin_stream();
        }
        return true;
      case StreamWalk::Found::consumer:
        if (is_in_stream_ && !walk_.consumer().state().config().is_direct) {
          write_consumer();
        }
        return true;
      case StreamWalk::Found::nothing:
        break;
    }
    end_account();
    if (total_.has_value()) {
      json_.end_array();
      json_.number("total", *total_);
      json_.end_object();
    }
    return false;
  }

  void begin_account() {
    const AccountStreams& streams = walk_.account();
    StreamUsage usage;
    usage.memory = streams.stored.memory;
    usage.file = streams.stored.file;
    // What it may take; -1 is shown as nats-server shows it.
    usage.reserved_memory = static_cast<std::uint64_t>(streams.limits.max_memory);
    usage.reserved_file = static_cast<std::uint64_t>(streams.limits.max_file);
    usage.requests = streams.requests;
    usage.refusals = streams.refusals;
    json_.begin_object({});
    json_.text("name", streams.account.name());
    json_.text("id", streams.account.name());
    write_usage(json_, usage, 0);
    is_in_account_ = true;
  }
  void end_account() {
    end_stream();
    if (has_streams_) {
      json_.end_array();
    }
    if (is_in_account_) {
      json_.end_object();
    }
    has_streams_ = is_in_account_ = false;
  }

  void begin_stream() {
    if (!has_streams_) {
      json_.begin_array("stream_detail");
    }
    has_streams_ = is_in_stream_ = true;
    const Stream& stream = walk_.stream().stream();
    json_.begin_object({});
    json_.text("name", stream.config().name);
    json_.text("created", go_time_text(stream.created()));
    write_cluster(json_, context_, walk_.stream(), 'S');
    groups_.stream = raft_group_name('S', walk_.stream());
    if (with_config_) {
      write_stream_config(json_, "config", stream.config(), nullptr);
    }
    if (stream.config().durability != Durability::fsync) {
      json_.begin_object("rubus_settings");
      json_.text("durability", name_of(stream.config().durability));
      json_.end_object();
    }
    write_stream_state(json_, walk_.stream(), {});
    if (const StreamSources* const sources = walk_.stream().sources()) {
      sources->write_info(json_);
    }
    if (with_direct_) {
      write_direct_consumers(walk_.stream());
    }
  }
  void write_direct_consumers(const StreamHost& host) {
    if (host.consumers().size() == host.state().consumers().counts().listed) {
      return;
    }
    json_.begin_array("direct_consumer_detail");
    for (const auto& [name, consumer] : host.consumers()) {
      if (consumer->state().config().is_direct) {
        json_.begin_object({});
        write_consumer_info(json_, context_, host, *consumer,
                            with_config_ ? InfoForm::list : InfoForm::state);
        json_.end_object();
      }
    }
    json_.end_array();
  }
  void end_stream() {
    if (has_consumers_) {
      json_.end_array();
    }
    if (is_in_stream_) {
      write_groups();
      json_.end_object();
    }
    has_consumers_ = is_in_stream_ = false;
    groups_ = {};
  }

  void write_groups() {
    if (!with_groups_ || groups_.stream.empty()) {
      return;
    }
    json_.text("stream_raft_group", groups_.stream);
    if (groups_.members.empty()) {
      return;
    }
    json_.begin_array("consumer_raft_groups");
    for (const auto& [name, group] : groups_.members) {
      json_.begin_object({});
      json_.text("name", name);
      json_.text("raft_group", group);
      json_.end_object();
    }
    json_.end_array();
  }

  void write_consumer() {
    if (!has_consumers_) {
      json_.begin_array("consumer_detail");
      has_consumers_ = true;
    }
    json_.begin_object({});
    write_consumer_info(json_, context_, walk_.stream(), walk_.consumer(),
                        with_config_ ? InfoForm::list : InfoForm::state);
    json_.end_object();
    if (with_groups_ && !groups_.stream.empty()) {
      const std::string& name = walk_.consumer().state().name();
      groups_.members.emplace_back(name, raft_group_name('C', walk_.stream(), name));
    }
  }

  // Of the open stream, for its end; empty: this server keeps it alone.
  struct Groups {
    std::string stream;
    std::vector<std::pair<std::string, std::string>> members;  // consumers and their group names
  };

  const JetStreamContext& context_;
  const bool with_config_;
  const bool with_direct_;
  const bool with_groups_;
  const bool is_of_leaders_;
  StreamWalk walk_;
  std::string text_;
  JsonWriter json_;
  const std::optional<std::uint64_t> total_;
  bool is_in_account_ = false;
  bool has_streams_ = false;
  bool is_in_stream_ = false;
  bool has_consumers_ = false;
  Groups groups_;
};

Document in_pieces(const MonitorFacts& facts, const Asked& asked, std::vector<std::string> accounts,
                   Frame frame) {
  auto writer =
      std::make_shared<AccountsWriter>(facts, asked, std::move(accounts), std::move(frame));
  Document document{MonitorReply()};
  document.write_more = [writer = std::move(writer)](std::size_t bytes, std::string& body) {
    return writer->write(bytes, body);
  };
  return document;
}

void write_sums(JsonWriter& json, const MonitorFacts& facts, const StreamUsage& all, bool raft) {
  const JetstreamOptions& options = facts.context.options->jetstream;
  write_usage(json, all, options.enabled ? JetStreamContext::api_level : 0);
  write_server_and_time(json, facts);
  json.truth_if_set("disabled", facts.jetstream.state() != JetStream::State::serving);
  write_jetstream_config(json, options, true);
  if (options.enabled) {
    write_jetstream_limits(json, options.limits);
  }
  json.number("streams", all.streams);
  json.number_if_set("streams_leader", raft ? all.streams_led : 0);
  json.number("consumers", all.consumers);
  json.number_if_set("consumers_leader", raft ? all.consumers_led : 0);
  json.number("messages", all.messages);
  json.number("bytes", all.memory + all.file);
  write_meta_group(json, "meta_cluster", facts.jetstream, MetaForm::document);
}

}  // namespace

Document answer_jsz(const MonitorFacts& facts, Query& query) {
  const Asked asked = read_asked(query);
  if (asked.leader_only &&
      (facts.jetstream.state() == JetStream::State::off || !is_meta_leader(facts.jetstream))) {
    query.refuse(std::string(not_leader_text));
  }
  if (query.has_fault()) {
    return refusal_reply(query.fault());
  }
  const StreamUsage all = all_streams(facts.jetstream);
  std::vector<std::string> accounts = accounts_shown(facts.jetstream, asked);
  std::string body;
  JsonWriter json(body, facts.style);
  json.begin_object({});
  write_sums(json, facts, all, asked.raft);
  write_stream_conflicts(json, facts.jetstream);
  write_unreachable_streams(json, facts.jetstream);
  if (const Duration hung = facts.context.observer->disk().hung_for(facts.context.now);
      hung > Duration()) {
    json.number("disk_hung_seconds", static_cast<std::uint64_t>(hung.nanoseconds / 1'000'000'000));
  }
  write_waiting_streams(json, facts.jetstream);
  if (asked.remote_streams) {
    write_remote_streams(json, facts.jetstream);
  }
  if (!accounts.empty()) {
    json.begin_array("account_details");
    return in_pieces(facts, asked, std::move(accounts),
                     {std::move(body), json.level(), all.accounts});
  }
  json.number("total", all.accounts);
  json.end_object();
  return document_reply(std::move(body));
}

Document answer_account_jsz(const MonitorFacts& facts, Query& query) {
  const Asked asked = read_asked(query);
  const std::string name(asked.account);
  const auto refused = [&name](std::string_view why) {
    return refusal_reply("account " + go_quoted(name).append(why));
  };
  if (facts.jetstream.state() == JetStream::State::off) {
    return refusal_reply("jetstream not enabled");
  }
  const std::vector<std::string> all = accounts_with_streams(facts.jetstream);
  if (facts.accounts.all().find(name) == facts.accounts.all().end()) {
    return refused(" not found");
  }
  if (!std::binary_search(all.begin(), all.end(), name)) {
    return refused(" not jetstream enabled");
  }
  return in_pieces(facts, asked, {name}, {});
}

}  // namespace rubus
