#include "engine/stream/filter_index.h"

#include <algorithm>
#include <iterator>

#include "engine/routing/subject.h"

namespace rubus {

namespace {

std::string shape_of(std::string_view pattern) {
  std::string shape;
  TokenCursor tokens(pattern);
  for (std::string_view token; tokens.next(token);) {
    shape += token == "*" || token == ">" ? token.front() : 't';
  }
  return shape;
}

// Writes the one pattern of this shape that matches the subject. False if there is none.
bool apply_shape(std::string_view shape, std::string_view subject, std::string& pattern) {
  pattern.clear();
  TokenCursor tokens(subject);
  for (const char& kind : shape) {
    std::string_view token;
    if (!tokens.next(token)) {
      return false;
    }
    pattern += kind == 't' ? token : std::string_view(&kind, 1);
    pattern += '.';
  }
  pattern.pop_back();
  return tokens.is_last() || shape.back() == '>';
}

}  // namespace

void FilterIndex::add(Owner owner, const std::vector<std::string>& patterns) {
  if (patterns.empty()) {
    unfiltered_.insert(std::lower_bound(unfiltered_.begin(), unfiltered_.end(), owner), owner);
  }
  for (const std::string& pattern : patterns) {
    std::vector<Owner>& owners = shapes_[shape_of(pattern)][pattern];
    if (const auto at = std::ranges::lower_bound(owners, owner);
        at == owners.end() || *at != owner) {
      owners.insert(at, owner);
    }
  }
}

void FilterIndex::remove(Owner owner, const std::vector<std::string>& patterns) {
  if (patterns.empty()) {
    std::erase(unfiltered_, owner);
  }
  for (const std::string& pattern : patterns) {
    const std::string shape = shape_of(pattern);
    auto& of_shape = shapes_[shape];
    std::vector<Owner>& owners = of_shape[pattern];
    std::erase(owners, owner);
    if (owners.empty()) {
      of_shape.erase(pattern);
    }
    if (of_shape.empty()) {
      shapes_.erase(shape);
    }
  }
}

const std::vector<FilterIndex::Owner>& FilterIndex::find(std::string_view subject) const {
  if (shapes_.empty()) {
    return unfiltered_;
  }
  const std::vector<Owner>* result = &unfiltered_;
  for (const auto& [shape, patterns] : shapes_) {
    if (!apply_shape(shape, subject, pattern_)) {
      continue;
    }
    const auto match = patterns.find(pattern_);
    if (match == patterns.end()) {
      continue;
    }
    if (result->empty()) {
      result = &match->second;
      continue;
    }
    merged_.clear();
    std::ranges::set_union(*result, match->second, std::back_inserter(merged_));
    found_.swap(merged_);
    result = &found_;
  }
  return *result;
}

}  // namespace rubus
