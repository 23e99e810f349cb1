#include "storage/file_sizes.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>

#include "engine/base/text_number.h"
#include "storage/journal/trouble.h"

namespace rubus {

std::uint64_t FileSizes::size_of(DiskFile file) const {
  const auto found = sizes_.find(file);
  return found == sizes_.end() ? 0 : found->second;
}

void FileSizes::track(const DiskOp& op) {
  Pending pending{op.action, op.file, op.offset, op.offset + op.size};
  if (op.action == DiskAction::read) {
    pending.end = std::min(pending.end, size_of(op.file));
  } else if (op.action == DiskAction::write) {
    pending.end = op.offset;
    for (const std::string_view piece : op.pieces) {
      pending.end += piece.size();
    }
  } else if (op.action == DiskAction::create || op.action == DiskAction::truncate ||
             op.action == DiskAction::remove) {
    sizes_.erase(op.file);  // a read can pass it, or be passed
  } else if (op.action != DiskAction::list) {
    return;
  }
  pending_.emplace(op.ticket, pending);
}

std::optional<DiskDone> FileSizes::on(const DiskDone& done) {
  const auto found = pending_.find(done.ticket);
  if (found == pending_.end()) {
    return std::nullopt;
  }
  const Pending pending = found->second;
  pending_.erase(found);
  if (done.status != DiskStatus::done) {
    return std::nullopt;
  }
  if (pending.action == DiskAction::list) {
    for (const DiskListing::File& each : done.report->listing.files) {
      sizes_[each.file] = each.size;
    }
  } else if (pending.action == DiskAction::remove) {
    sizes_.erase(pending.file);
  } else if (pending.action == DiskAction::write) {
    sizes_[pending.file] = std::max(size_of(pending.file), pending.end);
  } else if (pending.action != DiskAction::read) {
    sizes_[pending.file] = pending.end;
  } else if (pending.offset + done.bytes.size() < std::min(pending.end, size_of(pending.file))) {
    DiskReport report;
    report.trouble = name_of(pending.file) + " ends before its size of " +
                     number_text(size_of(pending.file)) + " bytes";
    return DiskDone{
        done.ticket, DiskStatus::failed, {}, std::make_shared<const DiskReport>(std::move(report))};
  }
  return std::nullopt;
}

}  // namespace rubus
