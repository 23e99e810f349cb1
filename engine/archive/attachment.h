// An attachment is data that only Rubus reads. It travels in S2 padding frames, which every other
// reader of the archive skips. Each holds a magic and one ordinary S2 frame with its checksum.
#pragma once

#include <string>
#include <string_view>

namespace rubus::archive {

void append_attachment_frames(std::string& stream, std::string_view attachment);
// Appends what a complete S2 frame holds of the attachment, if anything. False if it is corrupt.
bool read_attachment_frame(std::string_view frame, std::string& attachment);

}  // namespace rubus::archive
