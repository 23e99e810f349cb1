"""mosquitto-clients and mqtt.js."""

import os
import subprocess
from pathlib import Path

from brokers import TOOLS
from case import case, case5
from raw_client import DEADLINE_S, equal


def command(t, program, *arguments):
    return [f"mosquitto_{program}", "-h", "127.0.0.1", "-p", str(t.next_node().mqtt),
            "-V", "5" if t.is_v5 else "311", *arguments]


def run(t, *arguments, lines=()):
    done = subprocess.run(command(t, *arguments), input="".join(f"{line}\n" for line in lines),
                          capture_output=True, text=True, timeout=DEADLINE_S,
                          env={"PATH": os.environ["PATH"], "HOME": t.workspace()})
    equal((done.returncode, done.stderr), (0, ""))
    return done.stdout.splitlines()


@case()
def mosquitto_sub_resumes_its_session(t):
    lines = [str(index) for index in range(15)]
    for qos in "12":
        session = ["-c", "-i", t.prefix + qos, "-q", qos, "-t", t / f"{qos}/#"]
        run(t, "sub", *session, "-E")
        run(t, "pub", "-q", qos, "-t", t / f"{qos}/a b", "-l", lines=lines)
        equal(run(t, "sub", *session, "-C", "15", "-F", "%q %p"), [f"{qos} {n}" for n in lines])


@case()
def mosquitto_pub_retains_at_qos_0(t):
    run(t, "pub", "-r", "-t", t / "a", "-m", "21.5")
    equal(run(t, "sub", "-t", t / "+", "-C", "1", "-v"), [t / "a 21.5"])


@case(v5=None)
def version_3_1_is_accepted(t):
    run(t, "pub", "-V", "31", "-r", "-q", "2", "-t", t / "a", "-m", "old")
    equal(run(t, "sub", "-V", "31", "-q", "2", "-t", t / "a", "-C", "1"), ["old"])


@case5()
def mosquitto_rr_receives_a_response(t):
    service = t.connect().subscribe(t / "ask")
    request = command(t, "rr", "-t", t / "ask", "-e", t / "reply", "-m", "?", "-F", "%p %P")
    process = t.spawn(request, HOME=t.workspace())
    service.publish(service.message(text="?").properties["response_topic"], "!", user=("a", "b"))
    equal(process.communicate(timeout=DEADLINE_S)[0].strip(), b"! a:b")


@case()
def zigbee2mqtt(t):
    node, lamp = t.next_node(), t / "Living room lamp 2.0"
    url = f"ws://127.0.0.1:{node.websocket}" if t.is_v5 else f"mqtt://127.0.0.1:{node.mqtt}"
    user = t.connect().subscribe(t / "bridge/state").subscribe(lamp, 2)
    bridge = t.spawn(["node", Path(__file__).with_name("zigbee2mqtt.cjs"), url, str(t.version),
                      t.prefix], NODE_PATH=TOOLS / "mqtt/node_modules")
    user.receives("online")
    for state in ("ON", "OFF"):
        user.publish(f"{lamp}/set", state, 0).message(topic=lamp, text=state, qos=2)
    bridge.kill()
    user.receives("offline").subscribe(t / "bridge/state").receives("offline")
    user.subscribe(t / "bridge/devices").receives("x" * 300_000)
