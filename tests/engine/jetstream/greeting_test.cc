// Goal: servers of this version and of the one before understand each other's greetings.
// Method: a greeting is read again, and as the former version reads and writes it.
#include "engine/jetstream/catalogue/greeting.h"

#include <gtest/gtest.h>

#include "engine/base/packed.h"
#include "engine/jetstream/catalogue/node_frames.h"

namespace rubus {
namespace {

const Greeting whole{3, 7, true, {42}, "HASH", {1'000, 2'000'000'000}, {"ssd", "az:1"}};

TEST(Greeting, is_read_as_it_was_written) {
  EXPECT_EQ(read_greeting(greeting_frame(whole)), whole);
  EXPECT_EQ(read_greeting(greeting_frame({})), Greeting());
  const std::string frame = greeting_frame(whole);
  for (std::size_t size = 0; size < frame.size(); ++size) {
    const std::optional<Greeting> shorter = read_greeting(std::string_view(frame).substr(0, size));
    EXPECT_TRUE(!shorter.has_value() || !(*shorter == whole)) << size;
  }
}

TEST(Greeting, carries_feature_levels_before_the_capacity) {
  Greeting newer = whole;
  newer.supported_level = 3;
  newer.committed_level = 2;
  const std::string frame = greeting_frame(newer);
  EXPECT_EQ(read_greeting(frame), newer);
  // A server without levels takes the last pair for the capacity.
  const std::string plain = greeting_frame(whole);
  EXPECT_TRUE(frame.ends_with(plain.substr(plain.find("az:1") + 4)));
}

TEST(Greeting, that_has_no_room_is_of_the_version_before) {
  std::string frame = begin_node_frame(NodeFrame::greeting);
  PackWriter writer(frame);
  for (const std::uint64_t number : {3U, 7U, 1U, 42U}) {
    writer.number(number);
  }
  writer.text("HASH");
  writer.text("ssd");
  const Greeting former{3, 7, true, {42}, "HASH", {}, {"ssd"}};
  EXPECT_EQ(read_greeting(frame), former);
}

TEST(Greeting, has_only_texts_behind_what_the_version_before_knows) {
  const std::string frame = greeting_frame(whole);
  PackReader reader(frame);
  reader.take(2);  // version and kind
  for (int numbers = 4; numbers > 0; --numbers) {
    reader.number();
  }
  EXPECT_EQ(reader.text(), "HASH");
  while (!reader.rest().empty()) {
    reader.text();
  }
  EXPECT_TRUE(reader.is_done());
}

}  // namespace
}  // namespace rubus
