#include "engine/routing/recent_match.h"

#include "engine/routing/subject.h"

namespace rubus {

bool RecentMatch::continues_run(std::string_view subject) const {
  return later_tokens_ > 0 && has_name_prefix(subject, {subject_.data(), prefix_size_}) &&
         count_nonempty_tokens(subject, prefix_size_) == later_tokens_ &&
         !index_->has_literal(subject);
}

void RecentMatch::match(const SubjectIndex& index, std::string_view subject) {
  index_ = &index;
  changes_ = index.changes();
  subject_.assign(subject);
  result_.clear();
  prefix_size_ = index.match(subject, result_);
  later_tokens_ = count_nonempty_tokens(subject, prefix_size_);
}

}  // namespace rubus
