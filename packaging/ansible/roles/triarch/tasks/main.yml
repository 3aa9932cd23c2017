---
- name: Refuse the check mode
  ansible.builtin.fail:
    msg: This role does not support --check. For a preview, run `triarch init --dry-run` or `triarch join --dry-run`.
  when: ansible_check_mode

- name: Check the inventory
  ansible.builtin.assert:
    that:
      - triarch_masters | length > 0
      - group_names | intersect(['masters', 'witnesses', 'workers']) | length == 1
      - triarch_format in triarch_packagers
    fail_msg: >-
      The inventory needs at least one master, each machine in exactly one of the groups masters, witnesses and workers,
      and a .deb or .rpm file in triarch_package.
    quiet: true

- name: Check that the masters are changed one at a time
  ansible.builtin.assert:
    that: ansible_play_batch | intersect(triarch_voters) | length <= 1
    fail_msg: "Two restarting agents leave the VIP without a majority. Set `serial: 1` in the play."
    quiet: true

- name: Check whether this machine belongs to a cluster
  ansible.builtin.shell: "{{ triarch_state_script }}"  # noqa: command-instead-of-shell
  register: triarch_own
  changed_when: false
  when: triarch_package_only | bool

# All masters must answer, also with --limit: a reinstalled first master would otherwise create a second cluster.
- name: Find the machines that belong to the cluster
  ansible.builtin.shell: "{{ triarch_state_script }}"  # noqa: command-instead-of-shell
  delegate_to: "{{ item }}"
  loop: "{{ ([] if triarch_package_only | bool and triarch_own.stdout != 'member' else triarch_voters) | union([inventory_hostname]) }}"
  register: triarch_survey
  changed_when: false

- name: Check that no cluster has lost its masters
  ansible.builtin.include_tasks: survivors.yml
  when: inventory_hostname in triarch_voters and not triarch_sponsors and not triarch_package_only | bool

- name: Check that these machines belong to one cluster
  ansible.builtin.include_tasks: cluster.yml
  when: triarch_members | length > 1

- name: Install or upgrade the package
  ansible.builtin.import_tasks: package.yml

- name: Create the cluster
  ansible.builtin.include_tasks: init.yml
  when: triarch_creates_cluster | bool and not triarch_package_only | bool

- name: Join the cluster
  ansible.builtin.include_tasks: join.yml
  when: triarch_state != 'member' and not triarch_creates_cluster | bool and not triarch_package_only | bool

# An unchanged master is not checked: the unhealthy one may be a later machine whose join this run completes.
- name: Verify the change
  ansible.builtin.include_tasks: health.yml
  when:
    - inventory_hostname in triarch_voters
    - (triarch_changes_version | bool if triarch_state == 'member' else not triarch_package_only | bool)
