#include "engine/archive/tar.h"

#include <charconv>

#include "engine/base/text_number.h"

namespace rubus::archive {

namespace {

struct TarField {
  std::size_t offset;
  std::size_t size;
};

constexpr TarField tar_name{0, 100};
constexpr TarField tar_mode{100, 8};
constexpr TarField tar_size{124, 12};
constexpr TarField tar_checksum{148, 8};
constexpr TarField tar_magic{257, 8};
constexpr TarField tar_prefix{345, 155};
constexpr std::size_t tar_type_offset = 156;

std::string_view field_text(std::string_view block, TarField field) {
  const std::string_view text = block.substr(field.offset, field.size);
  return text.substr(0, text.find('\0'));
}

std::optional<std::uint64_t> field_number(std::string_view block, TarField field) {
  const char* const digits = block.data() + field.offset;
  std::uint64_t value = 0;
  if (std::from_chars(digits, digits + field.size, value, 8).ptr == digits) {
    return std::nullopt;
  }
  return value;
}

void set_number(std::string& block, TarField field, std::uint64_t value) {
  for (std::size_t digit = field.size - 1; digit > 0; --digit, value /= 8) {
    block[field.offset + digit - 1] = static_cast<char>('0' + value % 8);
  }
}

std::uint64_t header_checksum(std::string_view block) {
  std::uint64_t sum = 0;
  for (std::size_t at = 0; at < tar_block_size; ++at) {
    const bool is_own = at >= tar_checksum.offset && at < tar_checksum.offset + tar_checksum.size;
    sum += static_cast<std::uint8_t>(is_own ? ' ' : block[at]);
  }
  return sum;
}

void append_ustar(std::string& tar, char type, std::string_view path, std::uint64_t size) {
  std::string block(path.substr(0, tar_name.size));
  block.resize(tar_block_size);
  set_number(block, tar_mode, 0600);
  set_number(block, tar_size, size);
  block[tar_type_offset] = type;
  block.replace(tar_magic.offset, 5, "ustar").replace(tar_magic.offset + 6, 2, "00");
  set_number(block, tar_checksum, header_checksum(block));
  tar.append(block);
}

}  // namespace

std::optional<TarHeader> read_tar_header(std::string_view block) {
  using Kind = TarHeader::Kind;
  if (block.find_first_not_of('\0') == std::string_view::npos) {
    return TarHeader{Kind::end_of_archive, {}, 0};
  }
  const std::optional<std::uint64_t> size = field_number(block, tar_size);
  if (!size.has_value() || field_number(block, tar_checksum) != header_checksum(block)) {
    return std::nullopt;
  }
  std::string path(field_text(block, tar_magic) == "ustar" ? field_text(block, tar_prefix) : "");
  path.append(path.empty() ? "" : "/").append(field_text(block, tar_name));
  const char type = block[tar_type_offset];
  const Kind kind = type == '0' ? Kind::file : type == 'x' ? Kind::pax_records : Kind::other;
  return TarHeader{kind, std::move(path), *size};
}

// Each record is "LENGTH key=value\n", and the length counts all of it.
std::optional<std::string_view> read_pax_path(std::string_view records) {
  constexpr std::string_view key = "path=";
  std::string_view path;
  while (!records.empty()) {
    const std::string_view digits = records.substr(0, records.find(' '));
    const std::uint64_t length = parse_unsigned(digits).value_or(0);
    if (length < digits.size() + 2 || length > records.size()) {
      return std::nullopt;
    }
    const std::string_view pair = records.substr(digits.size() + 1, length - digits.size() - 2);
    if (pair.starts_with(key)) {
      path = pair.substr(key.size());
    }
    records.remove_prefix(length);
  }
  return path;
}

void append_tar_header(std::string& tar, std::string_view path, std::uint64_t size) {
  if (path.size() > tar_name.size) {
    const std::string pair = std::string(" path=").append(path).append("\n");
    std::size_t length = pair.size();
    while (length != pair.size() + number_text(length).size()) {
      ++length;
    }
    append_ustar(tar, 'x', "PaxHeaders", length);
    tar.append(number_text(length)).append(pair).append(tar_padding(length), '\0');
  }
  append_ustar(tar, '0', path, size);
}

void append_tar_file(std::string& tar, std::string_view path, std::string_view content) {
  append_tar_header(tar, path, content.size());
  tar.append(content).append(tar_padding(content.size()), '\0');
}

}  // namespace rubus::archive
