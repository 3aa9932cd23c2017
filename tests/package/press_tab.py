"""Types lines into an interactive shell, presses Tab after each, and prints triarch's arguments as the shell completed them.

usage: press_tab.py SETUP SHELL [ARGUMENT...] <LINES
"""
import os
import pty
import re
import select
import sys

TIMEOUT_S = 120


def run(terminal, keys):
    """Sends keys for a command that prints BEGIN ... END, and returns the words in between."""
    os.write(terminal, keys.encode())
    seen = b""
    while not (found := re.search(rb"BEGIN(.*?)END", seen)):
        if not select.select([terminal], [], [], TIMEOUT_S)[0]:
            sys.exit(f"the shell did not respond to {keys!r}; it printed {seen!r}")
        seen += os.read(terminal, 65536)
    return [word.rstrip("/") for word in found[1].decode().split()]


def main():
    lines = sys.stdin.read().splitlines()
    pid, terminal = pty.fork()
    if pid == 0:
        os.execvpe(sys.argv[2], sys.argv[2:], {**os.environ, "TERM": "vt100", "INPUTRC": "/dev/null"})
    # The quotes keep the markers out of the terminal's echo. Ctrl-A and Ctrl-E turn the line into the arguments of echo.
    run(terminal, f"{sys.argv[1]}; echo BEG''IN E''ND\n")
    for line in lines:
        print(*run(terminal, f"triarch {line}\t\x01echo BEG''IN \x05 E''ND\n")[1:])
    os.close(terminal)
    os.waitpid(pid, 0)


main()
