// Properties of the WebSocket layer:
// - the reader gives the same result however its input and its output are cut;
// - the reader returns what the writer was given, however little the socket takes at a time;
// - an accepted upgrade request gets exactly one HTTP head as its answer.
//
// Input: a byte of settings, two bytes of piece sizes, then bytes that serve as frames, as a
// payload and as an HTTP head.
#include <algorithm>
#include <vector>

#include "fuzz/target.h"
#include "io/websocket/frame_reader.h"
#include "io/websocket/frame_writer.h"
#include "io/websocket/upgrade.h"

namespace rubus::fuzz {

namespace {

namespace ws = io::websocket;

struct Decoded {
  std::string stream;
  std::string replies;
};

Decoded decode(std::string_view frames, ws::FrameSettings settings, std::size_t input_step,
               std::size_t output_step) {
  ws::FrameReader reader(settings);
  Decoded decoded;
  std::vector<char> buffer(output_step);
  for (std::size_t at = 0; at < frames.size(); at += input_step) {
    std::string_view input = frames.substr(at, input_step);
    for (bool has_more = true; has_more;) {
      std::span<char> room = buffer;
      const ws::ReadEvent event = reader.read(input, room);
      decoded.stream.append(buffer.data(), buffer.size() - room.size());
      has_more = room.empty() || event == ws::ReadEvent::ping;
      if (event == ws::ReadEvent::none) {
        law(input.empty() || room.empty(), "the reader stops only for input or room");
        continue;
      }
      law(reader.reply().size() <= ws::short_length_max, "a reply fits a control frame");
      decoded.replies.append(reader.reply()).push_back('|');
      if (event != ws::ReadEvent::ping) {
        return decoded;
      }
    }
  }
  return decoded;
}

void check_cuts(std::string_view frames, ws::FrameSettings settings, std::size_t input_step,
                std::size_t output_step) {
  const Decoded whole = decode(frames, settings, frames.size(), 4096);
  const Decoded cut = decode(frames, settings, input_step, output_step);
  law(whole.replies == cut.replies, "cuts change no reply", cut.replies, whole.replies);
  law(whole.stream == cut.stream, "cuts change no byte", cut.stream, whole.stream);
}

void check_round_trip(std::string payload, ws::FrameSettings settings, std::size_t piece_size,
                      std::size_t send_size) {
  ws::Deflater deflater;
  ws::FrameWriter writer(settings, deflater);
  std::string frames;
  std::size_t done = 0;
  for (std::size_t turn = 0;; ++turn) {
    if (done == payload.size()) {
      writer.close("");
    } else if (turn % 16 == 1) {
      writer.pong("p");
    }
    std::vector<iovec> stream;
    for (std::size_t at = done; at < payload.size() && stream.size() < 5; at += piece_size) {
      stream.push_back({&payload[at], std::min(piece_size, payload.size() - at)});
    }
    std::array<iovec, 3> wire{};
    const ws::FrameWriter::Prepared prepared = writer.prepare(stream, wire);
    std::size_t sent = 0;
    for (const iovec& piece : std::span(wire).first(prepared.pieces)) {
      const std::size_t size = std::min(piece.iov_len, send_size - sent);
      frames.append(static_cast<const char*>(piece.iov_base), size);
      sent += size;
    }
    law(sent > 0, "the writer makes progress");
    done += writer.consume(sent);
    if (writer.is_closed() && sent == prepared.bytes && !prepared.has_more) {
      break;
    }
  }
  const Decoded decoded = decode(frames, settings, frames.size(), 4096);
  law(decoded.stream == payload, "the payload arrives", decoded.stream, payload);
  law(decoded.replies == "|", "the close frame follows it", decoded.replies);
}

void check_upgrade(std::string_view head, bool same_origin) {
  ws::UpgradePolicy policy;
  policy.has_mqtt = policy.has_leaf_nodes = policy.options.compression = true;
  policy.options.same_origin = same_origin;
  policy.http.token_cookie = "t";
  policy.http.serves_console = !same_origin;
  policy.dashboard_port = 8222;
  const ws::Upgrade upgrade = ws::answer_upgrade(head, policy);
  const std::string& response = upgrade.response;
  law((upgrade.error.empty() && !upgrade.is_final) == response.starts_with("HTTP/1.1 101"),
      "only success is 101");
  law(!upgrade.error.empty() || response.find("\r\n\r\n") == response.size() - 4,
      "the answer is one head", response);
  const ws::Upgrade dialed = ws::read_upgrade_response(head, {}, "dGhlIHNhbXBsZSBub25jZQ==");
  law(!dialed.error.empty() || (dialed.frames.sends_mask && !dialed.frames.compression),
      "a hub gets nothing that was not offered");
}

}  // namespace

void run_target(std::string_view input) {
  if (input.size() < 3) {
    return;
  }
  const auto byte = [input](std::size_t at) -> std::size_t {
    return static_cast<unsigned char>(input[at]);
  };
  const bool is_masked = (byte(0) & 1U) != 0;
  const ws::FrameSettings settings{is_masked, is_masked, (byte(0) & 2U) != 0};
  const std::string_view bytes = input.substr(3);
  check_cuts(bytes.substr(0, 512), settings, byte(1) + 1, byte(2) + 1);
  check_round_trip(std::string(bytes), settings, byte(1) + 1, byte(2) + 1);
  check_upgrade(bytes, is_masked);
}

}  // namespace rubus::fuzz
