#!/bin/bash
# For each keepalived.conf in keepalived_cases.py, adopt must accept the file, and must derive the version, interval, priority and
# password that the real keepalived sends.
# Level: long, untimed
. "$(dirname "$0")/fixture.sh"
needs keepalived
isolate "$@"
python3 "$here/keepalived_cases.py" "$triarch" "$dir"
