// How two servers of a cluster come to know each other.
#include "engine/auth/login.h"
#include "engine/base/text_number.h"
#include "engine/peer/link_event.h"
#include "engine/peer/member_table.h"
#include "engine/peer/peer_table.h"
#include "engine/peer/route_session.h"
#include "engine/text/quoted.h"

namespace rubus {

namespace {

// A spare connection that nobody came to need.
constexpr Duration spare_time = seconds(2);

}  // namespace

void RouteSession::send_info() {
  RouteInfo own = own_route_info(*context_.step.options, table_.cluster_name());
  own.nonce = nonce_text(nonce_);
  own.is_cluster_dynamic = table_.is_name_dynamic();
  own.lame_duck = context_.step.lame_duck;
  own.member = told_member_ = context_.members.self();
  link_.send(build_route_info(own));
}

RouteConnect RouteSession::own_connect() const {
  const RouteSession* const beside = members_.route_beside(dial_);
  const RemoteUrl login = table_.dialer().login_of(beside == nullptr ? dial_ : beside->dial());
  RouteConnect connect;
  connect.username = login.username;
  connect.password = login.password;
  connect.tls_required = context_.step.options->cluster.tls.enabled;
  connect.name = context_.step.options->identity.server_id;
  connect.cluster = table_.cluster_name();
  connect.is_cluster_dynamic = table_.is_name_dynamic();
  return connect;
}

void RouteSession::on_connect(std::string_view json, bool is_member) {
  RouteConnect connect;
  const bool is_awaited =
      phase_ == (is_member && is_dialed() ? Phase::awaiting_member : Phase::awaiting_connect);
  if (!is_awaited || !read_route_connect(json, connect) ||
      is_member != (connect.member.value != 0)) {
    close("an unexpected or malformed CONNECT", true);
    return;
  }
  if (is_dialed()) {
    begin_member({connect.member, info_.server_name, info_.server_id});
    return;
  }
  if (!connect.lang.empty()) {
    link_.send_error("attempted to connect to route port");
    refuse("Attempted to connect to route port");
    return;
  }
  if (!connect.gateway.empty()) {
    const std::string text =
        "Rejecting connection from gateway \"" + connect.gateway + "\" on the Route port";
    link_.send_error(text);
    refuse(text);
    return;
  }
  connect_ = connect;
  const ClusterOptions& cluster = context_.step.options->cluster;
  if (cluster.username.empty()) {
    accept_login();
    return;
  }
  LoginDecision decision = compare_secret(cluster.password, connect.password, nullptr);
  const bool is_known = connect.username == cluster.username;
  if (is_known && decision.verdict == LoginVerdict::needs_job) {
    phase_ = Phase::checking;
    if (!context_.step.begin_job(std::move(decision.job), id())) {
      close("the server was too busy to check its password", false);
    }
    return;
  }
  on_job_done(is_known && decision.verdict == LoginVerdict::accepted);
}

void RouteSession::on_job_done(bool accepted) {
  const bool was_waiting = phase_ == Phase::checking;
  if (!was_waiting && phase_ != Phase::awaiting_connect) {
    return;
  }
  if (!accepted) {
    context_.step.reached.mark(Reached::route_login_refused);
    link_.send_error("Authorization Violation");
    refuse("authentication error: not a user of this cluster");
    return;
  }
  accept_login();
  if (was_waiting && !is_closing()) {
    run();
  }
}

// Only now: who may not log in learns no name, and changes none.
void RouteSession::accept_login() {
  if (!table_.accepts_cluster(connect_.cluster, connect_.is_cluster_dynamic)) {
    context_.step.reached.mark(Reached::route_wrong_cluster);
    const std::string text = "Rejecting connection, cluster name \"" + connect_.cluster +
                             "\" does not match \"" + std::string(table_.cluster_name()) + "\"";
    link_.send_error(text);
    refuse(text);
    return;
  }
  if (connect_.member.value != 0) {
    begin_member({connect_.member, connect_.server_name, connect_.name});
    return;
  }
  phase_ = Phase::awaiting_info;
}

// Whom a link for logs has reached: nobody else is told of members, nor who may log in here.
void RouteSession::greet_member(RouteInfo info) {
  RouteSession* const beside = members_.route_beside(dial_);
  if (beside == nullptr || beside->info().server_id != info.server_id || info.member.value == 0) {
    close("the replication connection and the route reach different servers", false);
    return;
  }
  beside->on_peer_returned();
  info_ = std::move(info);
  RouteConnect connect = own_connect();
  connect.server_name = context_.step.options->identity.server_name;
  connect.member = context_.members.self();
  link_.send(build_route_connect(connect));
  phase_ = Phase::awaiting_member;
}

// Both ends know the nonce of the accepting server, so a timeline can match their events.
HistoryEvent& RouteSession::record_opening(EventKind kind) {
  HistoryEvent& event = record_link_event(context_.step, kind, link_);
  event.link = short_id(is_dialed() ? info_.nonce : nonce_text(nonce_));
  return event;
}

void RouteSession::begin_member(MemberNode node) {
  if (const std::string trouble = members_.admit(node, is_dialed()); !trouble.empty()) {
    if (!is_dialed()) {  // a peer that has accepted this server would take the text for a frame
      link_.send_error(trouble);
    }
    close(trouble, true);
    return;
  }
  if (!is_dialed()) {
    RouteConnect answer;
    answer.name = context_.step.options->identity.server_id;
    answer.cluster = table_.cluster_name();
    answer.member = context_.members.self();
    link_.send(build_route_connect(answer));
  }
  link_.wire.disarm(TimerKind::authentication);
  link_.remote_id = node.server_id;
  link_.remote_name = node.server_name;
  link_.carries_logs = true;
  link_.log(LogLevel::info, "Replication connection to server " + in_quotes(node.server_name));
  record_opening(EventKind::link_up).peer_store = short_id(number_text(node.id.value));
  phase_ = Phase::member;
  joined_at_ = context_.step.now;
  member_ = std::make_unique<MemberSession>(context_, *this, std::move(node));
  member_->begin();
}

void RouteSession::on_info(std::string_view json) {
  RouteInfo info;
  if (!read_route_info(json, info)) {
    close("a malformed INFO", true);
    return;
  }
  if (phase_ == Phase::awaiting_info && MemberTable::owns(dial_)) {
    greet_member(std::move(info));
  } else if (phase_ == Phase::awaiting_info) {
    on_first_info(std::move(info));
  } else if (phase_ == Phase::joined) {
    on_later_info(std::move(info));
  }
}

void RouteSession::on_first_info(RouteInfo info) {
  if (table_.dialer().is_in_doubt(dial_)) {
    if (!table_.recognises(dial_, info)) {
      close("the unknown server " + in_quotes(info.server_name) +
                " answers at a former address of a peer",
            false);
      return;
    }
    link_.send(build_route_connect(own_connect()));
    send_info();
  }
  info_ = std::move(info);
  link_.remote_id = info_.server_id;
  link_.remote_name = info_.server_name;
  link_.remote_protocol = info_.proto;
  link_.form.headers = info_.headers && context_.step.options->headers;
  link_.form.leaf_origin = info_.leaf_origin;
  link_.form.message_origins = info_.message_origins;
  link_.role.reads_paths = info_.message_paths;
  link_.form.leaf_unsub_origin = info_.leaf_unsub_origin;
  if (!info_.account.empty()) {
    context_.step.reached.mark(Reached::route_dedicated);
    const std::string text = "Not possible to have a dedicated route for account " +
                             in_quotes(info_.account) + " between those servers";
    link_.send_error(text);
    close(text, true);
    return;
  }
  if (info_.pool_index.has_value() && *info_.pool_index > 0) {
    // We offer no pool, so nobody may ask for a place in one.
    const std::string text =
        "Invalid route pool index: " + number_text(static_cast<std::uint64_t>(*info_.pool_index)) +
        " - pool size is 0";
    link_.send_error(text);
    close(text, true);
    return;
  }
  const ClusterOptions& cluster = context_.step.options->cluster;
  if (cluster.import_filter.has_value() || cluster.export_filter.has_value()) {
    Permissions rights;
    if (cluster.export_filter.has_value()) {
      rights.publish_allow = cluster.export_filter->allow;
      rights.publish_deny = cluster.export_filter->deny;
    }
    if (cluster.import_filter.has_value()) {
      rights.subscribe_allow = cluster.import_filter->allow;
      rights.subscribe_deny = cluster.import_filter->deny;
    }
    link_.filter = std::make_unique<PermissionSet>(rights);
  }
  switch (table_.admit(*this)) {
    case Admission::joined:
    case Admission::refused:
      return;
    case Admission::spare:
      phase_ = Phase::spare;
      spare_since_ = context_.step.now;
      link_.wire.arm(TimerKind::authentication, spare_time);
      return;
  }
}

void RouteSession::on_later_info(RouteInfo info) {
  if (!info.request_id.empty()) {
    return;  // about pinned accounts, which there are none of between us
  }
  if (info.server_id != info_.server_id) {
    table_.on_gossip(*this, info);
    return;
  }
  info_.connect_urls = std::move(info.connect_urls);
  info_.websocket_urls = std::move(info.websocket_urls);
  info_.lame_duck = info.lame_duck;
  info_.member = info.member;
  context_.members.reconsider();
  table_.on_news(*this);
}

}  // namespace rubus
