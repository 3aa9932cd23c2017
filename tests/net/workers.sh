# The record of a rollout, for workers of the master of master.sh.
. "$(dirname "${BASH_SOURCE[0]}")/master.sh"

etcd_put() { etcd_ctl put "$1" >/dev/null; } # KEY: the value is on standard input

# generation NUMBER SED_SCRIPT [KUBELET_SETTING]: records that the masters have rolled out the first generation with these changes.
generation() {
	[ -e "$dir/first.yaml" ] || "$triarch" config show | tail -n +2 >"$dir/first.yaml"
	sed -e "$2" -e '/^kind: KubeletConfiguration$/r /dev/stdin' "$dir/first.yaml" < <(grep . <<<"${3:-}") | python3 -c '
import json, sys
number = int(sys.argv[1])
record = dict.fromkeys("overwrite noEviction hold firstLeg back alone published passed".split(), False)
record.update({key: [] for key in "route order witnesses late done touched notes".split()})
record.update(last=number, id=number, round=0, settleUs=1000000, archive="", refuter="", why="", kind="config", stage="prepare",
              result="proven", proven={"number": number, "config": sys.stdin.read(), "by": "n1", "at": 0})
print(json.dumps(record), end="")' "$1" | etcd_put /triarch/declared/state
}
