"""Checks that the pages exist to which messages, units, alerts, the JSON Schema and the man page refer, also those of the previous release."""
import re
import subprocess
import unittest

from docs_common import TOP

SHIPPED = ["agent", "pki", "vrrp", "templates", "packaging/systemd", "packaging/monitoring", "packaging/ansible", "packaging/triarch*"]
COMMENT = re.compile(r"^\s*\* .*|/\* .*")


def git(*args):
    return subprocess.run(["git", "-c", f"safe.directory={TOP}", "-C", TOP, *args], capture_output=True, text=True)


def named_pages(*commit):
    """Returns the paths in the commit, or else in the working tree, relative to docs/."""
    text = "\n".join(COMMENT.sub("", line) for line in git("grep", "-hIE", r"\.md|docs/", *commit, "--", *SHIPPED).stdout.splitlines())
    text = text.replace("\\-", "-")  # in the man page
    text = text.replace("](../", "docs/")  # the schema has the links of docs/reference/configuration.md
    for macro, folder in re.findall(r'#define (\w+) +"(\S*docs/(?:\S*/)?)"', text):
        text = text.replace(f'{macro} "', folder)
    return set(re.findall(r"docs/([\w/.-]+\.md)", text))


@unittest.skipUnless((TOP / ".git").exists(), "needs a git checkout")
class Paths(unittest.TestCase):
    def assert_exist(self, names):
        self.assertTrue(names, "the sources were not parsed")
        self.assertEqual([name for name in sorted(names) if not (TOP / "docs" / name).exists()], [], "keep the page while that release is supported")

    def test_current_sources(self):
        self.assert_exist(named_pages())

    def test_previous_release(self):
        commit = re.findall(r"^[0-9a-f]{40}", (TOP / "packaging/releases").read_text(), re.M)[-1]
        if git("rev-list", "--no-walk", commit, "--").returncode != 0:
            self.skipTest("needs the full git history")
        self.assert_exist(named_pages(commit))
