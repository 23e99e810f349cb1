#include "storage/checkpoint_reader.h"

#include <algorithm>
#include <string>
#include <utility>

#include "storage/journal/flipped_bit.h"
#include "storage/journal/trouble.h"
#include "storage/ledger/deferrable_parts.h"

namespace rubus {

namespace {

constexpr std::uint32_t piece_bytes = std::uint32_t{1} << 20U;
// Reading this much between two parts costs less than another request.
constexpr std::uint32_t skipped_bytes_max = std::uint32_t{64} << 10U;

bool has_state(const Log* log) {
  return log != nullptr && !(log->shared != nullptr && log->shared->has_lost_state());
}

}  // namespace

void CheckpointReader::read(const ReadCheckpoint& request, const Log* log,
                            std::vector<StoreEvent>& events) {
  using Defer = ReadCheckpoint::Defer;
  Waiting waiting{request, {request.ticket, request.log, 0, {}}, {}, {}};
  if (has_state(log)) {
    CheckpointRead& answer = waiting.answer;
    answer.index = log->checkpoint;
    waiting.commit = log->commit;
    const bool defers_index = request.defer == Defer::large_index &&
                              deferrable_bytes(*log) > journal_.settings().eager_index_bytes;
    for (const auto& [key, part] : log->parts) {
      if (request.defer == Defer::everything || (defers_index && is_deferrable_part(key))) {
        answer.deferred.push_back({key, part.size});
      } else {
        waiting.wanted.push_back({answer.parts.size(), part});
        answer.parts.push_back({key, {}});
      }
    }
  }
  begin(std::move(waiting), events);
}

void CheckpointReader::read(const ReadParts& request, const Log* log,
                            std::vector<StoreEvent>& events) {
  Waiting waiting{request, {request.ticket, request.log, 0, {}}, {}, {}};
  if (has_state(log)) {
    waiting.answer.index = log->checkpoint;
    waiting.commit = log->commit;
  }
  std::vector<CheckpointPart>& parts = waiting.answer.parts;
  std::uint64_t bytes = 0;
  for (const std::uint64_t key : request.keys) {
    if (has_state(log) && log->parts.contains(key)) {
      const auto found = log->parts.find(key);
      const PartPlace part = found->second;
      bytes += part.size;
      if (bytes > request.bytes_max && !parts.empty()) {
        break;
      }
      waiting.wanted.push_back({parts.size(), part});
    }
    parts.push_back({key, {}});
  }
  begin(std::move(waiting), events);
}

void CheckpointReader::begin(Waiting waiting, std::vector<StoreEvent>& events) {
  std::sort(waiting.wanted.begin(), waiting.wanted.end(),
            [](const Wanted& a, const Wanted& b) { return a.part.place < b.part.place; });
  go_on(std::move(waiting), events);
}

void CheckpointReader::finish(Waiting& waiting, std::vector<StoreEvent>& events) {
  CheckpointRead& answer = waiting.answer;
  answer.is_damaged = waiting.at < waiting.wanted.size();
  if (answer.is_damaged) {
    answer.parts.clear();
    answer.deferred.clear();
  }
  const auto* const request = std::get_if<ReadParts>(&waiting.request);
  // A stream that is rebuilt would stay offline after a passing error. A reopened store reads
  // again.
  const bool is_vital = request != nullptr ? request->is_vital
                                           : std::get<ReadCheckpoint>(waiting.request).defer ==
                                                 ReadCheckpoint::Defer::large_index;
  if (answer.is_damaged && is_vital) {
    has_found_corruption_ = true;
    const PartPlace& part = waiting.wanted[waiting.at].part;
    const std::string what =
        request != nullptr ? "a page of a stream's index" : "a stream's checkpoint";
    events.emplace_back(StoreFailed{trouble_at(
        {DiskFileKind::segment, part.place.segment}, part.place.offset, head_bytes + part.size,
        what + (waiting.is_io_error ? " cannot be read" : " is corrupt"))});
  } else if (request == nullptr) {
    events.emplace_back(std::move(answer));
  } else {
    events.emplace_back(PartsRead{answer.ticket, answer.log, answer.index, std::move(answer.parts),
                                  answer.is_damaged});
  }
}

// As many neighbours with one read as fit into it.
void CheckpointReader::go_on(Waiting waiting, std::vector<StoreEvent>& events) {
  while (waiting.at < waiting.wanted.size()) {
    const PartPlace& part = waiting.wanted[waiting.at].part;
    if (part.place >= journal_.tape().begin()) {
      const Slice bytes = journal_.tape().find(part.place).part(0, head_bytes + part.size);
      if (!take(waiting, bytes.view())) {
        break;
      }
      continue;
    }
    std::uint32_t bytes = 0;
    for (waiting.asked_end = waiting.at; waiting.asked_end < waiting.wanted.size();
         ++waiting.asked_end) {
      const PartPlace& next = waiting.wanted[waiting.asked_end].part;
      const std::uint32_t end = next.place.offset - part.place.offset + head_bytes + next.size;
      if (next.place.segment != part.place.segment || next.place >= journal_.tape().begin() ||
          (bytes > 0 && end > std::min(piece_bytes, bytes + skipped_bytes_max + next.size))) {
        break;
      }
      bytes = end;
    }
    const DiskTicket ticket =
        disk_.read({DiskFileKind::segment, part.place.segment}, part.place.offset, bytes);
    waiting_.insert({ticket.value, std::move(waiting)});
    return;
  }
  finish(waiting, events);
}

bool CheckpointReader::on(const DiskDone& done, Ledger& ledger, std::vector<StoreEvent>& events) {
  const auto found = waiting_.find(done.ticket.value);
  if (found == waiting_.end()) {
    return false;
  }
  Waiting waiting = std::move(found->second);
  waiting_.erase(found);
  const std::uint32_t begin = waiting.wanted[waiting.at].part.place.offset;
  const std::string_view bytes = done.bytes.view();
  waiting.is_io_error = done.status != DiskStatus::done;
  bool is_there = !waiting.is_io_error;
  while (is_there && waiting.at < waiting.asked_end) {
    const PartPlace& part = waiting.wanted[waiting.at].part;
    const std::size_t from = std::min<std::size_t>(part.place.offset - begin, bytes.size());
    const std::string_view record = bytes.substr(from, head_bytes + part.size);
    is_there = take(waiting, record) || take_repaired(waiting, record);
  }
  if (is_there) {
    go_on(std::move(waiting), events);
    return true;
  }
  const Log* const log = ledger.find(waiting.answer.log.value);
  if (log == nullptr || log->commit != waiting.commit) {
    std::visit([&](const auto& request) { read(request, log, events); }, waiting.request);
  } else {
    finish(waiting, events);
  }
  return true;
}

bool CheckpointReader::take_repaired(Waiting& waiting, std::string_view record) const {
  const std::vector<ByteRepair> repairs =
      find_flipped_bits(record, waiting.wanted[waiting.at].part.place, journal_.identity());
  std::string repaired(record);
  for (const ByteRepair& each : repairs) {
    repaired[each.at] = each.byte;
  }
  return !repairs.empty() && take(waiting, repaired);
}

// False: this is not the next part.
bool CheckpointReader::take(Waiting& waiting, std::string_view record) const {
  const Wanted& wanted = waiting.wanted[waiting.at];
  CheckpointPart& part = waiting.answer.parts[wanted.slot];
  RecordWalk walk(record, wanted.part.place, journal_.identity());
  if (!walk.next() || !walk.is_body_whole() || walk.record().kind != RecordKind::part ||
      walk.record().log != waiting.answer.log.value || walk.record().index != part.key ||
      walk.record().check != wanted.part.check) {
    return false;
  }
  part.bytes = walk.body();
  ++waiting.at;
  return true;
}

}  // namespace rubus
