// LeaderScope: whether the JetStream of the server that receives a message acts on it.
//
// The server where a message enters the cluster chooses the one server that does (ADR 78). Other
// servers may still get a copy for their subscribers.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace rubus {

enum class LeaderScope : std::uint8_t {
  any,        // whichever server leads acts on it
  elsewhere,  // for subscribers only: it is held, or went to another server
  here,       // this server acts on it or refuses it; no other one answers
  only,       // like `here`, and subscribers already had it
  delegated,  // like `here`, but the sender knows no leader: this server passes it on, once
};

// "LEADER <word>" on a route holds for the messages that follow. A route starts with `any`.
constexpr std::array<std::string_view, 5> leader_scope_words = {"any", "elsewhere", "here", "only",
                                                                "delegated"};

}  // namespace rubus
