// What to think of a place where the next frame of the journal should begin and does not.
//
// The table is the whole decision: the first row that fits counts. `any` fits both.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace rubus {

struct Evidence {
  bool is_continued =
      false;  // the next segment says that it follows the last frame before the place
  // Somewhere behind is a frame or a segment of this store, or a superblock knows the frame here.
  bool is_followed = false;
  bool was_durable = false;  // a superblock knows a newer frame than the last before the place
  bool is_written = false;   // there is anything but zeros behind the place
};

enum class Verdict : std::uint8_t {
  next_segment,
  damage,  // named and left as it is; the journal goes on behind it
  refuse,  // the store does not start
  cut,     // overwritten with zeros
  end,
};

enum class Fits : std::uint8_t { no, yes, any };

struct RecoveryRow {
  Fits is_continued;
  Fits is_followed;
  Fits was_durable;
  Fits is_written;
  Verdict verdict;
  std::string_view reason;
};

inline constexpr std::array<RecoveryRow, 5> recovery_table = {{
    {Fits::yes, Fits::any, Fits::any, Fits::any, Verdict::next_segment,
     "the segment was full: nothing was ever between its last frame and the next segment"},
    {Fits::no, Fits::yes, Fits::any, Fits::any, Verdict::damage,
     "a frame is written only when all before it are durable: so this place was whole once"},
    {Fits::no, Fits::no, Fits::yes, Fits::any, Verdict::refuse,
     "the end of the journal is missing, and it may have held acknowledged data"},
    {Fits::no, Fits::no, Fits::no, Fits::yes, Verdict::cut,
     "the last flush was under way: nobody was told of it"},
    {Fits::no, Fits::no, Fits::no, Fits::no, Verdict::end, "nothing was written since"},
}};

constexpr bool fits(Fits wanted, bool is) {
  return wanted == Fits::any || (wanted == Fits::yes) == is;
}

constexpr const RecoveryRow& judge(const Evidence& evidence) {
  std::size_t row = 0;
  while (!(fits(recovery_table[row].is_continued, evidence.is_continued) &&
           fits(recovery_table[row].is_followed, evidence.is_followed) &&
           fits(recovery_table[row].was_durable, evidence.was_durable) &&
           fits(recovery_table[row].is_written, evidence.is_written))) {
    ++row;
  }
  return recovery_table[row];
}

}  // namespace rubus
