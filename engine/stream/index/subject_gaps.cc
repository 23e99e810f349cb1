#include "engine/stream/index/subject_gaps.h"

#include "engine/base/packed.h"

namespace rubus {

void SubjectGaps::record(const SubjectTable& subjects, SubjectNumber subject, std::uint64_t before,
                         std::uint64_t after) {
  if (after - before < threshold_) {
    return;
  }
  gaps_.emplace(std::pair(subject, after), before);
  has_changed_ = true;
  if (gaps_.size() < count_max) {
    return;
  }
  const auto is_useless = [&](const auto& gap) {
    const auto [number, end] = gap.first;
    return end - gap.second < threshold_ || !subjects.has(number) ||
           end <= subjects.at(number).not_before;
  };
  for (erase_if(gaps_, is_useless); gaps_.size() > count_max / 4 * 3; erase_if(gaps_, is_useless)) {
    threshold_ += threshold_ / 2;
  }
}

std::pair<std::uint64_t, std::uint64_t> SubjectGaps::around(SubjectNumber subject,
                                                            std::uint64_t sequence) const {
  const auto gap = gaps_.upper_bound({subject, sequence});
  if (gap == gaps_.end() || gap->first.first != subject || gap->second >= sequence) {
    return {sequence, sequence};
  }
  return {gap->second, gap->first.second};
}

void SubjectGaps::clear() {
  has_changed_ = has_changed_ || !gaps_.empty();
  gaps_.clear();
  threshold_ = length_min;
}

std::string SubjectGaps::encode() const {
  std::string bytes;
  PackWriter writer(bytes);
  for (const auto& [key, before] : gaps_) {
    writer.number(key.first);
    writer.number(before);
    writer.number(key.second - before);
  }
  return bytes;
}

bool SubjectGaps::decode(std::string_view bytes) {
  constexpr std::uint64_t sequence_max = std::uint64_t{1} << 55U;
  for (PackReader reader(bytes); !reader.is_done();) {
    const auto subject = static_cast<SubjectNumber>(reader.number());
    const std::uint64_t before = reader.number();
    const std::uint64_t length = reader.number();
    if (reader.failed() || before > sequence_max || length > sequence_max ||
        gaps_.size() == count_max) {
      return false;
    }
    gaps_.emplace(std::pair(subject, before + length), before);
  }
  return true;
}

}  // namespace rubus
