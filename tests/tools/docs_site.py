"""Checks the website that packaging/site/build makes of the manual."""
import json
import pathlib
import re
import shutil
import subprocess
import tempfile
import time
import unittest
import urllib.parse

import docs_messages
from browser import Browser
from docs_common import TOP
from docs_messages import product
from docs_links import anchors

# Each query, and the page that must be its first result. An anchor names the section that must come first on that page.
TASKS = {
    "master died": "operations/dead-master.html",
    "control plane node down": "operations/dead-master.html",
    "restore": "operations/backup-restore.html",
    "upgrade": "operations/upgrade-kubernetes.html",
    "uninstall": "getting-started/installation.html#uninstall",
    "backup etcd": "operations/backup-restore.html",
    "offline install": "getting-started/air-gapped.html",
    "drain stuck": "operations/maintenance.html#drain-a-master",
    "remove a worker": "getting-started/workers.html#remove-a-worker",
    "add a worker": "getting-started/workers.html",
    "change the VIP": "operations/configuration-changes.html#change-the-vip",
    "firewall ports": "getting-started/requirements.html#ports",
    "join token expired": "troubleshooting.html#init-and-join",
    "reboot a master": "operations/maintenance.html#reboot-a-master",
    "renew certificates": "operations/certificates.html",
    "postgres poddisruptionbudget": "operations/databases.html",
    "change the IP address of a node": "operations/shutdown-and-move.html",
    "EXTERNAL-IP pending": "operations/load-balancer.html#if-it-fails",
    "kube-prometheus-stack": "operations/monitoring.html#kube-prometheus-stack",
    "update the linux kernel on a master": "operations/maintenance.html",
    "give a colleague kubectl access": "operations/certificates.html#create-a-kubeconfig-for-an-administrator",
    "etcd disk is full": "operations/etcd-space.html",
    "upgrade failed": "operations/upgrade-kubernetes.html#if-the-upgrade-stops",
    "how do I move the cluster to another network without losing data": "operations/shutdown-and-move.html",
    "I deleted /etc/kubernetes": "operations/backup-restore.html#restore-lost-files",
    "集群": "getting-started/first-cluster.zh-CN.html",
}
PASTED = {
    "The connection to the server 172.18.0.192:6443 was refused - did you specify the right host or port?":
        "troubleshooting.html#kubectl-cannot-connect",
    "Unable to connect to the server: dial tcp 172.18.0.192:6443: connect: no route to host": "troubleshooting.html#kubectl-cannot-connect",
    "Unable to connect to the server: dial tcp [fd00:18::192]:6443: i/o timeout": "troubleshooting.html#kubectl-cannot-connect",
    'E0103 07:41:06.118 memcache.go:265] "Unhandled Error" err="couldn\'t get current server API group list: Get '
    '\\"https://10.0.0.5:6443/api?timeout=32s\\": dial tcp 10.0.0.5:6443: connect: connection refused"':
        "troubleshooting.html#kubectl-cannot-connect",
    "Unable to connect to the server: net/http: TLS handshake timeout": "troubleshooting.html#kubectl-cannot-connect",
    "error: You must be logged in to the server (the server has asked for the client to provide credentials)":
        "troubleshooting.html#kubectl-reports-a-certificate-or-login-error",
    'Multi-Attach error for volume "pvc-9dbdb7f1-850d-4553" Volume is already exclusively attached to one node':
        "troubleshooting.html#a-pod-does-not-start",
    "failed to create fsnotify watcher: too many open files": "troubleshooting.html#requests-fail",
    "x509: certificate has expired": "troubleshooting.html#kubectl-reports-a-certificate-or-login-error",
    "Error from server: etcdserver: request timed out": "troubleshooting.html#requests-fail",
    "etcdserver: mvcc: database space exceeded": "troubleshooting.html#requests-fail",
    'error when evicting pods/"pg-1" -n "db" (will retry after 5s): Cannot evict pod as it would violate the pod\'s disruption budget.':
        "troubleshooting.html#requests-fail",
    "cni plugin not initialized": "troubleshooting.html#a-node-is-notready",
    "ImagePullBackOff": "troubleshooting.html#a-pod-does-not-start",
    "warning  host2 [Snapshot]: no snapshot was taken for two days, so recent data cannot be restored": "troubleshooting.html#status-and-agent",
    'Error from server (InternalError): Internal error occurred: failed calling webhook "validate.nginx.ingress.kubernetes.io": '
    "context deadline exceeded": "operations/admission-webhooks.html",
    'Error from server: Get "https://192.168.7.21:10250/containerLogs/default/web/web": remote error: tls: internal error':
        "operations/kubelet-certificates.html#if-kubectl-logs-fails",
    "coredns-674b8bbfcf-x2v7k 0/1 CrashLoopBackOff 7 (2m ago) 14m": "troubleshooting.html#a-pod-does-not-start",
    "The node was low on resource: ephemeral-storage. Threshold quantity: 1520Mi": "troubleshooting.html#a-pod-does-not-start",
    'failed to set bridge addr: "cni0" already has an IP address different from 10.244.1.1/24': "troubleshooting.html#a-pod-does-not-start",
    "[ERROR Port-10259]: Port 10259 is in use": "troubleshooting.html#a-port-or-the-container-runtime-is-unavailable",
    "[ERROR CRI]: container runtime is not running: output: E0110": "troubleshooting.html#a-port-or-the-container-runtime-is-unavailable",
    "host3 is unreachable. Check the power, network and triarch-agent.service of host3.": "operations/dead-master.html#check-the-cluster",
    "host3 is unreachable": "operations/dead-master.html",
    "has only 109 MiB free": "operations/etcd-space.html",
    "triarch-dns.service is not running": "reference/node-failover.html#if-a-node-keeps-its-endpoints",
    "so its kubelet evicts pods": "troubleshooting.html#a-pod-does-not-start",
    "the kubelet loses its Node at its next start": "reference/host-changes.html#repeated-checks",
    "exec /usr/bin/app: exec format error": "reference/bundles.html#repair-a-damaged-image",
}
# No page has these messages, although most of their words occur in the manual.
UNKNOWN = [
    "Error: INSTALLATION FAILED: cannot re-use a name that is still in use",
    'error: unable to upgrade connection: container not found ("app")',
    "open /etc/nginx/nginx.conf: no such file or directory",
    "Readiness probe failed: dial tcp 10.244.1.7:8080: connect: connection refused",
    "kernel: nf_conntrack: table full, dropping packet",
    "bash: helm: command not found",
    "OOMKilled",
]
# Several pages answer these queries, so the page must only be among the first three.
AMBIGUOUS = {
    "--schedule-on-masters": "getting-started/first-cluster.html",
    "etcdserver: mvcc: database space exceeded": "operations/etcd-space.html",
    "0/3 nodes are available: 3 node(s) had untolerated taint {node-role.kubernetes.io/control-plane: }": "getting-started/workers.html",
    "10.244.0.0/16": "getting-started/first-cluster.html",
}

STEPS = """# Page

1. Run:

   ```console
   host1# join <TOKEN>
   ```

2. Choose:
   - one

| a |
| --- |
| `x\\|y` |
"""

SESSION = """# Page

```console
host1# cat >file <<'END'
host2# is text
END
host1# echo "a <b>" \\
    c |
    wc -l
1
host2$ true
```

```sh
# One way
id -u
# Another way
id -g
```
"""
# Of each block of code: its text, the text that a reader can select, what its visible buttons copy, and its language.
BLOCKS = """[...document.querySelectorAll("article pre")].map(pre => {
  const code = pre.querySelector("code");
  getSelection().selectAllChildren(code);
  return {text: code.textContent, selected: String(getSelection()), language: code.className.replace("language-", ""),
    page: pre.closest("[data-page]").dataset.page, copied: [...pre.querySelectorAll("button")].filter(button => button.checkVisibility())
      .map(button => button.dataset.clipboardText ?? document.querySelector(button.dataset.clipboardTarget).textContent)};
})"""


def is_commands(block):
    """A block without a language may also be a quoted message or a part of a file."""
    if block["language"]:
        return block["language"] in ("console", "sh")
    program = block["text"].split()[0]
    return program in ("triarch", "kubectl", "cmake", "sudo", "for") or "/" in program or "=" in program or shutil.which(program)


def build(top):
    return subprocess.run([top / "packaging/site/build"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def temporary_directory():
    return pathlib.Path(unittest.enterModuleContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True)))


class Reader(Browser):
    """A browser that records script errors, failed requests, and requests to any host."""

    def __init__(self, profile):
        self.problems = []
        super().__init__(profile)
        self.call("Network.enable")
        self.call("Runtime.enable")
        self.call("Emulation.setFocusEmulationEnabled", enabled=True)
        self.emulate("light", 1400)

    def receive(self):
        message = super().receive()
        url = message.get("params", {}).get("request", {}).get("url", "")
        if url.startswith("http") or message.get("method") in ("Network.loadingFailed", "Runtime.exceptionThrown"):
            self.problems.append(message)
        return message

    def wait_for(self, expression):
        end = time.monotonic() + 60
        while not (value := self.evaluate(expression)):
            if time.monotonic() > end:
                raise TimeoutError(f"{expression}: {json.dumps(self.problems)}")
            time.sleep(0.05)
        return value

    def search(self, query):
        """Pastes the query, and returns a list for each page that it finds: the URLs of the page and its sections."""
        self.wait_for("!document.querySelector('.md-search-result__meta').textContent.includes('Initializing')")
        self.evaluate("document.forms.search.query.select(); "
                      "document.querySelectorAll('.md-search-result__list, .md-search-result__meta').forEach(e => e.replaceChildren())")
        self.call("Input.insertText", text=query)
        self.wait_for("!!document.querySelector('.md-search-result__item, .md-search-result__meta a')")
        return self.evaluate("[...document.querySelectorAll('.md-search-result__item')]"
                             ".map(item => [...item.querySelectorAll('a')].map(a => a.href))")

    def notice(self):
        """Returns the line above the results, and the targets of its links."""
        return self.evaluate("(line => [line.textContent, ...[...line.querySelectorAll('a')].map(a => a.href)])"
                             "(document.querySelector('.md-search-result__meta'))")

    def search_all(self, queries):
        """Returns the first result of each query. It asks the worker behind the search box, which saves the time for drawing."""
        return self.call("Runtime.evaluate", awaitPromise=True, returnByValue=True, expression="""(async queries => {
          const worker = new Worker(__search.worker), found = [];
          const ask = message => new Promise((resolve, reject) => {
            [worker.onmessage, worker.onerror] = [event => resolve(event.data), reject];
            worker.postMessage(message);
          });
          await ask({type: 0, data: searchIndex});
          for (const data of queries) found.push((await ask({type: 2, data})).data.items[0]?.[0].location ?? "nothing");
          return found;
        })(%s)""" % json.dumps(queries))["result"]["value"]

    def click(self, selector, index=0):
        x, y = self.evaluate(f"(e => (e.scrollIntoView({{block: 'center'}}), (r => [r.x + r.width / 2, r.y + r.height / 2])(e.getBoundingClientRect())))"
                             f"(document.querySelectorAll({json.dumps(selector)})[{index}])")
        for kind in "mousePressed", "mouseReleased":
            self.call("Input.dispatchMouseEvent", type=kind, x=x, y=y, button="left", clickCount=1)

    def press(self, command):
        self.call("Input.dispatchKeyEvent", type="keyDown", commands=[command])

    def clipboard(self):
        self.evaluate("window.box = document.body.appendChild(document.createElement('textarea')); box.focus()")
        self.press("paste")
        return self.evaluate("box.remove(); box.value")

    def close(self):
        self.process.terminate()
        self.process.wait()


class Site(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        result = build(TOP)
        assert result.returncode == 0, result.stdout
        cls.site = shutil.copytree(TOP / "build/site", temporary_directory() / "a copy", symlinks=True)
        cls.pages = {page: page.read_text() for page in cls.site.rglob("*.html") if page.name != "404.html"}
        cls.reader = Reader(temporary_directory())
        cls.addClassCleanup(cls.reader.close)

    def test_is_self_contained(self):
        self.assertEqual([path for path in self.site.rglob("*") if path.is_symlink()], [])
        for page, text in self.pages.items():
            self.assertEqual(re.findall(r'<(?!a )[^>]* (?:src|href)="(?:https?:|/)[^>]*', text), [], page)

    def test_links_resolve(self):
        problems = []
        for page, text in self.pages.items():
            for path, anchor in set(re.findall(r' (?:src|href)="(?![a-z]+:)([^"#]*)#?([^"]*)"', text)):
                target = (page.parent / path).resolve() if path else page
                if not target.is_file() or anchor and f'id="{urllib.parse.unquote(anchor)}"' not in self.pages[target]:
                    problems.append(f"{page.relative_to(self.site)}: {path}#{anchor}")
        self.assertEqual(len(problems), 0, "\n" + "\n".join(problems))

    def test_anchors_are_those_of_github(self):
        sources = {page: TOP / "docs" / page.relative_to(self.site).with_suffix(".md") for page in self.pages}
        sources = {page: source for page, source in sources.items() if source.exists()}
        self.assertGreater(len(sources), 50)
        for page, source in sources.items():
            self.assertEqual(set(re.findall(r'<h\d id="([^"]*)"', self.pages[page])), anchors(source), source)

    def search(self, reader, query):
        return [[url.removeprefix(self.site.as_uri() + "/") for url in page] for page in reader.search(query)]

    def open(self, page):
        self.reader.open((self.site / page).as_uri())
        return self.reader

    def test_search_finds_each_message_of_status(self):
        phrases = product.phrases()
        wanted = {product.example(message): product.section_of(message, phrases) for message in docs_messages.single_messages()}
        for message in docs_messages.single_messages():
            if message.is_warning and not product.matches(text := product.example(message), phrases):
                wanted[f"warning  host2 [FileRequired]: {text}"] = product.CHECKS
                if len(re.findall("[A-Za-z]+", text)) < 8:  # only a part of a warning
                    wanted.pop(text, None)
        for line in docs_messages.whole_lines() + [f"warning  host2 [{name}]: something new" for name in docs_messages.check_names()]:
            wanted[line] = next((phrase.section for phrase in product.matches(line, phrases)), None)
        problems = []
        for (query, section), found in zip(wanted.items(), self.open("index.html").search_all(list(wanted))):
            if not section:
                problems.append(f'no page has "{query}". {docs_messages.REMEDY}')
            elif found != section.replace(".md", ".html"):
                problems.append(f'"{query}" finds {found} instead of {section}')
        print(f"{len(wanted)} messages ... ", end="", flush=True)
        self.assertEqual(len(problems), 0, "\n" + "\n".join(problems))

    def test_copied_commands_run_in_a_shell(self):
        # Loading each page would take long, so one page gets the blocks of all.
        blocks = "".join(f'<div data-page="{page.relative_to(self.site)}">{block}</div>' for page, text in self.pages.items()
                         for block in re.findall(r'<div class="session">.*?</div>|<pre>.*?</pre>', text, re.S))
        page = re.sub(r"(<article[^>]*>).*</article>", lambda old: f"{old[1]}{blocks}</article>", self.pages[self.site / "index.html"], flags=re.S)
        (self.site / "blocks.html").write_text(page)
        self.open("blocks.html").wait_for("!!document.querySelector('article [data-clipboard-target]')")
        commands, problems = list(filter(is_commands, self.reader.evaluate(BLOCKS))), []
        for block in commands:
            copied = "".join(block["copied"]).strip()
            shell = subprocess.run(["bash", "-n"], input=copied, capture_output=True, text=True)
            if len(block["copied"]) != 1 or re.search(r"^\S+[#$] ", copied, re.M) or shell.returncode or shell.stderr:
                problems.append(f"{block['page']}: the buttons copy {block['copied']}: {shell.stderr}")
            if block["selected"].strip() != copied:
                problems.append(f"{block['page']}: the selection is {block['selected']!r}, but the button copies {copied!r}")
        print(f"{len(commands)} blocks ... ", end="", flush=True)
        self.assertGreater(len(commands), 150)
        self.assertEqual(len(problems), 0, "\n" + "\n".join(problems))

    def test_translation_declares_its_language(self):
        for name, language in ("first-cluster.html", "en"), ("first-cluster.zh-CN.html", "zh-CN"):
            self.assertIn(f'<html lang="{language}"', self.pages[self.site / "getting-started" / name])

    def test_table_keeps_its_first_column_on_a_phone(self):
        self.reader.emulate("light", 375)
        self.addCleanup(self.reader.emulate, "light", 1400)
        self.open("reference/configuration.html").wait_for("!!document.querySelector('.md-typeset__scrollwrap')")
        scrolled, left, right = self.reader.evaluate("""(box => (box.scrollLeft = 9999, (r => [box.scrollLeft, r.left, r.right])
            (box.querySelector("td").getBoundingClientRect())))(document.querySelector("#agentconfiguration ~ .md-typeset__scrollwrap"))""")
        self.assertGreater(scrolled, 100)
        self.assertTrue(0 <= left < right < 200, (left, right))

    def test_search_works_offline(self):
        reader = self.open("getting-started/first-cluster.html")
        for query in UNKNOWN:
            with self.subTest(query):
                self.assertEqual(self.search(reader, query), [])
                text, link = reader.notice()
                self.assertIn("No page has this message", text)
                self.assertEqual(link, (self.site / "troubleshooting.html").as_uri())
        for query, wanted in (TASKS | PASTED).items():
            with self.subTest(query):
                self.assertIn(wanted, self.search(reader, query)[0][:2])
        self.assertNotIn("No page", reader.notice()[0])
        self.assertLess(len(self.search(reader, "I deleted /etc/kubernetes")), 7)
        for query, wanted in AMBIGUOUS.items():
            with self.subTest(query):
                self.assertIn(wanted, [page[0] for page in self.search(reader, query)[:3]])
        for address in "172.18.0.192", "10.96.0.0/12", "[fd00:18::192]":
            with self.subTest(address):
                self.assertEqual(self.search(reader, f"{address} is unreachable")[:3], self.search(reader, "is unreachable")[:3])
        self.assertEqual(reader.problems, [])


class SmallManual(unittest.TestCase):
    def build(self, messages="", **pages):
        self.top = temporary_directory()
        shutil.copytree(TOP / "packaging/site", self.top / "packaging/site")
        (self.top / "CMakeLists.txt").write_text("project(triarch VERSION 1.2.3 LANGUAGES C)\n")
        (self.top / "packaging/site/messages.txt").write_text(messages)
        (self.top / "docs").mkdir()
        for name, text in {"README": "# Manual\n\n## Tasks\n\n- [Page](page.md)\n", **pages}.items():
            (self.top / f"docs/{name}.md").write_text(text)
        return build(self.top)

    def test_renders_as_github_does(self):
        result = self.build(page=STEPS)
        self.assertEqual(result.returncode, 0, result.stdout)
        text = (self.top / "build/site/page.html").read_text().replace("\n", "")
        self.assertIn("join &lt;TOKEN&gt;<span class=\"output\"></span></code></pre></div></li><li><p>Choose:</p><ul><li>one</li></ul></li></ol>", text)
        self.assertIn("<td><code>x|y</code></td>", text)

    def test_clipboard_gets_only_commands(self):
        result = self.build(page=SESSION)
        self.assertEqual(result.returncode, 0, result.stdout)
        reader = Reader(temporary_directory())
        self.addCleanup(reader.close)
        reader.open((self.top / "build/site/page.html").as_uri())
        commands = ["cat >file <<'END'\nhost2# is text\nEND\necho \"a <b>\" \\\n    c |\n    wc -l", "true", "id -u", "id -g"]
        for i, wanted in enumerate(commands):
            reader.click("button.commands", i)
            self.assertEqual(reader.clipboard(), wanted)
        reader.evaluate("getSelection().selectAllChildren(document.querySelector('.session'))")
        reader.press("copy")
        self.assertEqual(list(filter(None, reader.clipboard().splitlines())), "\n".join(commands[:2]).splitlines())

    def test_header_names_the_version(self):
        result = self.build(page="# Page\n")
        self.assertEqual(result.returncode, 0, result.stdout)
        header = re.search(r"<header.*?</header>", (self.top / "build/site/page.html").read_text(), re.S)[0]
        self.assertIn("triarch 1.2.3 manual", header)

    def test_mistakes_fail_the_build(self):
        result = self.build(page="# Page\n\nGive <NAME> to [it](missing.md).\n", orphan="# Orphan\n", messages="= page.md#gone\nis down\n")
        self.assertNotEqual(result.returncode, 0)
        for message in "<NAME> would be invisible", "missing.md leads to no file", "orphan.md is not in the menu", "no section page.md#gone":
            self.assertIn(message, result.stdout)
