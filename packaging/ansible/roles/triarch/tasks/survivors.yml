---
# No master belongs to a cluster. Either none was created yet, or all masters were reinstalled, and only the other machines show that.
- name: Find the workers that belong to a cluster
  ansible.builtin.shell: "{{ triarch_state_script }}"  # noqa: command-instead-of-shell
  delegate_to: "{{ item }}"
  loop: "{{ groups.workers | default([]) }}"
  register: triarch_worker_survey
  changed_when: false
  ignore_unreachable: true
  any_errors_fatal: false  # it would end the play before the explanation below

- name: Stop before an empty cluster takes the place of a lost one
  vars:
    triarch_answers: "{{ (triarch_survey.results + triarch_worker_survey.results | default([])) | selectattr('stdout', 'defined') | list }}"
    triarch_survivors: "{{ triarch_answers | rejectattr('stdout', 'in', ['new', 'initializing']) | map(attribute='item') | list }}"
    triarch_silent: "{{ (triarch_voters + groups.workers | default([])) | difference(triarch_answers | map(attribute='item') | list) }}"
  block:
    - name: Check that nothing remains of a cluster
      ansible.builtin.assert:
        that: triarch_survivors | length == 0
        fail_msg: >-
          No master belongs to a cluster, but these machines do, or have etcd's data: {{ triarch_survivors | join(', ') }}.
          No new cluster was created. Leave them as they are, and recover their cluster:
          run the playbook with `-e triarch_package_only=true --limit {{ triarch_masters[0] }}`, run `triarch recover` on that master
          as docs/operations/backup-restore.md describes, and then run the playbook as usual.
          If they belong to another cluster, correct the inventory.
        quiet: true

    - name: Check that all machines have answered
      ansible.builtin.assert:
        that: triarch_silent | length == 0
        fail_msg: >-
          No new cluster was created, because these machines are unreachable, and may belong to a cluster that has lost its masters:
          {{ triarch_silent | join(', ') }}. If so, see docs/operations/backup-restore.md and `triarch recover --help`.
          Otherwise, start them, or leave them out of the inventory until the cluster exists.
        quiet: true
