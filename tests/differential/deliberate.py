"""The deliberate differences from nats-server. The manual or differences.md gives each reason."""

import json
import re

from fields import ABSENT
from rule import Deliberate, Scope, modelled

CONSUMERS, EVERYTHING = Scope.CONSUMERS, Scope.EVERYTHING
NO_REFERENCE = Deliberate("nats-server elected no leader", "", ABSENT, diverges=EVERYTHING)

DELIVERY, PURGE = r"JS\.ACK\.S\.", r"STREAM\.PURGE|Nats-Rollup"
REMOVAL = PURGE + r'|MSG\.DELETE|Nats-TTL|"max_(msgs\w*|bytes|age)":\d|"interest"'
PROGRESS = (r"^(pull|out\.P)|\.(delivered|ack_floor)\.|\.num_(\w*pending|redelivered|waiting)|"
            r"NAKED|TERMINATED|MAX_DELIVERIES|METRIC")
TOTAL_LIMIT = r'"max_(msgs|bytes)":\d'
STATE = r"\.state\.|\.purged|\.storage$"
INFO = r"^reply.*\.(state\.messages|num_ack_pending)$"  # a field of a stream's or consumer's info
ERROR = r"^reply.*\.error\.err_code$"
CLUSTER = {"name": "CL", "leader": "*", "raft_group": "*", "system_account": True,
           "traffic_account": "$SYS"}


def only_pending_differs(c):
    """Of two ack subjects, or of num_pending itself."""
    return c.path.endswith("num_pending") or "$JS.ACK" in str(c.ours) and (
        str(c.ours).rpartition(".")[0] == str(c.theirs).rpartition(".")[0])


def deliveries(fields):
    """The ack subjects, whichever pulls received them."""
    return sorted(value for path, value in fields.items() if path.endswith(".ack"))


def leader_moved(c):
    return any("STREAM.LEADER_ELECTED" in path and path not in c.their_fields and
               not ("#0" in path and c.sent("STREAM.CREATED")) for path in c.our_fields)


def earlier_reply_type(c):
    """Of the first reply to this inbox, if that was to a stream's creation or update."""
    first = next(each for each in c.history.messages if each.subject == c.path.partition("#")[0])
    kind = json.loads(first.payload)["type"]
    return kind if re.search("stream_(create|update)", kind) else None


def position_was_ignored(c):
    """In the listing after a restore, of a consumer whose ack floor precedes a removed prefix."""
    consumer = c.path.partition(".delivered.")[0]
    first = max((value for path, value in c.our_fields.items()
                 if path.endswith("state.first_seq")), default=0)
    return (c.after("RESTORE_COMPLETE") and
            c.their_fields.get(f"{consumer}.delivered.consumer_seq") == 0 and
            c.our_fields.get(f"{consumer}.ack_floor.stream_seq", first) < first - 1)


def exceeds_max_consumers(c):
    """nats-server's reply to an update shows more consumers than the new limit."""
    limit = c.their_fields.get(f"{c.message}config.max_consumers", -1)
    return c.sent(r"API\.STREAM\.UPDATE") and (
        0 < limit < c.their_fields.get(f"{c.message}state.consumer_count", 0))


def with_resets(c):
    """nats-server's count, plus the resets since the last restart. All of them fail."""
    lines = "\n".join(c.history.lines).rpartition("'restart'")[2]
    return (c.theirs or 0) + len(re.findall(r"API\.CONSUMER\.RESET", lines))


def audited_request(c):
    return next(each["body"].replace("$TIME", "TIME") for each in c.actions
                if each.get("subject") == c.sibling("subject"))


def ttl_error(c):
    """TTLs are disabled, or else this one is invalid."""
    configs = [each.payload for each in c.history.messages if b'"allow_msg_ttl":' in each.payload]
    return 10165 if configs and b'"allow_msg_ttl":true' in configs[-1] else 10166


def cluster_field(c):
    return CLUSTER.get(c.path.rpartition(".")[2])


def named_in_subject(c):
    """The stream or consumer of an advisory."""
    return c.path.partition("#")[0].rpartition(".")[2]


def has_error(c, *codes):
    return any(code in c.their_fields.values() for code in codes)


# After these, both servers are in the same state or return to it.
PASSING = [
    Deliberate("The API level is 4", r"_nats\.level", "4", lambda c: c.theirs == "5"),
    Deliberate("The API level is 4", r"api\.level", 4, lambda c: c.theirs == 5),
    Deliberate("Invalid JSON is described as in nats-server 2.15.2", r"error\.description$",
               lambda c: c.theirs.replace("CreateConsumerRequest.", "ConsumerConfig."),
               lambda c: str(c.theirs).startswith("invalid JSON")),
    Deliberate("An unused stream has no sequences", r"state\.(num_)?deleted$", ABSENT,
               lambda c: [0] in c.their_fields.values()),
    Deliberate("An unused stream has no sequences", r"state\.first_seq", 0,
               lambda c: c.theirs == 1 and c.sibling("last_seq") == 0),
    Deliberate("`up_to_seq` may lie beyond the end", "^reply", modelled,
               lambda c: c.sent("up_to_seq") and "404 No Results" in c.their_fields.values()),
    Deliberate("A reset is answered and audited like any request", ERROR, modelled,
               lambda c: c.sent("CONSUMER.RESET") and not c.their_fields, decides_message=True),
    Deliberate("A reset is answered and audited like any request", ERROR, 10185,
               lambda c: c.sent("CONSUMER.RESET.*Level': 99") and not c.their_fields,
               decides_message=True),
    Deliberate("A reset is answered and audited like any request", r"API#0\.subject",
               lambda c: c.actions[0]["subject"],
               lambda c: c.sent("CONSUMER.RESET") and not c.their_fields, decides_message=True),
    Deliberate("A reset is answered and audited like any request", r"api\.(total|errors)",
               with_resets),
    Deliberate("An audit event always has the request", r"API#\d\.request", audited_request,
               lambda c: c.theirs is None and c.path.replace("request", "type") in c.their_fields),
    Deliberate("A complete backup always ends with status 204", r"^out\.archive#0\.status", "204",
               lambda c: c.theirs is None),
    Deliberate("A restored consumer is announced", r"CONSUMER\.CREATED.*#0\.action", modelled,
               lambda c: c.theirs is None and c.sent("RESTORE_COMPLETE"), decides_message=True),
    Deliberate("A restore keeps the time of the last message", r"state\.last_ts", "TIME",
               lambda c: c.after("RESTORE_COMPLETE") and c.sibling("messages") == 0),
    Deliberate("Creating a restored consumer again reports its current state",
               r"^reply.*\.(delivered\.|ack_floor\.|num_(\w*pending|redel|waiting)|push_bound)",
               modelled, lambda c: c.sent(r"API\.CONSUMER\.CREATE") and
               not c.sent(r"CONSUMER\.CREATED") and c.after("RESTORE_COMPLETE")),
    Deliberate("Creating a restored consumer again reports its current state",
               r"^reply.*ack_floor\.last_active", "TIME",
               lambda c: c.sent(r"API\.CONSUMER\.CREATE") and
               c.after("RESTORE_COMPLETE", "TERMINATED")),
    Deliberate("Creating a paused consumer again gives the usual reply",
               r"^reply[^#]*#0\.(cluster\.|config\.num_replicas)",
               lambda c: 0 if c.path.endswith("num_replicas") else cluster_field(c),
               lambda c: c.theirs is None and c.sent(r"API\.CONSUMER\.CREATE") and
               c.our_fields.get(c.message + "paused")),
    Deliberate("A restore's last reply names the stream's cluster", r"^reply[^#]*#0\.cluster\.",
               cluster_field, lambda c: c.theirs is None and c.sent("RESTORE_COMPLETE")),
    Deliberate("A restored stream is announced only when it is complete", r"\.LEADER_ELECTED",
               ABSENT, lambda c: c.sent("RESTORE_COMPLETE")),
    Deliberate("A delayed NAK is not a delivery", r"delivered\.last_active", ABSENT,
               lambda c: c.after("RESTORE_COMPLETE", r"-NAK {|\+WPI")),
    Deliberate("A trace-only message gets no reply", "^reply", ABSENT,
               lambda c: c.sent("Trace-Only") and not c.our_fields),
    Deliberate("A publish is validated alike on one server and three", ERROR, ttl_error,
               lambda c: c.theirs and c.sent("TTL': '(soon|0)'"), decides_message=True),
    Deliberate("An advisory is sent once", "TERMINATED", modelled,
               lambda c: c.ours is None and c.sent(r"\+TERM") and
               c.after(DELIVERY, f"TERMINATED|acknowledge|{PURGE}", r"\+TERM")),
    Deliberate("An advisory is sent once", "CONSUMER.PAUSE", ABSENT,
               lambda c: c.sent(r"API\.CONSUMER\.CREATE")),
    Deliberate("An advisory is sent once", r"CONSUMER\.(CREATED.*#0|PAUSE.*#1)", ABSENT,
               lambda c: c.is_cluster() and c.sent(r'"update"|API\.CONSUMER\.PAUSE') and
               c.after('CREATE.S.*"memory"', r"CONSUMER\.CREATED", "'restart'")),
    Deliberate("A termination counts every delivery", r"TERMINATED.*deliveries",
               lambda c: c.theirs + 1, lambda c: c.theirs and not c.sent(r"\+TERM")),
    Deliberate("A consumer's position moves only with its own messages",
               r"(delivered|ack_floor)\.stream_seq|reset_seq", modelled,
               lambda c: c.after(r"CONSUMER\.CREATE", f"{PURGE}|RESTORE_COMPLETE") or
               c.sibling("consumer_seq") == 0 and c.after("filter_subject")),
    Deliberate("`num_pending` is exact", r"num_pending|\.ack$|Nats-Subject$", modelled,
               lambda c: only_pending_differs(c) and (
                   c.after(r"opt_start_seq|RESET|PURGE.*filter.*[*>]") or
                   c.after("last_per_subject") and c.after(REMOVAL + "|restart|step_down") or
                   c.after("last_per_subject", "RESTORE_COMPLETE") or
                   c.after("filter_subject", "PURGE.*keep"))),
    Deliberate("The ack floor passes exhausted and removed messages", r"ack_floor\.\w+_seq",
               modelled, lambda c: c.after("MAX_DELIVERIES") and (c.ours or 0) > (c.theirs or 0) or
               c.after(r"STREAM\.UPDATE.*TERMINATED")),
    Deliberate("The temporary consumer of a mirror or source is not announced",
               r"CONSUMER\.(CREATED|DELETED)\.[SU]\.JS_(MIRROR|SRC)#", ABSENT),
    Deliberate("A purge affects only the purged messages", r"ack_floor\.consumer_seq", modelled,
               lambda c: c.after(DELIVERY, PURGE) and (c.ours or 0) < (c.theirs or 0)),
    Deliberate("Stream leaders spread by themselves", r"STREAM\.LEADER_ELECTED.*\.stream$",
               named_in_subject, leader_moved, decides_message=True),
    Deliberate("Stream leaders spread by themselves", r"^reply.*#\d\.type$", earlier_reply_type,
               lambda c: c.ours and c.theirs is None and (
                   leader_moved(c) or c.is_cluster() and c.sent("'(step_down|restart)'")),
               decides_message=True),
    Deliberate("Consumers share their stream's leader and replicas",
               r"CONSUMER\.LEADER_ELECTED.*\.consumer$", named_in_subject,
               lambda c: c.after("inactive_threshold") or leader_moved(c), decides_message=True),
    Deliberate("Consumers share their stream's leader and replicas",
               r"cluster\.(raft_group|system_account|traffic_account)", cluster_field,
               lambda c: c.theirs is None and c.after("inactive_threshold")),
    Deliberate("Consumers share their stream's leader and replicas", r"cluster\.desired", ABSENT,
               lambda c: c.after("inactive_threshold", "STREAM.UPDATE")),
    Deliberate("Activity means what clients do", r"ack_floor\.last_active", ABSENT,
               lambda c: c.after(DELIVERY, f"MAX_DELIVERIES|TERMINATED|{PURGE}")),
    Deliberate("An update's reply omits the pulls that it ended", r"^reply.*\.num_waiting$",
               modelled, lambda c: c.sent(r"API\.CONSUMER\.CREATE") and
               "404 No Messages" in c.our_fields.values()),
    Deliberate("An invalid request is refused before state is consulted", ERROR, 10122,
               lambda c: c.theirs == 10027, decides_message=True),
    Deliberate("An invalid request is refused before state is consulted", ERROR, 10026,
               lambda c: c.theirs in (10027, 10058) and c.sent(r"STREAM\.CREATE\."),
               decides_message=True),
    Deliberate("An invalid request is refused before state is consulted", ERROR, 10169,
               lambda c: "duplicate" in str(c.their_fields), decides_message=True),
    Deliberate("An invalid request is refused before state is consulted", ERROR, 10193,
               lambda c: "duplicate" in str(c.their_fields), decides_message=True),
    Deliberate("A new stream's size limit is checked before its consumer limit", ERROR, 10122,
               lambda c: c.theirs == 10026 and c.sent(r"STREAM\.CREATE\.") and not c.is_cluster(),
               decides_message=True),
    Deliberate("A full stream is reported before a full account", ERROR, modelled,
               lambda c: c.theirs == 10002 and c.after('"discard":"new"'), decides_message=True),
    Deliberate("A cumulative ack covers earlier exhausted messages", r"\.num_redelivered$",
               modelled, lambda c: c.after('"ack_policy":"all"', "MAX_DELIVERIES", "acknowledge")),
    Deliberate("Shards close their clients independently", "^pull", ABSENT,
               lambda c: c.their_fields.get(c.message + "status") == "409 Server Shutdown"),
]

# After these, the consumers of the two servers are in different states.
CONSUMERS_DIVERGE = [Deliberate(reason, path, modelled, when, CONSUMERS) for reason, path, when in [
    ("A restore keeps every consumer's position", r"\.consumers\.\d\.delivered\.",
     position_was_ignored),
    ("A restart is invisible to a consumer", PROGRESS,
     lambda c: c.after("opt_start_seq|RESET|PINNED", "'restart'")),
    ("A cancelled pull has no effect", r"\.PINNED|MAX_DELIVERIES",
     lambda c: c.ours is None and not c.sent("'wait'") and
     c.after("'pull'", "'(step_down|restart|cancel_pulls)'")),
    ("A cancelled pull has no effect", "^pull.*status",
     lambda c: c.theirs == "409 Exceeded MaxWaiting" and
     c.after("max_waiting", "'pull'", "'(step_down|cancel_pulls)'")),
    ("An exhausted message is announced at its deadline", "MAX_DELIVERIES.*deliveries",
     lambda c: c.theirs is None and c.ours > 1 and c.sent("'wait'")),
    ("Stream leaders spread by themselves", "^pull", leader_moved),
    ("A purge affects only the purged messages", PROGRESS, lambda c: c.after(DELIVERY, PURGE)),
    ("`num_pending` is exact", "status",
     lambda c: c.ours in ("408 Requests Pending", "404 No Messages") and
     c.after("opt_start_seq|RESET")),
    ("A reset starts at the reported ack floor", "reset_seq",
     lambda c: c.after('MAX_DELIVERIES|filter_subject|"interest"')),
    ("`deliver_policy: last` starts at the last stored message", PROGRESS,
     lambda c: c.after(REMOVAL, '"deliver_policy":"last"')),
    ("Redeliveries follow the times at which they became due", "^pull",
     lambda c: c.sent(r"ACK\.S\.\w\.[2-9]") and (
         c.after("-NAK|'wait'", "MSG.NEXT.*max_bytes") or
         len(deliveries(c.our_fields)) == len(deliveries(c.their_fields)) and (
             c.after("pinned_client|overflow", "NAKED") or
             c.after(r"-NAK|\+WPI") and c.after("timer_fires")))),
    ("A pause ends `no_wait` pulls at once", "^pull.*status",
     lambda c: c.ours == "404 No Messages" and c.sent("PAUSE")),
    ("Resuming a consumer serves waiting pulls at once", r"^pull.*\.ack$",
     lambda c: c.theirs is None and c.sent(r"API\.CONSUMER\.PAUSE") and
     c.after("pause_until", "'pull'")),
    ("A pull below its overflow threshold keeps its place", r"^pull.*\.ack$",
     lambda c: c.after('"overflow"', "min_(ack_)?pending") and
     deliveries(c.our_fields) == deliveries(c.their_fields)),
    ("Removing a message acknowledges no others", f"{PROGRESS}|{STATE}",
     lambda c: c.after('"ack_policy":"all"', "TERMINATED") and c.after(REMOVAL)),
    ("`last_per_subject` continues past a removed message", PROGRESS,
     lambda c: c.after(r"CREATE\.S\..*last_per_subject") and c.after(REMOVAL)),
    ("A new filter starts after the last search", PROGRESS, lambda c: c.changed_filter()),
]]

# After these, the servers store different messages, or have different streams or consumers.
STREAMS_DIVERGE = [Deliberate(*each, diverges=EVERYTHING) for each in [
    ("An oversized message is an error within its fast batch", r"\$FI#\d\.type", "err",
     lambda c: has_error(c, 10054)),
    ("An oversized message is an error within its fast batch", r"\$FI#\d\.error\.err_code", 10054,
     lambda c: has_error(c, 10054)),
    ("A restore keeps unacknowledged messages", r"state\.messages", modelled,
     lambda c: c.sent("RESTORE_COMPLETE") and c.after('"interest"', "deliver_policy")),
    ("A restore works across an import", INFO, modelled,
     lambda c: c.history.imports and c.sent("RESTORE_COMPLETE") and
     "RESTORE_COMPLETE" not in str(c.their_fields)),
    ("A refused atomic batch stores nothing", STATE + r"|\.seq$", modelled,
     lambda c: c.after('"discard":"new"', "Batch-Commit") and c.was_refused(10077)),
    ("A restore keeps message IDs", r"\.duplicate$", True,
     lambda c: c.sent("Msg-Id") and c.after("Msg-Id", "RESTORE_COMPLETE")),
    ("A publish is validated alike on one server and three", ERROR, ttl_error,
     lambda c: c.sent("TTL': '(soon|0)'")),
    ("A publish is validated alike on one server and three", ERROR, 10077,
     lambda c: c.theirs is None and c.after('"interest"')),
    ("A wrong `Nats-Expected-Last-Msg-Id` affects only its message", INFO, modelled,
     lambda c: not c.their_fields and c.is_cluster() and c.was_refused(10070)),
    ("A wrong `Nats-Expected-Last-Msg-Id` affects only its message", r"\.duplicate$", True,
     lambda c: c.is_cluster() and c.was_refused(10070) and 10071 in c.their_fields.values()),
    ("`max_consumers` cannot fall below the number of consumers", ERROR, 10069,
     lambda c: c.theirs is None and exceeds_max_consumers(c)),
    ("A memory stream recreates only durable consumers when all replicas restart", "", modelled,
     lambda c: c.is_cluster() and c.after('CREATE.S.*"memory"', r"CONSUMER\.CREATED", "'restart'")),
    ("A purge affects only the purged messages", STATE, modelled,
     lambda c: c.after('"interest"') and c.after("MAX_DELIVERIES", PURGE)),
    ("Stream limits apply after rollups and limits per subject", "", modelled,
     lambda c: c.after(TOTAL_LIMIT, "Nats-Rollup': '(sub|all)") or
     c.sent(r'UPDATE.*_per_subject":\d') and c.sent(TOTAL_LIMIT)),
    ("A key expires even if its marker does not fit", "", modelled,
     lambda c: c.after("marker_ttl", "TTL': '1s'") and
     c.after(r'"max_(msg_size|bytes)":\d', "TTL': '1s'")),
    ("Activity means what clients do", r"CONSUMER\.DELETED.*action", modelled,
     lambda c: c.sent("inactive_threshold.*'wait'") and (
         c.sent(r"repeat=.*\+WPI") or c.after("NAKED") or c.history.diverged)),
    ("A new filter starts after the last search", r"CONSUMER\.DELETED.*action", modelled,
     lambda c: c.changed_filter()),
    ("A new filter starts after the last search", STATE, modelled,
     lambda c: c.after('"interest"') and c.changed_filter()),
    ("A skipped message's ID lasts for the whole window", r"\.duplicate$", True,
     lambda c: c.after('"interest"', "Msg-Id", "STREAM.UPDATE")),
    ("A refused consumer does not exist", ERROR,
     lambda c: 10014 if c.sent(r"API\.CONSUMER\.INFO") else 10100,
     lambda c: c.theirs is None and c.is_cluster() and c.was_refused(10100) and
     c.sent(r"API\.CONSUMER\.(INFO|CREATE)")),
    ("A cumulative ack covers earlier exhausted messages", STATE, modelled,
     lambda c: c.after('"interest"') and
     c.after('"ack_policy":"all"', "MAX_DELIVERIES", "acknowledge")),
    ("An interest stream drops unneeded messages at once", STATE + "|num_pending|success", modelled,
     lambda c: c.sent(r'STREAM\.UPDATE.*"interest"') and c.after(r"CONSUMER\.CREATED") or
     c.after('"interest"', "MAX_DELIVERIES", r"CONSUMER\.DELETED") or
     c.after('"interest"', "RESET") or c.after('"interest"') and c.after('"ack_policy":"none"')),
]]

DIFFERENCES = PASSING + CONSUMERS_DIVERGE + STREAMS_DIVERGE
