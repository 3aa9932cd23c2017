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

# All masters must answer, also with --limit: a reinstalled first master would otherwise create a second cluster.
- name: Find the machines that belong to the cluster
  ansible.builtin.shell: |
    journal=/var/lib/triarch/join/state.json
    if [ -e $journal ]; then
      grep -q '"finished": *true' $journal && echo member || echo joining
    elif [ -e {{ triarch_init_dir }} ]; then
      echo initializing
    elif [ -e /etc/kubernetes/kubelet.conf ] || [ -e /etc/triarch/members.json ]; then
      echo member
    else
      echo new
    fi
  delegate_to: "{{ item }}"
  loop: "{{ triarch_voters | union([inventory_hostname]) }}"
  register: triarch_survey
  changed_when: false

- name: Check that these machines belong to one cluster
  ansible.builtin.include_tasks: cluster.yml
  when: triarch_members | length > 1

- name: Install or upgrade the package
  ansible.builtin.import_tasks: package.yml

- name: Create the cluster
  ansible.builtin.include_tasks: init.yml
  when: triarch_creates_cluster | bool

- name: Join the cluster
  ansible.builtin.include_tasks: join.yml
  when: triarch_state != 'member' and not triarch_creates_cluster | bool

# An unchanged master is not checked: the unhealthy one may be a later machine whose join this run completes.
- name: Verify the change
  ansible.builtin.include_tasks: health.yml
  when: inventory_hostname in triarch_voters and (triarch_changes_version | bool or triarch_state != 'member')
