# The Ansible role on machines that are chroots into overlays of this system. A machine that does not exist is unreachable.
# shellcheck shell=bash
. "$(dirname "${BASH_SOURCE[0]}")/fixture.sh"
playbook=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../../packaging/ansible/site.yml")

enter_project() {
        mount -t tmpfs tmpfs "$dir" && cd "$dir" || exit 1
        cat >ssh <<END
#!/bin/bash
[ -d "$dir/\${*: -2:1}" ] || exit 255
exec chroot "$dir/\${*: -2:1}" sh -c "\${*: -1}"
END
        chmod +x ssh
}

machine() { # NAME: without packages and package sources
        mkdir -p "$1"{,.upper,.work}
        mount -t overlay overlay -o "lowerdir=/,upperdir=$1.upper,workdir=$1.work" "$1" && mount --rbind /dev "$1/dev" || exit 1
        rm -rf "$1"/etc/apt/sources.list.d/* "$1"/var/lib/apt/lists/* "$1"/etc/{kubernetes,triarch} "$1"/var/lib/{etcd,triarch}
        : >"$1/etc/apt/sources.list"
        : >"$1/var/lib/dpkg/status"
}

make_member() { # NAME: gives it the kubelet.conf of a new cluster
        mkdir "$1.tree"
        "$triarch" init --root "$1.tree" --vip 192.0.2.100/24 --interface eth0 --apiserver-advertise-address 192.0.2.11 --node-name "$1" >/dev/null
        install -D -t "$1/etc/kubernetes" "$1.tree/etc/kubernetes/kubelet.conf" || exit 1
}

package() { # NAME VERSION DIRECTORY: with the files below ./package
        printf 'Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: none\nDescription: empty\n' "$1" "$2" |
                install -D -m 0644 /dev/stdin package/DEBIAN/control
        dpkg-deb --build package "$3" >/dev/null
}

packages_of() { chroot "$1" dpkg-query --show | xargs; } # NAME

play() { # VERSION [OPTION...]: sets status, and out to the errors
        ANSIBLE_HOME=$dir ANSIBLE_SSH_EXECUTABLE=$dir/ssh ANSIBLE_SSH_TRANSFER_METHOD=piped ANSIBLE_SSH_ARGS='' ANSIBLE_PIPELINING=1 \
                ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3 ansible-playbook -u root -i inventory "$playbook" \
                -e "{triarch_package: $dir/triarch_$1_all.deb, triarch_dependencies: []}" "${@:2}" >log 2>&1 </dev/null
        status=$?
        out=$(grep -E '^(fatal|failed|ERROR)' log)
}
