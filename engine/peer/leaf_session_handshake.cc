// From accept or dial until a leaf connection joins.
#include "engine/base/ensure.h"
#include "engine/base/text_number.h"
#include "engine/peer/leaf_rules.h"
#include "engine/peer/leaf_session.h"
#include "engine/peer/leaf_table.h"
#include "engine/peer/link_event.h"
#include "engine/peer/peer_tls.h"
#include "engine/routing/internal_queues.h"
#include "engine/routing/origin_rules.h"
#include "engine/text/quoted.h"

namespace rubus {

namespace {

// From CONNECT to the INFO that answers it.
constexpr Duration answer_time = seconds(2);
constexpr Duration first_ping_max = seconds(1);

Credentials credentials_of(const LeafConnect& connect) {
  return {connect.token, connect.username,  connect.password,
          connect.nkey,  connect.signature, connect.jwt};
}
constexpr std::int64_t peer_protocol = 3;

}  // namespace

// ---- both ends ----------------------------------------------------------------------------------

void LeafSession::open() {
  table_.on_opened(*this);
  link_.log(LogLevel::info, "Leafnode connection created");
  if (transport_ != nullptr) {
    tls_facts_ = transport_->tls;
    transport_memory_.set(transport_->memory_bytes);
    if (is_dialed() || context_.step.memory.admits({Demand::growth})) {
      begin();
    } else {
      reason_ = CloseReason::maximum_connections;
      refuse("maximum connections exceeded");
    }
    return;
  }
  if (is_dialed()) {
    const LeafRemote* remote = table_.remote_of(dial_);
    if (remote == nullptr) {
      close("the remote was removed from the configuration", false);
    } else if (remote->tls.handshake_first) {
      begin_tls(TlsStart::dial);
    } else {
      begin();
    }
    return;
  }
  const PeerTls& tls = context_.step.options->leaf.tls;
  if (tls.enabled && tls.handshake_first) {
    begin_tls(TlsStart::now);
  } else if (tls.enabled) {
    send_info(greeting());
    begin_tls(TlsStart::after_flush);
  } else {
    begin();
  }
}

void LeafSession::begin_tls(TlsStart start) {
  const LeafRemote* remote = is_dialed() ? table_.remote_of(dial_) : nullptr;
  const PeerTls& tls = remote != nullptr ? remote->tls : context_.step.options->leaf.tls;
  phase_ = Phase::tls;
  link_.wire.disarm(TimerKind::first_info);
  link_.wire.arm(TimerKind::tls_handshake, tls.timeout);
  context_.step.output->tls.push_back({id(), start});
}

void LeafSession::on_tls(const TlsChanged& changed) {
  if (phase_ == Phase::tls && is_secured(*this, changed)) {
    tls_facts_ = changed.facts;
    begin();
  }
}

// Protocol bytes flow from here on, in clear or through TLS.
void LeafSession::begin() {
  if (!is_dialed()) {
    const PeerTls& tls = context_.step.options->leaf.tls;
    if (!tls.enabled || tls.handshake_first || transport_ != nullptr) {
      send_info(greeting());
    }
    phase_ = Phase::awaiting_connect;
    link_.wire.arm(TimerKind::authentication, context_.step.options->leaf.authentication_timeout);
    return;
  }
  if (info_.client_id != 0) {
    prepare_connect();
    return;
  }
  const LeafRemote* remote = table_.remote_of(dial_);
  phase_ = Phase::awaiting_info;
  link_.wire.arm(TimerKind::first_info,
                 remote == nullptr ? seconds(1) : remote->first_info_timeout);
}

void LeafSession::send_info(const LeafInfo& info) {
  link_.send(leaf_info_line(info, *context_.step.options));
}

LeafInfo LeafSession::greeting() const {
  LeafInfo info = table_.own_info();
  info.client_id = static_cast<std::int64_t>(number().value);
  info.nonce = nonce_text(nonce_);
  if (transport_ != nullptr) {
    info.tls_required = info.tls_verify = false;
  }
  return info;
}

void LeafSession::send_urls() {
  if (is_joined() && !is_dialed()) {
    LeafInfo info = table_.own_info();
    info.compression.clear();
    send_info(info);
  }
}

bool LeafSession::bind(std::string_view account) {
  link_.account = context_.accounts.find(account);
  return link_.account != nullptr;
}

// Under which its wishes and messages are told apart from others': a word of protocol lines, hence
// never empty.
std::string LeafSession::origin_of(const std::string& cluster, const std::string& name,
                                   const std::string& server_id) const {
  if (!cluster.empty() || !name.empty()) {
    return cluster.empty() ? name : cluster;
  }
  return !server_id.empty() && is_peer_word(server_id) ? server_id
                                                       : "lid-" + number_text(number().value);
}

void LeafSession::apply_account_limits() {
  const Limits& limits = context_.step.options->limits;
  link_.parser.limits.max_payload = login_.payload_max(link_.account->payload_max(limits));
  link_.interest_max = login_.subscriptions_max(link_.account->subscriptions_max(limits));
}

void LeafSession::refuse_over_account_limit() {
  reason_ = CloseReason::maximum_account_connections;
  refuse("maximum account active connections exceeded");
}

void LeafSession::limit(const Permissions& filter, const Permissions& inbound) {
  link_.filter = std::make_unique<PermissionSet>(filter);
  if (link_.role.is_spoke && context_.step.options->cluster.enabled && !restricts_queues(filter)) {
    // By account, because the hub's stream imports carry the group into other accounts.
    link_.cluster_queue =
        std::string(cluster_queue_prefix) +
        number_text(subject_space_id(context_.step.cluster_name, link_.account->name()));
  }
  const bool is_limited = !inbound.publish_allow.empty() || !inbound.publish_deny.empty() ||
                          inbound.responses.has_value();
  link_.inbound = is_limited ? std::make_unique<PermissionSet>(inbound) : nullptr;
}

void LeafSession::join() {
  phase_ = Phase::joined;
  apply_account_limits();
  link_.wire.disarm(TimerKind::authentication);
  link_.wire.disarm(TimerKind::handshake);
  link_.role.origin = context_.links.acquire_origin(remote_cluster_);
  ensure(link_.role.origin != 0, "a leaf connection has an origin");
  link_.domain_prefix = own_domain_prefix(*context_.step.options);
  ++link_.account->leafnodes;
  is_counted_ = true;
  record_link_event(context_.step, EventKind::leaf_up, link_);
  link_.log(LogLevel::info, "Leafnode connection bound to account " +
                                in_quotes(link_.account->name()) + ", remote server " +
                                in_quotes(link_.remote_name));
  link_.join();
  link_.send("LS+ " + table_.loop_subject(*link_.account) + "\r\n");
  keepalive_at_ =
      context_.step.now + std::min(context_.step.options->leaf.ping_interval, first_ping_max);
  // The other end waits for on_info(), because not every leaf node would notice a close.
  silence_.start(is_dialed());
  silence_.set_peer_watches(link_.role.reads_paths);
  arm_ping_timer();
  table_.on_joined(*this);
  context_.tell_connected(record(nullptr).connection);
}

// A connection keeps its account and rights until the configuration no longer has them.
void LeafSession::on_options() {
  link_.on_options();
  const Options& options = *context_.step.options;
  link_.wire.write_deadline = options.leaf.write_deadline;
  if (is_joined()) {
    apply_account_limits();
    if (link_.exceeds_interest_limit()) {
      reason_ = CloseReason::maximum_subscriptions;
      refuse("maximum subscriptions exceeded");
      return;
    }
  }
  if (is_dialed() && table_.remote_of(dial_) == nullptr) {
    close("the remote was removed from the configuration", true);
    return;
  }
  // A dialed connection begins TLS after the hub's INFO.
  const bool needs_tls = is_dialed() ? table_.remote_of(dial_)->tls.enabled && info_.client_id != 0
                                     : options.leaf.tls.enabled;
  if (needs_tls && phase_ != Phase::tls && transport_ == nullptr && tls_facts_ == nullptr) {
    close("TLS is now required", true);
    return;
  }
  login_.recheck();
}

// ---- accepted -----------------------------------------------------------------------------------

void LeafSession::on_connect(std::string_view json) {
  if (phase_ != Phase::awaiting_connect || !read_leaf_connect(json, connect_)) {
    close("an unexpected or malformed CONNECT", true);
    return;
  }
  if (const std::optional<std::string> error = refuse_leaf_stranger(connect_)) {
    refuse(*error);
    return;
  }
  const LoginStatus status = login_.begin(
      {credentials_of(connect_),
       link_.remote(),
       nonce_text(nonce_),
       tls_facts_,
       transport_,
       true,
       {link_.number().value, connect_.name, {}, connect_.version, connect_.protocol}});
  if (status == LoginStatus::pending) {
    phase_ = Phase::checking;
  } else {
    status == LoginStatus::admitted ? accept_login() : reject_login();
  }
}

void LeafSession::on_login_event(const LoginEvent& event) {
  switch (event.kind) {
    case LoginEvent::Kind::admitted:
      phase_ = Phase::awaiting_connect;
      accept_login();
      run();
      return;
    case LoginEvent::Kind::refused:
      reject_login();
      return;
    case LoginEvent::Kind::permissions_changed:
      reason_ = CloseReason::client_closed;
      close("its permissions changed; they apply when it reconnects", true);
      return;
    case LoginEvent::Kind::ended:
      if (event.end.reason == CloseReason::authentication_timeout) {
        reason_ = event.end.reason;
        refuse("Authentication Timeout");
        return;
      }
      reason_ = event.end.error.empty() ? CloseReason::authentication_failure : event.end.reason;
      refuse(event.end.error.empty() ? "Authorization Violation" : event.end.error);
      return;
  }
}

void LeafSession::reject_login() {
  link_.log(LogLevel::error, login_.refusal());
  link_.send_error("Authorization Violation");
  reason_ = CloseReason::authentication_failure;
  close("Authorization Violation", true);
}

void LeafSession::accept_login() {
  const User* const user = login_.user();
  const Options& options = *context_.step.options;
  if (!bind(user != nullptr ? user->account : options.leaf.account)) {
    link_.log(LogLevel::error, "account of the user does not exist");
    link_.send_error("Authorization Violation");
    reason_ = CloseReason::missing_account;
    close("its account does not exist", true);
    return;
  }
  if (const std::optional<std::string> error =
          refuse_leaf_cluster(connect_, context_.step.cluster_name)) {
    refuse(*error);
    return;
  }
  if (const std::int64_t most = link_.account->limits.leafnodes_max;
      most >= 0 && link_.account->leafnodes + link_.account->remote_leafnodes >=
                       static_cast<std::uint64_t>(most)) {
    refuse_over_account_limit();
    return;
  }
  if (user != nullptr) {
    user_name_ = user->nkey.empty() ? user->name : user->nkey;
  }
  answer_connect(user != nullptr ? user->permissions : std::nullopt);
}

void LeafSession::answer_connect(const std::optional<Permissions>& rights) {
  const Options& options = *context_.step.options;
  link_.remote_id = connect_.server_id;
  link_.remote_name = connect_.name;
  remote_cluster_ = origin_of(connect_.cluster, connect_.name, connect_.server_id);
  link_.remote_account = connect_.remote_account;
  table_.replace_older(*this);
  LeafInfo info = greeting();
  info.nonce.clear();
  info.compression.clear();
  info.connect_info = true;
  info.message_origins = info.publish_credit = info.message_paths = true;
  info.added_headers = true;
  info.remote_account = link_.account->name();
  info.account_is_system = link_.account->is_system();
  info.import_filter = import_told(rights);
  info.export_filter = export_told(rights);
  send_info(info);
  if (const std::optional<std::string> error = refuse_leaf_version(connect_, options)) {
    refuse(*error);
    return;
  }
  link_.role.is_spoke = connect_.is_hub;
  link_.role.is_isolated = connect_.isolate || options.leaf.isolate_leafnode_interest;
  link_.remote_protocol = connect_.protocol;
  link_.form.headers = connect_.headers && options.headers;
  limit(hub_filter(rights, connect_), rights.value_or(Permissions{}));
  join();
}

// ---- dialed -------------------------------------------------------------------------------------

void LeafSession::on_info(std::string_view json) {
  LeafInfo info;
  if (!read_leaf_info(json, info)) {
    close("a malformed INFO", true);
    return;
  }
  if (!is_dialed()) {
    link_.form.message_origins = link_.form.message_origins || info.message_origins;
    link_.windows.has_leaf_credit = link_.windows.has_leaf_credit || info.publish_credit;
    // A leaf node that reads paths watches the connection too, so it notices a close. A silent
    // server of a cluster must go, because it may be the one that runs the imports for all.
    const bool is_in_cluster = remote_cluster_ != link_.remote_name;
    if (info.message_paths && !link_.role.reads_paths && link_.is_joined() && is_in_cluster) {
      silence_.start();
    }
    link_.role.reads_paths = link_.role.reads_paths || info.message_paths;
    silence_.set_peer_watches(link_.role.reads_paths);
    link_.note_payload_limit(info.max_payload, info.added_headers);
    return;
  }
  table_.learn_urls(dial_, transport_ != nullptr ? info.websocket_urls : info.leafnode_urls);
  if (phase_ == Phase::awaiting_info) {
    on_hub_info(std::move(info));
  } else if (phase_ == Phase::awaiting_answer && info.connect_info) {
    on_answer(info);
  }
}

void LeafSession::on_hub_info(LeafInfo info) {
  const LeafRemote* remote = table_.remote_of(dial_);
  const RemoteUrl* url = table_.url_of(dial_);
  if (remote == nullptr || url == nullptr) {
    close("the remote was removed from the configuration", true);
    return;
  }
  link_.wire.disarm(TimerKind::first_info);
  if (const std::optional<std::string> error = refuse_hub_info(info, context_.step.cluster_name)) {
    redial_delay_ = delay_after_error(*error);
    refuse(*error);
    return;
  }
  info_ = std::move(info);
  link_.remote_id = info_.server_id;
  link_.remote_name = info_.server_name;
  const bool wants_tls = remote->tls.enabled || url->tls;
  if (transport_ == nullptr && tls_facts_ == nullptr && (wants_tls || info_.tls_required)) {
    if (!info_.tls_required) {
      close("this remote requires TLS, but the hub does not offer it", true);
    } else if (!link_.parser.is_between_lines()) {
      // What came in clear must not be taken for what TLS protects.
      close("plaintext received after an INFO that requires TLS", false);
    } else {
      begin_tls(TlsStart::dial);
    }
    return;
  }
  prepare_connect();
}

// The shell signs the hub's nonce if the remote has a key.
void LeafSession::prepare_connect() {
  const LeafRemote* const remote = table_.remote_of(dial_);
  if (remote == nullptr || (remote->credentials_file.empty() && remote->nkey_seed.empty())) {
    send_connect({});
    return;
  }
  const bool has_file = !remote->credentials_file.empty();
  Job job{{},
          has_file ? JobKind::sign_with_credentials : JobKind::sign_with_seed,
          info_.nonce,
          has_file ? remote->credentials_file : remote->nkey_seed,
          {}};
  if (!context_.step.begin_job(std::move(job), id())) {
    close("too many concurrent authentication attempts", false);
    return;
  }
  phase_ = Phase::checking;
  link_.wire.arm(TimerKind::handshake, answer_time);
}

void LeafSession::on_signed(const JobDone& done) {
  if (phase_ != Phase::checking) {
    return;
  }
  link_.wire.disarm(TimerKind::handshake);
  const std::size_t first = done.result.find(' ');
  const std::size_t last = done.result.rfind(' ');
  if (!done.accepted || first == last) {
    link_.log(LogLevel::error, "Cannot use the remote's credentials: " + done.result);
    close("its credentials are unusable", false);
    return;
  }
  LeafConnect connect;
  connect.jwt = done.result.substr(last + 1);
  connect.nkey = connect.jwt.empty() ? done.result.substr(0, first) : "";
  connect.signature = done.result.substr(first + 1, last - first - 1);
  send_connect(std::move(connect));
  run();
}

void LeafSession::send_connect(LeafConnect connect) {
  const Options& options = *context_.step.options;
  const LeafRemote* remote = table_.remote_of(dial_);
  const RemoteUrl* url = table_.url_of(dial_);
  if (remote == nullptr || url == nullptr || !bind(remote->account)) {
    close("the account of this remote does not exist", true);
    return;
  }
  connect.version = options.identity.version;
  connect.username = url->username;
  connect.password = url->password;
  // A user without password is a token; both are said, as nats-server does.
  connect.token = url->password.empty() ? url->username : std::string();
  connect.server_id = options.identity.server_id;
  connect.name = options.identity.server_name;
  connect.is_hub = remote->is_hub;
  connect.cluster = leaf_cluster_name(options, context_.step.cluster_name);
  connect.headers = options.headers;
  connect.deny_publish = remote->deny_imports;
  connect.compression = "off";
  connect.remote_account = link_.account->name();
  connect.protocol = peer_protocol;
  link_.send(leaf_connect_line(connect));
  remote_cluster_ = origin_of(info_.cluster, info_.server_name, info_.server_id);
  if (!is_peer_word(remote_cluster_)) {
    close("the hub's name contains invalid characters", false);
    return;
  }
  link_.role.is_spoke = !remote->is_hub;
  link_.role.is_isolated = context_.step.options->leaf.isolate_leafnode_interest;
  link_.remote_protocol = info_.protocol;
  link_.form.headers = info_.headers && options.headers;
  phase_ = Phase::awaiting_answer;
  if (info_.info_on_connect) {
    link_.wire.arm(TimerKind::handshake, answer_time);
  } else {
    on_answer(info_);
  }
}

void LeafSession::on_answer(const LeafInfo& info) {
  const LeafRemote* remote = table_.remote_of(dial_);
  if (remote == nullptr) {
    close("the remote was removed from the configuration", true);
    return;
  }
  link_.remote_account = info.remote_account;
  link_.form.message_origins = info.message_origins;
  link_.windows.has_leaf_credit = info.publish_credit;
  link_.role.reads_paths = info.message_paths;
  link_.note_payload_limit(info.max_payload, info.added_headers);
  if (info.message_origins) {
    const std::int64_t payload_max = link_.parser.limits.max_payload;
    link_.send(
        "INFO {\"rubus_origins\":true,\"rubus_credit\":true,\"rubus_paths\":true,"
        "\"rubus_headers\":true,\"max_payload\":" +
        number_text(static_cast<std::uint64_t>(payload_max > 0 ? payload_max : 0)) + "}\r\n");
  }
  const Permissions filter = spoke_filter(*remote, info);
  Permissions inbound;
  inbound.publish_deny = remote->deny_imports;
  if (info.import_filter.has_value()) {
    inbound.publish_allow = info.import_filter->allow;
    inbound.publish_deny.insert(inbound.publish_deny.end(), info.import_filter->deny.begin(),
                                info.import_filter->deny.end());
  }
  limit(filter, inbound);
  join();
}

}  // namespace rubus
