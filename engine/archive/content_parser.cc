#include "engine/archive/content_parser.h"

#include <utility>

#include "engine/base/text_number.h"
#include "engine/stream/asset_name.h"
#include "engine/text/go_text.h"

namespace rubus::archive {

std::size_t ContentParser::corrupt(std::string_view cause, std::string_view place) {
  constexpr std::size_t place_size_max = 300;
  contents_.error.assign("archive is corrupt: ").append(cause).append(" (");
  contents_.error.append(visible_text(place.substr(0, place_size_max))).append(")");
  return 0;
}

bool ContentParser::fits(std::uint64_t size, std::uint64_t limit, std::string_view what) {
  if (size > limit) {
    contents_.error = std::string(what) + " of " + number_text(size) +
                      " bytes exceeds this server's limit of " + number_text(limit);
  }
  return size <= limit;
}

void ContentParser::add_consumer(SavedConsumer consumer) {
  const std::string& name = consumer.asset.name;
  contents_.consumer_bytes += consumer.memory_bytes();
  if (!is_valid_asset_name(name) || name.size() > asset_name_size_max) {
    corrupt("invalid consumer name", name);
  } else if (fits(contents_.consumer_bytes, 2 * size_max_, "consumer state")) {
    contents_.consumers.push_back(std::move(consumer));
  }
}

}  // namespace rubus::archive
