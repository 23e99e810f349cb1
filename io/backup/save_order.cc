#include "io/backup/save_order.h"

#include <algorithm>
#include <utility>

#include "engine/routing/subject.h"

namespace rubus::io {

namespace {

bool copies_from(const StreamLinks& copy, const StreamLinks& origin) {
  return std::ranges::find(copy.origins, origin.name) != copy.origins.end();
}

// The server appends the original subject if no stream stores the destination itself.
bool stores_dead_letters(const StreamLinks& stream, const std::string& destination) {
  return std::ranges::any_of(stream.subjects, [&destination](const std::string& subject) {
    return subjects_overlap(subject, destination) || subjects_overlap(subject, destination + ".>");
  });
}

// Constraints that each put one stream before another. One that would close a cycle is dropped.
class Precedence {
 public:
  explicit Precedence(std::size_t streams) : before_(streams) {}

  void add(std::size_t first, std::size_t second) {
    std::vector<bool> seen(before_.size(), false);
    visit(first, seen, [](std::size_t /*stream*/) {});
    if (!seen[second]) {
      before_[second].push_back(first);
    }
  }

  // Calls `take` for the unseen streams that must precede `stream`, in order, and then for it.
  template <class Take>
  void visit(std::size_t stream, std::vector<bool>& seen, const Take& take) const {
    if (seen[stream]) {
      return;
    }
    seen[stream] = true;
    for (const std::size_t earlier : before_[stream]) {
      visit(earlier, seen, take);
    }
    take(stream);
  }

 private:
  std::vector<std::vector<std::size_t>> before_;
};

}  // namespace

bool sends_dead_letters(const StreamLinks& from, const StreamLinks& to) {
  return std::ranges::any_of(from.dead_letter_subjects, [&to](const std::string& subject) {
    return stores_dead_letters(to, subject);
  });
}

bool moves_messages(const StreamLinks& from, const StreamLinks& to) {
  return (from.removes_consumed && copies_from(to, from)) || sends_dead_letters(from, to);
}

std::vector<std::string> save_order(std::vector<StreamLinks> streams) {
  // Queues go first, because their workers often store a result in another stream.
  std::ranges::stable_sort(streams, {},
                           [](const StreamLinks& each) { return !each.removes_consumed; });
  Precedence precedence(streams.size());
  const auto add_all = [&](const auto& precedes) {
    for (std::size_t first = 0; first < streams.size(); ++first) {
      for (std::size_t second = 0; second < streams.size(); ++second) {
        if (precedes(streams[first], streams[second])) {
          precedence.add(first, second);
        }
      }
    }
  };
  add_all(sends_dead_letters);  // so a cycle is held at a source, which blocks no consumer
  add_all(moves_messages);
  add_all(copies_from);
  std::vector<std::string> order;
  std::vector<bool> seen(streams.size(), false);
  for (std::size_t at = 0; at < streams.size(); ++at) {
    precedence.visit(at, seen, [&](std::size_t each) { order.push_back(streams[each].name); });
  }
  return order;
}

}  // namespace rubus::io
