"""The deliberate differences from nats-server. docs/compatibility.md states each reason."""

import dataclasses
import functools
import re


@dataclasses.dataclass(frozen=True)
class Deliberate:
    reason: str
    path: str  # a regular expression for the fields that may differ
    when: object = None  # a further condition on the Case
    diverges: bool = False  # the states differ from here on, so the comparison ends

    def covers(self, case):
        return re.search(self.path, case.path) and (not self.when or self.when(case))


@dataclasses.dataclass
class History:
    sequence: object
    trace: list  # of Rubus
    imports: bool

    @functools.cached_property
    def lines(self):
        """For each step, what was sent and the subjects of what Rubus sent back."""
        return [f"{step} -> {[(each.subject, each.reply) for each in messages]}"
                for step, messages in zip(self.sequence.steps, self.trace, strict=False)]


@dataclasses.dataclass
class Case:
    """A field that differs in the last step of a sequence, with all fields of both servers."""
    path: str
    history: History
    our_fields: dict
    their_fields: dict

    @property
    def ours(self):
        return self.our_fields.get(self.path)

    @property
    def theirs(self):
        return self.their_fields.get(self.path)

    def sent(self, pattern):
        """Whether the last step matches."""
        return re.search(pattern, self.history.lines[-1])

    def after(self, *patterns):
        """Whether steps match in this order. One step may match several patterns."""
        left = list(patterns)
        for line in self.history.lines:
            while left and re.search(left[0], line):
                left.pop(0)
        return not left

    def is_cluster(self):
        return '"cluster":{"name"' in str(self.history.trace)

    def was_refused(self, err_code):
        """Whether Rubus gave this error in any step so far."""
        played = self.history.trace[:len(self.history.lines)]
        return f'"err_code":{err_code},' in str(played)

    def sibling(self, name):
        """Rubus's value of another field of the same object."""
        return self.our_fields.get(f"{self.path.rpartition('.')[0]}.{name}")

    def changed_filter(self):
        filters = {(name, *re.findall(r'"filter_subjects?":(".*?"|\[.*?\])', line)[:1])
                   for line in self.history.lines
                   for name in re.findall(r"CONSUMER\.CREATE\.S\.(\w+)", line)}
        return len(filters) > len({each[0] for each in filters})


NO_REFERENCE = Deliberate("nats-server elected no leader", "", diverges=True)

DELIVERY, PURGE = r"JS\.ACK\.S\.", r"STREAM\.PURGE|Nats-Rollup"
REMOVAL = PURGE + r'|MSG\.DELETE|Nats-TTL|"max_(msgs\w*|bytes|age)":\d|"interest"'
PROGRESS = (r"^(pull|out\.P)|\.(delivered|ack_floor)\.|\.num_(\w*pending|redelivered|waiting)|"
            r"NAKED|TERMINATED|MAX_DELIVERIES|METRIC")
TOTAL_LIMIT = r'"max_(msgs|bytes)":\d'
STATE = r"\.state\.|\.purged|\.storage$"


def only_pending_differs(c):
    """Of two ack subjects, or of num_pending itself."""
    return c.path.endswith("num_pending") or "$JS.ACK" in str(c.ours) and (
        str(c.ours).rpartition(".")[0] == str(c.theirs).rpartition(".")[0])


def deliveries(fields):
    """The ack subjects, whichever pulls received them."""
    return sorted(value for path, value in fields.items() if path.endswith(".ack"))


def leader_moved(c):
    return any("STREAM.LEADER_ELECTED" in path and
               (path not in c.their_fields and not ("#0" in path and c.sent("STREAM.CREATED")) or
                c.sent("'step_down'")) for path in c.our_fields)


def repeats_single_replica(c):
    """In a create or update reply of a stream with one replica, whose move has no election."""
    reply = re.sub(r"(#\d+).*", r"\1", c.path)
    return (re.search("stream_(create|update)", c.our_fields.get(f"{reply}.type", "")) and
            c.our_fields.get(f"{reply}.config.num_replicas") == 1)


def position_was_ignored(c):
    """In the listing after a restore, of a consumer whose ack floor precedes a removed prefix."""
    consumer = c.path.partition(".delivered.")[0]
    first = max((value for path, value in c.our_fields.items()
                 if path.endswith("state.first_seq")), default=0)
    return (c.after("RESTORE_COMPLETE") and
            c.their_fields.get(f"{consumer}.delivered.consumer_seq") == 0 and
            c.our_fields.get(f"{consumer}.ack_floor.stream_seq", first) < first - 1)


def was_dropped_for_limit(c):
    """nats-server lacks a stream or consumer, and the reloaded limits could be the cause."""
    limits = c.history.sequence.limits[1]
    if 10059 in c.their_fields.values():
        return any(name.endswith("max_stream_bytes") for name in limits)
    return "max_ack_pending" in limits and (
        10014 in c.their_fields.values() or ".consumers." in c.path)


DIFFERENCES = [
    Deliberate("The API level is 4", r"_nats\.level|api\.level"),
    Deliberate("An unused stream has no sequences", r"state\.(num_)?deleted$",
               lambda c: [0] in c.their_fields.values()),
    Deliberate("`up_to_seq` may lie beyond the end", "",
               lambda c: c.sent("up_to_seq") and "404 No Results" in c.their_fields.values()),
    Deliberate("A reset is answered and audited like any request", "",
               lambda c: c.sent("CONSUMER.RESET") and not c.their_fields),
    Deliberate("A reset is answered and audited like any request", r"api\.(total|errors)",
               lambda c: c.after("CONSUMER.RESET")),
    Deliberate("A complete backup always ends with status 204", r"^out\.archive#0\.status",
               lambda c: (c.ours, c.theirs) == ("204", None)),
    Deliberate("A restored consumer is announced", r"CONSUMER\.CREATED",
               lambda c: c.theirs is None and c.sent("RESTORE_COMPLETE")),
    Deliberate("A restore keeps every consumer's position", r"\.consumers\.\d\.delivered\.",
               position_was_ignored, diverges=True),
    Deliberate("A restore keeps the time of the last message", r"state\.last_ts",
               lambda c: c.ours == "TIME" and c.after("RESTORE_COMPLETE") and
               c.sibling("messages") == 0),
    Deliberate("Creating a restored consumer again reports its current state",
               r"^reply.*\.(delivered\.|ack_floor\.|num_(\w*pending|redel|waiting)|push_bound)",
               lambda c: c.sent(r"API\.CONSUMER\.CREATE") and not c.sent(r"CONSUMER\.CREATED") and
               c.after("RESTORE_COMPLETE")),
    Deliberate("An oversized message is an error within its fast batch", r"\$FI#",
               lambda c: 10054 in c.their_fields.values(), diverges=True),
    Deliberate("A restore keeps unacknowledged messages", r"state\.messages",
               lambda c: c.sent("RESTORE_COMPLETE") and c.after('"interest"', "opt_start_seq") and
               (c.ours or 0) > (c.theirs or 0), diverges=True),
    Deliberate("A restore's last reply names the stream's cluster", r"^reply[^#]*#0\.cluster\.",
               lambda c: c.theirs is None and c.sent("RESTORE_COMPLETE")),
    Deliberate("A restore works across an import", "^reply",
               lambda c: c.history.imports and c.sent("RESTORE_COMPLETE") and
               "RESTORE_COMPLETE" not in str(c.their_fields), diverges=True),
    Deliberate("A delayed NAK is not a delivery", r"delivered\.last_active",
               lambda c: c.ours is None and c.after("RESTORE_COMPLETE", "-NAK {")),
    Deliberate("A trace-only message gets no reply", "^reply",
               lambda c: c.sent("Trace-Only") and not c.our_fields),
    Deliberate("A publish is validated alike on one server and three", r"error\.err_code",
               lambda c: c.ours in (10165, 10166) and c.sent("TTL': '(soon|0)'") or
               c.ours == 10077 and c.theirs is None and c.after('"interest"'), diverges=True),
    Deliberate("A publish is validated alike on one server and three", r"\$FI#",
               lambda c: c.ours == 10071 and c.theirs is None and c.is_cluster() and
               c.sent("Nats-Msg-Id"), diverges=True),
    Deliberate("A wrong `Nats-Expected-Last-Msg-Id` affects only its message", "num_replicas$",
               lambda c: not c.their_fields and c.is_cluster() and c.was_refused(10070),
               diverges=True),
    Deliberate("A restored stream is announced only when it is complete", r"\.LEADER_ELECTED",
               lambda c: c.ours is None and c.sent("RESTORE_COMPLETE")),
    Deliberate("An advisory is sent once", "TERMINATED",
               lambda c: c.ours is None and c.sent(r"\+TERM") and
               c.after(DELIVERY, f"TERMINATED|acknowledge|{PURGE}", r"\+TERM")),
    Deliberate("An advisory is sent once", "CONSUMER.PAUSE",
               lambda c: c.ours is None and c.sent(r"API\.CONSUMER\.CREATE")),
    Deliberate("A termination counts every delivery", r"TERMINATED.*deliveries",
               lambda c: c.theirs and c.ours == c.theirs + 1 and not c.sent(r"\+TERM")),
    Deliberate("A consumer's position moves only with its own messages",
               r"(delivered|ack_floor)\.stream_seq|reset_seq",
               lambda c: c.after(r"CONSUMER\.CREATE", PURGE) or
               c.sibling("consumer_seq") == 0 and c.after("filter_subject")),
    Deliberate("`num_pending` is exact", r"num_pending|\.ack$|Nats-Subject$",
               lambda c: only_pending_differs(c) and (
                   c.after(r"opt_start_seq|RESET|PURGE.*filter.*[*>]") or
                   c.after("last_per_subject") and c.after(REMOVAL + "|restart|step_down"))),
    Deliberate("`num_pending` is exact", r"num_pending|\.ack$",
               lambda c: only_pending_differs(c) and (
                   c.after("last_per_subject", "RESTORE_COMPLETE") or
                   c.after("filter_subject", "PURGE.*keep"))),
    Deliberate("The ack floor passes dead letters and removed messages", r"ack_floor\.\w+_seq",
               lambda c: c.after("MAX_DELIVERIES") and (c.ours or 0) > (c.theirs or 0) or
               c.after(r"STREAM\.UPDATE.*TERMINATED")),
    Deliberate("A restart is invisible to a consumer", PROGRESS,
               lambda c: c.after("opt_start_seq|RESET", "'restart'") or
               c.after("PINNED", "'restart'"), diverges=True),
    Deliberate("A restart keeps what exceeds a lowered limit", r"^reply.*\.config\.num_replicas$",
               lambda c: c.theirs is None and c.after("'reload'", "'restart'") and
               was_dropped_for_limit(c), diverges=True),
    Deliberate("A restart keeps messages below an updated `first_seq`", r"^reply.*\.status$",
               lambda c: c.theirs == "404 No Results" and
               c.after(r'STREAM\.UPDATE.*"first_seq":[1-9]', "'restart'"), diverges=True),
    Deliberate("API counts are current on every server", r"api\.(total|errors)",
               lambda c: c.is_cluster() and c.after("'(step_down|restart)'")),
    Deliberate("A memory stream loses its consumers when all replicas restart", "",
               lambda c: c.is_cluster() and
               c.after('CREATE.S.*"memory"', r"CONSUMER\.CREATED", "'restart'"), diverges=True),
    Deliberate("A cancelled pull has no effect", r"\.PINNED|MAX_DELIVERIES",
               lambda c: c.ours is None and not c.sent("'wait'") and
               c.after("'pull'", "'(step_down|restart|cancel_pulls)'"), diverges=True),
    Deliberate("A cancelled pull has no effect", "^pull.*status",
               lambda c: c.theirs == "409 Exceeded MaxWaiting" and
               c.after("max_waiting", "'pull'", "'(step_down|cancel_pulls)'"), diverges=True),
    Deliberate("The temporary consumer of a mirror or source is not announced",
               r"CONSUMER\.(CREATED|DELETED)\.S\.JS_(MIRROR|SRC)#", lambda c: c.ours is None),
    Deliberate("A dead letter is announced at its deadline", "MAX_DELIVERIES.*deliveries",
               lambda c: c.theirs is None and c.ours > 1 and c.sent("'wait'"), diverges=True),
    Deliberate("A purge affects only the purged messages", r"ack_floor\.consumer_seq",
               lambda c: c.after(DELIVERY, PURGE) and (c.ours or 0) < (c.theirs or 0)),
    Deliberate("An audit event always has the request", r"API#\d\.request",
               lambda c: c.theirs is None and c.path.replace("request", "type") in c.their_fields),
    Deliberate("Stream leaders spread by themselves", "LEADER_ELECTED|^reply",
               lambda c: leader_moved(c) and c.theirs is None and (
                   "LEADER" in c.path or re.search("stream_(create|update)", c.our_fields.get(
                       re.sub(r"(#\d+).*", r"\1.type", c.path), "")))),
    Deliberate("Stream leaders spread by themselves", "^reply",
               lambda c: c.theirs is None and c.sent("'step_down'") and repeats_single_replica(c)),
    Deliberate("Stream leaders spread by themselves", "",
               lambda c: leader_moved(c) and not c.sent("'(step_down|restart)'"), diverges=True),
    Deliberate("A purge affects only the purged messages", PROGRESS,
               lambda c: c.after(DELIVERY, PURGE), diverges=True),
    Deliberate("A purge affects only the purged messages", STATE,
               lambda c: c.after('"interest"') and c.after("MAX_DELIVERIES", PURGE), diverges=True),
    Deliberate("`num_pending` is exact", "status",
               lambda c: c.ours in ("408 Requests Pending", "404 No Messages") and
               c.after("opt_start_seq|RESET"), diverges=True),
    Deliberate("A reset starts at the reported ack floor", "reset_seq",
               lambda c: c.after('MAX_DELIVERIES|filter_subject|"interest"'), diverges=True),
    Deliberate("Stream limits apply after rollups and limits per subject", "",
               lambda c: c.after(TOTAL_LIMIT, "Nats-Rollup': '(sub|all)") or
               c.sent(r'UPDATE.*_per_subject":\d') and c.sent(TOTAL_LIMIT), diverges=True),
    Deliberate("A key expires even if its marker does not fit", "",
               lambda c: c.after("marker_ttl", "TTL': '1s'") and
               c.after(r'"max_(msg_size|bytes)":\d', "TTL': '1s'"), diverges=True),
    Deliberate("`deliver_policy: last` starts at the last stored message", PROGRESS,
               lambda c: c.after(REMOVAL, '"deliver_policy":"last"'), diverges=True),
    Deliberate("Redeliveries follow the time of the last delivery or NAK", "^pull",
               lambda c: (c.after("-NAK|'wait'", "MSG.NEXT.*max_bytes") or
                          c.after("pinned_client|overflow", "NAKED") and
                          c.our_fields.keys() == c.their_fields.keys() or
                          c.after(r"-NAK|\+WPI") and c.after("timer_fires") and
                          c.our_fields.keys() == c.their_fields.keys()) and
               c.sent(r"ACK\.S\.\w\.[2-9]"), diverges=True),
    Deliberate("Activity means what clients do", r"ack_floor\.last_active",
               lambda c: c.ours is None and c.after("MAX_DELIVERIES|TERMINATED")),
    Deliberate("Activity means what clients do", r"CONSUMER\.DELETED",
               lambda c: c.ours is None and c.sent(r"repeat=.*\+WPI"), diverges=True),
    Deliberate("Activity means what clients do", r"CONSUMER\.DELETED",
               lambda c: c.theirs is None and c.sent("inactive_threshold.*'wait'") and
               c.after("NAKED"), diverges=True),
    Deliberate("An unused stream has no sequences", r"state\.first_seq",
               lambda c: (c.ours, c.theirs) == (0, 1) and c.sibling("last_seq") == 0),
    Deliberate("A restore keeps message IDs", r"\.duplicate$",
               lambda c: c.ours and c.theirs is None and c.sent("Msg-Id") and
               c.after("Msg-Id", "RESTORE_COMPLETE"), diverges=True),
    Deliberate("Activity means what clients do", r"^reply.*\.config\.num_replicas$",
               lambda c: c.ours is None and 10149 in c.our_fields.values() and
               c.sent(r"inactive_threshold.*'wait'.*CONSUMER\.DELETED") and
               c.after("NAKED"), diverges=True),
    Deliberate("A skipped message's ID lasts for the whole window", "duplicate",
               lambda c: c.ours and c.after('"interest"', "Msg-Id", "STREAM.UPDATE"),
               diverges=True),
    Deliberate("A new filter applies from the last delivery on", STATE,
               lambda c: c.after('"interest"') and c.changed_filter(), diverges=True),
    Deliberate("Consumers share their stream's leader and replicas", r"cluster\.desired",
               lambda c: c.ours is None and c.after("inactive_threshold", "STREAM.UPDATE")),
    Deliberate("A pause ends `no_wait` pulls at once", "^pull.*status",
               lambda c: c.ours == "404 No Messages" and c.sent("PAUSE"), diverges=True),
    Deliberate("Resuming a consumer serves waiting pulls at once", r"^pull.*\.ack$",
               lambda c: c.theirs is None and c.sent(r"API\.CONSUMER\.PAUSE") and
               c.after("pause_until", "'pull'"), diverges=True),
    Deliberate("An update's reply omits the pulls that it ended", r"^reply.*\.num_waiting$",
               lambda c: c.sent(r"API\.CONSUMER\.CREATE") and (c.ours or 0) < (c.theirs or 0) and
               "404 No Messages" in c.our_fields.values()),
    Deliberate("A pull below its overflow threshold keeps its place", r"^pull.*\.ack$",
               lambda c: c.after('"overflow"', "min_(ack_)?pending") and
               deliveries(c.our_fields) == deliveries(c.their_fields), diverges=True),
    Deliberate("An invalid request is refused before state is consulted", "^reply",
               lambda c: 10122 in c.our_fields.values() and 10027 in c.their_fields.values() or
               10026 in c.our_fields.values() and c.sent(r"STREAM\.CREATE\.") and
               any(code in c.their_fields.values() for code in (10027, 10058)) or
               10169 in c.our_fields.values() and "duplicate" in str(c.their_fields)),
    Deliberate("A refused consumer does not exist", r"^reply.*\.config\.num_replicas$",
               lambda c: c.ours is None and c.is_cluster() and c.was_refused(10100) and
               c.sent(r"API\.CONSUMER\.(INFO|CREATE)") and
               any(code in c.our_fields.values() for code in (10014, 10100)), diverges=True),
    Deliberate("A new stream's size limit is checked before its consumer limit", "^reply",
               lambda c: 10122 in c.our_fields.values() and 10026 in c.their_fields.values() and
               c.sent(r"STREAM\.CREATE\.") and not c.is_cluster()),
    Deliberate("A full stream is reported before a full account", r"^reply.*\.error\.",
               lambda c: c.sibling("err_code") == 10077 and 10002 in c.their_fields.values() and
               c.after('"discard":"new"')),
    Deliberate("Creating an existing stream again ignores `max_streams`", r"^reply.*\.err_code$",
               lambda c: (c.ours, c.theirs) == (None, 10027) and c.after("'reload'") and
               c.sent(r"API\.STREAM\.CREATE\.") and not c.sent(r"STREAM\.CREATED"), diverges=True),
    Deliberate("A cumulative ack covers earlier dead letters", r"\.num_redelivered$",
               lambda c: (c.ours or 0) < (c.theirs or 0) and
               c.after('"ack_policy":"all"', "MAX_DELIVERIES", "acknowledge")),
    Deliberate("A cumulative ack covers earlier dead letters", STATE,
               lambda c: c.after('"interest"') and
               c.after('"ack_policy":"all"', "MAX_DELIVERIES", "acknowledge"), diverges=True),
    Deliberate("Shards close their clients independently", "^pull",
               lambda c: c.ours is None and "409 Server Shutdown" in c.their_fields.values()),
    Deliberate("Removing a message acknowledges no others", f"{PROGRESS}|{STATE}",
               lambda c: c.after('"ack_policy":"all"', "TERMINATED") and c.after(REMOVAL),
               diverges=True),
    Deliberate("`last_per_subject` continues past a removed message", PROGRESS,
               lambda c: c.after(r"CREATE\.S\..*last_per_subject") and c.after(REMOVAL),
               diverges=True),
    Deliberate("A new filter applies from the last delivery on", PROGRESS + r"|CONSUMER\.DELETED",
               Case.changed_filter, diverges=True),
    Deliberate("An interest stream drops unneeded messages at once", STATE + "|num_pending|success",
               lambda c: (c.sent(r'STREAM\.UPDATE.*"interest"') and c.after(r"CONSUMER\.CREATED") or
                          c.after('"interest"', "RESET") or
                          c.after('"interest"') and c.after('"ack_policy":"none"')), diverges=True),
    Deliberate("Consumers share their stream's leader and replicas",
               r"LEADER_ELECTED|cluster\.(raft_group|system_account|traffic_account)",
               lambda c: c.sent("'(step_down|restart)'") or c.after("inactive_threshold")),
]
