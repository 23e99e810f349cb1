#!/usr/bin/env python3
"""The official Go, Python and JavaScript clients, the last in Chromium and also behind nginx."""

import os
import pathlib
import subprocess
import sys

sys.path[:0] = [os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", name)
                for name in ("process", "interop", "dashboard")]
import interop_test
import server_process as sp
from browser import Browser
from websocket_case import ANY_PORT, WebSocketCase, main

TOOLS = pathlib.Path(interop_test.tools_directory())
MANUAL = pathlib.Path(__file__).resolve().parents[2] / "docs/websocket.md"
NGINX = """
daemon off; master_process off; pid nginx.pid; error_log stderr notice; events {{}}
http {{
  access_log off;
  client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp;
  uwsgi_temp_path tmp; scgi_temp_path tmp;
  server {{
    listen 127.0.0.1:{http}; listen 127.0.0.1:{https} ssl;
    ssl_certificate {keys.server_cert}; ssl_certificate_key {keys.server_key};
    root www;
    location = /index.html {{ add_header Set-Cookie "token=$arg_token; HttpOnly"; }}
    {location}
  }}
}}
"""


class Clients(WebSocketCase):
    def test_go_and_python(self):
        for language in ("go", "python"):
            session = interop_test.Session(language, None, self.workspace)
            with self.serve("compression: true", self.jetstream(language)):
                url = f"ws://127.0.0.1:{self.port}"
                session.run("ws", "core", url, names=interop_test.CORE)
                session.run("ws", "jetstream", url, "compress=1", names=interop_test.JETSTREAM)
            with self.serve(self.tls_block() + "authorization { token: right }"):
                url, trust = f"wss://127.0.0.1:{self.port}", f"ca={self.keys.ca}"
                session.run("wss", "login", url, trust, "token=right")
                session.run("wss", "refused", url, trust, "token=wrong")
            self.assertEqual(session.tally.failed, 0)

    def start_nginx(self, http, https):
        location = MANUAL.read_text().partition("```nginx\n")[2].partition("```")[0]
        file = self.workspace.file("nginx.conf", NGINX.format(
            http=http, https=https, keys=self.keys,
            location=location.replace(":8080;", f":{self.port};")))
        self.launch("-e", "stderr", "-p", self.workspace.path, "-c", file,
                    binary=str(TOOLS / "bin" / "nginx")).wait_for("RLIMIT_NOFILE")

    def test_leaf_node_behind_nginx(self):
        self.serve("compression: true", f"leafnodes {{ {ANY_PORT} }}")
        client, https = self.client(), sp.free_port()
        self.start_nginx(sp.free_port(), https)
        client.send("SUB up 1\r\n")
        leaf = self.serve(rest=f"""leafnodes {{ remotes: [{{ url: "wss://127.0.0.1:{https}/nats"
            ws_compression: true, tls {{ ca_file: "{self.keys.ca}" }} }}] }}""")
        sp.wait_until(lambda: '"up"' in leaf.get("/leafz?subs=1")[2], "the interest")
        self.client().send("PUB up 0\r\n\r\n")
        self.assertEqual(client.line_but_ping(), "MSG up 1 0")

    def test_chromium(self):
        http, https = sp.free_port(), sp.free_port()
        block = f"""listen: "127.0.0.1:{sp.free_port()}", origin: "https://127.0.0.1:{https}"
            compression: true, token_cookie: token, authorization {{ token: right, timeout: 20 }}"""
        self.serve(block, self.jetstream())
        self.workspace.file("www/index.html", '<script src="page.js"></script>')
        subprocess.run(["esbuild", pathlib.Path(__file__).with_name("page.js"), "--bundle",
                        "--log-level=error", "--outfile=" + self.workspace.file("www/page.js")],
                       env=interop_test.client_command("javascript")[1], check=True)
        self.start_nginx(http, https)
        browser = Browser(sp.free_port())
        self.addCleanup(browser.close)
        browser.devtools("Security.setIgnoreCertificateErrors", ignore=True)

        def connect(page, url=f"wss://127.0.0.1:{https}/nats"):
            browser.open(page)
            return browser.run("return connect(arguments[0])", url)

        self.assertIn("refused", connect(f"http://127.0.0.1:{http}/?token=right"))
        self.server.wait_for("origin not allowed")
        self.assertIn("Authorization", connect(f"https://127.0.0.1:{https}/?token=wrong"))
        self.assertEqual(connect(f"https://127.0.0.1:{https}/?token=right"), "connected")
        self.assertIn("permessage-deflate", browser.run("return extensions()"))
        browser.run("return store(200)")
        self.server.kill()
        browser.wait_for("the reconnect", "return isConnectedTo(arguments[0])",
                         self.serve(block, self.jetstream()).get_json("/varz")["server_id"])
        self.assertEqual(browser.run("return load(200)"), list(range(200)))
        self.assertEqual(browser.run("return echo(1000000)"), 1_000_000)
        for scheme, direct in (("ws", ""), ("wss", self.tls_block())):
            self.serve(direct)
            self.assertEqual(browser.run("return connect(arguments[0])",
                                         f"{scheme}://127.0.0.1:{self.port}"), "connected")
            self.assertEqual(browser.run("return echo(1000000)"), 1_000_000)


if __name__ == "__main__":
    main()
