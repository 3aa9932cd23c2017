"""Checks the triarch command lines in the READMEs, the manual, the product's hints, its alerts and its units.

Each line goes to the program with --help before its first option, so the command parses all options and then stops. The checks
that a command makes after parsing are replaced by a comparison with its help, which tests/package/test_help.sh verifies.
"""
import functools
import itertools
import re
import shlex
import unittest

import messages
from docs_common import PROMPT, TOP, lines, pages, triarch

# "triarch" at the start of a command: after the indentation, a prompt, an operator, a YAML key or item, sudo or ssh HOST.
COMMAND = re.compile(r"""(?:^\s*|^\s*[\w@.-]*[#$]\s+|&& |\| |; |[$<]\(|^\s*- |(?:cmd|command|shell): |\bsudo |\bssh \S+ )"""
                     r"""triarch +(?=[a-z-])((?:"[^"]*"|'[^']*'|\$\([^)]*\)|<[\w-]+>|(?<=\w)\||(?!\d>)[^|&;#<>)"'])*)""")
OPTION = re.compile(r"^  (?:(-.), |    )(--[a-z-]+)(?: (\S+))?(?:  |$)", re.M)
EVERYWHERE = {"-h": "", "--help": "", "-y": "", "--yes": ""}


def code_lines(page):
    """Yields (number, text) for the code blocks. After a line with a prompt, lines without one are output."""
    pending, prompted = "", False
    for number, text, is_code in lines(page):
        text = pending + text
        pending = text[:-1] if is_code and text.endswith("\\") else ""
        prompted = is_code and (prompted or bool(PROMPT.match(text)))
        if is_code and not pending and (not prompted or PROMPT.match(text)):
            yield number, text


def quotations(text):
    """Yields (number, text) for the spans in backticks, which may continue on the next line."""
    text = text.replace("```", "")
    for span in re.finditer(r"`([^`\n]+\n?[^`\n]*)`", text):
        yield text.count("\n", 0, span.start()) + 1, " ".join(span[1].replace("\\|", "|").split())


def is_option(word):
    return word.startswith("-") and word != "-"


def is_literal(word):
    return re.fullmatch(r"[a-z][a-z.-]*", word)


@functools.cache
def run(*words):
    return triarch(*words, check=False)


def usage_of(help_text):
    """Returns the words of the command, and its forms without them."""
    forms = [line.split()[1:] for line in help_text.partition("Usage:\n")[2].partition("\n\n")[0].splitlines()] or [["COMMAND"]]
    path = list(itertools.takewhile(is_literal, forms[0]))
    return path, [" ".join(form[len(path):]) for form in forms]


def arity(form):
    """Returns the least and the greatest number of arguments of a form."""
    form = re.sub(r"\[OPTIONS\]|-- .*| \| [^\]]+|(?<![\w-])--?[a-z-]+( [\w/:]+)?", "", form)
    words = [word for word in form.split() if word != "[]"]
    return sum(not word.startswith("[") for word in words), float("inf") if "..." in form else len(words)


def without_options(words, options):
    """Yields the other words. Raises ValueError for an option or a value that the help does not list."""
    rest = list(words)
    while rest:
        word = rest.pop(0)
        name, equals, value = word.partition("=")
        if not is_option(word):
            yield word
            continue
        if name not in options:
            raise ValueError(f"this command has no option {name}")
        if options[name] and not equals and rest and (options[name] != "[N]" or rest[0].isdigit()):
            value = rest.pop(0)
        if "|" in options[name] and is_literal(value) and value not in options[name].split("|"):
            raise ValueError(f"{name} expects {options[name]}")


def check_arguments(path, forms, arguments, complete):
    if forms[0].startswith("COMMAND"):
        if complete or arguments and is_literal(arguments[0]):
            raise ValueError("unknown or missing subcommand")
        return
    if not any((least if complete else 0) <= len(arguments) <= most for least, most in map(arity, forms)):
        raise ValueError(f"expected {' or '.join(forms) or 'no arguments'}")
    for i, word in enumerate(arguments):
        if is_literal(word) and path != ["logs"]:  # which completes only some of its components
            choices = re.findall(r"^[a-z]\S*", run("__complete", *path, *arguments[:i], "").stdout, re.M)
            if choices and word not in [*choices, "all"]:
                raise ValueError(f"{word} is not one of {', '.join(choices)}")


def check(words, complete):
    if words[0] == "help":
        words, complete = [word for word in words[1:] if word != "--all"], False
    if words in ([], ["--help"], ["--version"]) or words[0].isupper():
        return
    at = len(list(itertools.takewhile(lambda word: not is_option(word), words)))
    parsed = run(*words[:at], "--help", *words[at:])
    if not complete and "requires a value" in parsed.stderr:
        parsed = run(*words[:at], "--help", *words[at:], "VALUE")
    if parsed.returncode != 0:
        raise ValueError(parsed.stderr.strip())
    path, forms = usage_of(parsed.stdout)
    listed = OPTION.findall(parsed.stdout if path[:1] == ["upkeep"] else run("help", *path, "--all").stdout)
    options = EVERYWHERE | {name: value for short, long, value in listed for name in (short, long)}
    check_arguments(path, forms, list(without_options(words, options))[len(path):], complete and "--help" not in words)


def problem(command, complete):
    """Returns why the command is invalid, or None. Unless it must be complete, it may lack arguments and its last value."""
    command = re.sub(r"\$\([^)]*\)|\{\{.*?\}\}", "VALUE", re.split(r" --(?: |$)", command)[0])
    words = shlex.split(re.sub(r"\bOPTIONS\b|[\[\]]| \.\.\.| …", "", command))
    complete = complete and not re.search(r"\[|\.\.\.|…", command)
    try:
        for variant in itertools.product(*(word.split("|") for word in words)):
            check(list(variant), complete)
    except ValueError as error:
        return str(error)
    return None


class CommandLines(unittest.TestCase):
    def assert_valid(self, texts, complete):
        commands = [(f"{file.relative_to(TOP)}:{number}", command) for file, number, text in texts for command in COMMAND.findall(text)]
        self.assertGreater(len(commands), 15, "the files were not parsed")
        problems = [f"{place}: triarch {command}: {why}" for place, command in commands if (why := problem(command, complete))]
        if problems:
            self.fail("\n" + "\n".join(problems))

    def test_code_blocks(self):
        self.assert_valid([(page, *line) for page in pages() for line in code_lines(page)], complete=True)

    def test_inline_code(self):
        files = [*pages(), *TOP.glob("docs/examples/*.yaml"), *TOP.glob("packaging/monitoring/*.yaml")]
        self.assert_valid([(file, *span) for file in files for span in quotations(file.read_text())], complete=False)

    def test_hints(self):
        """A hint is checked up to its first printf conversion, which can stand for any number of words."""
        files = [file for folder in ("agent", "pki") for file in TOP.glob(f"{folder}/**/*.[ch]")]
        self.assert_valid([(file, 1, hint) for file in files for text in messages.strings(file.read_text().replace("\\\n", ""))
                           for hint in re.findall(rf"(?:`|<code>)(triarch [^`<\\{messages.VALUE}]*)", text)], complete=False)

    def test_units(self):
        self.assert_valid([(unit, 1, line) for unit in TOP.glob("packaging/systemd/*.in")
                           for line in re.findall(r"^Exec.*@/(triarch .*)", unit.read_text(), re.M)], complete=True)

    def test_mistakes_are_found(self):
        for line in ("stats", "config aply -f x", "config images laod", "init --vips 10.0.0.1", "token create --tll=1h", "token list --worker",
                     "status now", "status -o yaml", "status --check=1", "certs rotate-ca finsh", "certs rotate-ca finish --same-key",
                     "init phase certs nothing", "vip standby on|of", "help snapshto"):
            self.assertIsNotNone(problem(line, complete=False), line)
        for line in "token", "snapshot check", "recover --lost":
            self.assertIsNotNone(problem(line, complete=True), line)
            self.assertIsNone(problem(line, complete=False), line)
