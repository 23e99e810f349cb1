// SpareCopies: decides when a restore deletes the saved copy of a stream that it has replaced.
//
// A replaced stream can have the only copy of a message that has moved to it. Its spare copy
// therefore stays until every stream that feeds it has been replaced too. See ADR 107.
#pragma once

#include <filesystem>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "io/backup/save_order.h"

namespace rubus::io {

class SpareCopies {
 public:
  // A stream that is yet to be replaced. One without known links may feed any other.
  void expect(const std::string& name, std::optional<StreamLinks> links);
  // Its stream may be gone, and its links with it, so all spare copies stay.
  void note_damaged_archive(const std::string& name) { damaged_ = name; }
  // The archive has brought no message back, so this copy stays, and those of the streams it feeds.
  void keep(const std::string& name, const std::filesystem::path& spare_folder);
  // Deletes the spare copies that are no longer needed.
  void on_replaced(const std::string& name, const std::filesystem::path& spare_folder);
  // Names those that stay.
  void report() const;

 private:
  // A direct or indirect feeder that has not been replaced.
  std::optional<std::string> find_remaining_feeder(const std::string& target) const;

  std::map<std::string, std::optional<StreamLinks>> links_;
  std::set<std::string> replaced_;
  std::set<std::string> expired_;
  std::map<std::string, std::filesystem::path> kept_;
  std::string damaged_;
};

}  // namespace rubus::io
