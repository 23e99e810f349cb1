// ClaimObject: typed access to one JSON object of a JWT.
//
// Keys match without regard to case, as in Go. An absent or null member has its type's zero value.
// A wrong type or a repeated key sets the error, which all objects of one token share; the first
// error stays. The JSON text and the error must outlive the object.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rubus {

class ClaimObject {
 public:
  using Member = std::pair<std::string, std::string_view>;

  // Empty text is an object without members.
  ClaimObject(std::string_view json, std::string& error);

  // The member's JSON text; empty if it is absent or null. `key` is in lower case.
  std::string_view raw(std::string_view key) const;
  bool has(std::string_view key) const { return !raw(key).empty(); }
  std::string text(std::string_view key) const { return as_text(raw(key), key); }
  std::int64_t integer(std::string_view key, std::int64_t if_absent = 0) const;
  bool boolean(std::string_view key) const;
  std::vector<std::string> texts(std::string_view key) const;
  ClaimObject object(std::string_view key) const { return as_object(raw(key)); }
  std::vector<std::string_view> array(std::string_view key) const {
    return as_array(raw(key), key);
  }
  const std::vector<Member>& members() const { return members_; }

  // For elements of arrays and members of maps. `key` names the value in the error.
  std::string as_text(std::string_view json, std::string_view key) const;
  std::int64_t as_integer(std::string_view json, std::string_view key) const;
  std::vector<std::string_view> as_array(std::string_view json, std::string_view key) const;
  ClaimObject as_object(std::string_view json) const { return {json, error_}; }

  // Sets the error, followed by the quoted `value` if there is one, unless `holds`.
  void require(bool holds, std::string_view error, std::string_view value = {}) const;
  bool has_failed() const { return !error_.empty(); }

 private:
  std::vector<Member> members_;
  std::string& error_;
};

}  // namespace rubus
