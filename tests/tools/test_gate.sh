#!/bin/bash
# The release gate on stand-in tests: what it records, when a pass counts, interruptions, the commands, and packaging/mark.
# Level: ci, untimed
# shellcheck disable=SC2016,SC2317 # scripts for other shells, and functions that `holds` calls
# shellcheck source=tests/package/lib.sh
source "$(dirname "$0")/../package/lib.sh"

unset TRIARCH_DEB TRIARCH_COMPLETED "${!KUBE_@}" "${!LAB_@}"
export TRIARCH_STRICT=0 GIT_CONFIG_GLOBAL=/dev/null state=$dir/state top

# ---- the inputs of the real tests ----

has_inputs() { # TEST FILE...
	is "$1 depends on ${*:2}" "" "$(printf '%s\n' "${@:2}" | grep -vxFf <("$top/tests/gate" inputs "$1"))"
}
has_inputs lab/lifecycle tests/lab/{test_upgrade.sh,test_life_recover.sh,rotation.sh,lib.sh,api.py,podrunner_node.py,probe.c,node/runc}
has_inputs lab/first_cluster docs/getting-started/first-cluster.md 'README.md#Quick start'
has_inputs net/recover-full tests/net/{test_recover.sh,fixture.sh,checks.sh} agent/main.c
is "a scenario depends on no other, and not on the manual" "" "$("$top/tests/gate" inputs lab/failover | grep -E 'test_[^f]|^docs/|^CHANGELOG')"
has_inputs lab/database agent/lifecycle/{drain/evict.c,rollout/apply/pace.c} agent/base/clients/kube.h packaging/systemd/triarch-agent.service.in
has_inputs net/rotate_ca tests/net/rotatestage.c
has_inputs suites/arm64 agent/lifecycle/drain/evict.c
is "a long test depends on no other folder or helper" "" "$("$top/tests/gate" inputs net/rotate_ca | grep -E 'lifecycle/drain/|/flood\.c')"
is "the gate has all tests of CI" "" "$("$top/tests/catalog" ci | grep -vxFf <("$top/tests/catalog" release))"

# ---- the commands that the lab notes ----

mkdir -p "$dir"/lab/state/{layer.triarch,{new,old,fake}/root}/usr/bin
echo new | tee "$dir"/lab/state/{layer.triarch,{new,fake}/root}/usr/bin/triarch >/dev/null
echo old >"$dir/lab/state/old/root/usr/bin/triarch"
echo node | tee "$dir"/lab/state/{new,old}/stack >/dev/null
echo podrunner >"$dir/lab/state/fake/stack"
is "the lab keeps a command's exit status" 7 "$(TRIARCH_LAB_RUN=$dir/lab TRIARCH_COMPLETED=$dir/completed bash -c '
	source "$top/tests/lab/lib.sh"
	machine_pid() { echo 1; }
	nsenter() { [[ $* != *fails* ]] || return 7; }
	on new triarch status; on new timeout 5 triarch vip move; on new grep triarch file; on old triarch init; on fake triarch recover
	on new triarch fails || echo $?')"
is "and notes the successes of this version beside a real kubelet" "status,vip move" "$(paste -sd, "$dir/completed")"

# ---- a checkout with the real runner, four tests, and a program with three commands ----

mkdir -p "$state" "$dir"/source/{agent/{base,one/deep,two},docs,packaging,build/release,tests/{lab,tools}}
cd "$dir/source"
cp "$top"/tests/{run,by_folder,gate,gate.sh,machine.sh,needs.sh,packages.sh,report.sh,steps.sh} tests
cp "$top"/packaging/{mark,version.cmake} packaging
echo /build/ >.gitignore
echo 'project(triarch VERSION 0.1.0 LANGUAGES C' >CMakeLists.txt
echo '# old' | tee agent/main.c agent/{base,one,one/deep,two}/x.c docs/page.md tests/lab/shared.sh tests/gate.record >/dev/null
printf '%s\n' 'lab/a two' 'lab/b one' 'lab/c two' >tests/subjects
script() { { echo '#!/bin/bash'; cat; } | install /dev/stdin "$1"; } # FILE <CODE
script tests/catalog <<<'printf "%s untimed\n" "lab/a ci" "tools/d ci"; [ "$1" = ci ] || printf "%s long untimed\n" lab/b lab/c
	[[ $1 =~ ci|release ]] || echo lab/e long untimed'
script tests/lab/run <<<'exec "tests/lab/test_$1.sh"'
script build/release/triarch <<'END'
case $* in
"help --all") printf '  status  a\n  token  b\n' ;;
"help token --all") printf '\nCommands:\n  list  c\n  delete  d\n' ;;
*) printf '\nOptions:\n' ;;
esac
END
cat >>tests/steps.sh <<'END'
can_install() { true; }
install_missing() { echo "$*" >>"$state/installed"; }
check_machine() { [ ! -e "$state/unable.${1#*/}" ]; }
check_programs() { :; }
build_release() { :; }
wants_download() { false; }
END
for name in lab/test_{a,b,c} tools/test_d; do
	script "tests/$name.sh" <<<"echo ${name#*_} >>\$state/ran; [ ! -e \$state/do.${name#*_} ] || . \$state/do.${name#*_}"
done
echo '. tests/lab/shared.sh' | tee -a tests/lab/test_{a,b}.sh >/dev/null
git init -q
git add -A
git -c user.name=n -c user.email=n@example commit -qm first

on_run() { echo "$2" >"$state/do.$1"; } # TEST CODE
runs() { # TEXT "TESTS: STATUS" ARGUMENT...
	local status=0
	: >"$state/ran"
	tests/run "${@:3}" >"$dir/output" 2>&1 || status=$?
	is "$1" "$2" "$(sort "$state/ran" | xargs): $status"
}
says() { holds "$1" grep -E "$2" "$dir/output"; } # TEXT REGEX
pending() { tests/gate pending | xargs; }

on_run a 'printf "%s\n" status "token list -o json" "token delete --help" "token delete x --dry-run" >>"$TRIARCH_COMPLETED"'
runs "CI runs" "a d: 0" --ci
is "it first installs what the gate itself needs" "git python3" "$(head -n 1 "$state/installed")"
runs "and runs again" "a d: 0" --ci
runs "a test outside the gate is refused" ": 3" --release lab/b lab/e
says "by name" 'not in the release gate: lab/e\. '
on_run b 'echo "token delete x" >>"$TRIARCH_COMPLETED"; exit 1'
on_run c 'exit 77'
runs "the gate uses CI's passes" "b c: 1" --release
says "neither a failed nor a skipped test has passed, and the failed one is next run last" '^not passed: lab/c lab/b$'
says "help, a dry run and a failed test complete no command" '^never completed: token delete$'
holds "packaging/mark refuses" grep 'gate is not complete' <(packaging/mark 2>&1)
is "and changes nothing" "" "$(git status --porcelain)"
holds "unless it is told to" packaging/mark --incomplete-gate
git reset -q --hard
rm "$state"/do.[bc]
touch "$state/unable.c"
runs "a test that the host cannot run has not passed" "b: 1" --release
says "a failure is still reported after a pass" '^failed: lab/b at .*FLAKY'
rm "$state/unable.c"
runs "a command that never completed fails the gate" "c: 1" --release
says "although all tests have passed" 'NOT complete.* 4 of 4 tests .* 2 of 3 commands'

echo 'echo "token delete x" >>"$TRIARCH_COMPLETED"' >>tests/lab/test_b.sh
runs "a changed test runs again, and the tests of the tools" "b d: 0" --release
says "the summary has the commit" "gate is complete for $(git rev-parse --short=12 HEAD).modified: 4 of 4 tests .* 3 of 3 commands"
says "and the old failure" '^failed: lab/b at .*inputs have changed'
is "and no older pass" "" "$(grep older "$dir/output")"
holds "packaging/mark accepts" packaging/mark
runs "and invalidates nothing" ": 0" --release

# ---- a fix ----

echo fixed >>agent/two/x.c
holds "after a fix, packaging/mark refuses" grep 'gate is not complete' <(packaging/mark 2>&1)
runs "until CI and the long tests of that folder have run again" "a c d: 0" --release
says "the summary names the older pass" '^  older than the last change.*: lab/b$'
git checkout -q HEAD tests/gate.record
holds "packaging/mark accepts the fix" packaging/mark
git -c user.name=n -c user.email=n@example commit -q --all --file build/release.message
is "the release's commit removes the record" "D	tests/gate.record" "$(git show --name-status --format= -- tests/gate.record)"
holds "and its message has the summary" grep -z '^release 0.1.0.*older than the last change.*gate is complete' <(git log -1 --format=%B)

# ---- what invalidates a pass ----

invalidates() { # FILE SED-SCRIPT TESTS
	cp "$1" "$dir/saved"
	sed -i "$2" "$1"
	is "a change of $1 ($2) invalidates: $3" "$3" "$(pending)"
	cp "$dir/saved" "$1"
}
invalidates agent/main.c s/old/new/ "lab/a tools/d lab/b lab/c"
invalidates agent/base/x.c s/old/new/ "lab/a tools/d lab/b lab/c"
invalidates agent/one/x.c s/old/new/ "lab/a tools/d lab/b"
invalidates agent/one/deep/x.c s/old/new/ "lab/a tools/d"
invalidates tests/subjects 's/c two/c two one/' "tools/d lab/c"
invalidates tests/lab/shared.sh s/old/new/ "lab/a tools/d lab/b"
invalidates docs/page.md s/old/new/ tools/d
invalidates CMakeLists.txt 's/ C$/ CXX/' "lab/a tools/d lab/b lab/c"
invalidates CMakeLists.txt 's/0\.1\.0/0.2.0/' ""

cp -r . "$dir/other"
tac build/gate.record | cat - build/gate.record >"$dir/other/build/gate.record"
holds "another checkout accepts the merged record" "$dir/other/tests/gate"
echo '2027-01-01T00:00:00Z 0 pas' >>"$dir/other/build/gate.record"
holds "but not a damaged one" grep 'not a valid result' <("$dir/other/tests/gate" 2>&1)

on_run a 'exit 1'
sleep 1 # the record has whole seconds
runs "a later failure in CI" "a d: 1" --ci
is "cancels the pass" lab/a "$(pending)"
on_run a 'echo changed >>agent/main.c'
runs "sources change during a test" "a: 1" --release
git checkout -q agent/main.c
is "so its pass does not count" lab/a "$(pending)"
rm "$state/do.a"
TRIARCH_DEB=other.deb runs "the gate refuses another package" ": 1" --release
TRIARCH_DEB=other.deb runs "CI accepts it" "a d: 0" --ci
is "but records nothing" lab/a "$(pending)"

echo worse >>agent/one/deep/x.c
echo "9999-01-01T00:00:00Z 0 FAILED 1 $(tests/gate digests | grep lab/c) -" >>build/gate.record
is "a failure after a change in another folder cancels the older pass" "lab/a tools/d lab/c" "$(pending)"

# ---- interruptions ----

eventually() { timeout 60 bash -c "until $1; do sleep 0.1; done"; } # CODE

on_run b 'echo $$ >"$state/pid"; exec sleep 100'
for signal in TERM KILL; do
	rm -f build/gate.record "$state/pid"
	setsid tests/run --release lab >"$dir/output" 2>&1 &
	eventually 'test -s "$state/pid"'
	kill -$signal -- -$!
	wait $! 2>/dev/null || true
	holds "SIG$signal ends the running test" eventually '! grep -qsv ") Z " "/proc/$(cat "$state/pid")/stat"'
	is "and loses only that one" "passed lab/a" "$(cut -d' ' -f3,5 build/gate.record)"
done
exit "$failed"
