"""The list of remedies has every command that a finding or `status` can print."""
import re
import unittest

from docs_common import TOP

STRING = r'"(?:\\.|[^"\\])*"'
STATUS = ("cli/status/*.c", "failover/status/verdict*.c", "failover/status/report*.c", "lifecycle/rollout/core/behind.c",
          "lifecycle/repair/rules.c")
READ_ONLY = re.compile(r"journalctl|triarch (logs|certs check-expiration|config (show|diff)|upgrade plan)|.*\b(status|list|get|sources|help)\b")


def source(path):
    return re.sub(rf"({STRING})|'(?:\\.|[^'])'|/\*.*?\*/|\\\n", lambda m: m[1] or " ", path.read_text(), flags=re.S)


def macros(text):
    return dict(re.findall(rf"^#define (\w+) +((?:{STRING} *)+)$", text, re.M))


def expand(text, names):
    """Replaces the macros that are strings, and joins adjacent strings."""
    text = re.sub(rf"{STRING}|\w+", lambda m: names.get(m[0], m[0]), text)
    return re.sub(rf"(?:{STRING}\s*)+", lambda m: '"' + "".join(s[1:-1] for s in re.findall(STRING, m[0])) + '"', text)


def commands(line):
    """Yields the leading words of each command, up to its first variable part."""
    for part in re.split(r"&&|;", line.removeprefix("%s")):
        if words := re.match(r"\s*([a-z][a-z-]+( [a-z-]+(?= |$))*)", part):
            yield words[1]


def printed():
    shared = macros("".join(path.read_text() for path in TOP.glob("agent/**/*.h")))
    for path in TOP.glob("agent/**/*.c"):
        in_status = any(map(path.match, STATUS))
        if not in_status and "node_findings_remedy" not in path.read_text():
            continue
        text = expand(source(path), shared | macros(source(path)))
        lines = re.findall(r'(?:node_findings_remedy\([^,]*|sizeof (?:command|clear)),\s*"((?:\\.|[^"\\])*)', text)
        if in_status:
            lines += [quoted for quoted in re.findall(r"`([^`\n]*)`", text) if " " in quoted]
        for line in lines:
            yield from ((command, path) for command in commands(line) if not READ_ONLY.match(command))


class Remedies(unittest.TestCase):
    def test_each_is_listed_with_its_effect(self):
        section = (TOP / "docs/reference/host-changes.md").read_text().split("\n## Remedies\n")[1].split("\n## ")[0]
        listed = " ".join(re.findall(r"^\| .* \| (.*) \| .+ \|$", section, re.M))
        found = dict(printed())
        self.assertLessEqual({"triarch init phase host swap", "systemctl unmask", "systemctl restart"}, set(found))
        self.maxDiff = None
        self.assertEqual({c: path.name for c, path in found.items() if not re.search(rf"[` ]{c}[` ;]", listed)}, {})
