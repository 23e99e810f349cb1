// Publisher: turns the PUBLISH packets of one connection into NATS messages, and acknowledges them
// in order. Plain QoS 0 fans out at once; everything else goes through the SessionLink.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/base/slim_deque.h"
#include "engine/base/sorted.h"
#include "engine/mqtt/packet_decoder.h"
#include "engine/mqtt/pending_subjects.h"
#include "engine/mqtt_state/session_link.h"
#include "engine/session/session_context.h"

namespace rubus::mqtt {

class Session;

class Publisher {
 public:
  Publisher(Session& session, SessionContext& context) : session_(session), context_(context) {}

  // An error ends the connection.
  MaybeError on_publish(const Publish& publish);
  // Applies mappings, permissions and limits. The message points into the workspace, and has no
  // subject if a mapping dropped it.
  MaybeError translate(const Publish& publish, StateMessage& message);
  // A forbidden will is no error, and leaves the subject empty.
  MaybeError translate_will(const Publish& will, StateMessage& message);
  // For a translated message that the server may send later: a retained message or a will.
  void mark_publisher(StateMessage& message) const;
  void fan_out(const PublishCommand& command, const MatchResult& wanted);
  // Whether the client has recently named this subject as its response topic.
  bool awaits(std::string_view subject) const;
  void on_stored(std::uint16_t packet_id, std::uint8_t qos, const Error& result);
  PendingSubjects& pending_subjects() { return pending_subjects_; }
  bool is_congested() const { return deferred_.size() >= deferred_max; }

  // The Maximum Packet Size that leaves space for the headers within max_payload.
  std::uint32_t packet_size_limit() const;
  std::uint16_t alias_maximum = 0;

  template <class V>
  void visit(V& v) const {
    v("submitted", submitted_);
    v("stored", stored_);
    v("deferred", deferred_.size());
    v("aliases", aliases_.size());
  }

 private:
  static constexpr std::size_t deferred_max = 16;
  static constexpr std::size_t response_topics_max = 32;

  // The answer to a message that was not submitted. It waits for those that were.
  struct DeferredAnswer {
    std::uint64_t after = 0;
    Error result;
    std::uint16_t packet_id = 0;
    std::uint8_t qos = 0;
  };

  MaybeError resolve_topic(const Publish& publish);
  MaybeError check_size(const StateMessage& message) const;
  MaybeError check_permissions(StateMessage& message);
  void remember_response_topic(std::string_view subject);
  void publish_now(const StateMessage& message);
  void answer(std::uint16_t packet_id, std::uint8_t qos, const Error& result);
  void answer_deferred();

  Session& session_;
  SessionContext& context_;
  SortedMap<std::uint32_t, std::string> aliases_;  // to subjects
  std::uint64_t submitted_ = 0;                    // above QoS 0
  std::uint64_t stored_ = 0;
  PendingSubjects pending_subjects_{context_.step.memory};
  SlimDeque<DeferredAnswer> deferred_;
  SlimDeque<std::uint64_t> response_topics_;  // hashes of their subjects, oldest first
};

}  // namespace rubus::mqtt
