"""Checks that the manual's relative links resolve, and that its command lines use existing commands and options."""
import functools
import re
import unittest
import urllib.parse

from docs_common import TOP, lines, pages, triarch

# "triarch" at the start of a command: after the indentation, a prompt, an operator, a YAML key or item, sudo or ssh HOST.
COMMAND = re.compile(r"(?:^\s*|^\s*[\w@.-]*[#$]\s+|&& |\| |; |\$\(|^\s*- |(?:cmd|command|shell): |\bsudo |\bssh \S+ )triarch +([a-z][^|&;#<>)]*)")
PROMPT = re.compile(r"\s*([\w@.-]+#|[\w@.-]*\$) ")


@functools.cache
def anchors(page):
    """Returns the anchors that GitHub derives from the headings."""
    found = set()
    for _, text, is_code in lines(page):
        if not is_code and (heading := re.match(r"#+ (.*)", text)):
            slug = re.sub(r"[^\w\- ]", "", re.sub(r"\]\([^)]*\)", "", heading[1]).lower()).replace(" ", "-")
            found.add(next(s for s in [slug, *(f"{slug}-{n}" for n in range(1, 99))] if s not in found))
    return found


def link_problem(page, link):
    path, _, anchor = urllib.parse.unquote(link).partition("#")
    target = (page.parent / path).resolve() if path else page
    if not target.exists():
        return "no such file"
    if anchor and target.suffix == ".md" and anchor not in anchors(target):
        return "no such heading"
    return None


def command_lines(page):
    """Yields (number, words) for each triarch command in a code block. After a line with a prompt, lines without one are output."""
    pending, prompted = "", False
    for number, text, is_code in lines(page):
        text = pending + text
        pending = text[:-1] if is_code and text.endswith("\\") else ""
        prompted = is_code and (prompted or bool(PROMPT.match(text)))
        if is_code and not pending and (not prompted or PROMPT.match(text)):
            for command in COMMAND.findall(text):
                yield number, command.split(" -- ")[0].split()


@functools.cache
def help_of(*words):
    """Returns the help text, or None if the command does not exist."""
    result = triarch(*words, "--help", check=False)
    return result.stdout if result.returncode == 0 else None


def subcommands(path):
    """Returns the words that the help shows after `path`: in usage lines and examples, or in a list of commands."""
    text = help_of(*path)
    usages = re.findall(rf"{' '.join(('triarch', *path))} \[?([a-z][a-z|-]*)", text) if path else []
    listed = re.findall(r"^  ([a-z][a-z-]*)(?: +\S|$)", text, re.M)
    return {word for usage in usages for word in usage.split("|")} | set(listed) - {"triarch"}


def command_problem(words):
    path = ()
    for word in words[1:] if words[0] == "help" else words:
        if not re.fullmatch(r"[a-z][a-z-]*", word) or path[1:] == ("phase",) or not subcommands(path):
            break
        if word not in subcommands(path) and not re.search(rf"{' '.join(('triarch', *path, word))}\s", help_of(*path, word) or ""):
            if len(path) < 2:
                return f"{' '.join(('triarch', *path))} has no command {word}"
            break  # an argument, such as a node name
        if help_of(*path, word) is None:
            break
        path += (word,)
    options = set(re.findall(r"(?<![\w-])--?[a-z][\w-]*", help_of(*path))) | {"--help"}
    for word in words:
        if (option := re.match(r"\[?(--?[a-z][\w-]*)", word)) and option[1] not in options:
            return f"{' '.join(('triarch', *path))} has no option {option[1]}"
    return None


def typed(page):
    """Returns the command lines of a page's code blocks, without comments."""
    return [re.sub(r"\s+# .*", "", text.strip()) for _, text, is_code in lines(page)
            if is_code and (PROMPT.match(text) or text.startswith("sudo "))]


class Manual(unittest.TestCase):
    def assert_no_problems(self, results):
        self.assertGreater(len(results), 20, "the pages were not parsed")
        problems = [f"{page.relative_to(TOP)}:{number}: {text}: {problem}" for page, number, text, problem in results if problem]
        if problems:
            self.fail("\n" + "\n".join(problems))

    def test_links_resolve(self):
        self.assert_no_problems([
            (page, number, link, link_problem(page, link))
            for page in pages() for number, text, is_code in lines(page) if not is_code
            for link in re.findall(r"\]\(([^)\s]+)\)", re.sub(r"`[^`]*`", "", text)) if not re.match(r"[a-z]+:", link)])

    def test_command_lines_exist(self):
        self.assert_no_problems([
            (page, number, " ".join(words), command_problem(words)) for page in pages() for number, words in command_lines(page)])

    def test_translations_have_the_same_commands(self):
        """A Chinese page adds a mirror and an image repository. A page of the manual may end before the English one."""
        translations = [page for page in pages() if page.name.endswith(".zh-CN.md")]
        self.assertGreaterEqual(len(translations), 2)
        for page in translations:
            chinese, english = typed(page), typed(page.with_name(page.name.replace(".zh-CN", "")))
            wanted = [re.sub(r"(--download|bundle create)", r"\1 --mirror cn", line) for line in english]
            wanted = [re.sub(r"(--mirror cn|init --bundle \S+)", r"\1 --image-repository registry.aliyuncs.com/google_containers", line)
                      for line in wanted]
            self.assertGreaterEqual(len(chinese), 5, page)
            self.assertEqual(chinese, wanted if page.parent == TOP else wanted[:len(chinese)], page)

    def test_mistakes_are_found(self):
        for line in "stats", "config aply -f x", "init --vips 10.0.0.1", "token create --tll=1h":
            self.assertIsNotNone(command_problem(line.split()), line)
        for link in "missing.md", "json.md#missing", "#missing":
            self.assertIsNotNone(link_problem(TOP / "docs/reference/metrics.md", link), link)
