// TracedDelivery: the last step of a fan-out for a traced message. Each function records an event
// and holds back a trace-only message. The ordinary fan-out chooses the receivers.
#pragma once

#include "engine/tracer.h"

namespace rubus {

TraceEndpoint trace_endpoint(const ClientConnection& client);
TraceEndpoint trace_endpoint(const PeerLink& link);
// False near max_payload, where one more header would make a leaf node close the connection.
bool has_space_for_trace_header(const StepContext& step, const PublishCommand& publish);

class TracedDelivery {
 public:
  TracedDelivery(Tracer& tracer, const MessageSource& source)
      : tracer_(tracer), step_(tracer.accounts.step), source_(source), trace_(*source.trace) {}

  // `matched` is the client's subscription or its shadow.
  bool to_client(Subscription& matched, const PublishCommand& publish, bool has_room) const;
  void to_link(PeerLink& link, Account& account, const PublishCommand& publish) const;
  void note_denied_links(const MatchResult& wanted, std::string_view subject) const;
  void to_importing_leaf(PeerLink& link, Account& exporter, const PublishCommand& publish,
                         bool allows_trace) const;
  // The message has just passed the service import `source.via`.
  bool to_exporter(Account& exporter, RewrittenPublish& message) const;
  // Records a service at which the trace ends. Returns whether it would take the message.
  bool note_service(const Service& service, const PublishCommand& publish) const;

 private:
  Tracer& tracer_;
  StepContext& step_;
  const MessageSource& source_;
  MessageTrace& trace_;
};

}  // namespace rubus
