#include "sim/tasks/backup_steps.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "engine/base/text_number.h"
#include "sim/client/stream_words.h"
#include "sim/world/load_connection.h"

namespace rubus::sim {

namespace {

class TransferClient {
 public:
  explicit TransferClient(TaskWorld& world)
      : world_(world), connection_(world.stage(), world.nodes()[0], "a backup client", "saved.*") {}

  void send(const std::string& subject, std::string_view reply, std::string_view payload) {
    connection_.publish(subject, reply, payload);
  }
  Frame next() {
    for (const Instant end = world_.now() + seconds(120); received_.empty();) {
      require(world_.now() < end, "a backup or a restore stops");
      connection_.flush();
      world_.wait(milliseconds(2));
      connection_.read([this](const Frame& frame) { received_.push_back(frame); });
    }
    Frame frame = std::move(received_.front());
    received_.pop_front();
    return frame;
  }
  std::string request(const std::string& subject, std::string_view payload) {
    send(subject, "saved.reply", payload);
    std::string response(next().payload());
    // In a stream's info, an error is that of a source.
    require(!mentions(response, "err_code") || mentions(response, R"("state")"),
            subject + " fails: " + response);
    return response;
  }
  void close() { connection_.close(); }

 private:
  TaskWorld& world_;
  LoadConnection connection_;
  std::deque<Frame> received_;
};

std::string members_of(std::string_view json, std::initializer_list<std::string_view> names) {
  std::string text;
  for (const std::string_view name : names) {
    text.append(" ").append(name).append("=").append(json_member(json, name));
  }
  return text;
}

std::string describe_consumer(TaskWorld& world, const std::string& name) {
  const std::string info = world.api("CONSUMER.INFO." + name);
  return name +
         members_of(info,
                    {"created", "config", "num_ack_pending", "num_redelivered", "num_pending"}) +
         members_of(json_member(info, "delivered"), {"consumer_seq", "stream_seq"}) +
         members_of(json_member(info, "ack_floor"), {"consumer_seq", "stream_seq"});
}

// One line for the stream, for each message and for each consumer.
std::vector<std::string> describe_stream(TaskWorld& world, const std::string& stream) {
  const std::string info = world.api("STREAM.INFO." + stream);
  std::vector<std::string> lines{
      members_of(info, {"config"}) +
      members_of(json_member(info, "state"), {"messages", "bytes", "first_seq", "last_seq",
                                              "last_ts", "num_subjects", "consumer_count"})};
  for (std::uint64_t left = number_in(info, "messages"), next = 1; left > 0; --left) {
    lines.push_back(world.api("STREAM.MSG.GET." + stream,
                              R"({"next_by_subj":">","seq":)" + number_text(next) + "}"));
    next = number_in(lines.back(), "seq") + 1;
  }
  const std::string listed = world.api("CONSUMER.NAMES." + stream);
  const std::string_view names = json_member(listed, "consumers");
  for (std::size_t at = names.find('"'); at != std::string_view::npos;) {
    const std::size_t end = names.find('"', at + 1);
    const std::string name(names.substr(at + 1, end - at - 1));
    lines.push_back(describe_consumer(world, std::string(stream).append(".").append(name)));
    at = names.find('"', end + 1);
  }
  return lines;
}

}  // namespace

Backup take_backup(TaskWorld& world, const std::string& api, const std::string& stream,
                   std::size_t chunk_bytes) {
  TransferClient client(world);
  const std::string response = client.request(api + "STREAM.SNAPSHOT." + stream,
                                              R"({"deliver_subject":"saved.chunk","chunk_size":)" +
                                                  number_text(std::uint64_t{chunk_bytes}) + "}");
  Backup backup{stream, "{" + response.substr(response.find(R"("config")")), {}};
  Frame chunk = client.next();
  for (; !chunk.payload().empty(); chunk = client.next()) {
    backup.archive.append(chunk.payload());
    client.send(chunk.reply, {}, {});
  }
  require(status_of(chunk) == 204, "a backup fails: " + chunk.raw);
  client.close();
  return backup;
}

void restore_backup(TaskWorld& world, const std::string& api, const Backup& backup,
                    std::size_t chunk_bytes) {
  TransferClient client(world);
  const std::string subject(
      json_member(client.request(api + "STREAM.RESTORE." + backup.stream, backup.restore_request),
                  "deliver_subject"));
  for (std::size_t at = 0; at < backup.archive.size(); at += chunk_bytes) {
    client.request(subject, std::string_view(backup.archive).substr(at, chunk_bytes));
  }
  client.request(subject, {});
  client.close();
}

void require_restorable(TaskWorld& world, const std::vector<std::string>& streams) {
  constexpr std::size_t chunk_bytes = 4096;
  std::vector<std::vector<std::string>> expected;
  std::vector<Backup> backups;
  for (const std::string& stream : streams) {
    expected.push_back(describe_stream(world, stream));
    backups.push_back(take_backup(world, "$JS.API.", stream, chunk_bytes));
  }
  for (const std::string& stream : streams) {
    world.api("STREAM.DELETE." + stream);
  }
  for (const Backup& backup : backups) {
    restore_backup(world, "$JS.API.", backup, chunk_bytes);
  }
  world.wait(seconds(6));
  for (std::size_t at = 0; at < streams.size(); ++at) {
    std::vector<std::string> found = describe_stream(world, streams[at]);
    found.resize(expected[at].size());  // the first line has the counts
    const auto [was, is] = std::ranges::mismatch(expected[at], found);
    if (is != found.end()) {
      throw TaskFailure("a restore changes " + *was + " to " + *is);
    }
  }
}

}  // namespace rubus::sim
