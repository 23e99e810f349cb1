// AccountFiles: a resolver's directory, in nats-server's layout: KEY.jwt, and KEY.jwt.deleted for a
// deleted account. A change is durable when it returns. Methods return an error, or nothing.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/time.h"

namespace rubus::io {

class AccountFiles {
 public:
  struct File {
    std::string key;
    bool is_deleted = false;
    Duration age;
  };

  explicit AccountFiles(std::filesystem::path directory) : directory_(std::move(directory)) {}

  // Creates the directory if it is missing. The oldest file comes first.
  std::optional<std::string> list(std::vector<File>& files) const;
  // `jwt` is empty if the file holds none.
  std::optional<std::string> read(const File& file, std::string& jwt) const;
  std::optional<std::string> write(const std::string& key, std::string_view jwt) const;
  std::optional<std::string> remove(const std::string& key, bool keeps_copy) const;
  std::string path_of(const std::string& key, bool is_deleted) const;

 private:
  std::optional<std::string> sync_directory() const;

  std::filesystem::path directory_;
};

}  // namespace rubus::io
