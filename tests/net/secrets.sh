# The encryption of Secrets on the master of master.sh. keystage performs the steps of a rollout.
. "$(dirname "${BASH_SOURCE[0]}")/master.sh"

keystage() { "$BUILD/tests/keystage" "$@"; }

create_secrets() { # PREFIX COUNT BYTES [FIELD]: each value begins with "plain-text"
	python3 -c '
import json, sys
prefix, count, size, fields = sys.argv[1], int(sys.argv[2]), int(sys.argv[3]), sys.argv[4:]
print(json.dumps({"apiVersion": "v1", "kind": "List", "items": [
    {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": f"{prefix}-{i}"}, **dict.fromkeys(fields, True),
     "stringData": {"value": "plain-text".ljust(size, "x")}} for i in range(count)]}))' "$@" | kubectl create --validate=false -f - >/dev/null
}

begin_change() { # VERB
	etcd_ctl del /triarch/declared/state >/dev/null # without a record, this master's configuration is the current one
	ask_master secrets-encrypt "$1" --yes --no-wait
	grep -q 'continues in the background' <<<"$out" || fatal "$1 begins" "$out"
}
