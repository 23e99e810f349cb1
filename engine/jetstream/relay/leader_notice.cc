#include "engine/jetstream/relay/leader_notice.h"

#include <algorithm>
#include <array>

#include "engine/base/text_number.h"
#include "engine/routing/reply_address.h"

namespace rubus {

namespace {

constexpr auto kind_words = std::to_array<std::string_view>(
    {"serving", "pausing", "paused", "resigned", "deleted", "pull", "probe", "probed"});

std::string_view take_word(std::string_view& text) {
  const std::string_view word = text.substr(0, text.find(' '));
  text.remove_prefix(std::min(text.size(), word.size() + 1));
  return word;
}

bool read_pull(std::string_view text, LeaderNotice& notice) {
  if (text.find_first_of("\t\r\n") != std::string_view::npos) {
    return false;
  }
  notice.consumer = take_word(text);
  const std::string_view permission = take_word(text);
  const std::string_view reply = take_word(text);
  notice.reply = permission == "open" ? std::string(reply) : restricted_reply_address(reply);
  notice.request = text;
  return !notice.consumer.empty() && !reply.empty() && !text.empty() &&
         (permission == "open" || permission == "restricted");
}

}  // namespace

std::string leader_notice_line(const LeaderNotice& notice) {
  std::string line = "LEADER ";
  line.append(kind_words[static_cast<std::size_t>(notice.kind)]);
  for (const std::uint64_t number : {notice.group.value, notice.tenure.term, notice.tenure.epoch}) {
    append_number(line.append(" "), number);
  }
  if (notice.kind == LeaderNotice::Kind::pull) {
    line.append(" ").append(notice.consumer);
    line.append(notice.reply.starts_with(restricted_reply_mark) ? " restricted " : " open ");
    line.append(read_reply_address(notice.reply).subject).append(" ").append(notice.request);
  }
  return line.append("\r\n");
}

std::optional<LeaderNotice> read_leader_notice(std::string_view text) {
  const auto* const kind = std::ranges::find(kind_words, take_word(text));
  const std::optional<std::uint64_t> group = parse_unsigned(take_word(text));
  const std::optional<std::uint64_t> term = parse_unsigned(take_word(text));
  const std::optional<std::uint64_t> epoch = parse_unsigned(take_word(text));
  if (kind == kind_words.end() || !group.has_value() || !term.has_value() || !epoch.has_value()) {
    return std::nullopt;
  }
  LeaderNotice notice{
      static_cast<LeaderNotice::Kind>(kind - kind_words.begin()), {*group}, {*term, *epoch}};
  if (notice.kind == LeaderNotice::Kind::pull ? !read_pull(text, notice) : !text.empty()) {
    return std::nullopt;
  }
  return notice;
}

}  // namespace rubus
