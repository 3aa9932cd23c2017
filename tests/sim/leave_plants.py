"""Copies the product's sources for leave_sim, with faults that it can switch on one at a time.

    leave_plants.py SOURCE-DIRECTORY OUTPUT-DIRECTORY
"""
import pathlib
import re
import sys

FILES = ("drain/rule.c", "drain/deadline.c", "drain/update.c", "drain/replicas.c", "drain/sequence.c", "remove/evacuation.c")
IGNORED = "pod->crash_loops"  # the pods that are not awaited
UNJUDGED = "!app->listed || @!is_at_risk(f, app)@"  # the applications whose replicas are not looked at
REVISION = 'json_text(status, "updateRevision")'

# The invariant that must fail, the fault, and the expressions that it replaces.
PLANTS = (
    ("SAFE", "a recreated replica is not awaited", {IGNORED: "pod->changed < pod->created + 45"}),
    ("SAFE", "a replica that terminates, as in an update, is not awaited", {IGNORED: "pod->terminating"}),
    ("SAFE", "a replica that another tool has drained is not awaited", {"!f->node_away": "true"}),
    ("SAFE", "a standby that takes over ends the wait", {UNJUDGED: "!is_at_risk(f, app) || (standbys && v.absence)"}),
    ("SAFE", "a surplus pod counts as a replica", {"is_surplus(a, pod)": "false", UNJUDGED: "!is_at_risk(f, app) || app->ready >= app->wanted"}),
    ("SAFE", "a status from before a reboot counts", {"pod->started < absence->stale_before_s": "false"}),
    ("SAFE", "two nodes leave together", {"rule_enter(&f)": "false"}),
    ("SAFE", "a pod that moves to a master in maintenance is not seen", {"a->out && !a->batch && !a->removal": "false"}),
    ("SAFE", "an API that fails ends the wait at once", {"@r == -EAGAIN@;": "false"}),
    ("SAFE", "the pause of minReadySeconds is not awaited", {"u->min_ready_s > 0": "false"}),
    ("SAFE", "the rollback of an update is not seen",
     {REVISION: f'strcmp(json_text(status, "currentRevision"), {REVISION}) ? {REVISION} : ""'}),
    ("SAFE", "a node leaves while an update waits for its pod", {"u->rolls && u->last_outdated && position > u->last_outdated": "false"}),
    ("NECESSARY", "the pods below a partition count as an update", {"position > u->partition": "true"}),
    ("NECESSARY", "each restart in a broken application renews the wait", {"(@!rule_serves(app)@) return": "false", "|= @!rule_serves(app)@": "false"}),
    ("NECESSARY", "a replica that a quota blocks is awaited for the whole limit", {"app->over_quota && app->listed": "false"}),
    ("NECESSARY", "a DaemonSet makes masters and workers wait", {"app && app->daemon": "false"}),
    ("NECESSARY", "a node waits for a pod that no longer fits", {"!f->node_away": "false"}),
    ("NECESSARY", "a node waits for a replica that has long been broken", {"RULE_SHORT, @since_s + f->limit_s@": "f->now_s + f->limit_s"}),
    ("NECESSARY", "a repair waits for a broken application", {"f->repairs || app->sibling": "app->sibling"}),
    ("BOUNDED", "a blocked batch delays a master without a limit", {"a->batch || a->removal": "a->removal"}),
    ("BOUNDED", "a pod that keeps failing renews the wait", {"m->begun_s && v->deadline_s != RULE_NO_DEADLINE": "false"}),
    ("BOUNDED", "each change moves the printed limit", {"v->limit_s = @wall_time(f, m->begun_s)@": "wall_time(f, m->printed_s ? m->begun_s : f->uptime_s)"}),
    ("CLEAN", "Ctrl-C leaves a removal in the record", {"old[i].sa_handler != SIG_IGN": "false"}),
    ("CLEAN", "a killed removal does not expire", {"a->removal && is_silent": "false"}),
    ("FAIR", "the wait for other removals counts as the drain", {"@s->memory->waits@) { await": "false"}),
    ("FAIR", "a master loses each race against the workers", {"v.queues": "false"}),
)


def plant(texts, old):
    """Makes the expression switchable. If it stands between two @, the text around it selects the place."""
    prefix, expression, suffix = old.split("@") if "@" in old else ("", old, "")
    pattern = re.compile(r"\s*".join(map(re.escape, re.findall(r"\w+|\S", prefix + expression + suffix))))
    names = [name for name, text in texts.items() for _ in pattern.finditer(text)]
    if len(names) != 1:
        sys.exit(f"`{old}` occurs {len(names)} times in the product. Update the edit in {__file__}")
    choices = "".join(f"leave_plant == {number} ? ({edits[old]}) : " for number, (_, _, edits) in enumerate(PLANTS, 1) if old in edits)
    texts[names[0]] = pattern.sub(f"{prefix}({choices}({expression})){suffix}", texts[names[0]])


def main(source, output):
    texts = {pathlib.Path(name).name: (source / "agent/lifecycle" / name).read_text() for name in FILES}
    for old in dict.fromkeys(old for _, _, edits in PLANTS for old in edits):
        plant(texts, old)
    for name, text in texts.items():
        (output / f"planted_{name}").write_text('#include "tests/sim/leave_plants.h"\n' + text)
    rows = "".join(f'{{ INVARIANT_{invariant}, "{fault}" }},\n' for invariant, fault, _ in PLANTS)
    (output / "planted_table.c").write_text(f'#include "tests/sim/leave_plants.h"\nconst struct leave_fault leave_faults[] = {{\n{rows}{{ 0 }} }};\n')


main(*map(pathlib.Path, sys.argv[1:]))
