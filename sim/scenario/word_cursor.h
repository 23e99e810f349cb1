// WordCursor: reads the words of one line of a script. The first error stays; after it, the line
// counts as finished and reads return harmless values.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "sim/scenario/source_text.h"

namespace rubus::sim {

class WordCursor {
 public:
  using Words = std::vector<std::string_view>;

  // Drops a trailing comment, and splits "key=value" into two words.
  WordCursor(const SourceLine& line, std::string& error);

  bool at_end() const { return !error_.empty() || next_ == words_.size(); }
  // At the end, an empty word positioned after the last one.
  std::string_view peek() const;
  std::string_view take();
  bool accept(std::string_view word);
  // Takes one of `known` and returns its index. `what` names the category in an error.
  std::size_t choose(std::string_view what, const Words& known);
  void require(const Words& sequence);
  std::int64_t number(std::int64_t min, std::int64_t max, std::string_view unit = {});
  std::int64_t duration(std::int64_t min_us, std::int64_t max_us);
  // The remaining words, without taking them.
  std::string rest() const;

  void fail(std::string_view word, const std::string& message);
  // "expected WHAT, found WORD"
  void fail_expected(std::string_view word, const std::string& what, const std::string& hint = {});

 private:
  const SourceLine& line_;
  std::string& error_;
  Words words_;
  std::size_t next_ = 0;
};

}  // namespace rubus::sim
