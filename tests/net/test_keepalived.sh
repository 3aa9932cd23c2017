#!/bin/bash
# For each keepalived.conf in keepalived_cases.py, adopt must accept the file, and must derive the version, interval, priority and
# password that the real keepalived sends.
# Level: ci, untimed
set -eu
if [ "$(id -u)" != 0 ] || ! command -v keepalived >/dev/null; then
        echo "skipped: needs root and keepalived"
        exit 77
fi
dir=$(mktemp -d /tmp/triarch-keepalived-XXXXXX)
trap 'rm -rf "$dir"' EXIT
unshare --net --pid --fork --kill-child --mount-proc \
        /usr/bin/python3 "$(dirname "$0")/keepalived_cases.py" "$(realpath "${TRIARCH:-${BUILD:-build/release}/triarch}")" "$dir"
