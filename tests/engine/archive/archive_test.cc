// The archive formats, against published test vectors and backups that nats-server wrote.
#include <gtest/gtest.h>

#include <fstream>
#include <iterator>
#include <numeric>
#include <set>
#include <string>

#include "engine/archive/archive_reader.h"
#include "engine/archive/archive_writer.h"
#include "engine/archive/tar.h"
#include "engine/base/random.h"
#include "tests/engine/has.h"

namespace rubus::archive {
namespace {

using test::has;

std::string seed(const std::string& version) {
  std::ifstream file(ARCHIVE_SEEDS "/nats_" + version, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}

struct ReadBack {
  explicit ReadBack(std::string_view bytes) {
    reader.feed(bytes);
    for (std::optional<Record> record; reader.advance(record) > 0;) {
      if (record.has_value() && record->kind == Record::Kind::message) {
        sequences.insert(record->message.sequence);
        data.append(record->message.data);
      } else if (record.has_value()) {
        sequences.erase(record->message.sequence);
      }
    }
    reader.finish();
    if (const auto& index = reader.contents().index) {
      std::erase_if(sequences, [&](std::uint64_t each) { return index->is_deleted(each); });
    }
  }

  ArchiveReader reader{1U << 20U};
  std::set<std::uint64_t> sequences;
  std::string data;
};

std::string error_of_content(std::string_view content) {
  std::string bytes(s2_stream_header);
  append_s2_frames(bytes, content);
  return ReadBack(bytes).reader.error();
}

TEST(Archive, CrcOfLongInputMatchesItsDefinition) {
  std::string bytes;
  std::uint32_t crc = ~std::uint32_t{0};
  while (bytes.size() < 70'000) {
    bytes.push_back(static_cast<char>(crc >> 7U ^ bytes.size()));
    crc ^= static_cast<std::uint8_t>(bytes.back());
    for (int bit = 0; bit < 8; ++bit) {
      crc = (crc >> 1U) ^ ((crc & 1U) * 0x82F63B78U);
    }
    if (bytes.size() < 10'000 || bytes.size() % 61 == 0) {
      ASSERT_EQ(crc32c(bytes), ~crc) << bytes.size();
    }
  }
}

TEST(Archive, ChecksumsMatchPublishedVectors) {
  HashKey counting{};
  std::iota(counting.begin(), counting.end(), '\0');
  const std::string_view bytes(counting.data(), counting.size());
  EXPECT_EQ(crc32c("123456789"), 0xE3069283U);
  EXPECT_EQ(crc32c(bytes), 0x46DD794EU);
  EXPECT_EQ(std::string(sha256("abc").data(), 4), "\xba\x78\x16\xbf");
  EXPECT_EQ(
      std::string(sha256("abcdbcdecdefdefgefghfghighijhijkijkljklmklmnlmnomnopnopq").data(), 4),
      "\x24\x8d\x6a\x61");
  EXPECT_EQ(highway_hash(counting, {}), 0x907A56DE22C26E53U);
  EXPECT_EQ(highway_hash(counting, {bytes.substr(0, 3)}), 0x5C6BEFAB8A463D80U);
  EXPECT_EQ(highway_hash(counting, {bytes.substr(0, 17)}), 0x19FE67D2C8C5C0E2U);
  EXPECT_EQ(highway_hash(counting, {bytes.substr(0, 5), bytes.substr(5)}), 0xA0C964D9ECD580FCU);
}

TEST(Archive, ReadsTheBackupsOfEachNatsServerVersion) {
  for (const char* const version : {"2_11", "2_12", "2_14", "2_15"}) {
    SCOPED_TRACE(version);
    const ReadBack read(seed(version));
    ASSERT_EQ(read.reader.error(), "");
    EXPECT_EQ(read.sequences,
              (std::set<std::uint64_t>{3, 4, 5, 6, 7, 8, 9, 11, 13, 14, 15, 16, 17, 18, 19}));
    EXPECT_EQ(read.reader.contents().state.last_sequence, 20U);
    const SavedConsumer& consumer = read.reader.contents().consumers.at(0);
    EXPECT_EQ(consumer.asset.name, "reader");
    EXPECT_EQ(consumer.state.delivered, (ConsumerState::Sequences{5, 7}));
    EXPECT_EQ(consumer.state.ack_floor, (ConsumerState::Sequences{2, 4}));
    EXPECT_TRUE(consumer.state.pending.size() == 2 && consumer.state.pending.contains(5));
  }
}

TEST(Archive, NoTruncationOrFlippedBitGoesUnnoticed) {
  for (const char* const version : {"2_11", "2_15"}) {
    const std::string good = seed(version);
    const ReadBack expected(good);
    for (std::size_t at = 0; at < good.size(); ++at) {
      ASSERT_TRUE(has(ReadBack(good.substr(0, at)).reader.error(), "truncated")) << at;
      std::string bad = good;
      bad[at] = static_cast<char>(bad[at] ^ (1 << (at % 8)));
      const ReadBack read(bad);  // a changed offset can point to equal bytes
      ASSERT_TRUE(!read.reader.error().empty() || read.data == expected.data) << at;
    }
  }
}

TEST(Archive, BothFormatsKeepMessagesGapsAndConsumers) {
  SavedConsumer consumer{{std::string(200, 'c'), {5}, R"({"ack_policy":"explicit"})"}, {}};
  consumer.state = {{9, 8}, {3, 4}, {{5, {4, WallTime() + seconds(1000)}}}, {{2, 3}, {5, 1}}};
  for (const Format format : {Format::tar, Format::natsarc}) {
    RandomStream random(1, "payloads");
    ArchiveWriter writer(format, {"S", {}, R"({"name":"S"})"}, {0, 0, 1, 1ULL << 40U, {7}, 1});
    writer.add(consumer);
    std::string data;
    for (std::uint64_t size = 1; size < 600; ++size) {
      const std::string payload =
          random.token(size) + std::string(size == 300 ? 200'000 : size, 'x');
      writer.add(Message{size * size, {1}, "a.b", payload, size % 2 == 0 ? 0U : 1U});
      data.append(payload);
    }
    writer.finish();
    EXPECT_LT(writer.output().size(), data.size() / 2);
    const ReadBack read(writer.output());
    ASSERT_EQ(read.reader.error(), "");
    EXPECT_TRUE(read.data == data && read.sequences.size() == 599);
    EXPECT_EQ(read.reader.contents().state.last_sequence, 1ULL << 40U);
    EXPECT_EQ(read.reader.contents().consumers.at(0).asset.name, consumer.asset.name);
    EXPECT_EQ(read.reader.contents().consumers.at(0).state, consumer.state);
  }
}

TEST(Archive, RefusesForeignPathsOversizedFilesAndUnsafeSubjects) {
  std::string tar;
  append_tar_file(tar, "../outside", "x");
  EXPECT_EQ(error_of_content(tar), "archive is corrupt: unexpected file (../outside)");
  tar.clear();
  append_tar_header(tar, "meta.inf", 1ULL << 32U);
  EXPECT_TRUE(has(error_of_content(tar), "exceeds this server's limit"));
  tar.clear();
  append_tar_file(tar, "errors.txt", "could not read block");
  EXPECT_TRUE(has(error_of_content(tar), "could not read block"));
  ArchiveWriter writer(Format::natsarc, {}, {});
  writer.add(Message{1, {1}, "a\r\nb", "x"});
  writer.finish();
  EXPECT_TRUE(has(ReadBack(writer.output()).reader.error(), "invalid message subject"));
}

}  // namespace
}  // namespace rubus::archive
