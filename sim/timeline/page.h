// The timeline as one HTML page that loads nothing else. page/timeline.js draws its data.
#pragma once

#include <string>
#include <string_view>

#include "sim/timeline/timeline.h"

namespace rubus::sim {

std::string timeline_page(const Timeline& timeline, std::string_view title);

}  // namespace rubus::sim
