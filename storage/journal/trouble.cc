#include "storage/journal/trouble.h"

#include "engine/base/text_number.h"

namespace rubus {

std::string name_of(DiskFile file) {
  std::string name;
  switch (file.kind) {
    case DiskFileKind::superblock:
      name = "superblock.";
      break;
    case DiskFileKind::reserve:
      name = "reserve.";
      break;
    case DiskFileKind::marks:
      name = "marks.";
      break;
    case DiskFileKind::segment:
      name = "segment.";
      break;
  }
  append_number(name, std::uint64_t{file.number});
  return name;
}

std::string trouble_at(DiskFile file, std::uint64_t offset, std::uint64_t size,
                       std::string_view what) {
  std::string text = name_of(file);
  if (size > 0) {
    text += ", bytes ";
    append_number(text, offset);
    text += " to ";
    append_number(text, offset + size - 1);
  }
  return text.append(": ").append(what);
}

std::string missing_segment(std::uint32_t number) {
  return name_of({DiskFileKind::segment, number}) + " is missing. " + std::string(restore_advice);
}

std::string reason_of(const DiskDone& done) {
  if (done.report == nullptr || done.report->trouble.empty()) {
    return {};
  }
  return " (" + done.report->trouble + ")";
}

}  // namespace rubus
