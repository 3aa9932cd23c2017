#include "agent/diagnostics/check/problems.h"

#define CONSEQUENCE "The pod network is broken. Fix that first."
#define NO_CONTROLLER                                                                                        \
        "No controller enforces NetworkPolicies there. With flannel, set `flannel.networkPolicies: true`. "  \
        "If it is set, run `kubectl -n kube-system describe pods -l app=kube-network-policies`: the node "   \
        "needs that image, and the kernel module nft_queue."

const struct check_problem check_problems[] = {
        [PROBLEM_NOT_READY] = { CHECK_TEST_PODS, CHECK_FAILED, CHECK_ON, "the node is not Ready",
                                "The machine is off, its kubelet cannot reach the API, or it has no network "
                                "plugin. Run `kubectl describe node` for the reason." },
        [PROBLEM_NO_START] = { CHECK_TEST_PODS, CHECK_FAILED, CHECK_ON, "a test pod did not start",
                               "The network plugin or the container runtime is failing, the node is short of "
                               "resources, or a wrong MTU stalls its connection to the API. Read `journalctl "
                               "-u kubelet` there. For a slow node, raise --timeout." },
        [PROBLEM_TOO_SLOW] = { CHECK_TEST_PODS, CHECK_SKIPPED, CHECK_ON,
                               "a test pod did not complete in time",
                               "The node is overloaded. Run the command again with a longer --timeout." },
        [PROBLEM_NO_PROGRAM] = { CHECK_TEST_PODS, CHECK_SKIPPED, CHECK_ON, "a test pod cannot run triarch",
                                 "triarch is missing or too old on the node, or a security policy blocks it. "
                                 "Only pings to the node's pod, its logs and its ports can be tested. "
                                 "Install this release there." },
        [PROBLEM_NO_IMAGE] = { CHECK_TEST_PODS, CHECK_SKIPPED, CHECK_ON, "the test image is missing",
                               "The node's pause image has another name. Find it with `crictl images`, and "
                               "pass it with --image." },
        [PROBLEM_REJECTED] = { CHECK_TEST_PODS, CHECK_SKIPPED, CHECK_ON, "a test pod was rejected",
                               "The node is full, or a quota or an admission policy forbids the pod. The "
                               "pods need hostPath volumes and the host network in kube-system." },
        [PROBLEM_UNSUPPORTED] = { CHECK_TEST_PODS, CHECK_SKIPPED, CHECK_ON, "the platform is not supported",
                                  "The test pods need Linux on amd64 or arm64. Choose other workers with "
                                  "--nodes." },
        [PROBLEM_BLOCKED_VXLAN] = { CHECK_TEST_NETWORK, CHECK_FAILED, CHECK_BETWEEN,
                                    "pods cannot reach each other",
                                    "A firewall blocks flannel's VXLAN traffic or forwarded packets, or "
                                    "flannel is not running. Open UDP port 8472 between the nodes, and check "
                                    "the pods in kube-flannel." },
        [PROBLEM_BLOCKED_WIREGUARD] = { CHECK_TEST_NETWORK, CHECK_FAILED, CHECK_BETWEEN,
                                        "pods cannot reach each other",
                                        "A firewall blocks flannel's WireGuard traffic or forwarded packets, "
                                        "or flannel is not running. Open UDP ports 51820 and 51821 between "
                                        "the nodes, and check the pods in kube-flannel." },
        [PROBLEM_BLOCKED] = { CHECK_TEST_NETWORK, CHECK_FAILED, CHECK_BETWEEN, "pods cannot reach each other",
                              "A firewall drops forwarded packets or the network plugin's traffic, or a "
                              "route is missing. Check the firewall, `ip route` and the plugin's pods on "
                              "these nodes." },
        [PROBLEM_BLOCKED_LOCALLY] = { CHECK_TEST_NETWORK, CHECK_FAILED, CHECK_ON,
                                      "pods of the same node cannot reach each other",
                                      "The node's firewall drops forwarded packets, or a NetworkPolicy "
                                      "isolates the pods of kube-system. Check both, and the sysctl "
                                      "net.ipv4.ip_forward." },
        [PROBLEM_ONLY_PINGS] = { CHECK_TEST_NETWORK, CHECK_FAILED, CHECK_BETWEEN,
                                 "pings work, but TCP connections of pods fail",
                                 "A firewall or a NetworkPolicy filters TCP, or checksum offload damages "
                                 "tunneled packets. For the latter, try `ethtool -K DEVICE "
                                 "tx-checksum-ip-generic off` on the tunnel device, such as flannel.1." },
        [PROBLEM_BLACK_HOLE] = { CHECK_TEST_MTU, CHECK_FAILED, CHECK_BETWEEN, "full-size packets are lost",
                                 "The pod network's MTU is too large for the network between the nodes. Give "
                                 "all nodes and switches the same MTU, or lower the network plugin's MTU and "
                                 "recreate the pods." },
        [PROBLEM_LOWER_MTU] = { CHECK_TEST_MTU, CHECK_WARNING, CHECK_BETWEEN,
                                "full-size packets depend on path MTU discovery",
                                "An interface on the path has a smaller MTU than the pods. TCP adapts, but "
                                "large UDP packets can be lost. Compare `ip link` on the nodes with the "
                                "network plugin's MTU." },
        [PROBLEM_NO_PINGS] = { CHECK_TEST_MTU, CHECK_SKIPPED, CHECK_BETWEEN, "pings get no reply",
                               "A firewall or a policy blocks ICMP, which this test and path MTU discovery "
                               "need. Allow ICMP between pods." },
        [PROBLEM_SERVICE_NETWORK] = { CHECK_TEST_SERVICE, CHECK_FAILED, CHECK_ON,
                                      "connections to a Service fail", CONSEQUENCE },
        [PROBLEM_SERVICE_POD] = { CHECK_TEST_SERVICE, CHECK_FAILED, CHECK_ON,
                                  "pods cannot connect to a Service",
                                  "kube-proxy or its replacement is not working there, or br_netfilter is "
                                  "not loaded. Read kube-proxy's log. If all nodes are affected, also check "
                                  "kube-controller-manager." },
        [PROBLEM_SERVICE_HOST] = { CHECK_TEST_SERVICE, CHECK_FAILED, CHECK_ON,
                                   "the host cannot connect to a Service",
                                   "A firewall or a NetworkPolicy blocks traffic from the host to pods, or "
                                   "checksum offload damages tunneled packets. Webhooks need this path. Try "
                                   "`ethtool -K DEVICE tx-checksum-ip-generic off` on the tunnel device." },
        [PROBLEM_SERVICE_ROUTE] = { CHECK_TEST_SERVICE, CHECK_WARNING, CHECK_ON,
                                    "the host has no route to Services",
                                    "The machine has no default route. Pods are not affected, but the API "
                                    "server cannot call webhooks. If you use them, add a route for the "
                                    "Service network." },
        [PROBLEM_DNS_NETWORK] = { CHECK_TEST_DNS, CHECK_FAILED, CHECK_ON, "DNS lookups fail", CONSEQUENCE },
        [PROBLEM_DNS_SILENT] = { CHECK_TEST_DNS, CHECK_FAILED, CHECK_ON, "DNS lookups fail",
                                 "CoreDNS is down or unreachable. Run `kubectl -n kube-system get pods -l "
                                 "k8s-app=kube-dns`, and check kube-proxy and the kubelet's clusterDNS." },
        [PROBLEM_DNS_WRONG] = { CHECK_TEST_DNS, CHECK_FAILED, CHECK_ON,
                                "DNS gives a wrong answer for a new Service",
                                "CoreDNS cannot reach the API or serves another cluster domain, or the pods "
                                "use another DNS server. Read CoreDNS's log, and check the kubelet's "
                                "clusterDNS." },
        [PROBLEM_API_SILENT] = { CHECK_TEST_API, CHECK_FAILED, CHECK_ON, "pods cannot reach the API",
                                 "A firewall blocks traffic from pods to the masters, kube-proxy is not "
                                 "working, or an API server is down. Run `triarch status` and `kubectl get "
                                 "endpointslice kubernetes`." },
        [PROBLEM_API_DENIED] = { CHECK_TEST_API, CHECK_FAILED, CHECK_ON, "API requests from pods fail",
                                 "The masters' clocks or service account keys differ, or an API server's "
                                 "certificate is not valid for the Service's IP. Run `triarch status` and "
                                 "`triarch certs check-expiration`." },
        [PROBLEM_ADDRESS_UNUSED] = { CHECK_TEST_LOGS, CHECK_FAILED, CHECK_ON, "no host has the node IP",
                                     "The node runs pods, so its address has probably changed. Run `triarch "
                                     "status` on it, which shows what to do." },
        [PROBLEM_LOGS_PORT] = { CHECK_TEST_LOGS, CHECK_FAILED, CHECK_ON, "`kubectl logs` fails",
                                "The API server cannot connect to the kubelet. Open the kubelet's TCP port "
                                "(10250 by default) for the masters, and check the node's address in "
                                "`kubectl get nodes -o wide`." },
        [PROBLEM_LOGS_TLS] = { CHECK_TEST_LOGS, CHECK_FAILED, CHECK_ON, "`kubectl logs` fails",
                               "The kubelet has no valid serving certificate. Run `triarch node approve` and "
                               "`kubectl get csr`." },
        [PROBLEM_LOGS_OTHER] = { CHECK_TEST_LOGS, CHECK_FAILED, CHECK_ON, "`kubectl logs` fails",
                                 "The kubelet rejects the API server, or cannot read the log. Read "
                                 "`journalctl -u kubelet` there." },
        [PROBLEM_PORT_BLOCKED] = { CHECK_TEST_PORTS, CHECK_FAILED, CHECK_TOWARD, "a port is blocked",
                                   "A firewall on one of the nodes, or between them, drops the traffic. Open "
                                   "the port. If all ports of a node fail, check first that it still has "
                                   "that address." },
        [PROBLEM_PORT_CLOSED] = { CHECK_TEST_PORTS, CHECK_FAILED, CHECK_TOWARD, "a port is closed",
                                  "A firewall rejects the connection, or the program is not listening on "
                                  "that address. Check the firewall and `ss -ltn` there." },
        [PROBLEM_SOCKET_CLOSED] = { CHECK_TEST_PORTS, CHECK_WARNING, CHECK_TOWARD, "a port is closed",
                                    "triarch-enroll.socket or triarch-logs.socket is not running there, or a "
                                    "firewall rejects the connection. Joins need the first. `triarch logs`, "
                                    "`triarch report --all` and `triarch cluster readdress` need the "
                                    "second." },
        [PROBLEM_NO_SESSION] = { CHECK_TEST_PORTS, CHECK_FAILED, CHECK_BETWEEN,
                                 "the agents cannot reach each other",
                                 "A firewall blocks the port, an agent is stopped, or the VIP keys differ. "
                                 "Run `triarch status` on these masters." },
        [PROBLEM_NO_AGENT] = { CHECK_TEST_PORTS, CHECK_SKIPPED, CHECK_ON,
                               "the agent does not report on all other masters",
                               "The agent is stopped, or a master is not yet a member of the VIP. Run "
                               "`triarch status` there." },
        [PROBLEM_DISK_TOO_SLOW] = { CHECK_TEST_DISK, CHECK_FAILED, CHECK_ON, "etcd's disk is too slow",
                                    "The disk is slow, failing or shared with a busy program, so etcd can "
                                    "lose its leader. Give etcd an SSD of its own." },
        [PROBLEM_DISK_SLOW] = { CHECK_TEST_DISK, CHECK_WARNING, CHECK_ON, "etcd's disk is slow at times",
                                "The disk is slow or shared with a busy program. etcd recommends under 10 ms "
                                "for 99% of the calls. Give etcd an SSD of its own." },
        [PROBLEM_NO_METRICS] = { CHECK_TEST_DISK, CHECK_SKIPPED, CHECK_ON, "etcd reports no fsync times",
                                 "etcd is down, or does not serve its metrics at health.etcd.endpoint. Run "
                                 "`triarch status` there." },
        [PROBLEM_POLICY_UNUSABLE] = { CHECK_TEST_POLICY, CHECK_WARNING, CHECK_ON,
                                      "a denied connection succeeds", NO_CONTROLLER },
        [PROBLEM_POLICY_IGNORED] = { CHECK_TEST_POLICY, CHECK_FAILED, CHECK_ON,
                                     "a denied connection succeeds", NO_CONTROLLER },
        [PROBLEM_POLICY_BLOCKS] = { CHECK_TEST_POLICY, CHECK_FAILED, CHECK_ON, "an allowed connection fails",
                                    "The controller for NetworkPolicies hangs there, or cannot reach the "
                                    "API. Read its log, and delete its pod." },
};
