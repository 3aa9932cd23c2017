#!/usr/bin/env python3
"""Prints each message under "Messages of triarch" in PAGE that no string in the C files contains.

usage: messages.py PAGE C-FILE...

The first cell of a table row has one or more messages. <name> in it stands for one printf conversion.
"""
import re
import sys
from pathlib import Path

sys.dont_write_bytecode = True  # the files of packaging/ determine the version
sys.path.append(str(Path(__file__).resolve().parents[2] / "packaging/site"))
from status_messages import VALUE, literals  # noqa: E402


def strings(source):
    """Yields the strings of a C file, with adjacent literals joined."""
    return (text for _, text in literals(source))


def messages(page):
    section = page.partition("\n## Messages of triarch\n")[2].partition("\n## ")[0]
    cells = re.findall(r"^\| (.*?) \|", section, re.MULTILINE)
    return [text for cell in cells if cell not in ("message", "---") for text in cell.strip("`").split("`, `")]


def main(page, *files):
    quoted = messages(Path(page).read_text())
    if not quoted:
        sys.exit(f'{page}: no messages under "Messages of triarch"')
    product = "\n".join(text for file in files for text in strings(Path(file).read_text()))
    missing = [message for message in quoted if re.sub(r"<\w+>", VALUE, message) not in product]
    for message in missing:
        print(message)
    return 1 if missing else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
