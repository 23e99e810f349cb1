#include "engine/text/decimal.h"

#include <algorithm>

namespace rubus {

std::optional<Decimal> Decimal::parse(std::string_view text) {
  Decimal number;
  number.is_negative_ = text.starts_with('-');
  text.remove_prefix(number.is_negative_ || text.starts_with('+') ? 1 : 0);
  if (text.empty() || text.find_first_not_of("0123456789") != std::string_view::npos) {
    return std::nullopt;
  }
  number.digits_ = text.substr(std::min(text.size(), text.find_first_not_of('0')));
  return number;
}

std::string Decimal::text() const {
  return digits_.empty() ? "0" : std::string(is_negative_ ? "-" : "").append(digits_);
}

Decimal Decimal::negated() const {
  Decimal result = *this;
  result.is_negative_ = !is_negative_;
  return result;
}

Decimal Decimal::plus(const Decimal& other) const {
  const bool is_larger = digits_.size() == other.digits_.size()
                             ? digits_ >= other.digits_
                             : digits_.size() > other.digits_.size();
  Decimal sum = is_larger ? *this : other;
  const std::string& smaller = is_larger ? other.digits_ : digits_;
  const int sign = is_negative_ == other.is_negative_ ? 1 : -1;
  sum.digits_.insert(sum.digits_.begin(), '0');
  int carry = 0;
  auto term = smaller.rbegin();
  for (auto digit = sum.digits_.rbegin(); digit != sum.digits_.rend(); ++digit) {
    const int value = *digit - '0' + carry + (term == smaller.rend() ? 0 : sign * (*term++ - '0'));
    carry = value < 0 ? -1 : value / 10;
    *digit = static_cast<char>('0' + value - 10 * carry);
  }
  sum.digits_.erase(0, sum.digits_.find_first_not_of('0'));
  return sum;
}

}  // namespace rubus
