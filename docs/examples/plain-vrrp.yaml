# yaml-language-server: $schema=/usr/share/triarch/triarch.schema.json
# A standalone agent without Kubernetes that speaks standard VRRP, for example next to keepalived or a router.
# VRRP has no authentication, and a network partition gives the VIP two holders (split brain).
# Save this as /etc/triarch/config.yaml and run `systemctl enable --now triarch-agent`.
apiVersion: triarch.dev/v1alpha1
kind: AgentConfiguration
vip:
  address: 172.18.0.192/22
  transport: ip
  virtualRouterID: 51
  advertisementInterval: 1s
  priority: 200 # different on each machine; the highest holds the VIP
  preempt: always
