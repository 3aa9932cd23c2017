---
# Every node has kubelet.conf, whichever tool joined it. The file contains the cluster's CAs or their path.
- name: Read the CA certificates, one on each line  # noqa: risky-shell-pipe
  ansible.builtin.shell: |
    field() { sed -n "s/^ *$1: *//p" /etc/kubernetes/kubelet.conf | tr -d '\042\047'; }
    { field certificate-authority-data | base64 -d; cat "$(field certificate-authority)"; } 2>/dev/null |
      tr -d '\r' | awk '/^-----END/ { print text } { text = text $0 } /^-----BEGIN/ { text = "" }'
  delegate_to: "{{ item }}"
  loop: "{{ triarch_members }}"
  register: triarch_cas
  changed_when: false

# During a CA rotation, the nodes have different sets that overlap.
- name: Compare the CA certificates
  vars:
    triarch_known: "{{ triarch_cas.results | selectattr('stdout') | list }}"
  ansible.builtin.assert:
    that: triarch_known[item].stdout_lines | intersect(triarch_known[0].stdout_lines) | length > 0
    fail_msg: >-
      {{ triarch_known[item].item }} and {{ triarch_known[0].item }} belong to different clusters, or one has missed a CA rotation:
      their /etc/kubernetes/kubelet.conf files have no CA in common.
      Correct the inventory. If the masters were reinstalled, leave the other machines as they are, and restore their cluster
      from a snapshot: see docs/getting-started/automation.md.
    quiet: true
  loop: "{{ range(1, triarch_known | length) | list }}"
