---
triarch_masters: "{{ groups.masters | default([]) }}"
triarch_voters: "{{ triarch_masters + groups.witnesses | default([]) }}"

triarch_health_retries: "{{ triarch_health_timeout | int // 2 + 1 }}"

triarch_cache_dir: /var/cache/triarch-ansible
# This directory exists from the start of `triarch init` until it succeeds.
triarch_init_dir: /var/lib/triarch-ansible

# Commands are used because the apt module needs python3-apt, which an offline machine may lack.
triarch_packagers:
  deb:
    dependencies: [chrony, iptables, libarchive13, libnftables1]
    installed: [dpkg-query, --show, --showformat, "${db:Status-Status} ${Version}", triarch]
    offered: [dpkg-deb, --showformat, "installed ${Version}", --show]
    install: [apt-get, install, --yes, -o, DPkg::Lock::Timeout=120]
    keep_versions: [--no-upgrade]
    any_version: [--allow-downgrades]
    refresh: [apt-get, update]
  rpm:
    dependencies: [chrony, iptables, libarchive, nftables]
    installed: [rpm, --query, triarch]
    offered: [rpm, --query, --package]
    install: [dnf, install, --assumeyes]
    keep_versions: [--nobest]
    any_version: []
    refresh: [dnf, makecache, --refresh]
triarch_format: "{{ triarch_package.split('.') | last }}"
triarch_packager: "{{ triarch_packagers[triarch_format] }}"
triarch_package_copy: "{{ triarch_cache_dir }}/triarch.{{ triarch_format }}"
triarch_changes_version: "{{ triarch_installed.stdout != triarch_offered.stdout }}"

# A running etcd locks its database. On a machine that belongs to no cluster, it is the operator's own, such as an external etcd.
triarch_state_script: |
  etcd_runs() { flock --nonblock --shared --conflict-exit-code 75 0 </var/lib/etcd/member/snap/db; [ $? = 75 ]; }
  journal=/var/lib/triarch/join/state.json
  if [ -e $journal ]; then
    grep -q '"finished": *true' $journal && echo member || echo joining
  elif [ -e {{ triarch_init_dir }} ]; then
    echo initializing
  elif [ -e /etc/kubernetes/kubelet.conf ] || [ -e /etc/triarch/members.json ]; then
    echo member
  elif [ -e /var/lib/etcd/member ] && ! etcd_runs; then
    echo data
  else
    echo new
  fi

# From the survey in tasks/main.yml.
triarch_state: "{{ (triarch_survey.results | selectattr('item', 'eq', inventory_hostname) | first).stdout }}"
triarch_members: "{{ triarch_survey.results | selectattr('stdout', 'eq', 'member') | map(attribute='item') | list }}"
triarch_sponsors: "{{ triarch_members | select('in', triarch_masters) | list }}"
triarch_joined_voters: "{{ triarch_members | union([inventory_hostname]) | intersect(triarch_voters) }}"
triarch_in_use: "{{ triarch_survey.results | rejectattr('stdout', 'eq', 'new') | map(attribute='item') | list }}"
triarch_creates_cluster: >-
  {{ inventory_hostname == triarch_masters[0] and triarch_state in ['new', 'initializing']
     and not triarch_in_use | difference([inventory_hostname]) }}
