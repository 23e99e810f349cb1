#include "engine/meta/stream_index.h"

#include "engine/meta/catalogue.h"
#include "engine/routing/subject.h"

namespace rubus {

namespace {

std::string index_key(std::string_view account, std::string_view name) {
  return std::string(account).append(" .").append(name);
}

// Two patterns can overlap only if the key of one begins with the key of the other.
std::string prefix_key(std::string_view account, std::string_view pattern) {
  constexpr int tokens_max = 8;
  std::string key = index_key(account, {});
  TokenCursor tokens(pattern);
  std::string_view token;
  for (int left = tokens_max; left > 0 && tokens.next(token) && token != "*" && token != ">";
       --left) {
    key.append(token).push_back('.');
  }
  return key;
}

}  // namespace

void StreamIndex::update(GroupId group, const CatalogueStream& stream, std::int64_t delta) {
  for (const MemberId member : stream.members) {
    MemberLoad& counts = loads_[member];
    counts.streams += delta;
    counts.replicated += stream.config.replicas > 1 ? delta : 0;
    counts.led += member == stream.members.front() ? delta : 0;
  }
  const auto change = [&](Entries& entries, std::string key) {
    if (delta > 0) {
      entries.emplace(std::move(key), group);
    } else {
      entries.erase({std::move(key), group});
    }
  };
  if (stream.config.mirror.has_value()) {
    change(mirrors_, index_key(stream.account, stream.config.mirror->name));
  }
  for (const std::string& subject : stream.config.subjects) {
    change(prefixes_, prefix_key(stream.account, subject));
  }
}

MemberLoad StreamIndex::load(MemberId member) const {
  const auto found = loads_.find(member);
  return found == loads_.end() ? MemberLoad() : found->second;
}

std::vector<GroupId> StreamIndex::mirrors_of(std::string_view account,
                                             std::string_view stream) const {
  const std::string key = index_key(account, stream);
  std::vector<GroupId> groups;
  for (auto at = mirrors_.lower_bound({key, {}}); at != mirrors_.end() && at->first == key; ++at) {
    groups.push_back(at->second);
  }
  return groups;
}

SortedSet<GroupId> StreamIndex::overlap_candidates(std::string_view account,
                                                   std::span<const std::string> patterns) const {
  SortedSet<std::string> keys;
  for (const std::string& pattern : patterns) {
    keys.insert(prefix_key(account, pattern));
  }
  SortedSet<GroupId> groups;
  std::string_view previous;
  for (const std::string& key : keys) {
    for (std::size_t end = account.size() + 2; end != 0; end = key.find('.', end) + 1) {
      const std::string prefix = key.substr(0, end);
      if (previous.starts_with(prefix)) {
        continue;  // searched for that key
      }
      for (auto at = prefixes_.lower_bound({prefix, {}});
           at != prefixes_.end() &&
           (end == key.size() ? at->first.starts_with(key) : at->first == prefix);
           ++at) {
        groups.insert(at->second);
      }
    }
    previous = key;
  }
  return groups;
}

}  // namespace rubus
