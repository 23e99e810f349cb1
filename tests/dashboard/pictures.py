#!/usr/bin/env python3
"""Makes the pictures of the dashboard and the console for the documentation.

Usage: pictures.py --server PATH --out DIRECTORY [--servers COUNT] [--seconds N] [--all]
Starts COUNT servers (3) with two accounts, their streams and consumers, a leaf node (with 2 servers
and more) and a handful of clients, lets them talk for N seconds (150) and writes dashboard.png;
with --all also dashboard-dark.png and dashboard-phone.png. Then sensors_test.py shows a month of
readings for console.png. ./dev screenshot runs it.
"""

import argparse
import json
import math
import os
import shutil
import subprocess
import sys
import tempfile
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "cluster"))

from bus_client import BusClient, sp  # noqa: E402
from browser import Browser  # noqa: E402

ACCOUNTS = """accounts {
  ORDERS { jetstream: enabled, users: [ { user: orders, password: o } ] }
  SENSORS { jetstream: enabled, users: [ { user: sensors, password: s } ] }
}
"""
# name, account, language, subscriptions, messages per second, size, subject, on the second server
CLIENTS = (
    ("order-gateway", "orders", "go", (), 900, 240, "orders.new", False),
    ("billing", "orders", "java", ("to.billing",), 0, 0, "", False),
    ("warehouse", "orders", "nats.js", ("orders.>",), 0, 0, "", True),
    ("audit-log", "orders", "python3", ("orders.new",), 40, 600, "orders.done", False),
    ("greenhouse-1", "sensors", "c", (), 320, 64, "sensors.one.temperature", False),
    ("greenhouse-2", "sensors", "c", (), 260, 64, "sensors.two.temperature", True),
    ("telemetry", "sensors", "rust", ("to.telemetry",), 0, 0, "", False),
)
# account, stream, subjects, the consumer that the client of the same name pulls from
STREAMS = (("orders", "ORDERS", "orders.>", "billing"),
           ("sensors", "READINGS", "sensors.>", "telemetry"))


def configurations(count, workspace):
    """One text for each server of the cluster, and the address that leaf nodes dial."""
    ports = [sp.free_port() for _ in range(count)]
    leafs = sp.free_port()
    routes = ", ".join(f'"nats://127.0.0.1:{port}"' for port in ports)
    texts = []
    for at, port in enumerate(ports):
        text = (f'server_name: "garden-{at + 1}"\nhttp: "127.0.0.1:-1"\n'
                f'listen: "127.0.0.1:{sp.free_port()}"\n{ACCOUNTS}'
                f'jetstream {{ store_dir: "{workspace.file(str(at))}", max_file_store: 5GB }}\n')
        if count > 1:
            text += (f'cluster {{ name: "garden", listen: "127.0.0.1:{port}", '
                     f'routes: [{routes}] }}\n')
        if count > 1 and at == 0:
            text += f'leafnodes {{ listen: "127.0.0.1:{leafs}" }}\n'
        texts.append(text)
    if count > 1:
        texts.append(f'server_name: "edge-pi"\nlisten: "127.0.0.1:{sp.free_port()}"\n'
                     'leafnodes { remotes: [ { url: '
                     f'"nats-leaf://sensors:s@127.0.0.1:{leafs}" }} ] }}\n')
    return texts


def create_streams(server, replicas):
    def succeeds(client, subject, body):
        client.pub("$JS.API." + subject, json.dumps(body), reply="reply")
        return b'"config"' in client.message().payload

    sp.wait_until(lambda: server.get("/healthz")[0] == 200, "a meta leader")
    for account, stream, subjects, consumer in STREAMS:
        with BusClient(server.port, account, password=account[0]).sub("reply") as client:
            for request in (
                    (f"STREAM.CREATE.{stream}",
                     {"name": stream, "subjects": [subjects], "num_replicas": replicas}),
                    (f"CONSUMER.CREATE.{stream}.{consumer}", {"stream_name": stream, "config": {
                        "durable_name": consumer, "ack_policy": "explicit"}})):
                sp.wait_until(lambda: succeeds(client, *request), request[0])


def talk(port, settings, over):
    name, account, language, subscriptions, rate, size, subject, _ = settings
    client = BusClient(port, account, password=account[0], name=name, lang=language,
                       version="1.4.0")
    client.send("".join(f"SUB {at} {sid}\r\n" for sid, at in enumerate(subscriptions, 1)))
    message = f"PUB {subject} {size}\r\n{'x' * size}\r\n"
    began = time.monotonic()
    while not over.wait(0.05):
        wave = 1 + 0.45 * math.sin((time.monotonic() - began) / 11 + len(name))
        client.send(message * round(rate * wave / 20))
        for _, stream, _, consumer in STREAMS:
            if consumer == name:
                client.pub(f"$JS.API.CONSUMER.MSG.NEXT.{stream}.{name}",
                           '{"batch": 500, "expires": 100000000}', reply=f"to.{name}")
        client.send("".join(f"PUB {each.reply} 0\r\n\r\n" for each in client.sync().take()
                            if each.reply.startswith("$JS.ACK.")))
    client.close()


def picture(browser, url, out, seconds, is_all):
    browser.shape(1280, 900)
    browser.open(url)
    browser.wait_for("history", "return (document.querySelector('#messages path.received')"
                     ".getAttribute('d') || '').split('L').length > arguments[0]",
                     seconds // 2, deadline_s=seconds + 60)
    looks = (("dashboard", 1280, False, False), ("dashboard-dark", 1280, True, False),
             ("dashboard-phone", 390, False, True))
    for name, width, dark, phone in looks if is_all else looks[:1]:
        browser.shape(width, 960, dark=dark, phone=phone)
        browser.picture(os.path.join(out, name + ".png"))


def console_picture(server, out):
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run([sys.executable, os.path.join(os.path.dirname(__file__), "sensors_test.py"),
                        "--server", server, "--pictures", folder, "--days", "30",
                        "-k", "first_page"], check=True)
        shutil.copy(os.path.join(folder, "console.png"), out)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--server", required=True)
    parser.add_argument("--out", required=True)
    parser.add_argument("--servers", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=150)
    parser.add_argument("--all", action="store_true")
    options = parser.parse_args()
    over = threading.Event()
    workspace = sp.Workspace("rubus-pictures-")
    servers, talkers, browser = [], [], None
    try:
        for at, text in enumerate(configurations(options.servers, workspace)):
            file = workspace.file(f"{at}.conf", text)
            servers.append(sp.Server(options.server, ["-c", file]).wait_ready())
        create_streams(servers[0], min(options.servers, 3))
        for settings in CLIENTS:
            port = servers[min(int(settings[-1]), options.servers - 1)].port
            talkers.append(threading.Thread(target=talk, args=(port, settings, over), daemon=True))
            talkers[-1].start()
        browser = Browser(sp.free_port())
        picture(browser, f"http://127.0.0.1:{servers[0].monitor_port()}/dashboard", options.out,
                options.seconds, options.all)
    finally:
        over.set()
        for talker in talkers:
            talker.join(10)
        if browser:
            browser.close()
        for server in servers:
            server.kill()
        workspace.remove()
    console_picture(options.server, options.out)


if __name__ == "__main__":
    main()
