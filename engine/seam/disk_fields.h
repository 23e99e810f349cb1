// Field lists of what a disk answers; see fields.h.
#pragma once

#include "engine/seam/disk.h"
#include "engine/seam/fields.h"

namespace rubus {

template <>
inline constexpr unsigned enum_values<DiskFileKind> = 4;
template <>
inline constexpr unsigned enum_values<DiskStatus> = 5;

template <class V, Of<DiskTicket> S>
void fields(V& visit, S& value) {
  auto& [number] = value;
  visit("value", number);
}

template <class V, Of<DiskFile> S>
void fields(V& visit, S& value) {
  auto& [kind, number] = value;
  visit("kind", kind);
  visit("number", number);
}

template <class V, Of<DiskListing::File> S>
void fields(V& visit, S& value) {
  auto& [file, size] = value;
  visit("file", file);
  visit("size", size);
}

template <class V, Of<DiskListing> S>
void fields(V& visit, S& value) {
  auto& [files, strange, free_bytes] = value;
  visit("files", files);
  visit("strange", strange);
  visit("free_bytes", free_bytes);
}

template <class V, Of<DiskReport> S>
void fields(V& visit, S& value) {
  auto& [listing, trouble] = value;
  visit("listing", listing);
  visit("trouble", trouble);
}

template <class V, Of<DiskDone> S>
void fields(V& visit, S& value) {
  auto& [ticket, status, bytes, report] = value;
  visit("ticket", ticket);
  visit("status", status);
  visit("bytes", bytes);
  visit("report", report);
}

}  // namespace rubus
