# Runs the Ansible role on the machines in `nodes`; sourced after changes.sh and bundles.sh.
# shellcheck shell=bash disable=SC2154 # the variables of lib.sh, cluster.sh and the scenario

project=$lab_state/ansible
playbook=$lab_source/packaging/ansible/site.yml

# Boots bare machines without triarch, and creates the bundle.
ansible_prepare() {
        local name

        rm -rf "$project" && mkdir "$project"
        use_bare_machines
        machines_fresh "${nodes[@]}"
        bundle_ensure "$kube_minor"
        install_libnftables "${nodes[@]}" # the lab has no mirror
        for name in "${nodes[@]}"; do
                on "$name" dpkg --purge triarch >/dev/null
        done
}

play() { # [OPTION...]
        timed env ANSIBLE_HOME="$project" ANSIBLE_SSH_EXECUTABLE="$lab_dir/ansible-ssh" ANSIBLE_SSH_TRANSFER_METHOD=piped \
                ANSIBLE_SSH_ARGS= ANSIBLE_PIPELINING=1 ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3 ANSIBLE_NOCOLOR=1 \
                ansible-playbook -vvv --diff -u root -i "$project/inventory.yml" "$playbook" "$@"
        cat "$log" >>"$project/output"
        say "  ansible-playbook $*: status $status after $seconds s"
        sed -nE '/^(fatal|ERROR)/,+8p; /^host. +: ok=/p' "$log" | cut -c1-250 | sed 's/^/    /'
}

all_have() { # PACKAGE
        local name

        for name in "${nodes[@]}"; do
                [ "$(on "$name" dpkg-query -W triarch)" = "$(dpkg-deb -W "$1")" ] || return 1
        done
}
