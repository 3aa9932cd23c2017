"""Checks that each message of `triarch status` has a section in the manual. docs_site.py pastes them into the search."""
import re
import unittest

import messages  # also makes status_messages importable
import status_messages as product
from docs_common import TOP

# Lines that the program puts together from parts that are too short to be recognized.
COMPOSED = [
    "problem  kube-scheduler is not running on host2. Check `triarch logs kube-scheduler kubelet`.",
    "cause    kube-apiserver keeps exiting: error creating storage factory",
    "cause    etcd keeps exiting: walpb: crc mismatch",
    "endpoint https://api.example.com:6443 fails: the connection is refused",
    "host2  172.18.0.155  failed    voter  apiServer: connection refused (https://172.18.0.155:6443/livez)",
    "host2  172.18.0.155  degraded  voter  etcd: connection refused (http://127.0.0.1:2381/health)",
    "host2  172.18.0.155  degraded  voter  etcd: not healthy (HTTP 503)",
    "host2  172.18.0.155  degraded  voter  clock: recovering",
    "certs    apiserver expires in 11 days",
    "certs    apiserver and 6 others expire in 11 days",
    "certs    apiserver expired 2 days ago",
    "config   workers (updating): 1 of 2 are updated. Run `triarch node list` for details",
    "host4 is a worker. It is not Ready, and not synced (failed). See `journalctl -u triarch-node-sync`.",
    "Control plane is healthy and can tolerate the failure of 1 master. Node host4 is unreachable. See below.",
    "Control plane is healthy and can tolerate the failure of 1 master. Node host4 is not ready. See below.",
    "Control plane is healthy and can tolerate the failure of 1 master. Node host4 is out of service. See below.",
    "Control plane is healthy and can tolerate the failure of 1 master. The drain of host2 is waiting: pod db/pg-1 has no ready replica.",
]
REMEDY = f'Add a row to "Messages of triarch" in docs/troubleshooting.md, or a line to {product.INDEX}'


def spelled(message):
    return message.text.replace(product.VALUE, "<value>")


def single_messages():
    parts = {phrase.text for phrase in product.index_lines() if phrase.mark == "-"}
    return [message for message in product.messages() if spelled(message) not in parts]


def whole_lines():
    """Returns the verdicts that the unit tests expect, and a verdict for each row of the table of a master's conditions."""
    texts = [text for path in TOP.glob("tests/unit/status/*verdict*.c") for _, text in product.literals(path.read_text())]
    table = (TOP / "agent/failover/status/verdict_masters.c").read_text()
    rows = re.findall(r'\{ \w+,\s+"([^"]+)",\s+"([^"]+)",\s+"([^"]+)"', table)
    return sorted({*COMPOSED, *(text for text in texts if re.match(r"(Control plane|VIP group|This master) .*\.$", text)),
                   *(f"Control plane {state} and cannot tolerate the failure of a master: host3 is {condition}. {action} host3."
                     for state, condition, action in rows)})


def check_names():
    """Returns the names in the brackets of warnings. Two rows of the table only group the checks that name themselves."""
    sources = "".join(path.read_text() for path in [*TOP.glob("agent/lifecycle/recheck/*.c"), *TOP.glob("agent/base/common/node_findings.[ch]")])
    names = re.findall(r'(?:\{ |check = |#define \w+ +)"([A-Z][a-z][A-Za-z]+)"(?=, ON_|;|\s+/\*|\n)', sources)
    return sorted(set(names) - {"Service", "Preflight"} | {"Service-kubelet"})


class Messages(unittest.TestCase):
    def setUp(self):
        self.phrases = product.phrases()

    def assert_none(self, problems):
        self.assertEqual(len(problems), 0, "\n" + "\n".join(problems))

    def test_sources_are_found(self):
        self.assert_none([f"status_messages.py: no file matches {pattern}" for pattern in product.SOURCES if not any((TOP / "agent").glob(pattern))])
        self.assertGreater(len(single_messages()), 200)
        self.assertGreater(len(whole_lines()), 20)
        self.assertGreater(len(check_names()), 20)

    def test_each_message_has_a_section(self):
        self.assert_none([f'{message.place}: no page has "{spelled(message)}". {REMEDY}. '
                          "If it is only a part of a message, add it there after a dash"
                          for message in single_messages() if not product.section_of(message, self.phrases)])

    def test_each_verdict_has_a_section_for_its_cause(self):
        def is_explained(line):
            found = product.matches(line, self.phrases)
            summary = line.partition(": ")[0]
            return found and (summary == line or found[0].mark != "~" or found[0] not in product.matches(summary, self.phrases))
        self.assert_none([f'no page has the cause in "{line}". {REMEDY}' for line in whole_lines() if not is_explained(line)])

    def test_each_check_has_a_section(self):
        self.assert_none([f"no page has the warning [{name}]. Add a row to docs/{product.CHECKS}"
                          for name in check_names() if not product.matches(f"[{name}]:", self.phrases)])

    def test_each_phrase_is_in_a_message(self):
        literals = [text for path in product.source_files() for text in messages.strings(path.read_text())]
        texts = "\n".join(map(product.words, [*literals, *map(product.example, product.messages()), *whole_lines()]))
        self.assert_none([f'{phrase.place}: no message has "{phrase.text}" any more. Correct or delete the line'
                          for phrase in product.index_lines()
                          if phrase.mark not in ("?", "-") and not phrase.text.startswith("[") and not re.search(product.pattern(phrase.text), texts)])
