#include "engine/jetstream/replication/roll_call.h"

#include <algorithm>
#include <utility>

#include "engine/jetstream/api/asset_info.h"
#include "engine/jetstream/api/call.h"
#include "engine/jetstream/api/page.h"
#include "engine/jetstream/host/stream_table.h"

namespace rubus {

namespace {

constexpr Duration patience = seconds(1);
constexpr std::size_t lists_max = 64;  // at a time; clients ask again

}  // namespace

// The stream as lists show it. Only its leader knows how the others are; where nobody leads, each
// tells what it knows.
std::string list_entry(const JetStreamContext& context, const StreamHost* host) {
  std::string text;
  if (host != nullptr && (host->log().is_leader() || !host->log().has_leader())) {
    StreamInfoWishes wishes;
    wishes.form = InfoForm::list;
    JsonWriter json(text, JsonStyle::compact);
    json.begin_object({});
    write_stream_info(json, context, *host, wishes);
    json.end_object();
  }
  return text;
}

void RollCall::send(MemberId to, NodeFrame kind, const StreamNote& note) {
  send_node_frame(links_, context_.step.pool, to, stream_note(kind, note));
}

void RollCall::begin(ApiCall& call, RollPage page, const Catalogue& catalogue) {
  call.body = call.body.substr(0, 1024);  // only the audit reads it
  call.headers = {};
  List list{call.keep(), std::move(page), 0, context_.step.now + patience};
  const std::uint64_t ticket = ++tickets_;
  for (RollEntry& entry : list.page.entries) {
    const CatalogueStream* const stream = catalogue.find(entry.group);
    if (!entry.text.empty() || stream == nullptr || lists_.size() >= lists_max) {
      continue;
    }
    bool is_asked = false;
    SortedSet<MemberId> members(stream->members.begin(), stream->members.end());
    if (const StreamMove* const move = catalogue.find_move(entry.group)) {
      members.insert(move->members.begin(), move->members.end());  // one of them may still lead
    }
    for (const MemberId member : members) {
      if (links_.find(member) != nullptr) {
        is_asked = true;
        send(member, NodeFrame::list_question, {ticket, entry.group, {}});
      }
    }
    list.missing += is_asked ? 1 : 0;
  }
  if (list.missing == 0) {
    answer_list(*list.call, list.page);
  } else {
    lists_.emplace(ticket, std::move(list));
  }
}

bool RollCall::on_question(MemberId from, std::string_view text) {
  const std::optional<StreamNote> asked = read_stream_note(text);
  if (!asked.has_value()) {
    return false;
  }
  if (const std::string entry = list_entry(context_, streams_.find(groups_.log_of(asked->group)));
      !entry.empty()) {
    send(from, NodeFrame::list_answer, {asked->number, asked->group, entry});
  }
  return true;
}

bool RollCall::on_answer(std::string_view text) {
  const std::optional<StreamNote> told = read_stream_note(text);
  const auto found = told.has_value() ? lists_.find(told->number) : lists_.end();
  if (found == lists_.end()) {
    return told.has_value();
  }
  List& list = found->second;
  for (RollEntry& entry : list.page.entries) {
    if (entry.group == told->group && entry.text.empty()) {
      entry.text = told->text;
      --list.missing;
      break;
    }
  }
  if (list.missing == 0) {
    const List whole = std::move(list);
    lists_.erase(found);
    answer_list(*whole.call, whole.page);
  }
  return true;
}

void RollCall::look() {
  while (!lists_.empty() && lists_.begin()->second.until <= context_.step.now) {
    const List late = std::move(lists_.begin()->second);
    lists_.erase(lists_.begin());
    answer_list(*late.call, late.page);
  }
}

void answer_list(ApiCall& call, const RollPage& page) {
  call.answer(nullptr, [&page](JsonWriter& json) {
    write_page(json, page.total, page.offset, infos_per_page);
    std::vector<std::string> missing;
    json.begin_array("streams");
    for (const RollEntry& entry : page.entries) {
      if (entry.text.empty()) {
        missing.push_back(entry.name);
      } else {
        json.literal({}, entry.text);
      }
    }
    json.end_array();
    json.texts_if_any("missing", missing);
  });
}

}  // namespace rubus
