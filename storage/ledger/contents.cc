#include "storage/ledger/contents.h"

#include <algorithm>

#include "engine/base/checksum.h"
#include "engine/base/packed.h"

namespace rubus {

namespace {

std::uint32_t small_number(PackReader& reader) {
  const std::uint64_t value = reader.number();
  if (value > UINT32_MAX) {
    reader.fail();
    return 0;
  }
  return static_cast<std::uint32_t>(value);
}

void write_record(PackWriter& writer, const Record& record) {
  writer.number(static_cast<std::uint64_t>(record.kind));
  for (const std::uint64_t field : {std::uint64_t{record.size}, record.term, record.log,
                                    record.index, record.sequence, record.check}) {
    writer.number(field);
  }
}

Record read_record(PackReader& reader) {
  Record record;
  record.kind = static_cast<RecordKind>(reader.number() & 0xFFU);
  record.size = small_number(reader);
  record.term = reader.number();
  record.log = reader.number();
  record.index = reader.number();
  record.sequence = reader.number();
  record.check = reader.number();
  return record;
}

}  // namespace

std::string Contents::write(std::uint32_t frames_end, std::uint64_t& file_bytes,
                            std::uint64_t identity) const {
  std::string body;
  PackWriter writer(body);
  writer.number(before);
  writer.number(entries.size());
  for (const Entries& each : entries) {
    writer.number(each.log);
    writer.number(each.first_index);
    writer.number(each.last_index - each.first_index);
  }
  writer.number(messages.size());
  for (const Messages& each : messages) {
    writer.number(each.log);
    writer.number(each.run.first);
    writer.number(each.run.last - each.run.first);
    writer.number(each.run.place.offset);
    writer.number(each.run.bytes);
    if (each.run.held != 0) {
      writer.number(0);
      writer.number(each.run.held);
    }
    writer.number(each.run.own);
  }
  writer.number(others.size());
  for (const Other& each : others) {
    write_record(writer, each.record);
    writer.number(each.offset);
  }
  Record head;
  head.kind = RecordKind::contents;
  head.size = static_cast<std::uint32_t>(body.size());
  head.log = number;
  head.index = chain;
  head.check = hash_of(body);
  file_bytes = std::max<std::uint64_t>(file_bytes, frames_end + body.size() + head_bytes);
  const auto offset = static_cast<std::uint32_t>(file_bytes - head_bytes);
  char bytes[head_bytes];
  write_head(bytes, head, {segment, offset}, identity);
  return body.append(bytes, head_bytes);
}

bool Contents::read_body(std::string_view body, std::uint64_t end) {
  constexpr std::uint64_t reserved_max = 4096;  // the counts are not trusted
  PackReader reader(body);
  const auto stay_before_end = [&reader, end](std::uint64_t offset, std::uint64_t bytes) {
    if (offset + bytes > end) {
      reader.fail();
    }
  };
  before = reader.number();
  for (std::uint64_t left = reader.count(); left > 0; --left) {
    const std::uint64_t log = reader.number();
    const std::uint64_t first = reader.number();
    entries.push_back({log, first, first + reader.number()});
  }
  const std::uint64_t runs = reader.count();
  messages.reserve(std::min(runs, reserved_max));
  for (std::uint64_t left = runs; left > 0; --left) {
    const std::uint64_t log = reader.number();
    Stretch run;
    run.first = reader.number();
    run.last = run.first + reader.number();
    run.place = {segment, small_number(reader)};
    run.bytes = small_number(reader);
    run.own = small_number(reader);
    if (run.own == 0) {
      run.held = small_number(reader);
      run.own = small_number(reader);
    }
    stay_before_end(run.place.offset, run.bytes);
    messages.push_back({log, run});
  }
  const std::uint64_t records = reader.count();
  others.reserve(std::min(records, reserved_max));
  for (std::uint64_t left = records; left > 0; --left) {
    const Record record = read_record(reader);
    others.push_back({record, small_number(reader)});
    stay_before_end(others.back().offset, std::uint64_t{head_bytes} + record.size);
  }
  return reader.is_done();
}

}  // namespace rubus
