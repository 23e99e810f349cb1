// ConfigWatch: tells that a file of the configuration is no longer what was read.
//
// It looks once a second, at the cost of a stat() for each file. Contents are read only after one
// looked different and then twice the same: whoever writes a file has time to finish. Paths are
// followed through symbolic links at each look, because those are what Kubernetes exchanges when a
// ConfigMap or a Secret has changed; being told by the kernel (inotify) would miss that and files
// that do not exist yet.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "io/config/directives/server_config.h"

namespace rubus::io {

class ConfigWatch {
 public:
  // The path of the first file that differs. Called once; watch() begins anew.
  using OnChange = std::function<void(const std::string& path)>;

  ConfigWatch(boost::asio::io_context& context, OnChange on_change);

  // From now on these, as they were read; none: nothing is watched.
  void watch(std::vector<ConfigFile> files);

 private:
  // What tells a file that was touched; all 0: there is none.
  struct Look {
    std::uint64_t device = 0;
    std::uint64_t inode = 0;
    std::int64_t size = 0;
    std::int64_t modified_ns = 0;
    std::int64_t changed_ns = 0;
    friend bool operator==(const Look&, const Look&) = default;
  };

  static Look look_at(const std::string& path);
  void wait();
  void look();
  std::optional<std::string> find_changed();

  boost::asio::steady_timer timer_;
  const OnChange on_change_;
  std::vector<ConfigFile> files_;
  std::vector<Look> last_;
  bool is_compared_ = false;  // the contents, since `last_` stays the same
};

}  // namespace rubus::io
