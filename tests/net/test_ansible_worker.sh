#!/bin/bash
# The Ansible role on a worker that has already joined, with the real apt: missing package lists, an earlier package, and a worker of
# another cluster. lab/ansible covers init and join.
# Level: long, untimed
. "$(dirname "$0")/ansible.sh"
needs ansible-playbook dpkg-scanpackages
isolate "$@"
enter_project

install_on_worker() { # VERSION: sets out
        play "$1" --limit worker -e '{triarch_dependencies: [needed]}'
        out="status $status: $(packages_of worker); $out"
}

printf '[masters]\nmaster\n[workers]\nworker\n' >inventory
for name in master worker; do
        machine $name
        make_member $name
done
echo 'deb [trusted=yes] copy:/mirror ./' >worker/etc/apt/sources.list
mkdir worker/mirror
package needed 1 worker/mirror
(cd worker/mirror && dpkg-scanpackages . >Packages 2>/dev/null)
package triarch 1 .
package triarch 2 .

install_on_worker 2
expect "a worker of another cluster is refused, and gets no package" '^status 2: ; .*worker and master belong to different clusters'
# Two CAs, as during a rotation.
cat {worker,master}.tree/etc/kubernetes/pki/ca.crt >worker/etc/kubernetes/cas.crt
sed -i 's|certificate-authority-data: .*|certificate-authority: /etc/kubernetes/cas.crt|' worker/etc/kubernetes/kubelet.conf
install_on_worker 2
expect "a member gets its packages, although apt had no lists" '^status 0: needed 1 triarch 2;'
install_on_worker 1
expect "an earlier package is installed" '^status 0: needed 1 triarch 1;'
