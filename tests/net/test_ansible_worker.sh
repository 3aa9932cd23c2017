#!/bin/bash
# The Ansible role on a worker that has already joined, with the real apt: missing package lists, an earlier package, and a worker of
# another cluster. Each machine is a chroot into an overlay of this system. lab/ansible covers init and join.
# Level: long, untimed
. "$(dirname "$0")/fixture.sh"
needs ansible-playbook dpkg-scanpackages
isolate "$@"
playbook=$(realpath "$(dirname "$0")/../../packaging/ansible/site.yml")
mount -t tmpfs tmpfs "$dir" && cd "$dir" || exit 1

machine() { # NAME: with the kubelet.conf of a new cluster
        mkdir -p "$1"{,.upper,.work,.tree}
        mount -t overlay overlay -o "lowerdir=/,upperdir=$1.upper,workdir=$1.work" "$1" && mount --rbind /dev "$1/dev" || exit 1
        "$triarch" init --root "$1.tree" --vip 192.0.2.100/24 --interface eth0 --apiserver-advertise-address 192.0.2.11 --node-name "$1" >/dev/null
        install -D -t "$1/etc/kubernetes" "$1.tree/etc/kubernetes/kubelet.conf" || exit 1
}

package() { # NAME VERSION DIRECTORY
        printf 'Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: none\nDescription: empty\n' "$1" "$2" |
                install -D -m 0644 /dev/stdin package/DEBIAN/control
        dpkg-deb --build package "$3" >/dev/null
}

play() { # VERSION: sets out
        ANSIBLE_HOME=$dir ANSIBLE_SSH_EXECUTABLE=$dir/ssh ANSIBLE_SSH_TRANSFER_METHOD=piped ANSIBLE_SSH_ARGS='' ANSIBLE_PIPELINING=1 \
                ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3 ansible-playbook -u root -i inventory --limit worker "$playbook" \
                -e "{triarch_package: $dir/triarch_$1_all.deb, triarch_dependencies: [needed]}" >log 2>&1 </dev/null
        out="status $?: $(chroot worker dpkg-query --show | xargs); $(grep -E '^(fatal|failed|ERROR)' log)"
}

cat >ssh <<END
#!/bin/bash
exec chroot "$dir/\${*: -2:1}" sh -c "\${*: -1}"
END
chmod +x ssh
printf '[masters]\nmaster\n[workers]\nworker\n' >inventory
machine master
machine worker
rm -rf worker/etc/apt/sources.list.d/* worker/var/lib/apt/lists/*
: >worker/var/lib/dpkg/status
echo 'deb [trusted=yes] copy:/mirror ./' >worker/etc/apt/sources.list
mkdir worker/mirror
package needed 1 worker/mirror
(cd worker/mirror && dpkg-scanpackages . >Packages 2>/dev/null)
package triarch 1 .
package triarch 2 .

play 2
expect "a worker of another cluster is refused, and gets no package" '^status 2: ; .*worker and master belong to different clusters'
# Two CAs, as during a rotation.
cat {worker,master}.tree/etc/kubernetes/pki/ca.crt >worker/etc/kubernetes/cas.crt
sed -i 's|certificate-authority-data: .*|certificate-authority: /etc/kubernetes/cas.crt|' worker/etc/kubernetes/kubelet.conf
play 2
expect "a member gets its packages, although apt had no lists" '^status 0: needed 1 triarch 2;'
play 1
expect "an earlier package is installed" '^status 0: needed 1 triarch 1;'
