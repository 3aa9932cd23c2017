"""Copies the rules of agent/failover for the simulations, with faults that roles_sim switches on one at a time.

    roles_plants.py SOURCE-DIRECTORY OUTPUT-DIRECTORY
"""
import pathlib
import re
import sys

HEADER = '#include "tests/sim/roles_plants.h"\n'

# The story that must fail, the fault, and its edits: the file, an expression, and its replacement.
EVERY_STALL = ("decision/roles.c", "r->aborts && hang_ended", "r->aborts && (hang_ended || !r->stalls_since_us)")
ONE_MASTER = ("decision/reset_pause.c", "state == SERVER_RELIEVED && p->follows", "state == SERVER_RELIEVED")
PLANTS = (
    ("hang_after/US_ETCD_EXITS", "a restart of etcd pauses the resets", (EVERY_STALL, ONE_MASTER)),
    ("hang_after/US_HANG", "one hang pauses the resets", (ONE_MASTER,)),
    ("hang_after_turns/US_ETCD_EXITS", "restarts of etcd in turn pause the resets", (EVERY_STALL,)),
    ("hang_after_pair/US_HANG", "two hangs that begin together pause the resets",
     (("decision/reset_pause.c", "p->earlier & others.relieved", "others.relieved"),)),
    ("heavy_pod/0", "the resets never pause", (("decision/roles.c", "is_paused && v->api->fault == HEALTH_TIMEOUT", "false"),)),
    ("pause_is_shared/0", "only one master pauses", (("decision/reset_pause.c", "others.pause_us > RECENT_US", "false"),)),
    ("waits/ENABLED", "one hang pauses the resets", (ONE_MASTER,)),
    ("waits/REPORT", "the holder does not reset a diverted connection",
     (("decision/diversion.c", "has_lasted(d->failing_since_us[i], READS_SPREAD_US, now_us)", "false"),)),
    ("diverted_in_pause/US_HANG", "the holder resets it only if the target is unreachable",
     (("decision/diversion.c", "has_better && has_fault(t, self, i, p)", "false"),)),
    ("waits/REPORT", "connections are diverted to a master that stalls too", (("decision/diversion.c", "reads_are_quick_on(t, i)", "true"),)),
    ("short_stalls/3000", "a stall moves the VIP during the cooldown", (("decision/node.c", "when.us < n->health->rest_until_us", "false"),)),
    ("short_stalls_in_turn/3000", "a master does not count the moves between the others", (("decision/node.c", "former && next", "false"),)),
)


def main(source, output):
    choices = {}
    for number, (_, _, edits) in enumerate(PLANTS, 1):
        for name, old, new in edits:
            choices.setdefault(name, {}).setdefault(old, []).append(f"roles_plant == {number} ? ({new}) : ")
    for name, edits in choices.items():
        text = (source / "agent/failover" / name).read_text()
        for old, conditions in edits.items():
            text, n = re.subn(r"\s+".join(map(re.escape, old.split())), f"({''.join(conditions)}({old}))", text)
            if n != 1:
                sys.exit(f"`{old}` occurs {n} times in {name}. Update the edit in {__file__}")
        (output / f"roles_planted_{pathlib.Path(name).name}").write_text(HEADER + text)
    rows = "".join(f'{{ "{story}", "{fault}" }},\n' for story, fault, _ in PLANTS)
    (output / "roles_planted_table.c").write_text(f"{HEADER}int roles_plant;\nconst struct roles_fault roles_faults[] = {{\n{rows}{{ 0 }} }};\n")


main(*map(pathlib.Path, sys.argv[1:]))
