"""Access to the manual's pages and to the program, for the docs_*.py tests."""
import os
import pathlib
import re
import subprocess

TOP = pathlib.Path(__file__).resolve().parents[2]
EXAMPLES = TOP / "docs/examples"
PROMPT = re.compile(r"\s*([\w@.-]+#|[\w@.-]*\$) ")
NODE = ["--node-name", "host1", "--apiserver-advertise-address", "172.18.0.154", "--interface", "eth0"]


def triarch(*args, check=True):
    """Runs the program. With check, a failure raises an error that includes its messages."""
    result = subprocess.run([os.environ["TRIARCH"], *map(str, args)], capture_output=True, text=True, stdin=subprocess.DEVNULL)
    if check and result.returncode != 0:
        raise AssertionError(f"triarch {' '.join(map(str, args))}: exit status {result.returncode}\n{result.stdout}{result.stderr}")
    return result


def pages():
    return sorted([*TOP.glob("README*.md"), *TOP.glob("docs/**/*.md")])


def lines(page):
    """Yields (number, text, is_code) for each line. Code is fenced, or indented by four spaces after an empty line."""
    fenced, code, after_empty = False, False, True
    for number, text in enumerate(page.read_text().splitlines(), 1):
        if text.lstrip().startswith("```"):
            fenced = not fenced
            continue
        if text.strip():
            code = text.startswith("    ") and (code or after_empty)
        after_empty = not text.strip()
        yield number, text, fenced or code


def tables(name):
    """Returns the rows of a reference page by level 2 heading. A row is the list of its cells; header rows are left out."""
    sections, rows = {}, []
    for _, text, _ in lines(TOP / "docs/reference" / name):
        if text.startswith("## "):
            rows = sections.setdefault(text[3:], [])
        elif text.startswith("| ---"):
            rows.pop()
        elif text.startswith("|"):
            rows.append([cell.strip() for cell in text[1:-1].split("|")])
    return sections


def quoted(text):
    return re.findall(r"`([^`]+)`", text)
