# Two masters and a witness, one minor version behind the default. Sourced by the tests that upgrade them.
source "$(dirname "${BASH_SOURCE[0]}")/changes.sh"

images_of() { # VERSION
        on host1 kubeadm config images list --kubernetes-version "$1" 2>/dev/null
}

etcd_is() { # TAG: the mirror pod of each member has it
        [ "$(k -n kube-system get pods -l component=etcd -o custom-columns=:spec.containers[0].image --no-headers | grep -c ":$1$")" = 3 ]
}

real_cluster() {
        use_old_version
        cluster_make host1 host2
        join_options=(--witness)
        cluster_join host3
        old=$(kube_version_of "$kube_old_minor") next=$kube_version
        next_images=$(images_of "$next")
        next_etcd=$(sed -n 's|.*/etcd:||p' <<<"$next_images")
        k create configmap before >/dev/null
}
