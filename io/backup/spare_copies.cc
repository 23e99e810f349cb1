#include "io/backup/spare_copies.h"

#include <utility>
#include <vector>

#include "engine/text/go_text.h"
#include "io/client/client_command.h"

namespace rubus::io {

void SpareCopies::expect(const std::string& name, std::optional<StreamLinks> links) {
  links_[name] = std::move(links);
}

std::optional<std::string> SpareCopies::find_remaining_feeder(const std::string& target) const {
  std::set<std::string> seen{target};
  for (std::vector<std::string> open{target}; !open.empty();) {
    const auto fed = links_.find(open.back());
    open.pop_back();
    if (fed == links_.end()) {
      continue;
    }
    const std::optional<StreamLinks>& to = fed->second;
    for (const auto& [name, from] : links_) {
      if ((from.has_value() && to.has_value() && !moves_messages(*from, *to)) ||
          !seen.insert(name).second) {
        continue;
      }
      if (!replaced_.contains(name)) {
        return name;
      }
      open.push_back(name);
    }
  }
  return std::nullopt;
}

void SpareCopies::keep(const std::string& name, const std::filesystem::path& spare_folder) {
  expired_.insert(name);
  remark("restore", visible_text(name + ": the previous stream stays in " + spare_folder.string()));
}

void SpareCopies::on_replaced(const std::string& name, const std::filesystem::path& spare_folder) {
  replaced_.insert(name);
  kept_[name] = spare_folder;
  for (auto at = kept_.begin(); damaged_.empty() && at != kept_.end();) {
    if (find_remaining_feeder(at->first).has_value()) {
      ++at;
    } else {
      std::filesystem::remove_all(at->second);
      at = kept_.erase(at);
    }
  }
}

void SpareCopies::report() const {
  for (const auto& [name, folder] : kept_) {
    std::string text = name + ": the previous stream stays in " + folder.string() + ", because ";
    const std::string feeder = find_remaining_feeder(name).value_or("");
    text += !damaged_.empty()           ? "the archive of " + damaged_ + " is damaged"
            : expired_.contains(feeder) ? "the archive of " + feeder + " has expired"
                                        : feeder + " was not replaced";
    remark("restore", visible_text(text + " and messages may have moved from there"));
  }
}

}  // namespace rubus::io
