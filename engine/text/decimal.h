// Decimal: a signed integer of any size, kept as decimal digits. Counters only add and print.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace rubus {

class Decimal {
 public:
  // An optional sign and at least one digit.
  static std::optional<Decimal> parse(std::string_view text);

  std::string text() const;
  Decimal negated() const;
  Decimal plus(const Decimal& other) const;

 private:
  std::string digits_;        // without leading zeros, so zero has none
  bool is_negative_ = false;  // meaningless for zero
};

}  // namespace rubus
