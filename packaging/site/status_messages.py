"""Reads the messages of `triarch status` from the C sources, and finds the section of the manual for each."""
import collections
import functools
import pathlib
import re

TOP = pathlib.Path(__file__).resolve().parents[2]
INDEX = "packaging/site/messages.txt"
CHECKS = "reference/host-changes.md#repeated-checks"
STRING = r'"(?:[^"\\\n]|\\.)*"'
# Comments and character constants are matched too, so that quotes inside them start no string.
TOKEN = re.compile(rf"/\*.*?\*/|//[^\n]*|'(?:[^'\\\n]|\\.)+'|((?:{STRING}\s*)+)", re.DOTALL)
CONVERSION = re.compile(r"%[-+#0-9.*]*[hlzj]*[cdfgisux]")
VALUE = "\0"

# The files that write the verdict, the masters' reasons and the lines below the table.
SOURCES = """cli/status/*.c cli/change/summary.c failover/status/verdict*.c failover/status/tolerance*.c failover/status/report*.c
    failover/health/*.c failover/decision/roles.c failover/services/refusal.c failover/daemon/disk*.c failover/daemon/endpoint.c
    failover/daemon/router.c base/clients/clock.c base/clients/clock_compare.c setup/init/addon_health.c machine/runtime/pod_reason.c
    ../templates/releases.c""".split()
# The texts of these calls go elsewhere: to the metrics, the status page or the log. Or they are compared, or are commands.
ELSEWHERE = re.compile(r"report_metric_\w+|html\w*|agent_note|log_\w+|strn?cmp|strstr|\w*usage\w*|node_findings_remedy")
# A sentence that begins like this belongs to the message before it.
ADVICE = re.compile(r"(also|add|after|allow|change|check|compare|correct|create|delete|enlarge|fix|follow|for|free|give|if|install|mount|only if|"
                    r"otherwise|put|raise|read|remove|request|restart|restore|run|see|set|start|stop|then|to|use|wait|when)[ ,](?!in use|is )", re.I)

Message = collections.namedtuple("Message", "place text is_warning")  # is_warning: of a repeated check
Phrase = collections.namedtuple("Phrase", "place text section mark")  # messages.txt explains the marks


def literals(source):
    """Yields the position and the text of each string of a C file, with adjacent literals joined."""
    for token in TOKEN.finditer(source):
        if token[1]:
            joined = "".join(literal[1:-1] for literal in re.findall(STRING, token[1]))
            yield token.start(), CONVERSION.sub(VALUE, joined.replace('\\"', '"'))


def enclosing_calls(code, position):
    """Returns the functions in whose arguments the position is. The code must not have strings or comments."""
    calls = []
    for name, bracket in re.findall(r"(\w*)\s*([()])", code[code.rfind(";", 0, position) + 1:position]):
        calls = calls + [name] if bracket == "(" else calls[:-1]
    return calls


def is_message(text):
    """Tells a statement from advice, from a part of a few words, and from data."""
    first = re.sub("`[^`]*`", "", text).lstrip(" .,:;\0").partition(". ")[0]
    plain_words = re.findall(r"(?<![\w/.$-])[A-Za-z][A-Za-z]+\b(?![_/=])", first)
    return len(plain_words) >= 3 and not (ADVICE.match(first) or re.search("[{}&]", first))


def source_files():
    return {path.resolve() for pattern in SOURCES for path in (TOP / "agent").glob(pattern)}


@functools.cache
def messages():
    """Returns what `triarch status` can print about a cluster. VALUE stands for each value."""
    listed = source_files()
    found = []
    for path in sorted(listed | set(TOP.glob("agent/**/*.c"))):
        source = path.read_text()
        if path not in listed and "node_findings_add(" not in source:
            continue
        code = TOKEN.sub(lambda token: " " * len(token[0]), source)
        for start, text in literals(source):
            calls = enclosing_calls(code, start)
            is_warning = "node_findings_add" in calls
            text = " ".join(re.sub(r"^[a-z]+ {2,}", "", text).replace("\\n", " ").split())
            if (is_warning or path in listed and not any(map(ELSEWHERE.fullmatch, calls))) and is_message(text):
                found.append(Message(f"{path.relative_to(TOP)}:{source.count(chr(10), 0, start) + 1}", text, is_warning))
    return found


def index_lines():
    section = None
    for number, line in enumerate((TOP / INDEX).read_text().splitlines(), 1):
        mark, text = re.match(r"(?:([=~?-]) )?(.*)", line).groups("")
        if mark == "=":
            section = text
        elif text and not text.startswith("#"):
            yield Phrase(f"{INDEX}:{number}", text, section, mark)


def first_cells(page, heading):
    """Yields the place, the anchor of the section and each code span of the first cells of the tables below a level 2 heading."""
    path, is_below, anchor = TOP / "docs" / page, False, None
    for number, line in enumerate(path.read_text().splitlines() if path.exists() else [], 1):
        if line.startswith("##"):
            is_below = line == f"## {heading}" or is_below and line.startswith("###")
            anchor = re.sub(r"[^\w\- ]", "", line.lstrip("# ").lower()).replace(" ", "-")
        elif is_below and line.startswith("| `"):
            yield from ((f"docs/{page}:{number}", anchor, text) for text in re.findall("`([^`]+)`", line.split(" | ")[0]))


def phrases():
    """Returns the parts of messages that lead to a section. Of two that begin at the same word of a query, the earlier one here counts."""
    rows = [Phrase(place, text, f"troubleshooting.md#{anchor}", "")
            for place, anchor, text in first_cells("troubleshooting.md", "Messages of triarch")]
    checks = [Phrase(place, f"[{name.replace('NAME', '<name>')}]:", CHECKS, "~")
              for place, _, name in first_cells(CHECKS.partition("#")[0], "Repeated checks")]
    return rows + checks + [phrase for phrase in index_lines() if phrase.mark != "-"]


def words(text):
    """Returns the form in which messages are compared. search.js has the same function."""
    return " " + "".join(word + " " for word in re.findall(r"[a-z]+|\d+|\]:", text.lower()))


@functools.cache
def pattern(text):
    """Returns a regular expression for the words() of a text with that phrase. It is valid in JavaScript too."""
    parts = [words(part)[1:].replace("]", r"\]") for part in re.split(r"<\w+>", text)]
    return " " + r"(?:\S+ ){0,16}?".join(filter(None, parts))


def matches(text, candidates):
    """Returns the phrases that a text has, the decisive one first."""
    plain = words(text)
    found = [(1, -match.start(), i) if phrase.mark == "~" else (0, match.start(), i)
             for i, phrase in enumerate(candidates) if (match := re.search(pattern(phrase.text), plain))]
    return [candidates[i] for _, _, i in sorted(found)]


def example(message):
    """Returns the message with values. One that adjoins a word is an ending, such as that of the plural."""
    return re.sub(f"(?<=[a-z]){VALUE}", "", message.text).replace(VALUE, "17")


def section_of(message, candidates):
    """Returns None if no section has the message."""
    found = matches(example(message), candidates)
    return found[0].section if found else CHECKS if message.is_warning else None
