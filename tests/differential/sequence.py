"""Steps, and the generator that turns a seed into a sequence of them."""

import dataclasses
import importlib
import json
import pathlib
import random

SECOND = 10**9
# A timer is either LONG and never fires, or SHORT and armed by a step that waits for it.
SHORT, LONG = SECOND, 3600 * SECOND
ARCHIVE = "out.archive"  # the delivery subject of backups
OPERATIONS, SETUPS, ENDINGS = [], [], []


@dataclasses.dataclass
class Step:
    """Actions that are sent together. All that arrives until the servers are idle is the result."""
    actions: list
    event: str = ""  # shared with the other sequences: wait, step_down, reload or restart
    repeat: list = ()  # actions that are sent again and again during a wait
    then: list = ()  # actions after a wait, to disarm short timers
    name: str = ""


@dataclasses.dataclass
class Sequence:
    seed: int
    limits: list  # of the account: at the start, and after a reload
    steps: list


def text_of(body):
    return body if isinstance(body, str) else json.dumps(body, separators=(",", ":"))


def request(subject, body="", headers=None, awaits_reply=True):
    """`$TIME` in the body is the time of the last mark()."""
    return {"do": "request", "subject": subject, "body": text_of(body), "headers": headers,
            "awaits_reply": awaits_reply}


def api(subject, body="", headers=None):
    return request("$JS.API." + subject, body, headers)


def system_api(subject):
    """From the system account. `$ACCOUNT` is the account that owns the sequence's streams."""
    return {"do": "system_request", "subject": "$JS.API." + subject}


def batch_publish(subject, body, headers, control):
    """`control` is the end of the reply subject: ID, flow, gap mode, sequence and operation."""
    return request(subject, body, headers, awaits_reply=False) | {"suffix": f".{control}.$FI"}


def back_up(stream, body):
    """Needs a subscription to ARCHIVE. The client keeps the chunks, which are not compared."""
    return {"do": "back_up", "subject": f"$JS.API.STREAM.SNAPSHOT.{stream}", "options": body}


def restore(stream):
    """Asks to restore the last successful back_up(). The action `upload` then sends it."""
    return {"do": "restore", "subject": f"$JS.API.STREAM.RESTORE.{stream}"}


def pull(stream, consumer, body, respond=None):
    """`respond` is sent to each delivery as soon as it arrives."""
    return {"do": "pull", "subject": f"$JS.API.CONSUMER.MSG.NEXT.{stream}.{consumer}",
            "body": text_of(body), "respond": respond}


def ack(stream, consumer, index, body, confirm=True):
    """Answers one of the deliveries that this client has not finished, if there is one."""
    return {"do": "ack", "consumer": f"{stream}.{consumer}", "index": index, "body": body,
            "confirm": confirm}


def subscribe(subject):
    return {"do": "subscribe", "subject": subject}


def unsubscribe(subject):
    return {"do": "unsubscribe", "subject": subject}


def mark():
    return {"do": "mark"}


def setup(theme, weight):
    """Registers the opening steps of a theme; `weight` is its share of the sequences."""
    def register(function):
        SETUPS.append((function, weight, theme))
        return function
    return register


def operation(weight, *themes):
    """Registers a function of a Generator that yields steps, or actions as steps of their own."""
    def register(function):
        OPERATIONS.append((function, weight, themes))
        return function
    return register


def ending(probability):
    """Registers steps that follow the final state, so that they may destroy it."""
    def register(function):
        ENDINGS.append((function, probability))
        return function
    return register


class Generator(random.Random):
    """Random choices, and the configurations requested so far. It never sees a reply."""

    def __init__(self, seed):
        super().__init__(seed)
        self.replicas = self.pick(1, 3, 3)  # the client asks a single server for 1
        self.limits = [{}, {}]
        self.stream, self.prefix = "S", "s"
        self.streams, self.consumers = {}, {}
        self.copy = {}  # the configuration of the mirror or sourcing stream T
        self.published = 0
        self.steps = []
        self.added_checks = 0  # steps that do not count, so that a seed keeps its operations

    def pick(self, *values):
        return self.choice(values)

    def chance(self, probability):
        return self.random() < probability

    def some(self, fields, probability):
        """Each field with that probability, set to one of its values."""
        return {name: self.choice(values) for name, values in fields.items()
                if self.chance(probability)}

    def subject(self):
        return f"{self.prefix}.{self.pick('a', 'a', 'b', 'c.x', 'c.y')}"

    def pattern(self):
        return f"{self.prefix}.{self.pick('a', 'b', 'c.x', '*', 'c.*', '>', '*.x', 'none')}"

    def stream_sequence(self):
        return self.randint(1, self.published + 2)

    def payload(self):
        self.published += 1
        return f"m{self.published}" + "." * self.pick(0, 0, 0, 10, 60)

    def allows(self, event):
        """Events come in one order, so that a batch needs each of them only once or thrice."""
        events = [step.event for step in self.steps if step.event]
        if event == "wait":
            return [each for each in events if each != "reload"][-1:] != ["wait"]
        return event not in events and "restart" not in events

    def run(self, function):
        for step in function(self):
            step = step if isinstance(step, Step) else Step([step])
            self.steps.append(dataclasses.replace(step, name=function.__name__))

    def check_state(self):
        """A step that compares the stream's state, to notice a divergence before its effects."""
        self.added_checks += 1
        return api(f"STREAM.INFO.{self.stream}")

    def weighted(self, entries):
        return self.choices(entries, [entry[1] for entry in entries])[0]


def final_state(g):
    for name in g.streams:
        yield api(f"STREAM.INFO.{name}", {"deleted_details": True, "subjects_filter": ">"})
    if g.consumers:
        yield api(f"CONSUMER.LIST.{g.stream}")


def load_operations():
    for path in sorted(pathlib.Path(__file__).with_name("operations").glob("*.py")):
        importlib.import_module(f"operations.{path.stem}")


def generate(seed, themes=(), length=28):
    g = Generator(seed)
    opening, _, theme = g.weighted([each for each in SETUPS if not themes or each[2] in themes])
    g.run(opening)
    # Leaving operations out lets the others reach states that a uniform mix would destroy.
    chosen = [each for each in OPERATIONS
              if (not each[2] or theme in each[2]) and (each[1] >= 10 or g.chance(0.7))]
    for _ in range(10 * length):
        if len(g.steps) - g.added_checks < length:
            g.run(g.weighted(chosen)[0])
    g.run(final_state)
    for function, probability in ENDINGS:
        if g.chance(probability):
            g.run(function)
    return Sequence(seed, g.limits, g.steps)
