---
# Without a VIP, the agents do not exchange their health. Before an upgrade, the earlier release answers these commands. Its
# `status` may know nothing of the other masters, and its `master list` may take a witness for a master without an API server.
- name: Wait until `triarch master list` shows all masters as up
  vars:
    triarch_listed: "{{ (triarch_list.stdout | from_json).masters | rejectattr('etcd', 'eq', 'learner') | list }}"
  ansible.builtin.command: triarch master list -o json
  register: triarch_list
  until:
    - triarch_list.rc == 0
    - triarch_listed | rejectattr('up') | list == []
    - triarch_listed | rejectattr('serves') | list | length <= triarch_joined_voters | difference(triarch_masters) | length
  retries: "{{ triarch_health_retries }}"
  delay: 2
  changed_when: false

- name: Wait until `triarch status` on each other master shows a healthy agent
  ansible.builtin.command: triarch status -o json
  delegate_to: "{{ item }}"
  loop: "{{ triarch_joined_voters | difference([inventory_hostname]) }}"
  register: triarch_peer
  until: triarch_peer.rc == 0 and (triarch_peer.stdout | from_json).class == 'healthy'
  retries: "{{ triarch_health_retries }}"
  delay: 2
  changed_when: false
  no_log: true  # hundreds of lines

- name: Wait until no master holds the maintenance lock
  ansible.builtin.command: triarch maintenance status -o json
  register: triarch_lock
  until: triarch_lock.rc == 0 and (triarch_lock.stdout | from_json).turn is none
  retries: "{{ triarch_health_retries }}"
  delay: 2
  changed_when: false
