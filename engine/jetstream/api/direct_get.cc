#include "engine/jetstream/api/direct_get.h"

#include <algorithm>
#include <memory>

#include "engine/base/text_number.h"
#include "engine/jetstream/api/message_search.h"
#include "engine/jetstream/host/stream_host.h"
#include "engine/text/go_text.h"

namespace rubus {

namespace {

constexpr std::size_t results_max = 1024;  // last messages of subjects
constexpr std::uint32_t piece_bytes = std::uint32_t{256} << 10U;

void add_header(std::string& block, std::string_view name, std::string_view value) {
  block.append(name).append(": ").append(value).append("\r\n");
}

class DirectGet;
// Lives for as long as something is being read for it.
using SharedGet = std::shared_ptr<DirectGet>;

// One request on its way through the stream.
class DirectGet {
 public:
  DirectGet(JetStreamContext& context, AccountStreams& streams, std::string_view stream,
            std::string_view reply, MessageGetRequest request)
      : context_(context),
        streams_(streams),
        stream_(stream),
        reply_(reply),
        search_(std::move(request)) {}

  void begin(const SharedGet& self, StreamHost& home) {
    context_.work += search_.work(home.stream().messages());
    run_or_wait(home, [self, &home] { return self->try_begin(self, home); });
  }

 private:
  void say(std::string_view status) {
    context_.post.send(streams_.account, reply_, {},
                       std::string("NATS/1.0 ").append(status).append("\r\n\r\n"), {});
  }

  template <class Step>
  void run_or_wait(StreamHost& home, const Step& step) {
    if ((home.is_busy() || !step()) &&
        !home.wait_for_index(step, sizeof(DirectGet) + reply_.size() + request_bytes())) {
      say("503");
    }
  }

  std::uint64_t request_bytes() const {
    std::uint64_t bytes = request_.next_by_subject.size() + request_.last_by_subject.size();
    for (const std::string& pattern : request_.multi_last) {
      bytes += 128 + pattern.size();
    }
    return bytes;
  }

  // Each of these returns false while it waits for an index page.
  bool try_begin(const SharedGet& self, const StreamHost& home) {
    const MessageTable& messages = home.stream().messages();
    if (!(!request_.multi_last.empty() ? begin_list(home)
          : request_.batch > 0         ? begin_batch(messages)
                                       : begin_single(messages))) {
      return false;
    }
    if (list_.size() > results_max) {
      say("413 Too Many Results");
    } else if (!messages.has(next_)) {  // behind the last one: nobody waits for what may come
      say(is_list_ ? "404 No Results" : "404 Message Not Found");
    } else {
      // What is read lies in memory until it is sent: not much of it comes of one step.
      constexpr std::uint32_t bytes_per_work = 128;
      context_.work += 1 + (is_batch_ ? piece_bytes : messages.size_bound(next_)) / bytes_per_work;
      read(self, home);
    }
    return true;
  }

  bool begin_single(const MessageTable& messages) {
    const std::optional<std::uint64_t> found = search_.find(messages);
    next_ = found.value_or(0);
    return found.has_value();
  }

  bool begin_batch(const MessageTable& messages) {
    const std::optional<std::uint64_t> from = search_.start(messages);
    const std::optional<std::uint64_t> total = from ? search_.count(messages, *from) : from;
    const std::optional<std::uint64_t> first = total ? search_.next(messages, *from) : total;
    is_batch_ = true;
    left_ = static_cast<std::uint64_t>(request_.batch);
    next_ = first.value_or(0);
    total_ = total.value_or(0);
    return first.has_value();
  }

  bool begin_list(const StreamHost& home) {
    const MessageTable& messages = home.stream().messages();
    std::optional<std::vector<std::uint64_t>> list = search_.last_of_each(messages, results_max);
    up_to_ = request_.up_to_sequence > 0 ? request_.up_to_sequence : home.committed();
    if (list.has_value() && request_.up_to_time.has_value()) {
      const std::optional<std::uint64_t> later = messages.first_since(*request_.up_to_time);
      if (!later.has_value()) {
        return false;
      }
      up_to_ = std::min(home.committed(), *later - 1);
    }
    if (!list.has_value()) {
      return false;
    }
    list_ = *std::move(list);
    is_list_ = is_batch_ = true;
    const std::uint64_t wanted = static_cast<std::uint64_t>(request_.batch);
    left_ = wanted > 0 ? std::min<std::uint64_t>(wanted, list_.size()) : list_.size();
    total_ = list_.size();
    next_ = list_.empty() ? 0 : list_.front();
    return true;
  }

  bool try_continue_batch(const SharedGet& self, const StreamHost& home) {
    const std::optional<std::uint64_t> found = search_.next(home.stream().messages(), last_ + 1);
    next_ = found.value_or(0);
    if (found.has_value()) {
      next_ > home.committed() ? end() : read_more(self, home);
    }
    return found.has_value();
  }

  void read(const SharedGet& self, const StreamHost& home) {
    const std::uint64_t last = is_batch_ ? std::max(next_, home.committed()) : next_;
    context_.read(
        home.log_id(), next_, last, is_batch_ ? piece_bytes : 1,
        [self](MessagesRead& read) { self->on_read(self, read); },
        home.stream().messages().size_bound(next_));
  }

  void on_read(const SharedGet& self, const MessagesRead& read) {
    StreamHost* const home = streams_.find(stream_);
    if (home == nullptr || home->log_id() != read.log) {
      return;
    }
    // The newest of a subject that is written again and again: there is always one on its way to
    // the disk, and those before it may be gone.
    if (next_ > home->committed()) {
      if (!home->replica().replies().add_action(next_,
                                                [self, read] { self->on_read(self, read); })) {
        say("503");
      }
      return;
    }
    bool is_any = false;
    for (const StoredMessage& stored : read.messages) {
      if (stored.sequence != next_) {
        continue;
      }
      const std::optional<MessageView> message = read_message(stored.bytes.view());
      if (!message.has_value() || !has_room_for(*message)) {
        break;
      }
      is_any = true;
      if (!send(*message) || !advance(self, *home)) {
        return;
      }
    }
    if (is_any) {
      read_more(self, *home);
    } else if (read.damaged == next_ && !home->replica().give_up(next_)) {
      say("503");  // another server may have it
    } else if (sent_ == 0) {
      say("404 Message Not Found");
    } else {
      end();
    }
  }

  void read_more(const SharedGet& self, const StreamHost& home) {
    if (home.stream().messages().has(next_) && has_room_) {
      read(self, home);
    } else {
      end();
    }
  }

  // The message that reaches max_bytes is the last one sent.
  bool has_room_for(const MessageView& message) {
    has_room_ = request_.max_bytes <= 0 || bytes_ < request_.max_bytes;
    bytes_ += static_cast<std::int64_t>(message.subject.size() + message.body.size()) - 2;
    return has_room_;
  }

  // False: nobody listens any more.
  bool send(const MessageView& message) {
    ++sent_;
    if (request_.no_headers && !is_list_) {
      last_ = next_;
      return context_.post.send(streams_.account, reply_, message.payload());
    }
    std::string block;
    block.reserve(message.header_size + stream_.size() + message.subject.size() + 256);
    block.append(message.header_size > 0 ? message.headers().substr(0, message.header_size - 2)
                                         : std::string_view("NATS/1.0\r\n"));
    add_header(block, "Nats-Stream", stream_);
    add_header(block, "Nats-Subject", message.subject);
    add_header(block, "Nats-Sequence", number_text(next_));
    add_header(block, "Nats-Time-Stamp", go_time_text(message.time));
    if (is_batch_) {
      add_header(block, "Nats-Num-Pending", number_text(total_ - sent_));
      add_header(block, "Nats-Last-Sequence", number_text(last_));
    }
    block.append("\r\n");
    last_ = next_;
    return context_.post.send(streams_.account, reply_, {}, block, message.payload());
  }

  // False: that was the last one, or the search for the next waits for an index page.
  bool advance(const SharedGet& self, StreamHost& home) {
    --left_;
    if (is_list_) {
      next_ = sent_ < list_.size() ? list_[sent_] : 0;
    } else if (is_batch_ && left_ > 0) {
      const std::optional<std::uint64_t> found =
          home.is_busy() ? std::nullopt : search_.next(home.stream().messages(), next_ + 1);
      if (!found.has_value()) {
        run_or_wait(home, [self, &home] { return self->try_continue_batch(self, home); });
        return false;
      }
      next_ = *found;
    }
    if (left_ == 0 || next_ == 0 || next_ > home.committed()) {
      end();
      return false;
    }
    return true;
  }

  void end() {
    if (!is_batch_) {
      return;
    }
    std::string block = "NATS/1.0 204 EOB\r\n";
    const bool is_bare = request_.no_headers && !is_list_;
    add_header(block, "Nats-Num-Pending", number_text(is_bare ? total_ : total_ - sent_));
    add_header(block, "Nats-Last-Sequence", number_text(last_));
    if (is_list_) {
      add_header(block, "Nats-UpTo-Sequence", number_text(up_to_));
    }
    block.append("\r\n");
    context_.post.send(streams_.account, reply_, {}, block, {});
  }

  JetStreamContext& context_;
  AccountStreams& streams_;
  const std::string stream_;
  const std::string reply_;
  MessageSearch search_;
  const MessageGetRequest& request_ = search_.request();
  bool is_batch_ = false;  // ends with a status
  bool is_list_ = false;   // of the last messages of subjects
  bool has_room_ = true;
  std::vector<std::uint64_t> list_;
  std::uint64_t next_ = 0;   // sequence; 0: none
  std::uint64_t left_ = 1;   // that may still be sent
  std::uint64_t total_ = 0;  // that match
  std::uint64_t sent_ = 0;
  std::uint64_t last_ = 0;  // sequence that was sent
  std::uint64_t up_to_ = 0;
  std::int64_t bytes_ = 0;
};

}  // namespace

bool begin_direct_get(JetStreamContext& context, AccountStreams& streams, std::string_view names,
                      std::string_view body, std::string_view reply) {
  const std::size_t dot = std::min(names.size(), names.find('.'));
  const std::string_view stream = names.substr(0, dot);
  StreamHost* const home = streams.find(stream);
  if (home == nullptr ||
      !(home->stream().config().allow_direct ||
        (home->stream().config().mirror_direct && home->stream().config().mirror.has_value())) ||
      home->stream().config().is_restoring) {
    return false;
  }
  if (!home->log().is_leader()) {
    return true;  // every server hears a request under the domain prefix
  }
  MessageGetRequest request;
  std::string fault;
  if (dot == names.size()) {
    fault = read_direct_get(body, request);
  } else {
    // Only headers may be refused besides the subject.
    request.last_by_subject = names.substr(dot + 1);
    MessageGetRequest wishes;
    if (!body.empty()) {
      read_direct_get(body, wishes);
      request.no_headers = wishes.no_headers;
      wishes.no_headers = false;
      fault = wishes == MessageGetRequest() ? "" : "408 Bad Request";
    }
  }
  if (!fault.empty()) {
    context.post.send(streams.account, reply, {}, "NATS/1.0 " + fault + "\r\n\r\n", {});
    return true;
  }
  const SharedGet get =
      std::make_shared<DirectGet>(context, streams, stream, reply, std::move(request));
  get->begin(get, *home);
  return true;
}

}  // namespace rubus
