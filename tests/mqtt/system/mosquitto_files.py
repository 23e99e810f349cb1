"""Mosquitto's password and ACL files, and several listeners."""

import base64
import copy
import hashlib
import re
import signal
import ssl
import subprocess
from pathlib import Path

import certificates
import packets as p
from brokers import TOOLS, Mosquitto, sp
from case import case, case5
from raw_client import equal

# Of the password "argon", from libargon2, with a salt and a digest as long as Mosquitto's.
ARGON2 = ("$argon2id$v=19$m=256,t=1,p=1$AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8gISIjJCU"
          "mJygpKissLS4vMDEyMzQ1Njc4OTo7PD0+Pw$EzLUrYx/oE2EGPRNERhL2n/cqKZq0eGaTDrbLyKApfkV"
          "0+FRSzTpO91vtBB5q9wy9cTIG/TAw1zRTBLYNrmVtA")
ACL = """# Anonymous clients
topic read public/#
user admin
topic #
user lamp
topic read home/#
topic deny home/secret/+
topic deny home/+/lock/#
topic write  living room/v1.2
topic shared/lamp
user sensor
topic write air/+
topic write zigbee/+/#
user lamp
topic read read
pattern write device/%c/state
pattern readwrite user/%u/#
pattern deny user/%u/locked
pattern deny shared/%u
pattern read shared/+
"""
TOPICS = ["public", "public/a", "home", "home/door", "home/secret", "home/secret/code",
          "living room/v1.2", "shared/lamp", "shared/sensor", "air/1", "air/1/2", "read",
          "device/lamp-1/state", "device/a/b/state", "device/other/state", "user/lamp",
          "user/lamp/a", "user/lamp/locked", "user/sensor/a", "user//a", "home/door/lock",
          "home/door/lock/set", "zigbee", "zigbee/lamp", "zigbee/lamp/set"]
CLIENTS = [("lamp", "lamp-1"), ("lamp", "a/b"), ("sensor", "+"), ("sensor", "s"), (None, "guest"),
           ("stranger", "x")]


def hashed(password, iterations=101, salt=b"twelve bytes"):
    digest = (hashlib.pbkdf2_hmac("sha512", password.encode(), salt, iterations) if iterations
              else hashlib.sha512(password.encode() + salt).digest())
    start = f"$7${iterations}" if iterations else "$6"
    return "$".join([start, *(base64.b64encode(each).decode() for each in (salt, digest))])


def login(name):
    return {"username": name, "password": name} if name else {}


def write_files(t, acl=ACL, names=("admin", "lamp", "sensor", "stranger")):
    folder = Path(t.workspace())
    (folder / "users").write_text("".join(f"{name}:{hashed(name)}\n" for name in names))
    (folder / "acl").write_text(acl)
    return folder


def keys(folder):
    return f'password_file: "{folder}/users", acl_file: "{folder}/acl"'


def reload(node):
    mark = node.server.mark()
    node.server.signal(signal.SIGHUP)
    node.server.wait_for("Reloaded server configuration", after=mark)


def on_port(node, port):
    other = copy.copy(node)
    other.mqtt = port
    return {"node": other, "propagate": False}


def read_until_end(client):
    """Every client may read shared/end, apart from one whose id has a wildcard."""
    topics = []
    while (topic := client.message().topic) != "shared/end":
        topics.append(topic)
    return sorted(topics)


def observe_access(t, node):
    """For each client: the retained and the live topics that it reads, and those that it writes."""
    here = on_port(node, node.mqtt)
    admin = t.connect(**here, **login("admin"))
    admin.publish_all(((topic, "old") for topic in TOPICS), retain=True)
    seen = {}
    for name, client_id in CLIENTS:
        client = t.connect(client_id=client_id, **here, **login(name)).subscribe("#", 0)
        reads = []
        for topics in ([], TOPICS):
            admin.publish_all((topic, "new") for topic in [*topics, "shared/end"])
            reads.append(client.quiet() and [] if client_id == "+" else read_until_end(client))
        client.unsubscribe("#")
        writes = [topic for topic in TOPICS if client.try_publish(topic, "x") < 0x80]
        seen[name, client_id] = sorted(reads[0] + reads[1]), writes
    return seen


@case5()
def acl_file_means_what_it_means_in_mosquitto(t):
    folder = write_files(t)
    new, = t.start(mqtt=f"{keys(folder)}, allow_anonymous: true")
    old, = Mosquitto(t, TOOLS / "mqtt/mosquitto", has_websocket=False).nodes
    old.server.stop()
    old.config.write_text(
        f"{old.config.read_text()}password_file {folder}/users\nacl_file {folder}/acl\n")
    old.launch()
    old.server.wait_for(r"mosquitto version \S+ running")
    expected, actual = observe_access(t, old), observe_access(t, new)
    equal(expected["lamp", "lamp-1"][1], ["living room/v1.2", "shared/lamp", "device/lamp-1/state",
                                          "user/lamp", "user/lamp/a"])
    for client, access in expected.items():
        equal((client, actual[client]), (client, access))


@case()
def every_hash_format_admits_only_its_password(t):
    folder = write_files(t)
    hashes = {"old": hashed("old", 0), "new": hashed("new", 1000, bytes(range(64))),
              "argon": ARGON2}
    (folder / "users").write_text(
        "\ufeff" + "".join(f"{name} : {each}\r\n" for name, each in hashes.items())
        + "#gone:x\r\nplain:plain\r\n", encoding="utf-8")
    node, = t.start(mqtt=f'password_file: "{folder}/users"', top=f"""authorization {{
        timeout: 20, users: [{{user: pasted, password: "{hashed('pasted')}"}}] }}""")
    for name, digest in {**hashes, "pasted": hashed("pasted")}.items():
        t.connect(**login(name)).ping()
        for password in (digest, "", "wrong"):
            t.refused(t.open().send_connect("id", username=name, password=password), 5, 0x87)
    for name in (None, "plain", "unknown", "mqtt:guest"):
        t.refused(t.open().send_connect("id", **login(name)), 5, 0x87)
    assert 'users:5: user "plain" cannot log in' in node.log()


@case5()
def file_users_are_mqtt_users_only(t):
    folder = write_files(t, acl="pattern %c/#\nuser lamp\ntopic $SYS/#\n")
    node, = t.start(mqtt=keys(folder), top="authorization { users: [{user: nats, password: x}] }")
    refused = subprocess.run([t.options.server, "pub", "a", "b", "-s",
                              f"nats://lamp:lamp@127.0.0.1:{node.port}"],
                             capture_output=True, check=False)
    assert b"Authorization Violation" in refused.stderr, refused
    lamp = t.connect(client_id="$JS", **login("lamp"))
    equal([lamp.try_publish(topic) for topic in (
        "$JS/API/STREAM/DELETE/$MQTT_state", "$SYS/broker/uptime",
        "$SYS/broker/connection/b/state")], [0x87, 0x87, 0])


@case()
def forbidden_will_is_never_published(t):
    t.start(mqtt=keys(write_files(t)))
    admin = t.connect(**login("admin")).subscribe("#")
    for topic in ("home/door", "air/1"):
        t.connect("sensor", will=p.Will(topic, topic), **login("sensor")).drop()
    admin.receives("air/1")


@case5()
def reload_applies_both_files(t):
    folder = write_files(t, acl="user admin\ntopic #\nuser lamp\ntopic a\n")
    node, = t.start(mqtt=keys(folder))
    admin, sensor = t.connect(**login("admin")), t.connect(**login("sensor"))
    t.connect(**login("lamp")).publish("a", "of lamp", retain=True)
    lamp = t.connect(**login("lamp")).subscribe("#").receives("of lamp")
    (folder / "acl").write_text("user admin\ntopic #\nuser lamp\ntopic b\n")
    (folder / "users").write_text(f"admin:{hashed('admin')}\nlamp:{hashed('lamp')}\n")
    reload(node)
    t.closed_with(sensor, 0x87)
    admin.publish("a", "denied").publish("b", "allowed", retain=True)
    lamp.receives("allowed")
    admin.subscribe("#").receives("allowed")  # lamp may no longer write what it retained
    (folder / "acl").write_text("user lamp\ntopic reed #\n")
    node.server.signal(signal.SIGHUP)
    node.server.wait_for("acl:2: the access type must be")
    equal(lamp.try_publish("a"), 0x87)


@case()
def listeners_have_their_own_tls_and_access(t):
    made, ports = certificates.make(t.workspace()), [sp.free_port() for _ in range(3)]
    subject = subprocess.check_output(["openssl", "x509", "-in", made.client_cert, "-noout",
                                       "-subject", "-nameopt", "RFC2253"], text=True)
    common_name = re.search("CN=([^,\n]+)", subject)[1]
    tls = f'cert_file: "{made.server_cert}", key_file: "{made.server_key}", timeout: 20'
    node, = t.start(mqtt=f"""{keys(write_files(t))}, listeners: [
        {{port: {ports[0]}, tls {{{tls}}}}}
        {{port: {ports[1]}, password_file: "", acl_file: "", allow_anonymous: true}}
        {{port: {ports[2]}, use_identity_as_username: true
          tls {{{tls}, ca_file: "{made.ca}", verify: true}}}}]""")
    context = ssl.create_default_context(cafile=made.ca)
    anyone = t.connect(**on_port(node, ports[1]), **login("any")).subscribe("#")
    t.refused(t.open().send_connect("id"), 5, 0x87)
    t.refused(t.open(**on_port(node, ports[0]), tls=context).send_connect("id"), 5, 0x87)
    t.connect(**on_port(node, ports[0]), tls=context, **login("sensor")).publish("air/1", "tls")
    context.load_cert_chain(made.client_cert, made.client_key)
    certified = t.connect(**on_port(node, ports[2]), tls=context, **login("admin"))
    reload(node)
    certified.try_publish("home/door", "not admin")
    certified.publish(f"user/{common_name}/a", "certified")
    anyone.receives("tls", "certified")


@case5()
def second_mqtt_block_replaces_the_first_with_a_warning(t):
    port = sp.free_port()
    node, = t.start(top=f'mqtt {{ listen: "127.0.0.1:{port}" }}')
    t.connect(**on_port(node, port)).ping()
    equal(node.log().count("Listening for MQTT"), 1)
    assert "overrides an earlier mqtt block" in node.log()
