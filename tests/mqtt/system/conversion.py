"""`rubus mqtt convert`: the result starts, and admits no client that Mosquitto refuses."""

import copy
import re
import socket
import ssl
import subprocess

import certificates
from brokers import sp
from case import case5
from raw_client import equal

from system.mosquitto_files import login, on_port, write_files


def convert(t, folder, text):
    (folder / "mosquitto.conf").write_text(text)
    return subprocess.run([t.options.server, "mqtt", "convert", folder / "mosquitto.conf"],
                          capture_output=True, text=True, check=False)


def start(t, config):
    node, = t.start()
    node.kill()
    node.config.write_text(config.replace(":4222", f":{node.port}")
                           + f'http: "127.0.0.1:{node.monitor}"\n')
    t.broker.start()
    return node


def on_websocket(node, port):
    other = copy.copy(node)
    other.websocket = port
    return {"node": other, "websocket": {}, "propagate": False}


def refuses(t, place, **credentials):
    t.refused(t.open(**place).send_connect("id", **credentials), 5, 0x87)


@case5()
def result_runs_and_names_what_is_lost(t):
    folder, ports = write_files(t), [sp.free_port() for _ in range(4)]
    (folder / "conf.d").mkdir()
    (folder / "conf.d/bridge.conf").write_text("connection far\nremote_password hidden\n")
    done = convert(t, folder, f"""per_listener_settings true
        persistence_location {folder}/
        persistent_client_expiration 2m
        autosave_interval 60
        listener {ports[0]} 127.0.0.1
        allow_anonymous true
        listener {ports[1]} 127.0.0.1
        password_file {folder}/users
        acl_file {folder}/acl
        listener {ports[2]} 127.0.0.1
        protocol websockets
        password_file {folder}/users
        listener {ports[3]} 127.0.0.1
        psk_hint hint
        include_dir {folder}/conf.d
        """)
    equal(done.returncode, 3)
    equal(sorted(re.findall(r"(\w+)\.conf:(\d+): (\S+) is not carried", done.stderr)),
          [("bridge", "1", "connection"), ("bridge", "2", "remote_password"),
           ("mosquitto", "13", "listener"), ("mosquitto", "14", "psk_hint")])
    assert "hidden" not in done.stdout + done.stderr and '"1440h"' in done.stdout, done
    assert f"port: {ports[3]}" not in done.stdout and ":4: autosave_interval" in done.stderr, done
    node = start(t, done.stdout)
    anyone = t.connect(**on_port(node, ports[0])).subscribe("#")
    sensor = t.connect(**on_port(node, ports[1]), **login("sensor")).publish("air/1", "tcp")
    equal(sensor.try_publish("home/door"), 0x87)
    refuses(t, on_websocket(node, ports[2]))
    t.connect(**on_websocket(node, ports[2]), **login("sensor")).publish("home/door", "websocket")
    anyone.receives("tcp", "websocket")


@case5()
def plugins_interfaces_and_websocket_listeners_are_carried_over(t):
    folder, ports = write_files(t), [sp.free_port() for _ in range(3)]
    made = certificates.make(t.workspace())
    done = convert(t, folder, f"""allow_anonymous true
        pid_file {folder}/mosquitto.pid
        log_dest file {folder}/mosquitto.log
        persistence_location {folder}
        global_plugin /usr/lib/mosquitto_password_file.so
        plugin_opt_password_file {folder}/users
        plugin_load rules /usr/lib/mosquitto_acl_file.so
        plugin_opt_acl_file {folder}/acl
        listener {ports[0]}
        bind_interface lo
        listener_allow_anonymous false
        plugin_use rules
        listener {ports[1]} lo
        protocol websockets
        listener {ports[2]} 127.0.0.1
        protocol websockets
        listener_allow_anonymous false
        certfile {made.server_cert}
        keyfile {made.server_key}
        """)
    equal((done.returncode, done.stderr.count("not carried")), (0, 0))
    node = start(t, done.stdout)
    anyone = t.connect(**on_websocket(node, ports[1])).subscribe("#")
    secure = {**on_websocket(node, ports[2]), "tls": ssl.create_default_context(cafile=made.ca)}
    for place in (on_port(node, ports[0]), secure):
        refuses(t, place)
        refuses(t, place, username="sensor", password="wrong")
    equal(t.connect(**on_port(node, ports[0]), **login("sensor")).try_publish("home/door"), 0x87)
    t.connect(**secure, **login("sensor")).publish("home/door", "no ACL here")
    anyone.receives("no ACL here")
    equal([path.name for path in folder.glob("mosquitto.*")], ["mosquitto.conf"])


@case5()
def access_rule_that_is_lost_closes_the_listener(t):
    folder = write_files(t)
    for lines in ("plugin /usr/lib/mosquitto_dynamic_security.so", "auth_plugin go-auth.so",
                  "global_plugin mosquitto_acl_file.so", "plugin_use missing", "acl_fiel acl",
                  "acl_file", "clientid_prefixes home-", "websockets_origin https://home",
                  f"include_dir {folder}/missing", "per_listener_settings yes",
                  f"acl_file {folder}/acl\nuse_username_as_clientid true",
                  "plugin mosquitto_password_file.so\nplugin_opt_password_file other"):
        done = convert(t, folder, f"allow_anonymous true\npassword_file {folder}/users\n"
                                  f"listener 1883 127.0.0.1\n{lines}\n")
        settings = re.findall(r"^ +(\w+_file|allow_anonymous): (.*)", done.stdout, re.M)
        equal((lines, done.returncode, settings), (lines, 3, [("allow_anonymous", "false")]))
    port = sp.free_port()
    node = start(t, done.stdout.replace("1883", str(port)).replace('"data"', f'"{folder}/data"'))
    for name in (None, "admin"):
        refuses(t, on_port(node, port), **login(name))


@case5()
def address_families_stay_as_they_were(t):
    folder = write_files(t)

    def hosts(*listeners):
        done = convert(t, folder, "allow_anonymous true\n" + "\n".join(listeners))
        return done.returncode, re.findall(r'port: 1883\n +(?:host: "(.*?)")?', done.stdout)

    ipv4, ipv6 = "listener 1883\nsocket_domain ipv4", "listener 1883 ::"
    equal([hosts(ipv4, ipv6), hosts(ipv6), hosts(ipv6, "listener_allow_anonymous false", ipv4)],
          [(0, [""]), (3, []), (3, ["0"])])
    equal(hosts("listener 1883 0.0.0.0"), (0, ["0"]))
    equal(socket.getaddrinfo("0", None)[0][4][0], "0.0.0.0")


@case5()
def file_that_would_stop_the_start_is_named(t):
    folder = write_files(t, acl="topic reed #\n")
    done = convert(t, folder, f"password_file {folder}/gone\nacl_file {folder}/acl\nlistener 1883")
    equal((done.returncode, re.findall(r"does not start with this (\w+)", done.stderr)),
          (3, ["acl_file", "password_file"]))
