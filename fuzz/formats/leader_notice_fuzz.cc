// A LEADER line of a route that can be read is written as one line that reads as the same notice.
#include <optional>
#include <string>
#include <string_view>

#include "engine/jetstream/relay/leader_notice.h"
#include "fuzz/target.h"

namespace rubus::fuzz {

void run_target(std::string_view input) {
  const std::optional<LeaderNotice> notice = read_leader_notice(input);
  if (!notice.has_value()) {
    return;
  }
  const std::string line = leader_notice_line(*notice);
  const std::size_t begin = line.find(' ') + 1;
  law(line.find_first_of("\r\n") == line.size() - 2, "a notice is one line", line);
  law(read_leader_notice(std::string_view(line).substr(begin, line.size() - 2 - begin)) == notice,
      "what was written reads as the same notice", line);
}

}  // namespace rubus::fuzz
