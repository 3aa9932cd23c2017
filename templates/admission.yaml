# Written by triarch for `profile: hardened`. To use another file, set --admission-control-config-file.
# The label pod-security.kubernetes.io/enforce of a namespace overrides the level.
apiVersion: apiserver.config.k8s.io/v1
kind: AdmissionConfiguration
plugins:
- name: PodSecurity
  configuration:
    apiVersion: pod-security.admission.config.k8s.io/v1
    kind: PodSecurityConfiguration
    defaults:
      enforce: baseline
      enforce-version: latest
      warn: baseline
      warn-version: latest
    exemptions:
      namespaces: [kube-system, kube-flannel]
