# Changes of a master after which a protection would lapse, each with its remedy; sourced after findings.sh.
# shellcheck shell=bash disable=SC2154 # the variables of lib.sh and cluster.sh

lapse_manifest_copy() { # MASTER
        on "$1" cp /etc/kubernetes/manifests/kube-apiserver.yaml{,.bak}
        expect_cured "$1" ManifestCopy
        expect "the API server runs" poll 120 livez "${machine_address[$1]}"
}

lapse_no_snapshot() { # MASTER
        on "$1" sh -c 'systemctl stop triarch-snapshot.timer; rm -f /var/lib/triarch/snapshots/*; touch -d "-3 days" /etc/triarch/cluster.uid'
        expect_cured "$1" Snapshot
}

agent_is_healthy_on() { # MASTER
        [[ $(on "$1" triarch status) =~ $'\n'$1\ +[^\ ]+\ +healthy ]]
}

lapse_private_files() { # MASTER
        on "$1" chmod -R go= /etc/kubernetes/pki /etc/triarch
        expect_cured "$1" AgentFiles
        on "$1" sh -c 'chmod -R go= /etc/triarch; rm -f /var/lib/triarch-agent/spare-*'
        expect "the agent also starts without the remedy" on "$1" systemctl restart triarch-agent
        expect "and checks its API server" poll 60 agent_is_healthy_on "$1"
}

lapse_interface_forwarding() { # MASTER
        on "$1" sysctl -qw net.ipv4.conf.host0.forwarding=0
        expect_cured "$1" Sysctl
}

lapse_flushed_rules() { # MASTER
        expect "the API's cluster IP answers" poll 60 reaches_cluster_ip "$1"
        # A node's first finding labels its Node, and kube-proxy then writes all rules again. So this one must be the second.
        on "$1" systemctl -q disable kubelet
        expect "the Node has the label" poll 90 eval "has_finding $1 Service-kubelet && k get nodes -l triarch.dev/findings | grep -w $1"
        # A change of endpoints can make kube-proxy write all rules again.
        for _ in 1 2 3; do
                on "$1" iptables -t nat -F
                ! poll 20 has_finding "$1" ServiceRules || break
        done
        expect_cured "$1" ServiceRules
        expect "the cluster IP answers again" poll 60 reaches_cluster_ip "$1"
        expect_cured "$1" Service-kubelet
}

reaches_cluster_ip() { # MASTER
        on "$1" timeout 1 bash -c ': </dev/tcp/10.96.0.1/443' 2>/dev/null
}
