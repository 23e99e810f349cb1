// FilterIndex: finds the owners of the patterns that match a subject.
//
// Patterns are grouped by shape, that is, by the positions of their wildcards. A subject can match
// only one pattern of each shape, so a search costs one lookup per shape, however many patterns
// there are.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/sorted.h"

namespace rubus {

class FilterIndex {
 public:
  using Owner = std::uint32_t;

  // An owner without patterns matches everything.
  void add(Owner owner, const std::vector<std::string>& patterns);
  void remove(Owner owner, const std::vector<std::string>& patterns);

  // Each matching owner once, in ascending order. Valid until the next call of any method.
  const std::vector<Owner>& find(std::string_view subject) const;

 private:
  std::vector<Owner> unfiltered_;
  // By shape, then by pattern. A shape has one character per token: '*', '>', or 't' for text.
  // Owners ascend.
  SortedMap<std::string, SortedMap<std::string, std::vector<Owner>>> shapes_;
  mutable std::string pattern_;
  mutable std::vector<Owner> found_;
  mutable std::vector<Owner> merged_;
};

}  // namespace rubus
