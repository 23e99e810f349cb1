#include "io/disk/disk_files.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <mutex>
#include <optional>
#include <shared_mutex>
#include <span>
#include <string_view>
#include <system_error>
#include <utility>

#include "engine/base/ensure.h"
#include "engine/base/random.h"
#include "engine/base/text_number.h"
#include "io/disk/file_system.h"
#include "storage/journal/compression.h"

namespace rubus::io {

namespace {

constexpr std::size_t open_files_max = 32;
constexpr std::size_t zeros_per_write = std::size_t{64} << 10U;
constexpr std::size_t pieces_per_write = 64;
constexpr mode_t file_mode = 0640;

constexpr std::array<std::pair<DiskFileKind, std::string_view>, 4> kind_names = {{
    {DiskFileKind::superblock, "superblock."},
    {DiskFileKind::marks, "marks."},
    {DiskFileKind::segment, "segment."},
    {DiskFileKind::reserve, "reserve."},
}};

std::string name_of(DiskFile file) {
  for (const auto& [kind, name] : kind_names) {
    if (kind == file.kind) {
      return std::string(name) + std::to_string(file.number);
    }
  }
  ensure(false, "a file is of a known kind");
  return {};
}

// False: the name is none that name_of() gives.
bool read_name(std::string_view name, DiskFile& file) {
  for (const auto& [kind, prefix] : kind_names) {
    if (name.substr(0, prefix.size()) == prefix) {
      const auto number = parse_unsigned(name.substr(prefix.size()));
      file = {kind, static_cast<std::uint32_t>(number.value_or(0))};
      return name_of(file) == name;
    }
  }
  return false;
}

// 0 or the error.
int write_all(int descriptor, std::span<const std::string_view> pieces, std::uint64_t offset) {
  std::array<iovec, pieces_per_write> waiting{};
  std::size_t written_of_first = 0;
  while (!pieces.empty()) {
    const std::size_t count = std::min(pieces.size(), waiting.size());
    std::size_t wanted = 0;
    for (std::size_t i = 0; i < count; ++i) {
      const std::string_view left = pieces[i].substr(i == 0 ? written_of_first : 0);
      waiting[i] = {const_cast<char*>(left.data()), left.size()};
      wanted += left.size();
    }
    const ssize_t written =
        ::pwritev(descriptor, waiting.data(), static_cast<int>(count), static_cast<off_t>(offset));
    if (written < 0 || (written == 0 && wanted > 0)) {
      return written < 0 ? errno : EIO;
    }
    offset += static_cast<std::uint64_t>(written);
    written_of_first += static_cast<std::size_t>(written);
    while (!pieces.empty() && written_of_first >= pieces.front().size()) {
      written_of_first -= pieces.front().size();
      pieces = pieces.subspan(1);
    }
  }
  return 0;
}

// Waits until the bytes have left for the device, so that a sync of another file never queues
// behind more than these. Not a sync: that comes once, at the end. 0 or the error.
int write_out(int descriptor, std::uint64_t offset, std::size_t size) {
  const int result =
      ::sync_file_range(descriptor, static_cast<off_t>(offset), static_cast<off_t>(size),
                        SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER);
  return result == 0 || is_not_offered(errno) ? 0 : errno;
}

// Asks for the room at once, so that it lies together and a full disk says so before anything is
// written. Syncs of other files would have to wait behind all of it: so it goes out in pieces,
// unless there are none yet.
int fill_with_zeros(int descriptor, const DiskOp& op, bool in_pieces) {
  const bool is_reserved =
      op.size == 0 || ::fallocate(descriptor, 0, 0, static_cast<off_t>(op.size)) == 0;
  if (!is_reserved && !is_not_offered(errno)) {
    return errno;
  }
  const std::uint64_t size = is_reserved && op.skip_zeros ? 0 : op.size;
  const std::string zeros(static_cast<std::size_t>(std::min<std::uint64_t>(size, zeros_per_write)),
                          '\0');
  for (std::uint64_t at = 0; at < size; at += zeros.size()) {
    const std::array<std::string_view, 1> piece = {std::string_view(zeros).substr(
        0, static_cast<std::size_t>(std::min<std::uint64_t>(size - at, zeros.size())))};
    if (const int error = write_all(descriptor, piece, at)) {
      return error;
    }
    if (const int error = in_pieces ? write_out(descriptor, at, piece.front().size()) : 0) {
      return error;
    }
  }
  return ::fsync(descriptor) == 0 ? 0 : errno;
}

bool is_on_fuse(int descriptor) {
  constexpr std::uint32_t fuse_type = 0x65735546;
  struct statfs facts {};
  return ::fstatfs(descriptor, &facts) == 0 &&
         static_cast<std::uint32_t>(facts.f_type) == fuse_type;
}

// Shared by changes to files, exclusive for refresh_listing(): a refresh could miss such a change.
std::shared_mutex& listing_mutex() {
  static std::shared_mutex mutex;
  return mutex;
}

// Once its cached listing of a directory has expired, a SeaweedFS mount (4.09) stops updating the
// entries but still opens files from them, so synced bytes seem to be missing. Reading the
// directory reloads an expired listing.
void refresh_listing(int folder) {
  if (!is_on_fuse(folder)) {
    return;
  }
  const std::unique_lock lock(listing_mutex());
  const int descriptor = ::openat(folder, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (descriptor >= 0) {
    // readdir() would fetch hundreds of entries. A failure here also fails the open that follows.
    std::array<char, 512> entries{};
    ::syscall(SYS_getdents64, descriptor, entries.data(), entries.size());
    ::close(descriptor);
  }
}

// A reserve file has to occupy its size. Without fallocate that takes real bytes, and not zeros,
// which SeaweedFS would compress. FUSE file systems may accept fallocate and allocate nothing.
int fill_reserve(int descriptor, const DiskOp& op) {
  if (!is_on_fuse(descriptor)) {
    if (::fallocate(descriptor, 0, 0, static_cast<off_t>(op.size)) == 0) {
      return 0;
    }
    if (!is_not_offered(errno)) {
      return errno;
    }
  }
  RandomStream random(op.file.number, "reserve");
  std::vector<std::uint64_t> words(zeros_per_write / sizeof(std::uint64_t));
  for (std::uint64_t at = 0; at < op.size; at += zeros_per_write) {
    std::ranges::generate(words, [&random] { return random.next(); });
    const std::array<std::string_view, 1> piece = {std::string_view(
        reinterpret_cast<const char*>(words.data()),
        static_cast<std::size_t>(std::min<std::uint64_t>(op.size - at, zeros_per_write)))};
    if (const int error = write_all(descriptor, piece, at)) {
      return error;
    }
  }
  return ::fsync(descriptor) == 0 ? 0 : errno;
}

// cachestat(2) of Linux 6.5, which the C library does not wrap. Whether the page cache holds the
// whole range; no value if the kernel does not say.
std::optional<bool> is_cached(int descriptor, std::uint64_t offset, std::uint64_t size) {
  constexpr long cachestat = 451;  // on x86-64 and aarch64
  static const auto page = static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  const std::array<std::uint64_t, 2> range = {offset, size};
  std::array<std::uint64_t, 5> pages{};  // the first are the cached ones
  if (::syscall(cachestat, descriptor, range.data(), pages.data(), 0) != 0) {
    return std::nullopt;
  }
  return pages[0] == (offset + size - 1) / page - offset / page + 1;
}

std::size_t compress(const DiskOp& op, const Slice& room) {
  ensure(room.size() >= op.size && op.pieces.size() == 1, "one piece is compressed into its room");
  return rubus::compress(op.pieces.front(), const_cast<char*>(room.data()),
                         static_cast<std::size_t>(op.size));
}

// A listing has this much if the file system does not say. It becomes the default storage limit, so
// zero would refuse all messages until a restart. Later measurements still protect the disk.
constexpr std::uint64_t unknown_free_bytes = std::uint64_t{1} << 40U;

int measure(int folder, DiskListing& listing) {
  struct statvfs space {};
  if (::fstatvfs(folder, &space) != 0) {
    return errno;
  }
  const std::optional<std::uint64_t> free_bytes = free_bytes_of(space);
  listing.free_bytes = free_bytes.value_or(listing.free_bytes);
  return free_bytes.has_value() ? 0 : EOPNOTSUPP;
}

// A network file system can list a directory as empty and still open its files. The store would
// then begin anew over them.
int check_complete(int folder, const DiskListing& listing) {
  for (const std::uint32_t number : {0U, 1U}) {
    const DiskFile file{DiskFileKind::superblock, number};
    struct stat facts {};
    if (std::ranges::contains(listing.files, file, &DiskListing::File::file)) {
      continue;
    }
    if (::fstatat(folder, name_of(file).c_str(), &facts, AT_SYMLINK_NOFOLLOW) == 0
            ? S_ISREG(facts.st_mode)
            : errno != ENOENT) {
      return EIO;
    }
  }
  return 0;
}

DiskStatus status_of(const DiskOp& op, int error, bool is_sync) {
  if (error == 0) {
    return DiskStatus::done;
  }
  // What a sync could not write the kernel has forgotten, for want of room as for any other reason.
  if (error == ENOSPC || error == EDQUOT) {
    return is_sync ? DiskStatus::sync_lacks_space : DiskStatus::no_space;
  }
  if (error == ENOENT && (op.action == DiskAction::read || op.action == DiskAction::remove)) {
    return DiskStatus::not_found;
  }
  return DiskStatus::failed;
}

}  // namespace

bool is_not_offered(int error) { return error == EOPNOTSUPP || error == EINVAL || error == ENOSYS; }

int sync_folder(int folder) { return ::fsync(folder) == 0 || is_not_offered(errno) ? 0 : errno; }

DiskFiles::DiskFiles(const std::string& folder) : path_(folder) { open_folder(); }

void DiskFiles::open_folder() {
  if (folder_ < 0) {
    folder_ = ::open(path_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  }
}

DiskFiles::~DiskFiles() {
  close_files();
  if (folder_ >= 0) {
    ::close(folder_);
  }
}

DiskDone DiskFiles::perform(const DiskOp& op, Slice room) {
  DiskDone done;
  done.ticket = op.ticket;
  DiskReport report;
  int error = 0;
  std::size_t got = 0;
  bool is_sync = false;
  open_folder();
  switch (op.action) {
    case DiskAction::list:
      error = list(report.listing);
      break;
    case DiskAction::create:
      error = create(op);
      break;
    case DiskAction::write:
      error = write(op, is_sync);
      break;
    case DiskAction::read:
      error = read(op, room, got);
      break;
    case DiskAction::remove:
      error = remove(op);
      break;
    case DiskAction::compress:
      got = compress(op, room);
      break;
    case DiskAction::truncate:
      error = truncate(op);
      break;
    case DiskAction::reload:
      error = reload(op);
      break;
    case DiskAction::measure:
      error = measure(folder_, report.listing);
      break;
    case DiskAction::probe:
    case DiskAction::quarantine:
    case DiskAction::discard_quarantine:
      ensure(false, "ShardFolder performs operations on the whole folder");
      break;
  }
  done.status = status_of(op, error, is_sync);
  done.bytes = room.part(0, got);
  if (error != 0) {
    report.trouble = std::generic_category().message(error);
  }
  if (error != 0 || op.action == DiskAction::list || op.action == DiskAction::measure) {
    done.report = std::make_shared<const DiskReport>(std::move(report));
  }
  return done;
}

void DiskFiles::forget(DiskFile file) {
  const auto found = std::find_if(open_files_.begin(), open_files_.end(),
                                  [file](const OpenFile& open) { return open.file == file; });
  if (found != open_files_.end()) {
    ::close(found->descriptor);
    open_files_.erase(found);
  }
}

void DiskFiles::close_files() {
  for (const OpenFile& open : open_files_) {
    ::close(open.descriptor);
  }
  open_files_.clear();
}

int DiskFiles::open(DiskFile file) {
  ++uses_;
  for (OpenFile& open : open_files_) {
    if (open.file == file) {
      open.last_use = uses_;
      return open.descriptor;
    }
  }
  refresh_listing(folder_);
  // A folder that may not be written to can still be read (`rubus inspect`).
  int descriptor = ::openat(folder_, name_of(file).c_str(), O_RDWR | O_CLOEXEC);
  if (descriptor < 0 && (errno == EROFS || errno == EACCES)) {
    descriptor = ::openat(folder_, name_of(file).c_str(), O_RDONLY | O_CLOEXEC);
  }
  if (descriptor < 0) {
    return -1;
  }
  // Updating the access time costs a write, and can block a cached read. Only the owner may opt
  // out.
  ::fcntl(descriptor, F_SETFL, O_NOATIME);
  if (open_files_.size() == open_files_max) {
    const auto oldest = std::min_element(
        open_files_.begin(), open_files_.end(),
        [](const OpenFile& a, const OpenFile& b) { return a.last_use < b.last_use; });
    ::close(oldest->descriptor);
    open_files_.erase(oldest);
  }
  open_files_.push_back({file, descriptor, uses_});
  return descriptor;
}

int DiskFiles::list(DiskListing& listing) const {
  const int again = ::openat(folder_, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  DIR* const entries = again < 0 ? nullptr : ::fdopendir(again);
  if (entries == nullptr) {
    return errno;
  }
  errno = 0;
  while (const dirent* const entry = ::readdir(entries)) {
    const std::string_view name = entry->d_name;
    DiskListing::File found;
    struct stat facts {};
    if (name == "." || name == "..") {
      continue;
    }
    if (read_name(name, found.file) &&
        ::fstatat(folder_, entry->d_name, &facts, AT_SYMLINK_NOFOLLOW) != 0) {
      break;  // an I/O error must not make the file look missing, and ENOENT can be one
    }
    if (!S_ISREG(facts.st_mode)) {
      listing.strange.emplace_back(name);
    } else {
      found.size = static_cast<std::uint64_t>(facts.st_size);
      listing.files.push_back(found);
    }
    errno = 0;
  }
  const int error = errno;
  ::closedir(entries);
  std::sort(listing.files.begin(), listing.files.end(),
            [](const auto& a, const auto& b) { return a.file < b.file; });
  std::sort(listing.strange.begin(), listing.strange.end());
  listing.free_bytes = unknown_free_bytes;
  measure(folder_, listing);
  return error != 0 ? error : check_complete(folder_, listing);
}

int DiskFiles::create(const DiskOp& op) const {
  std::shared_lock lock(listing_mutex());
  const std::string name = name_of(op.file);
  const bool is_append_only = op.file.kind == DiskFileKind::segment && op.size == 0;
  const int descriptor =
      ::openat(folder_, name.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | (is_append_only ? 0 : O_TRUNC),
               file_mode);
  if (descriptor < 0) {
    return errno;
  }
  // A listing has missed this segment, and the next one may show it.
  if (is_append_only && ::lseek(descriptor, 0, SEEK_END) != 0) {
    ::close(descriptor);
    return EEXIST;
  }
  // A server that starts with an empty folder waits for this one.
  const bool is_first_segment = op.file == DiskFile{DiskFileKind::segment, 1};
  int error = 0;
  if (op.file.kind == DiskFileKind::reserve) {
    // This can take seconds, which a flush that opens a segment must not wait for. A listing that
    // misses the size does no harm: nothing reads a reserve file.
    lock.unlock();
    error = fill_reserve(descriptor, op);
    lock.lock();
  } else {
    error = fill_with_zeros(descriptor, op, !is_first_segment);
  }
  ::close(descriptor);
  if (error == 0) {
    error = sync_folder(folder_);
  }
  if (error != 0) {
    ::unlinkat(folder_, name.c_str(), 0);  // a piece of a file would only take room
  }
  return error;
}

int DiskFiles::write(const DiskOp& op, bool& is_sync) {
  const int descriptor = open(op.file);
  if (descriptor < 0) {
    return errno;
  }
  const std::shared_lock lock(listing_mutex());
  if (const int error = write_all(descriptor, op.pieces, op.offset)) {
    return error;
  }
  is_sync = op.then_sync;
  return !op.then_sync || ::fdatasync(descriptor) == 0 ? 0 : errno;
}

int DiskFiles::read(const DiskOp& op, const Slice& room, std::size_t& got) {
  ensure(room.size() >= op.size, "a read has room for what it asks for");
  const int descriptor = open(op.file);
  if (descriptor < 0) {
    return errno;
  }
  while (got < op.size) {
    const ssize_t bytes = ::pread(descriptor, const_cast<char*>(room.data()) + got, op.size - got,
                                  static_cast<off_t>(op.offset + got));
    if (bytes <= 0) {
      return bytes < 0 ? errno : 0;
    }
    got += static_cast<std::size_t>(bytes);
  }
  return 0;
}

bool DiskFiles::read_cached(const DiskOp& op, const Slice& buffer) {
  ensure(buffer.size() == op.size, "the buffer has the size of the read");
  const auto found = std::ranges::find(open_files_, op.file, &OpenFile::file);
  if (!can_read_cached_ || found == open_files_.end()) {
    return false;
  }
  // RWF_NOWAIT alone would start the missing read here, which can block on a saturated device.
  const std::optional<bool> cached = is_cached(found->descriptor, op.offset, op.size);
  if (!cached.value_or(false)) {
    can_read_cached_ = cached.has_value();
    return false;
  }
  found->last_use = ++uses_;
  const iovec target{const_cast<char*>(buffer.data()), buffer.size()};
  const ssize_t bytes =
      ::preadv2(found->descriptor, &target, 1, static_cast<off_t>(op.offset), RWF_NOWAIT);
  can_read_cached_ = bytes >= 0 || !is_not_offered(errno);
  return bytes == static_cast<ssize_t>(buffer.size());
}

int DiskFiles::truncate(const DiskOp& op) {
  const int descriptor = open(op.file);
  if (descriptor < 0 || ::ftruncate(descriptor, static_cast<off_t>(op.size)) != 0) {
    return errno;
  }
  return ::fsync(descriptor) == 0 ? 0 : errno;
}

int DiskFiles::reload(const DiskOp& op) {
  forget(op.file);
  const int descriptor = open(op.file);
  if (descriptor < 0 || ::fdatasync(descriptor) != 0) {
    return errno;
  }
  const int error = ::posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED);
  return is_not_offered(error) ? 0 : error;
}

int DiskFiles::remove(const DiskOp& op) {
  std::shared_lock lock(listing_mutex());
  forget(op.file);
  if (::unlinkat(folder_, name_of(op.file).c_str(), 0) != 0) {
    return errno;
  }
  lock.unlock();
  return sync_folder(folder_);
}

}  // namespace rubus::io
