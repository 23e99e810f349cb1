"""The manual agrees with the sources, and its links and charts are intact. Needs no build."""

import re
import runpy
import sys
import unittest
from unittest import mock

import decisions
from manual import FOLDERS, ROOT, code_spans, first_column, pages, prose, read, section, sources

CONFIGURATION = "docs/configuration.md"
# The files in io/config/directives that each section of the reference describes.
DIRECTIVE_FILES = {
    "Server": ["reader"],
    "JetStream": ["jetstream"],
    "Cluster": ["cluster", "peers"],
    "Leaf nodes": ["leafnodes"],
    "WebSocket": ["websocket", "listener"],
    "MQTT": ["mqtt", "mqtt_access"],
    "TLS": ["tls"],
    "Authorization": ["authorization", "callout"],
    "Accounts": ["accounts", "exports", "mappings"],
    "Resolver": ["resolver"],
    "Prometheus": ["prometheus"],
}


def directives(*files):
    """The aliases of each directive. Directive<Checked> tables belong to unsupported blocks."""
    text = sources(*(f"io/config/directives/config_{name}.cc" for name in files))
    tables = re.findall(r"^( *)(?:static )?constexpr Directive<(?!Checked>)(.*?)^\1};", text,
                        re.S | re.M)
    return [names.split() for _, table in tables
            for names in re.findall(r'^ *\{"([a-z0-9_ ]+)",', table, re.M)]


def words(spans):
    return {word for span in spans for word in span.split(".")}


def anchors(page):
    return {re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-")
            for title in re.findall(r"^#+ (.*)", prose(read(page)), re.M)}


class References(unittest.TestCase):
    def assert_within(self, names, known, message):
        self.assertTrue(names, f"found nothing to compare: {message}")
        self.assertEqual(sorted(name for name in names if name not in known), [], message)

    def assert_same(self, in_code, in_manual, page):
        self.assert_within(in_code, in_manual, f"add these to {page}")
        self.assert_within(in_manual, in_code, f"remove these from {page}")

    def test_every_directive_is_documented(self):
        self.assert_within({names[0] for names in directives("*")},
                           words(code_spans(read(CONFIGURATION))), f"add these to {CONFIGURATION}")

    def test_each_section_lists_the_directives_of_its_block(self):
        for title, files in DIRECTIVE_FILES.items():
            with self.subTest(title):
                text, known = section(CONFIGURATION, title), directives(*files)
                self.assert_within({names[0] for names in known}, words(code_spans(text)),
                                   f"add these to {CONFIGURATION}")
                self.assert_within(words(first_column(text)), sum(known, []), "no such directive")

    def test_the_metrics_are_those_in_the_code(self):
        # These are keys of INFO, CONNECT, the JetStream API, a backup or /jsz.
        keys = ("origins|credit|headers|paths|core_only|observer|sources|settings|held|"
                "replaced_bytes")
        metric = rf'"(rubus_(?!(?:{keys})\b)\w+)"'
        self.assert_same(re.findall(metric, sources("engine/**/*.cc", "io/shard/*.cc")),
                         first_column(section("docs/metrics.md", "Rubus metrics")), "metrics.md")

    def test_the_health_reasons_are_those_in_the_code(self):
        reasons = sources("engine/monitor/health/health_reasons.h")
        self.assert_same(re.findall(r'=\s*"(.+)";', reasons),
                         first_column(section("docs/monitoring.md", "Health reasons")),
                         "monitoring.md")

    def test_no_health_error_bypasses_the_list_of_reasons(self):
        text = sources("engine/monitor/*.cc") + sources("engine/monitor/health/*.cc")
        errors = re.findall(r'\{503,\s*"\w+",(.*?)\}\);', text, re.S)
        self.assertTrue(errors)
        # An error names its reason directly, or through a function that does, or its result.
        functions = re.findall(r"^std::string (\w+)\((.*?)^\}", text, re.S | re.M)
        helpers = "|".join(name for name, body in functions if "health_reasons::" in body)
        results = re.findall(rf"(\w+) = (?:{helpers})\(", text)
        listed = "|".join(["health_reasons::", helpers, *(rf" {name}," for name in results)])
        self.assertEqual([error for error in errors if not re.search(listed, error)], [])

    def test_the_health_parameters_are_those_in_the_code(self):
        self.assert_same(re.findall(r'(?:narrow|query\.\w+)\("([\w-]+)"',
                                    read("engine/monitor/healthz.cc")),
                         first_column(section("docs/monitoring.md", "Health checks")),
                         "monitoring.md")

    def test_the_alerts_are_those_of_the_chart(self):
        self.assert_same(re.findall(r"alert: (\w+)", sources("deploy/chart/files/*rules.yaml")),
                         first_column(section("docs/monitoring.md", "Alerts")), "monitoring.md")

    def test_the_commands_are_those_in_the_code(self):
        documented = [span.split() for span in first_column(section("docs/cli.md", "Commands"))]
        table_row = r'\{"(\w+)", (?:rubus::io::)?run_'
        self.assert_same(re.findall(table_row, read("io/main.cc")),
                         {usage[1] for usage in documented}, "cli.md")
        self.assert_same(re.findall(table_row, read("io/commands/stream_commands.cc")),
                         {usage[2] for usage in documented if usage[1] == "stream"}, "cli.md")

    def test_quoted_log_messages_exist(self):
        self.assert_within(first_column(section("docs/troubleshooting.md", "Log messages")),
                           sources("engine/**/*.cc", "storage/**/*.cc", "io/**/*.cc", "io/**/*.h"),
                           "no such log message")

    def test_quoted_dev_commands_exist(self):
        quoted = {name for page in pages() for name in re.findall(r"\./dev ([a-z]+)", read(page))}
        self.assert_within(quoted, re.findall(r"^\./dev (\w+)", read("dev"), re.M),
                           "no such ./dev command")


class Pages(unittest.TestCase):
    def test_links_and_anchors_resolve(self):
        for page in pages():
            for link in re.findall(r"\]\((?!https?:)([^)\s]+)\)", prose(read(page))):
                with self.subTest(page=str(page), link=link):
                    path, _, anchor = link.partition("#")
                    target = page.parent / path if path else page
                    self.assertTrue(target.exists())
                    if anchor:
                        self.assertIn(anchor, anchors(target))

    def test_quoted_source_paths_exist(self):
        path = re.compile(rf"(?:{'|'.join(FOLDERS)})/[\w./-]+")
        missing = [(str(page), span) for page in pages() for span in code_spans(read(page))
                   if path.fullmatch(span) and not (ROOT / span).exists()
                   and not any(ROOT.glob(span + ".*"))]
        self.assertEqual(missing, [])

    def test_pages_that_the_program_cites_exist(self):
        text = sources("engine/**/*.cc", "storage/**/*.cc", "io/**/*.cc", "dev",
                       "deploy/chart/**/*.*", "deploy/package/*")
        cited = set(re.findall(r"\bdocs/\w+\.md", text))
        self.assertTrue(cited)
        self.assertEqual([page for page in cited if not (ROOT / page).exists()], [])

    def test_the_readme_lists_every_page(self):
        listed = re.findall(r"\(docs/([\w-]+\.md)\)", section("README.md", "Documentation"))
        self.assertEqual({*listed, "README.md"}, {page.name for page in ROOT.glob("docs/*.md")})

    def test_the_index_of_decisions_is_current(self):
        self.assertTrue(read(decisions.INDEX) == decisions.index(), "run tests/docs/decisions.py")

    def test_the_report_reruns_every_command_of_a_row(self) -> None:
        with mock.patch("sys.path", [str(ROOT / "bench"), *sys.path]):
            listed_checks = runpy.run_path(str(ROOT / "bench/report.py"))["listed_checks"]
        table = "| Check | Result |\n|---|---|\n| `a 1`, `a 2` | `b` |\n| `c` | Passed |\n"
        self.assertEqual(listed_checks(table), ["a 1", "a 2", "c"])

    def test_charts_match_their_tables(self):
        charts = runpy.run_path(str(ROOT / "docs/charts/draw.py"))["charts"]()
        self.assertEqual(set(charts), set(ROOT.glob("docs/charts/*.svg")))
        stale = [path.name for path, svg in charts.items() if read(path) != svg]
        self.assertEqual(stale, [], "run docs/charts/draw.py")


if __name__ == "__main__":
    unittest.main()
