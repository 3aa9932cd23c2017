/* The ports of a control plane. A port also appears in templates/ if a component's file contains it. */
#ifndef AGENT_BASE_PORTS_H
#define AGENT_BASE_PORTS_H

#define PORT_API_SERVER          6443 /* kubeadm's default: localAPIEndpoint.bindPort */
#define PORT_ETCD_CLIENTS        2379
#define PORT_ETCD_MEMBERS        2380
#define PORT_ETCD_METRICS        2381
#define PORT_KUBELET             10250
#define PORT_KUBELET_HEALTHZ     10248
#define PORT_PROXY_METRICS       10249
#define PORT_PROXY_HEALTHZ       10256
#define PORT_CONTROLLER_MANAGER  10257
#define PORT_SCHEDULER           10259
#define PORT_FLANNEL_HEALTHZ     8081
#define PORT_FLANNEL_VXLAN       8472 /* UDP, like the next two: flannel's defaults */
#define PORT_FLANNEL_WIREGUARD   51820
#define PORT_FLANNEL_WIREGUARD_6 51821 /* its tunnel over IPv6 */
#define PORT_CHRONY              323   /* chronyd's command port, UDP */
#define PORT_ENROLL              7644  /* default of enrollPort */
#define PORT_METRICS             7645  /* default of metrics: the agent's loopback port */
#define PORT_BUNDLE              7646  /* triarch-bundle.socket */
#define PORT_LOGS                7647  /* triarch-logs.socket */
#define PORT_POLICIES_METRICS    7649  /* kube-network-policies, on the loopback address */

/* Converts a port to a string literal: "https://[::1]:" PORT_TEXT(PORT_ETCD_CLIENTS) */
#define PORT_TEXT(port)  PORT_TEXT_(port)
#define PORT_TEXT_(port) #port

#endif
