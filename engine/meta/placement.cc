#include "engine/meta/placement.h"

#include <algorithm>
#include <tuple>

#include "engine/text/json_members.h"

namespace rubus {

namespace {

struct Candidate {
  MemberId member;
  bool is_kept = false;
  bool is_present = false;
  std::int64_t streams = 0;
  std::int64_t led = 0;
  bool is_avoided = false;
  bool is_leader = false;
  bool lacks_tags = false;  // only a kept one can
};

bool has(const std::vector<MemberId>& members, MemberId member) {
  return std::find(members.begin(), members.end(), member) != members.end();
}

// Removes each new candidate that lacks a tag with the prefix or shares it with an earlier one.
void keep_unique_tags(const Catalogue& catalogue, const PlacementRequest& request,
                      std::vector<Candidate>& candidates) {
  const auto has_prefix = [&prefix = request.unique_tag](std::string_view tag) {
    return equals_ignoring_case(prefix, tag.substr(0, prefix.size()));
  };
  if (request.unique_tag.empty() || std::ranges::any_of(request.tags, has_prefix)) {
    return;
  }
  SortedSet<std::string> taken;
  std::vector<Candidate> unique;
  for (const Candidate& each : candidates) {
    const std::vector<std::string>& tags = catalogue.find(each.member)->tags;
    const auto tag = std::ranges::find_if(tags, has_prefix);
    if ((tag != tags.end() && taken.insert(*tag).second) || each.is_kept) {
      unique.push_back(each);
    }
  }
  candidates = std::move(unique);
}

}  // namespace

// A tag that starts with "!" must be absent.
bool has_tags(const CatalogueNode& node, const std::vector<std::string>& tags) {
  return std::ranges::all_of(tags, [&node](std::string_view tag) {
    const bool is_excluded = tag.starts_with('!');
    tag.remove_prefix(is_excluded ? 1 : 0);
    return is_excluded != std::ranges::any_of(node.tags, [tag](const std::string& own) {
             return equals_ignoring_case(tag, own);
           });
  });
}

bool refuses_replicas(const CatalogueNode& node) {
  return std::ranges::any_of(
      node.tags, [](const std::string& tag) { return equals_ignoring_case("!jetstream", tag); });
}

std::vector<MemberId> place(const Catalogue& catalogue, const std::vector<MemberId>& present,
                            const PlacementRequest& request) {
  std::vector<Candidate> candidates;
  for (const auto& [member, node] : catalogue.nodes()) {
    const bool is_kept = has(request.kept, member);
    const bool is_present = has(present, member);
    const bool may_be_added = (is_present || has(request.offline, member)) &&
                              !has(request.full, member) && !refuses_replicas(node);
    const std::vector<std::string>& tags =
        is_kept && request.tags_of_kept.has_value() ? *request.tags_of_kept : request.tags;
    if ((is_kept || may_be_added) && has_tags(node, tags)) {
      const MemberLoad load = catalogue.stream_index().load(member);
      candidates.push_back({member, is_kept, is_present, load.streams, load.led,
                            has(request.avoided, member), member == request.leader,
                            !has_tags(node, request.tags)});
    }
  }
  if (candidates.size() < request.replicas) {
    return {};
  }
  std::sort(candidates.begin(), candidates.end(), [](const Candidate& a, const Candidate& b) {
    return std::tuple(!a.is_kept, !a.is_present, a.is_avoided, a.lacks_tags, !a.is_leader,
                      a.streams, a.member) < std::tuple(!b.is_kept, !b.is_present, b.is_avoided,
                                                        b.lacks_tags, !b.is_leader, b.streams,
                                                        b.member);
  });
  keep_unique_tags(catalogue, request, candidates);
  if (candidates.size() < request.replicas) {
    return {};
  }
  candidates.resize(request.replicas);
  const auto is_added_offline = [](const Candidate& each) {
    return !each.is_kept && !each.is_present;
  };
  if (std::ranges::any_of(candidates, is_added_offline) &&
      2 * std::ranges::count(candidates, true, &Candidate::is_present) <= std::ssize(candidates)) {
    return {};
  }
  // Of those that keep it already the leader stays who it is.
  if (request.kept.empty()) {
    std::sort(candidates.begin(), candidates.end(), [](const Candidate& a, const Candidate& b) {
      return std::tuple(!a.is_present, a.is_avoided, a.led, a.member) <
             std::tuple(!b.is_present, b.is_avoided, b.led, b.member);
    });
  } else {
    std::sort(candidates.begin(), candidates.end(), [&](const Candidate& a, const Candidate& b) {
      const auto place_of = [&request](MemberId member) {
        return std::find(request.kept.begin(), request.kept.end(), member) - request.kept.begin();
      };
      return std::tuple(place_of(a.member), a.member) < std::tuple(place_of(b.member), b.member);
    });
  }
  std::vector<MemberId> members;
  for (const Candidate& each : candidates) {
    members.push_back(each.member);
  }
  return members;
}

}  // namespace rubus
