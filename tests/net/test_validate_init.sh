#!/bin/bash
# `config validate` and `init` agree on the files of validate_init.py, on a machine with the address 192.0.2.11/24.
# Level: long, untimed
. "$(dirname "$0")/fixture.sh"
needs ip python3
isolate "$@"

ip link add eth0 type veth peer name other && ip link set eth0 up && ip address add 192.0.2.11/24 dev eth0 || exit 1
python3 "$(dirname "$0")/validate_init.py" "$triarch" "$dir" "$@"
