"""The registry of test cases, and the context that each case receives as `t`."""

import collections
import contextlib
import importlib
import itertools
import os
import socket
import subprocess
import threading
from pathlib import Path

import packets as p
from brokers import BusClient, Rubus, sp
from raw_client import DEADLINE_S, RawClient, equal
from web_socket import WebSocket

SUITES = ("conformance", "system", "clients")
Case = collections.namedtuple("Case", "suite name version statements function")
_cases = []


def case(v3="", v5="", name=None):
    """Registers a case with the statements that it checks. None leaves out that version."""
    def register(function):
        suite, module = function.__module__.split(".")
        for version, statements in ((p.V3, v3), (p.V5, v5)):
            if statements is not None:
                _cases.append(Case(suite, f"{module}.{name or function.__name__}", version,
                                   statements.split(), function))
        return function
    return register


def case5(statements=""):
    return case(None, statements)


def each_session(v3="", v5=""):
    """Registers `function(t, connect)` twice: `connect` opens clean or persistent sessions."""
    def register(function):
        def clean(t):
            function(t, t.connect)

        def persistent(t):
            function(t, lambda **options: t.persistent(None, **options))

        for variant in (clean, persistent):
            variant.__module__ = function.__module__
            case(v3, v5, f"{function.__name__}:{variant.__name__}")(variant)
    return register


def load(suite):
    for path in sorted((Path(__file__).parent / suite).glob("*.py")):
        importlib.import_module(f"{suite}.{path.stem}")
    return [each for each in _cases if each.suite == suite]


def let_pass(seconds):
    """For intervals that the protocol defines, where a longer wait changes nothing."""
    threading.Event().wait(seconds)


class Context(contextlib.ExitStack):
    """Cases share a broker, so topics (`t / "a"`) and client ids carry a unique prefix."""

    def __init__(self, options, broker, version, index):
        super().__init__()
        self.options, self.broker, self.version = options, broker, version
        self.is_v5, self.is_rubus = version == p.V5, not options.is_mosquitto
        self.prefix, self.turns = f"t{index}x", itertools.count(index)
        self.encode, self.anonymous = p.Encoder(version), itertools.count()

    def __truediv__(self, topic):
        return f"{self.prefix}/{topic}"

    def start(self, count=1, top="", **settings):
        """Gives the case its own servers."""
        self.broker = Rubus(self, self.options.server, count,
                            top=f"shards: {self.options.shards}\n{top}", **settings)
        return self.broker.nodes

    def workspace(self):
        return self.enter_context(sp.Workspace()).path

    def spawn(self, command, **environment):
        process = self.enter_context(subprocess.Popen(
            command, stdout=subprocess.PIPE, env={"PATH": os.environ["PATH"], **environment}))
        self.callback(process.kill)
        return process

    def next_node(self):
        nodes = self.broker.running()
        return nodes[next(self.turns) % len(nodes)]

    def open(self, node=None, version=None, websocket=None, tls=None, propagate=True):
        """A connection that has sent nothing. In a cluster, each goes to the next node."""
        node = node or self.next_node()
        if websocket is None and self.options.websocket:
            websocket = {}
        connection = self.enter_context(socket.create_connection(
            ("127.0.0.1", node.mqtt if websocket is None else node.websocket), DEADLINE_S))
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            connection = self.enter_context(
                tls.wrap_socket(connection, server_hostname="localhost"))
        if websocket is not None:
            connection = WebSocket(connection, **websocket)
        return RawClient(connection, version or self.version,
                         lambda: propagate and self.broker.propagate(node))

    def connect(self, name=None, *, present=False, client_id=None, **options):
        client = self.open(**{key: options.pop(key) for key in list(options)
                              if key in ("node", "version", "websocket", "tls", "propagate")})
        if client_id is None:
            client_id = f"{self.prefix}{name or next(self.anonymous)}"
        connack = client.send_connect(client_id, **options).expect(p.CONNACK)
        assert connack.code == 0 and present in (None, connack.session_present), connack
        return client

    def persistent(self, name="kept", **options):
        return self.connect(name, **{"clean": False, "session_expiry": 3600, **options})

    def resume(self, name="kept", **options):
        return self.persistent(name, present=True, **options)

    def nats(self, node=None, user=None, **options):
        return self.enter_context(BusClient((node or self.next_node()).port, user, **options))

    def closed_with(self, client, *codes):
        """MQTT 5 makes the DISCONNECT optional. Rubus must send it."""
        last = client.closed()[-1:]
        if self.is_v5 and self.is_rubus:
            assert last and last[0].kind == p.DISCONNECT and last[0].code in codes, last

    def refused(self, client, v3_code, v5_code):
        equal([each.code for each in client.closed()], [v5_code if self.is_v5 else v3_code])
