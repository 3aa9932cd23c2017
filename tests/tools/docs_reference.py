"""Checks json.md and ports-and-files.md against the program's output and, where that needs a cluster, against its source.

tests/unit/status/test_agent_pages.c checks the agent's report and the metrics.
"""
import json
import re
import tempfile
import unittest

from docs_common import EXAMPLES, NODE, TOP, quoted, tables, triarch

SOURCES = {path: path.read_text() for folder in ("agent", "pki", "vrrp") for path in sorted(TOP.glob(f"{folder}/**/*.[ch]"))}
ALL_SOURCE = "\n".join(SOURCES.values())
JSON_PAGE = (TOP / "docs/reference/json.md").read_text()
JSON_TABLES = {heading: {path: row[1:] for row in rows for path in quoted(row[0])}
               for heading, rows in tables("json.md").items() if heading != "The agent's socket"}
# The files that build JSON output.
WRITERS = ["agent/cli/**/*.c", "agent/failover/daemon/*.c", "agent/failover/status/*.c",
           "agent/lifecycle/maintenance/command_result.c",
           "agent/lifecycle/certs/renewal.c", "agent/base/clients/etcd_space.c", "agent/state/generation/document.c",
           "agent/lifecycle/rollout/core/finding.c", "agent/lifecycle/rollout/propose/preview.c",
           "agent/lifecycle/rollout/propose/preview_answer.c", "agent/lifecycle/features/reserve/overflow.c",
           "agent/lifecycle/rollout/propose/preview_master.c",
           "agent/lifecycle/node/workers/feature.c", "agent/lifecycle/rollout/control/rollout_status.c", "agent/base/common/step_progress.c"]
TYPES = {dict: "object", list: "list", str: "string", bool: "boolean", int: "number", float: "number", type(None): "null"}


def arguments(text, start):
    """Splits the arguments of the C call whose opening parenthesis ends at `start`."""
    found, depth = [""], 0
    for token in re.finditer(r'"(?:\\.|[^"\\])*"|\'(?:\\.|[^\'\\])\'|.', text[start:], re.S):
        depth += (token[0] in "({[") - (token[0] in ")}]")
        if depth < 0:
            return [argument.strip() for argument in found]
        if token[0] == "," and depth == 0:
            found.append("")
        else:
            found[-1] += token[0]


def written_keys(text):
    """Yields the literal keys in the calls that build JSON objects."""
    yield from re.findall(r'\b(?:json_object_set(?:_new)?|set|add)\(\s*\w+(?:\([^()]*\))?,\s*"(\w+)",', text)
    for call in re.finditer(r"\bjson_pack\(", text):
        pattern, *rest = arguments(text, call.end())
        for token in re.findall(r"s:|[sbiIfoO%]", pattern):
            argument = rest.pop(0)
            if token == "s:" and argument.startswith('"'):
                yield argument.strip('"')


def fields(value, path=""):
    """Yields (path, type) for every field in a JSON value."""
    if isinstance(value, list):
        for item in value:
            yield from fields(item, path + "[]")
    elif isinstance(value, dict):
        for key, item in value.items():
            below = f"{path}.{key}" if path else key
            yield below, TYPES[type(item)]
            yield from fields(item, below)


def string_macros():
    """Returns {name: (file, value)} for the macros that consist of string literals and other such macros."""
    bodies = {name: (path, body) for path, text in SOURCES.items()
              for name, body in re.findall(r'^#define (\w+) +((?:\w+ )?"[^"\n]*")', text, re.M)}

    def value(name):
        prefix, _, literal = bodies[name][1].partition('"')
        return (value(prefix.strip()) if prefix.strip() in bodies else prefix) + literal[:-1]
    return {name: (path, value(name)) for name, (path, _) in bodies.items()}


class Json(unittest.TestCase):
    def check_output(self, heading, *args, check=True):
        table = JSON_TABLES[heading]
        found = {(path.replace("certificateAuthorities[]", "certificates[]"), kind)
                 for path, kind in fields(json.loads(triarch(*args, "-o", "json", check=check).stdout))}
        self.assertEqual([(path, kind) for path, kind in found if path not in table or kind not in table[path][0]], [], heading)
        paths = {path for path, _ in found}
        required = [path for path, row in table.items() if "optional" not in row[0] and ".served." not in path]
        self.assertEqual([path for path in required if path not in paths], [], heading)

    def test_real_output(self):
        minimal = EXAMPLES / "minimal.yaml"
        self.check_output("version", "version")
        self.check_output("config validate", "config", "validate", minimal)
        self.check_output("config validate", "config", "validate", EXAMPLES / "README.md", check=False)
        self.check_output("config images list", "config", "images", "list", "--config", minimal)
        with tempfile.TemporaryDirectory() as root:
            triarch("init", "--root", root, "--config", minimal, *NODE)
            triarch("token", "create", "--root", root)
            self.check_output("token list", "token", "list", "--root", root)
            self.check_output("certs check-expiration", "certs", "check-expiration", "--root", root)
            self.check_output("certs renew", "certs", "renew", "all", "--root", root)

    def test_every_written_key_is_documented(self):
        documented = {word for text in quoted(JSON_PAGE) for word in re.findall(r"\w+", text)}
        for pattern in WRITERS:
            paths = [path for path in TOP.glob(pattern) if path.name != "events_file.c"]  # a private file, not output
            self.assertTrue(paths, pattern)
            for path in paths:
                self.assertEqual(set(written_keys(SOURCES[path])) - documented, set(), path)

    def test_every_documented_key_and_value_is_in_the_source(self):
        for heading, table in JSON_TABLES.items():
            for path, (_, meaning) in table.items():
                words = [path.split(".")[-1]] + [word for word in quoted(meaning) if word[0] not in ".-"]
                self.assertEqual([word for word in words if f'"{word}"' not in ALL_SOURCE], [], f"{heading}: {path}")

    def test_routes(self):
        routes = {" ".join(route) for route in re.findall(r'\{ "(GET|POST)", "(/[^"]*)"', SOURCES[TOP / "agent/failover/daemon/pages.c"])}
        self.assertEqual(routes, {text for text in quoted(JSON_PAGE) if re.match("(GET|POST) ", text)})


class PortsAndFiles(unittest.TestCase):
    tables = tables("ports-and-files.md")
    macros = string_macros()

    def test_ports(self):
        ports = set(re.findall(r"#define PORT_\w+ +(\d+)", SOURCES[TOP / "agent/base/common/ports.h"]))
        ports |= set(re.findall(r"add_port\(out, &n, (\d+)", SOURCES[TOP / "agent/machine/host/firewall_ports.c"]))
        self.assertEqual(ports, {port for row in self.tables["Ports"] for port in re.findall(r"\d+", row[0])})

    def test_files(self):
        documented = {path.rstrip("/") for row in self.tables["Files"] for path in quoted(" ".join(row)) if path.startswith("/")}
        self.assertEqual({value for path, value in self.macros.values() if path.name == "paths.h"} - documented, set())
        known = {value for _, value in self.macros.values()} | set(re.findall(r'"(/[^"\s]*)"', ALL_SOURCE + (TOP / "templates/render.c").read_text()))
        packaged = ["triarch.schema.json", *(path.name for path in TOP.glob("packaging/monitoring/*"))]
        self.assertEqual(documented - known, {f"/usr/share/triarch/{name}" for name in packaged})

    def test_units(self):
        units = {path.name.removesuffix(".in"): "".join(re.findall(r"^Exec(?:Start=|StartPre=|Stop=-)@\w+@/(.*)", path.read_text(), re.M))
                 for path in TOP.glob("packaging/systemd/*")}
        self.assertEqual(units, {unit: row[1].strip("`") if unit.endswith(".service") else ""
                                 for row in self.tables["systemd units"] for unit in quoted(row[0])})

    def test_each_service_has_its_privileges_listed(self):
        rows = tables("security.md")["Privileges of the services"]
        listed = {name for row in rows for name in quoted(row[0])}
        self.assertEqual({path.name.removesuffix(".service.in") for path in TOP.glob("packaging/systemd/*.service.in")} - listed, set())

    def test_etcd_keys(self):
        documented = {re.sub(r"[A-Z].*", "", key) for row in self.tables["etcd keys"] for key in quoted(row[0])}
        keys = {value for _, value in self.macros.values() if value.startswith("/triarch/")}
        prefixes = {key for key in keys for other in keys if other != key and other.startswith(key) and key.endswith("/")}
        self.assertEqual(keys - prefixes | {"/triarch/clusters/"}, documented)
