// The archive formats, against published test vectors and backups that nats-server wrote.
#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <iterator>
#include <numeric>
#include <set>
#include <string>

#include "engine/archive/archive_reader.h"
#include "engine/archive/archive_writer.h"
#include "engine/archive/little_endian.h"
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
      peak_bytes = std::max(peak_bytes, reader.memory_bytes() - bytes.size());
    }
    reader.finish();
    if (const auto& index = reader.contents().index) {
      std::erase_if(sequences, [&](std::uint64_t each) { return index->is_deleted(each); });
    }
  }

  ArchiveReader reader{1U << 20U};
  std::set<std::uint64_t> sequences;
  std::string data;
  std::uint64_t peak_bytes = 0;  // of the reader, without its input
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
    DeliveryList::Cursor first;
    EXPECT_TRUE(consumer.state.pending.size() == 2 && consumer.state.pending.next(first));
    EXPECT_TRUE(first.row.sequence == 5 || first.row.sequence == 7) << first.row.sequence;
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
  consumer.state = {{9, 8}, {3, 4}, {{5, 4, WallTime() + seconds(1000)}}, {{2, 3}, {5, 1}}};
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

TEST(Archive, AConsumerLargerThanTheLimitIsWrittenAndReadInPieces) {
  SavedConsumer consumer{{"C", {}, R"({"description":"\"state\":{\"pending\":{"})"}, {}};
  for (std::int64_t at = 1; at <= 30'000; ++at) {
    const auto sequence = static_cast<std::uint64_t>(at);
    consumer.state.pending.add({3 * sequence, sequence, {(std::int64_t{1} << 60U) + at * 999}});
    consumer.state.redeliveries.add({3 * sequence, sequence % 5});
  }
  ASSERT_GT(ConsumerJsonWriter::size_of(consumer), 2'000'000U);
  ArchiveWriter writer(Format::natsarc, {}, {0, 0, 0, 0, {}, 1});
  while (writer.add_piece(consumer)) {
    ASSERT_LT(writer.memory_bytes() - writer.output().size(), 300'000U);
  }
  writer.finish();
  const ReadBack read(writer.output());
  ASSERT_EQ(read.reader.error(), "");
  EXPECT_EQ(read.reader.contents().consumers.at(0).asset.config, consumer.asset.config);
  EXPECT_TRUE(read.reader.contents().consumers.at(0).state == consumer.state);
  EXPECT_LT(read.peak_bytes, 600'000U);
}

TEST(Archive, RefusesConsumerTextThatIsInvalidOrOverALimit) {
  const auto accepts = [](const std::string& state) {
    ConsumerJsonReader reader("C", 100, 2);
    return reader.feed(R"({"config":{},"state":)" + state + "}") && reader.finish().has_value();
  };
  EXPECT_TRUE(accepts(R"({ "redelivered" : {"1":1, "2":1}, "pending":null})"));
  EXPECT_FALSE(accepts(R"({"redelivered":{"1":1,"2":1,"3":1}})"));
  EXPECT_FALSE(accepts(R"({"redelivered":{"1":1]})"));
  EXPECT_FALSE(accepts(R"({"pending":{"x":{}}})"));
  EXPECT_FALSE(accepts(R"({"pending":{"1":{})"));
  EXPECT_FALSE(accepts(R"({}}})"));
  EXPECT_FALSE(accepts(R"({"other":")" + std::string(100, 'x') + R"("})"));
}

// An index of version 4 with one block of the sequences 1 to 9, of which 2 is deleted.
std::string index_with_subjects(std::uint64_t subjects) {
  std::string file = "\x0b\x04";
  PackWriter writer(file);
  const auto numbers = [&writer](std::initializer_list<std::uint64_t> values) {
    for (const std::uint64_t value : values) {
      writer.number(value);
    }
  };
  numbers({8, 800, 1, 0, 9, 0, subjects});
  for (std::uint64_t at = 0; at < subjects; ++at) {
    writer.text("$KV.bucket.key-" + std::string(40, 'k') + std::to_string(at));
    numbers({1, 1, 1});
  }
  numbers({1, 1, 800, 1, 0, 9, 0, 1, 0, 0});
  file.append("\x16\x02\x01").append(15, '\0').append("\x04").append(257, '\0');
  append(file, highway_hash(sha256("S"), {file}));
  return file;
}

TEST(Archive, AnIndexLargerThanTheLimitIsReadInPieces) {
  const auto archive_with = [](const std::string& index) {
    std::string tar;
    append_tar_file(tar, "meta.inf", R"({"name":"S"})");
    std::string block;
    append_record(block, block_key("S", 1), {Record::Kind::message, {9, {1}, "a", "x"}});
    append_tar_file(tar, "msgs/1.blk", block);
    append_tar_file(tar, "msgs/index.db", index);
    std::string bytes(s2_stream_header);
    append_s2_frames(bytes, tar.append(2 * tar_block_size, '\0'));
    return bytes;
  };
  const std::string index = index_with_subjects(20'000);
  ASSERT_GT(index.size(), 1U << 20U);
  const ReadBack read(archive_with(index));
  ASSERT_EQ(read.reader.error(), "");
  const std::optional<StreamIndex>& found = read.reader.contents().index;
  EXPECT_TRUE(found.has_value() && found->is_deleted(2) && !found->is_deleted(3));
  EXPECT_LT(read.peak_bytes, 200'000U);
  const std::string small = index_with_subjects(2);
  for (std::size_t at = 0; at < small.size(); at += 7) {
    std::string bad = small;
    bad[at] = static_cast<char>(bad[at] ^ 0x10);
    ASSERT_TRUE(has(ReadBack(archive_with(bad)).reader.error(), "invalid stream index")) << at;
    ASSERT_FALSE(StreamIndex::read("S", small.substr(0, at)).has_value()) << at;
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
