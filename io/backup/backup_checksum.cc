#include "io/backup/backup_checksum.h"

#include "engine/base/checksum.h"

namespace rubus::io {

struct BackupChecksum::State {
  XXH3_state_t hash;
};

BackupChecksum::BackupChecksum() : state_(std::make_unique<State>()) {
  XXH3_128bits_reset(&state_->hash);
}

BackupChecksum::~BackupChecksum() = default;

void BackupChecksum::add(std::string_view bytes) {
  XXH3_128bits_update(&state_->hash, bytes.data(), bytes.size());
}

std::string BackupChecksum::text() const {
  constexpr std::string_view digits = "0123456789abcdef";
  XXH128_canonical_t canonical{};
  XXH128_canonicalFromHash(&canonical, XXH3_128bits_digest(&state_->hash));
  std::string hex;
  for (const unsigned byte : canonical.digest) {
    hex.append({digits[byte >> 4U], digits[byte & 15U]});
  }
  return hex;
}

std::string backup_checksum_of(std::string_view bytes) {
  BackupChecksum checksum;
  checksum.add(bytes);
  return checksum.text();
}

}  // namespace rubus::io
