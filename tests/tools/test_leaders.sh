#!/bin/bash
# tests/lab/leaders.py finds two active schedulers, and --faults accepts them only after the old one has failed to renew its Lease.
# Level: ci, untimed
# shellcheck source=tests/package/lib.sh
source "$(dirname "$0")/../package/lib.sh"

# The scheduler of host1 is active from the time 1, and that of host2 from the time 5.
check() { # WHAT STATUS MESSAGE TIME EVENT_OF_HOST1 [OPTION]
	local status=0
	printf '%s\n' '1 kube-controller-manager host1 9 begins' '1 kube-scheduler host1 10 begins' '5 kube-scheduler host2 11 begins' \
		"$4 kube-scheduler host1 10 $5" >"$dir/log"
	"$top/tests/lab/leaders.py" check "$dir/log" "${@:6}" >"$dir/output" || status=$?
	is "$1" "$2 1" "$status $(grep -cF "$3" "$dir/output")"
}
check "a change without an overlap" 0 "host1 to host2" 4 ends
check "an overlap" 1 "TWO ACTIVE" 6 ends
check "an overlap after a failed renewal" 1 "TWO ACTIVE" 4 fails
check "--faults accepts that" 0 "after a failed renewal" 4 fails --faults
check "but not one before the failure" 1 "TWO ACTIVE" 6 fails --faults
check "or without a failure" 1 "TWO ACTIVE" 6 ends --faults
exit "$failed"
