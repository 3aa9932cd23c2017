#!/bin/bash
# The holder loses its large replies, which none of its own checks can see, and the VIP moves. lab/tolerance-holder has more
# such faults, and checks the target of 10 s on an idle machine.
# Step of lab/offline
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
lab_enter "$@"
# shellcheck source=tests/lab/holder_faults.sh
source "$lab_dir/holder_faults.sh"

cluster_ensure
broken=$(vip_holders)
drop output oifname host0 tcp sport 6443 meta length gt 1000
expect "a client can use the VIP again" wait_until 60 livez
expect "because it has left $broken" [ "$(vip_holders)" != "$broken" ]
expect "status names the cause" grep "^$broken .*failed.*clients cannot use this API server through the VIP" <(on "$broken" triarch status)
heal
finish
