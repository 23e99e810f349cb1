#include "engine/auth/permission_template.h"

#include <algorithm>

#include "engine/auth/user_claims.h"
#include "engine/text/quoted.h"

namespace rubus {

namespace {

class TemplateExpansion {
 public:
  using Texts = std::vector<std::string>;

  TemplateExpansion(const StandardClaims& user, const StandardClaims& account, std::string& error)
      : user_(user), account_(account), error_(error) {}

  void expand(Texts& allow, Texts& deny, bool may_name_queue) {
    const bool is_restricted = !allow.empty();
    allow = expand_list(allow, false, may_name_queue);
    deny = expand_list(deny, true, may_name_queue);
    if (is_restricted && allow.empty()) {
      deny.emplace_back(">");
    }
  }

 private:
  static constexpr std::size_t entries_max = 4096;
  static constexpr std::size_t bytes_max = std::size_t{1} << 20U;  // with intermediate results

  Texts expand_list(const Texts& entries, bool is_deny, bool may_name_queue) {
    Texts all;
    for (const std::string& entry : entries) {
      Texts made = expand_entry(entry);
      const std::size_t invalid = std::erase_if(made, [may_name_queue](const std::string& each) {
        return !is_valid_permission(each, may_name_queue);
      });
      all.insert(all.end(), made.begin(), made.end());
      if (!is_within_limits(all)) {
        break;
      }
      if (is_deny && (invalid > 0 || made.empty())) {
        error_ = "the template " + in_quotes(entry) + " generated an invalid subject";
      }
    }
    return all;
  }

  Texts expand_entry(std::string_view entry) {
    Texts finished;
    // A placeholder that occurs twice has the same value both times.
    std::vector<std::pair<std::string_view, Texts>> operations;
    std::vector<std::pair<std::string_view, std::size_t>> pieces;  // text, then an operation
    std::size_t combinations = 1;
    for (;;) {
      const std::size_t begin = entry.find("{{");
      const std::size_t end = entry.find("}}", begin);
      if (end == std::string_view::npos) {
        break;
      }
      const std::string_view operation = entry.substr(begin + 2, end - begin - 2);
      const auto known = std::ranges::find_if(
          operations, [operation](const auto& each) { return each.first == operation; });
      pieces.emplace_back(entry.substr(0, begin),
                          static_cast<std::size_t>(known - operations.begin()));
      if (known == operations.end()) {
        operations.emplace_back(operation, values_of(operation));
        combinations = std::min(combinations * operations.back().second.size(), entries_max + 1);
      }
      entry.remove_prefix(end + 2);
      if (!is_within_limits(finished)) {
        return {};
      }
    }
    std::vector<std::size_t> chosen(operations.size());
    while (finished.size() < combinations && is_within_limits(finished)) {
      std::string& text = finished.emplace_back();
      for (const auto& [before, operation] : pieces) {
        append(text, before);
        append(text, operations[operation].second[chosen[operation]]);
      }
      append(text, entry);
      for (std::size_t at = chosen.size();
           at > 0 && ++chosen[at - 1] == operations[at - 1].second.size(); --at) {
        chosen[at - 1] = 0;
      }
    }
    return finished;
  }

  Texts values_of(std::string_view operation) {
    operation.remove_prefix(std::min(operation.find_first_not_of(' '), operation.size()));
    std::string name(operation.substr(0, operation.find_last_not_of(' ') + 1));
    for (char& letter : name) {
      letter = letter >= 'A' && letter <= 'Z' ? static_cast<char>(letter - 'A' + 'a') : letter;
    }
    const bool is_of_account = name.starts_with("account-");
    const StandardClaims& owner = is_of_account ? account_ : user_;
    name.erase(0, is_of_account ? name.find('-') + 1 : 0);
    Texts values;
    if (name == "name()" || name == "subject()") {
      values.push_back(name == "name()" ? owner.name : owner.subject);
    } else if (name.starts_with("tag(") && name.ends_with(')')) {
      const std::string prefix = name.substr(4, name.size() - 5) + ":";
      for (const std::string& tag : owner.tags) {
        if (tag.starts_with(prefix)) {
          values.push_back(tag.substr(prefix.size()));
        }
      }
    } else {
      error_ = "the template operation " + in_quotes(operation) + " is not defined";
    }
    bytes_ += owner.tags.size() + 256;  // bounds the number of lookups
    for (std::string& value : values) {
      // A space would turn the rest of the subject into a queue name. A tab makes it invalid.
      std::ranges::replace(value, ' ', '\t');
      bytes_ += value.size();
    }
    return values;
  }

  void append(std::string& text, std::string_view more) {
    bytes_ += more.size() + 1;
    if (bytes_ <= bytes_max) {
      text.append(more);
    }
  }

  bool is_within_limits(const Texts& entries) {
    if (entries.size() > entries_max || bytes_ > bytes_max) {
      error_ = "the templates expand to more than 4096 subjects or 1 MiB";
    }
    return error_.empty();
  }

  const StandardClaims& user_;
  const StandardClaims& account_;
  std::string& error_;
  std::size_t bytes_ = 0;
};

}  // namespace

bool expand_permission_templates(Permissions& permissions, const StandardClaims& user,
                                 const StandardClaims& account, std::string& error) {
  TemplateExpansion expansion(user, account, error);
  expansion.expand(permissions.publish_allow, permissions.publish_deny, false);
  expansion.expand(permissions.subscribe_allow, permissions.subscribe_deny, true);
  return error.empty();
}

}  // namespace rubus
