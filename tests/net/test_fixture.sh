#!/bin/bash
# The fixture itself: each kind of failed check fails the test and prints what it got, and no process outlives a test.
# Level: ci, untimed
. "$(dirname "$0")/fixture.sh"
needs flock
isolate "$@"
[ $# = 0 ] || { eval "$1"; exit 0; }

# The verdicts here must not depend on the functions under test.
for script in 'is a seven 8' 'out=seven; expect a seven !ev' '(check a prints 8 echo seven) >/dev/null' 'must ls seven' 'check a ls seven'; do
	out=$("$0" "$script")
	[[ "$? $out" = '1 FAILED '*:*seven* ]] && ok "$script" || fatal "$script" "$out"
done
"$0" "exec 3>$dir/lock; flock 3; (sleep 1000 &)" && flock -n "$dir/lock" true && ok "an orphan is killed" || fatal "an orphan is killed"
