"""The defects that are planted in the product to check the checker.

An edit names no file and ignores white space, so it survives moves and formatting. Its text must occur exactly once in the product,
which tests/tools/test_chaos.sh checks.
"""
import collections
import functools
import json
import pathlib
import re
import shlex
import subprocess

from lab import HERE, MASTERS, WORKER
from operations import BEFORE, STARTED

SOURCE = HERE.parents[2]

# `invariant` must be violated with a message that matches `message`, when `nodes` run the defect during `step`.
Plant = collections.namedtuple("Plant", "invariant message nodes step edits")


def step(operation, variant=None, /, **fault):
    return {"operation": operation, "variant": variant, "node": "host1", "faults": [{"delay": 0, "seconds": 0} | fault] if fault else []}


# They share a cluster, so those that leave it busy or damaged come last.
PLANTS = {
    # A master renews its lease without a majority.
    "minority-lease": Plant(
        "one_owner", "answered for", MASTERS, step("snapshot", kind="partition", variant="both", target="vip", cue=STARTED, seconds=4),
        {"LEASE_RULE(MAJORITY) ? vrrp_lease_majority(": "false ? vrrp_lease_majority("}),
    # The cleanup after a preview deletes the wrong keys in etcd.
    "wrong-prefix": Plant(
        "no_lost_write", "returned no object", MASTERS, step("config", "kube-scheduler"),
        {'etcd_delete_prefix(c, answer_key(id, "", key),': 'etcd_delete_prefix(c, "/registry/secrets/",'}),
    # After an interrupted upgrade was rolled back, the worker trusts the version in its Node, and reports "synced".
    "false-synced": Plant(
        "commands_truthful", f"{WORKER} is listed as synced", (WORKER,),
        step("upgrade", kind="kill", variant="all", target=WORKER, cue="reports the new kubelet"),
        {"if (is_unverified(s, NODE_CHANGE_VERSION))": "if (false)",
         "!strcmp(tmpl_version_upstream(package_installed(installed), running), to)": "true",
         "(r = sync_verify(s, time(NULL), e))": "(r = 0)"}),
    # The maintenance lock ignores the disruption budget.
    "no-budget": Plant(
        "quorum_kept", "stopped host1 .* while host3", MASTERS, step("maintenance", kind="partition", variant="both", target="host3", cue=BEFORE, seconds=240),
        {"LOCK_RULE(VOTERS)": "false", "LOCK_RULE(AGENTS)": "false"}),
    # The next master leaves although the database's member on the previous one is still starting.
    "no-wait": Plant(
        "database_kept", "took the database's member", MASTERS, step("upgrade"),
        {"v->waits = v->deadline_s > f->now_s;": "v->waits = false;"}),
    # An API server encrypts with the new key before the others have it.
    "early-key": Plant(
        "secrets_readable", "cannot read", MASTERS, step("encrypt"),
        {"plain = key_id_is_identity(s->v[0]);": "plain = key_state_is_off(s);"}),
}


@functools.cache
def sources():
    return {path.relative_to(SOURCE): path.read_text() for folder in ("agent", "vrrp") for path in (SOURCE / folder).rglob("*.c")}


def edited(name):
    """Returns the text of each file that the plant changes."""
    files = {}
    for old, new in PLANTS[name].edits.items():
        pattern = re.compile(r"\s*".join(map(re.escape, re.findall(r"\w+|\S", old))))
        paths = [path for path, text in sources().items() for _ in pattern.finditer(text)]
        if len(paths) != 1:
            raise LookupError(f"{name}: `{old}` occurs {len(paths)} times in the product. Update the edit in {__file__}")
        files[paths[0]] = pattern.sub(new, files.get(paths[0], sources()[paths[0]]))
    return files


def build(name, build_dir, out):
    """Compiles the edited files, and links them before the libraries of an existing build. Returns the program."""
    def run(words, output, *inputs):
        words[words.index("-o") + 1:words.index("-o") + 2] = [output, *inputs]
        subprocess.run([*words, "-w"], cwd=build_dir, check=True)
        return output

    commands, objects = json.loads((build_dir / "compile_commands.json").read_text()), []
    for path, text in edited(name).items():
        entry = next(entry for entry in commands if pathlib.Path(entry["file"]).match(str(path)) and " -o tests/" not in entry["command"])
        copy = out / path.name
        copy.write_text(text)
        objects.append(run([copy if word == entry["file"] else word for word in shlex.split(entry["command"])], copy.with_suffix(".o")))
    link = subprocess.check_output(["ninja", "-t", "commands", "-s", "triarch"], cwd=build_dir, text=True)
    return run(shlex.split(next(part for part in link.split("&&") if " -o " in part)), out / "triarch", *objects)
