#include "engine/auth/claim_object.h"

#include "engine/base/json_reader.h"
#include "engine/text/json_members.h"
#include "engine/text/quoted.h"

namespace rubus {

ClaimObject::ClaimObject(std::string_view json, std::string& error) : error_(error) {
  if (json.empty()) {
    return;
  }
  JsonReader reader(json);
  std::string key;
  std::string_view value;
  const bool is_object = reader.begin_object();
  while (is_object && reader.next_member(key) && reader.read_raw(value)) {
    members_.emplace_back(key, value == "null" ? std::string_view() : value);
  }
  require(is_object && !reader.failed() && reader.at_end(), "expected a JSON object");
}

void ClaimObject::require(bool holds, std::string_view error, std::string_view value) const {
  constexpr std::size_t shown_max = 200;
  if (holds || has_failed()) {
    return;
  }
  error_ = error;
  if (!value.empty()) {
    error_.append(" ").append(in_quotes(value.substr(0, shown_max)));
  }
}

std::string_view ClaimObject::raw(std::string_view key) const {
  const Member* found = nullptr;
  for (const Member& member : members_) {
    if (equals_ignoring_case(member.first, key)) {
      require(found == nullptr, "repeated field", key);
      found = &member;
    }
  }
  return found == nullptr ? std::string_view() : found->second;
}

std::string ClaimObject::as_text(std::string_view json, std::string_view key) const {
  std::string value;
  require(json.empty() || JsonReader(json).read_string(value), "expected a string in", key);
  return value;
}

std::int64_t ClaimObject::as_integer(std::string_view json, std::string_view key) const {
  std::int64_t value = 0;
  require(json.empty() || JsonReader(json).read_integer(value), "expected an integer in", key);
  return value;
}

std::vector<std::string_view> ClaimObject::as_array(std::string_view json,
                                                    std::string_view key) const {
  std::vector<std::string_view> elements;
  JsonReader reader(json);
  const bool is_array = reader.begin_array();
  require(is_array || json.empty(), "expected an array in", key);
  std::string_view element;
  while (is_array && reader.next_element() && reader.read_raw(element)) {
    elements.push_back(element);
  }
  return elements;
}

std::int64_t ClaimObject::integer(std::string_view key, std::int64_t if_absent) const {
  const std::string_view json = raw(key);
  return json.empty() ? if_absent : as_integer(json, key);
}

bool ClaimObject::boolean(std::string_view key) const {
  const std::string_view json = raw(key);
  require(json.empty() || json == "true" || json == "false", "expected a boolean in", key);
  return json == "true";
}

std::vector<std::string> ClaimObject::texts(std::string_view key) const {
  std::vector<std::string> values;
  for (const std::string_view element : array(key)) {
    values.push_back(as_text(element, key));
  }
  return values;
}

}  // namespace rubus
