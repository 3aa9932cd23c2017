#!/bin/bash
# Each test has a subject in tests/subjects, each source folder has a test, and tests/run selects the tests of a folder.
# Level: ci, untimed
# shellcheck disable=SC2016 # a script for another shell
# shellcheck source=tests/package/lib.sh
source "$(dirname "$0")/../package/lib.sh"
cd "$top"

holds "each test has a subject, and each folder has a test" tests/by_folder

# ---- a small tree with the real runner ----

mkdir -p "$dir"/{agent/{a/{drain/deep,status,rollout/{core,apply}},b/status},packaging,pki,tests/{lab,net,unit/{drain,pki}}}
cp tests/{run,by_folder,gate.sh,machine.sh,needs.sh,packages.sh,report.sh,steps.sh} "$dir/tests"
cp packaging/{download,mirror}.sh "$dir/packaging"
cd "$dir"
touch agent/{a/{drain,drain/deep,status,rollout/{core,apply}},b/status}/x.c pki/x.c tests/lab/test_step.sh \
	tests/unit/{drain/test_{rule,slow}.c,pki/test_pki.c}
echo 'exec "$(dirname "$0")/steps" step-more' >tests/lab/test_scenario.sh
install /dev/stdin tests/catalog <<'END'
#!/bin/bash
echo net/quick default untimed
[ "${1:-}" = default ] || printf '%s ci untimed\n' lab/scenario asan/slow style/format
[[ ${1:-} =~ default|ci ]] || printf '%s long untimed\n' net/quick-case
[[ ${1:-} =~ default|ci|release ]] || echo net/rare long untimed
END
cat >tests/subjects <<'END'
net/quick       drain packaging tests # a comment
net/quick-case  b/status
net/rare        deep rollout
lab/step        drain
lab/step-more   a/status
END

lists() { is "tests/run ${*:2}" "$1" "$(tests/run --list "${@:2}" | xargs)"; } # TESTS ARGUMENT...
lists "net/quick lab/scenario asan/slow net/quick-case net/rare unit/rule" agent/a/drain
lists "net/quick lab/scenario asan/slow net/quick-case" --release agent/a/drain
lists "net/quick lab/scenario asan/slow unit/rule" --ci ./agent/a/drain/
lists "net/quick unit/rule" --quick agent
lists "net/quick lab/scenario asan/slow net/quick-case unit/rule" agent/a/drain/x.c
lists net/rare agent/a/rollout/core
lists "lab/scenario net/quick-case" agent/a/status agent/b
lists "unit/pki asan/pki" pki # a test's name comes first
lists unit/pki pki/

refuses() { # MESSAGE ARGUMENT...
	holds "tests/run ${*:2} is refused" grep -qz "$1.*status 3" <(tests/run --list "${@:2}" 2>&1 || echo "status $?")
}
refuses 'there is no step, test or source folder' agent/a/dra
refuses 'there is no step, test or source folder' tests/net/test_missing.sh
refuses 'no test of this level' --ci agent/b

finds() { # SED-SCRIPT MESSAGE
	cp tests/subjects saved
	sed -i "$1" tests/subjects
	holds "$2" grep -qz "$2.*status 1" <(tests/by_folder || echo "status $?")
	mv saved tests/subjects
}
holds "the small table is complete" tests/by_folder
finds '/^net.rare/d' 'net/rare has no subject. Add the line "net/rare FOLDER'
finds '/^lab.step /d' 'lab/step has no subject'
finds 's/ deep//' 'agent/a/drain/deep has no test. Add "a/drain/deep"'
finds 's|b/status|status|' '"status" of net/quick-case is ambiguous. Write agent/a/status or agent/b/status'
finds 's/tests/tests typo/' '"typo" of net/quick is not a source folder'
finds '1i net/deleted drain' 'net/deleted is not a test'
mkdir tests/unit/other
touch tests/unit/other/test_new.c
finds '' 'unit/new has no subject. Add the line "unit/other/ FOLDER'
exit "$failed"
