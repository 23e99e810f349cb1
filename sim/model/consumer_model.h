// ConsumerModel: what a pull consumer may hand out, and what it owes.
//
// Looks at what leaves the server and what reaches it, in order. While a process lives nothing is
// uncertain: a message is new once, comes again only when it was refused or its time is over, and
// never after it was acknowledged. A crash may take what was done last, but no acknowledgement that
// was confirmed. Source: the sheet of the JetStream API, sections 5 and 6.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "engine/base/time.h"
#include "sim/client/stream_words.h"
#include "sim/model/stream_state.h"

namespace rubus::sim {

class ConsumerModel {
 public:
  ConsumerModel() = default;
  // `config` as it was asked for.
  explicit ConsumerModel(std::string_view config);

  bool wants(std::string_view subject) const;

  // For a message that was not given before.
  bool has_room(Instant now) const;
  // These are in the stream; nobody answers for what has left it.
  void note_present(const StreamState::Messages& messages);

  // What is wrong with it; empty: nothing.
  std::string on_given(const Delivery& delivery, Instant now);
  // The client's answer: "+ACK", "-NAK", "+TERM", "+WPI".
  void on_answer(std::uint64_t sequence, std::string_view answer, Instant now);
  // The server has confirmed that it is acknowledged.
  bool has_given(std::uint64_t sequence) const {
    return given_.contains(sequence) || earlier_.contains(sequence);
  }
  void on_confirmed(std::uint64_t sequence) { confirmed_.insert(sequence); }
  // Another process goes on from here.
  void on_restart(Instant now);
  // So many who may have waited have gone in this step: what was handed to them in the same step
  // nobody has heard.
  void on_readers_gone(std::uint64_t count, Instant now);

  // Whether somebody who asked since `then` was to be given this message.
  bool owes(std::uint64_t sequence, Instant then) const;
  // Nobody needs to be given it any more.
  bool is_through_with(std::uint64_t sequence) const;

 private:
  struct Given {
    std::uint64_t deliveries = 0;
    Instant again_at;                    // refused, or its reader's time is over
    Instant done_at = Instant::never();  // acknowledged or terminated
    bool has_left = false;               // by now; in this step it may have been given before

    bool is_done() const { return done_at != Instant::never(); }
  };

  bool is_exhausted(std::uint64_t deliveries) const {
    return deliveries_max_ > 0 && deliveries >= static_cast<std::uint64_t>(deliveries_max_);
  }
  bool is_right_number(std::uint64_t deliveries, std::uint64_t heard) const {
    return deliveries > heard && deliveries - heard - 1 <= readers_gone_;
  }

  std::string filter_;
  bool takes_all_ = false;  // an acknowledgement counts for what was given before, too
  Duration patience_;
  std::int64_t deliveries_max_ = -1;
  std::int64_t out_max_ = 1000;

  std::map<std::uint64_t, Given> given_;  // by this process
  std::uint64_t newest_ = 0;              // given for the first time, by this process
  std::uint64_t number_ = 0;              // of its last delivery; 0: none
  std::set<std::uint64_t> confirmed_;
  // What earlier processes did, if it was not lost with them.
  std::map<std::uint64_t, std::uint64_t> earlier_;  // deliveries
  std::set<std::uint64_t> perhaps_done_;
  std::uint64_t readers_gone_ = 0;  // each may have had any message once more
  Instant began_;                   // what nobody heard was given before
  Instant given_at_;                // the last message
};

}  // namespace rubus::sim
