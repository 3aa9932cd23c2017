---
# Installs or upgrades triarch, creates the cluster, and joins new machines. See docs/getting-started/automation.md.
- name: Set up the masters and witnesses, one at a time
  hosts: masters:witnesses
  serial: 1
  any_errors_fatal: true
  become: true
  gather_facts: false
  roles:
    - triarch

- name: Set up the workers
  hosts: workers
  serial: 5
  become: true
  gather_facts: false
  roles:
    - triarch
