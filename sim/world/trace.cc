#include "sim/world/trace.h"

#include "engine/base/text_number.h"

namespace rubus::sim {

void Trace::add(Instant at, std::uint64_t step, std::string_view what) {
  if (!is_on) {
    return;
  }
  std::string line = number_text(static_cast<std::uint64_t>(at.nanoseconds / 1000));
  line.insert(0, line.size() < 12 ? 12 - line.size() : 0, ' ');
  line += " us  step " + number_text(step);
  line.append(line.size() < 30 ? 30 - line.size() : 1, ' ');
  line += what;
  lines_.push_back(std::move(line));
  if (lines_.size() > lines_max) {
    std::string& oldest = lines_.front();
    if (oldest.find(" logs: ") != oldest.npos || oldest.find(" net ") != oldest.npos) {
      earlier_.push_back(std::move(oldest));
    }
    lines_.pop_front();
  }
  if (earlier_.size() > lines_max) {
    earlier_.pop_front();
  }
}

std::string Trace::text() const {
  std::string text;
  for (const auto* const part : {&earlier_, &lines_}) {
    for (const std::string& line : *part) {
      text += line + "\n";
    }
  }
  return text;
}

}  // namespace rubus::sim
