// Forwards the functions of engine/mqtt_state/session_link.h to the one class that derives from
// each of its bases.
#include <utility>

#include "engine/jetstream/mqtt/gateway/link.h"
#include "engine/jetstream/mqtt/state_service.h"
#include "engine/mqtt/session.h"

namespace rubus::mqtt {

void SessionClient::on_session_opened(bool is_present, bool is_persistent,
                                      const std::vector<StateSubscription>& subscriptions) {
  static_cast<Session*>(this)->on_session_opened(is_present, is_persistent, subscriptions);
}

void SessionClient::on_session_lost(StateResult result, std::string_view reason) {
  static_cast<Session*>(this)->on_session_lost(result, reason);
}

void SessionClient::on_subscription_changed(StateResult result) {
  static_cast<Session*>(this)->on_subscription_changed(result);
}

void SessionClient::on_publish_live(const PublishCommand& publish, const MatchResult& wanted) {
  static_cast<Session*>(this)->on_publish_live(publish, wanted);
}

void SessionClient::on_published(std::uint16_t packet_id, std::uint8_t qos, StateResult result,
                                 std::string_view reason) {
  static_cast<Session*>(this)->on_published(packet_id, qos, result, reason);
}

void SessionClient::on_released(std::uint16_t packet_id, StateResult result) {
  static_cast<Session*>(this)->on_released(packet_id, result);
}

bool SessionClient::on_delivery(const StateDelivery& delivery) {
  return static_cast<Session*>(this)->on_delivery(delivery);
}

void SessionClient::on_send_pubrel(std::uint16_t packet_id) {
  static_cast<Session*>(this)->on_send_pubrel(packet_id);
}

void SessionClient::defer_live_messages(bool defers) {
  static_cast<Session*>(this)->defer_live_messages(defers);
}

void SessionClient::on_link_progress() { static_cast<Session*>(this)->on_link_progress(); }
void SessionClient::read_remaining_input() { static_cast<Session*>(this)->read_remaining_input(); }
void SessionClient::on_link_drained() { static_cast<Session*>(this)->on_link_drained(); }

bool SessionClient::wants_deliveries() const {
  return static_cast<const Session*>(this)->wants_deliveries();
}

std::vector<StateSubscription> SessionClient::retained_subscriptions() const {
  return static_cast<const Session*>(this)->retained_subscriptions();
}

void SessionLink::publish(const StateMessage& message, std::uint16_t packet_id) {
  static_cast<mqtt_state::Link*>(this)->publish(message, packet_id);
}

void SessionLink::release(std::uint16_t packet_id) {
  static_cast<mqtt_state::Link*>(this)->release(packet_id);
}

bool SessionLink::is_congested() { return static_cast<mqtt_state::Link*>(this)->is_congested(); }

void SessionLink::subscribe(const StateSubscription& subscription, bool sends_retained) {
  static_cast<mqtt_state::Link*>(this)->subscribe(subscription, sends_retained);
}

void SessionLink::unsubscribe(std::string_view filter) {
  static_cast<mqtt_state::Link*>(this)->unsubscribe(filter);
}

bool SessionLink::acknowledge(std::uint16_t packet_id) {
  return static_cast<mqtt_state::Link*>(this)->acknowledge(packet_id);
}

bool SessionLink::received(std::uint16_t packet_id) {
  return static_cast<mqtt_state::Link*>(this)->received(packet_id);
}

bool SessionLink::is_delivered_by_state(const PublishCommand& publish) const {
  return static_cast<const mqtt_state::Link*>(this)->is_delivered_by_state(publish);
}

bool SessionLink::awaits_retained(std::string_view topic) const {
  return static_cast<const mqtt_state::Link*>(this)->awaits_retained(topic);
}

bool SessionLink::takes_live_copy(const PublishCommand& publish) {
  return static_cast<mqtt_state::Link*>(this)->takes_live_copy(publish);
}

void SessionLink::on_live_retained(std::string_view subject, std::string_view payload) {
  static_cast<mqtt_state::Link*>(this)->on_live_retained(subject, payload);
}

void SessionLink::close(SessionEnd end, std::optional<std::uint32_t> expiry, Duration silence) {
  static_cast<mqtt_state::Link*>(this)->close(end, expiry, silence);
}

SessionLink& SessionLinks::open(Account& account, const SessionRequest& request,
                                SessionClient& client) {
  return static_cast<mqtt_state::StateService*>(this)->open(account, request, client);
}

bool SessionLinks::follows_pause() const {
  return static_cast<const mqtt_state::StateService*>(this)->follows_pause();
}

}  // namespace rubus::mqtt
