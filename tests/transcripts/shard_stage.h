// The stage of the simulator: the engine object itself, in virtual time, without a socket.
//
// A ShardHarness obeys the outputs, and time jumps to the next deadline of the shard when nothing
// is left to do. So an hour of silence costs nothing and every run is the same run. TLS belongs to
// the production shell; conversations about it are not played here.
#ifndef RUBUS_TESTS_TRANSCRIPTS_SHARD_STAGE_H_
#define RUBUS_TESTS_TRANSCRIPTS_SHARD_STAGE_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "tests/engine/shard_harness.h"
#include "tests/transcripts/transcript_player.h"

namespace rubus::transcript {

// Text of a configuration file to what the engine is told; throws std::runtime_error.
using ReadConfiguration = std::function<Options(const std::string& text)>;

class ShardStage {
 public:
  // `piece_bytes` is the most that one BytesReceived holds; 0 = whatever was said at once.
  ShardStage(const Options& options, ReadConfiguration read, std::size_t piece_bytes);

  // The functions refer to this object.
  [[nodiscard]] Stage stage();

 private:
  struct Connection {
    int client = 0;           // in the harness
    std::string received;     // not yet taken
    std::string unread_said;  // what the client said and the shard does not want yet
    bool reading = true;
    bool gone = false;
  };

  [[nodiscard]] Problem open(int number);
  [[nodiscard]] Problem send(int number, std::string_view bytes);
  [[nodiscard]] bool wait(std::chrono::milliseconds& patience);
  [[nodiscard]] Problem act(const Action& action);
  [[nodiscard]] Problem ask_monitor(const std::string& argument);
  [[nodiscard]] Problem send_signal(const std::string& name);
  [[nodiscard]] Problem must_exit(const std::string& code);

  // Steps until nothing is left to do at this moment.
  void settle();
  bool deliver_said(Connection& connection);

  test::ShardHarness harness_;
  ReadConfiguration read_;
  std::size_t piece_bytes_;
  std::map<int, Connection> connections_;
  bool arrived_ = false;
};

}  // namespace rubus::transcript

#endif  // RUBUS_TESTS_TRANSCRIPTS_SHARD_STAGE_H_
