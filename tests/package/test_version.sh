#!/bin/bash
# What packaging/version.cmake makes of commits, changed files and archives; and that dpkg and rpm take the later for newer.
# Level: ci, untimed
source "$(dirname "$0")/lib.sh"

export GIT_CONFIG_GLOBAL=/dev/null GIT_AUTHOR_NAME=n GIT_AUTHOR_EMAIL=n@example GIT_COMMITTER_NAME=n GIT_COMMITTER_EMAIL=n@example
source=$dir/source
git_in() { git -C "$source" "$@"; }
commit() { # TIME; sets id
	git_in add -A
	GIT_AUTHOR_DATE="$1" GIT_COMMITTER_DATE="$1" git_in commit -qm commit
	id=$(git_in rev-parse HEAD)
	id=${id:0:12}
}
version() { # [DIRECTORY]; sets it
	cmake -D SOURCE="${1:-$source}" -D PROJECT_VERSION=0.1.0 -D OUTPUT="$dir" -P "$top/packaging/version.cmake"
	it=$(sed -n 's/^#define TRIARCH_VERSION "\(.*\)"$/\1/p' "$dir/version.h")
}
newer() { # A B
	dpkg --compare-versions "$1" gt "$2" && [ "$(rpm --eval "%{lua:print(rpm.vercmp('$1', '$2'))}")" = 1 ]
}

mkdir -p "$source/agent" "$source/packaging" "$source/tests"
git init -q "$source"
cp "$top/packaging/commit" "$source/packaging"
cp "$top/.gitattributes" "$source"
echo 1 >"$source/agent/a.c"
commit 2026-11-21T13:45:02+0200
version
is "a commit: its time in UTC, and its id" "0.1.0+20261121.114502.g$id" "$it"
holds "newer than the release" newer "$it" $released
first=$it

echo 1 >"$source/tests/a"
version
is "a test of no commit: the same" "$first" "$it"

echo 2 >"$source/agent/a.c"
touch -d 2026-11-21T11:50:00Z "$source/agent/a.c"
version
is "a changed file: its time" "0.1.0+20261121.115000.g$id.modified" "$it"
holds "newer than the commit" newer "$it" "$first"
changed=$it
touch -d 2026-11-21T11:51:00Z "$source/agent/b.c"
version
is "a new file: its time" "0.1.0+20261121.115100.g$id.modified" "$it"

commit 2026-11-22T00:00:00+0000
version
is "another commit" "0.1.0+20261122.000000.g$id" "$it"
holds "newer than what it was made from" newer "$it" "$changed"
second=$it

mkdir "$dir/archive"
git_in archive HEAD | tar -x -C "$dir/archive"
version "$dir/archive"
is "an archive made by git: as the commit" "$second" "$it"
git init -q "$dir" # a repository around it is not its own
version "$dir/archive"
is "also within another repository" "$second" "$it"

cp -r "$source" "$dir/copy"
rm -r "$dir/copy/.git"
find "$dir/copy" -exec touch -d 2026-11-20T00:00:00Z {} +
touch -d 2026-11-23T01:02:03Z "$dir/copy/agent/a.c"
version "$dir/copy"
is "files without git: the newest one's time" 0.1.0+20261123.010203 "$it"

# A clone, a shallow clone and an archive of the last commit have this version, and the same time.
copies_are() { # TEXT VERSION
	local copy settings
	version
	is "$1" "$2" "$it"
	settings=$(<"$dir/version.cmake")
	rm -rf "$dir"/{clone,shallow,archive}
	git clone -q "$source" "$dir/clone"
	git clone -q --depth 1 "file://$source" "$dir/shallow"
	git_in archive --prefix archive/ HEAD | tar -x -C "$dir"
	for copy in clone shallow archive; do
		version "$dir/$copy"
		is "$1: $copy" "$settings" "$(<"$dir/version.cmake")"
	done
}

cp "$top"/packaging/{mark,version.cmake} "$source/packaging"
printf '#!/bin/sh\n' | install /dev/stdin "$source/tests/gate" # a complete gate; see tools/gate
echo 'project(triarch VERSION 0.1.0 LANGUAGES C' >"$source/CMakeLists.txt"
holds "untracked sources cannot be marked" grep -q "cannot mark a release" <("$source/packaging/mark" 2>&1)
git_in add -A
"$source/packaging/mark"
commit 2026-11-24T00:00:00+0000
copies_are "a marked release" 0.1.0
release=$(<"$dir/version.cmake")

echo 2 >"$source/tests/a"
commit 2026-11-25T00:00:00+0000
version
is "a test changes neither version nor time" "$release" "$(<"$dir/version.cmake")"

echo 3 >"$dir/archive/agent/a.c"
version "$dir/archive"
holds "a changed archive is newer than the release" newer "$it" 0.1.0
mv "$source"/agent/{b,c}.c
version
holds "so is a checkout with a renamed file" newer "$it" 0.1.0
mv "$source"/agent/{c,b}.c

echo 1 >"$source/README.md"
commit 2026-11-26T00:00:00+0000
copies_are "a later commit" "0.1.0+20261126.000000.g$id"
holds "is newer than the release" newer "$it" 0.1.0
echo "$id 0.1.0" >"$source/packaging/releases"
holds "a number cannot be released twice" grep -q "already in" <("$source/packaging/mark" 2>&1)
exit $failed
