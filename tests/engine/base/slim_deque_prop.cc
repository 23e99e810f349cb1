// Law: a SlimDeque is a std::deque.
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/slim_deque.h"

namespace rubus::test {
namespace {

RC_GTEST_PROP(SlimDeque, behaves_like_a_deque, (std::vector<std::pair<std::uint8_t, int>> moves)) {
  SlimDeque<std::string> deque;
  std::deque<std::string> model;
  for (const auto& [kind, value] : moves) {
    if (kind % 8 < 5 || model.empty()) {
      for (int more = 0; more <= kind % 16; ++more) {  // so that gaps in front come about, too
        deque.push_back(std::to_string(value + more));
        model.push_back(std::to_string(value + more));
      }
    } else if (kind % 8 == 5) {
      deque.pop_back();
      model.pop_back();
    } else if (kind % 16 == 14) {
      const std::size_t kept = static_cast<unsigned>(value) % (model.size() + 1);
      deque.keep_last(kept);
      model.erase(model.begin(), model.end() - static_cast<std::ptrdiff_t>(kept));
    } else if (kind % 8 == 6) {
      for (std::size_t more = kind; more > 0 && !model.empty(); more /= 2) {
        deque.pop_front();
        model.pop_front();
      }
    } else {
      SlimDeque<std::string> other = std::exchange(deque, {});
      RC_ASSERT(deque.empty());
      deque = std::move(other);
    }
    RC_ASSERT(std::vector<std::string>(deque.begin(), deque.end()) ==
              std::vector<std::string>(model.begin(), model.end()));
    RC_ASSERT(deque.size() == model.size());
    if (!model.empty()) {
      RC_ASSERT(deque.front() == model.front());
      RC_ASSERT(deque.back() == model.back());
      RC_ASSERT(deque[model.size() / 2] == model[model.size() / 2]);
    }
  }
}

}  // namespace
}  // namespace rubus::test
