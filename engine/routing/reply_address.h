// A reply address is the form in which a service of the server gets a reply subject: the subject,
// behind a mark if the requester may not publish to it.
//
// Services keep replies for long and in many places, the metadata log among them. With the mark in
// the text, none of them can keep the subject and lose the restriction. Whatever publishes to an
// address, or looks up its subscribers, calls read_reply_address(). The mark is white space, which
// no subject contains, and it only ever lowers an origin.
#pragma once

#include <string>
#include <string_view>

#include "engine/wire/message_origin.h"

namespace rubus {

constexpr char restricted_reply_mark = '\t';

struct ReplyAddress {
  std::string_view subject;
  OriginKind origin;  // of what the server sends there
};

// The reply subject of a service import stands for a requester in another account, which may
// publish nothing in this one. It needs no mark.
inline bool is_import_reply(std::string_view reply) { return reply.starts_with("_R_."); }

inline std::string restricted_reply_address(std::string_view subject) {
  return std::string(is_import_reply(subject) ? 0 : 1, restricted_reply_mark).append(subject);
}

inline ReplyAddress read_reply_address(std::string_view address) {
  if (address.starts_with(restricted_reply_mark)) {
    return {address.substr(1), OriginKind::reply};
  }
  return {address, is_import_reply(address) ? OriginKind::reply : OriginKind::output};
}

}  // namespace rubus
