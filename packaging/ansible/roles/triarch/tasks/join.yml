---
- name: Join with a single-use token
  vars:
    triarch_worker: "{{ ['--worker'] if 'workers' in group_names else [] }}"
    triarch_words: "{{ (triarch_token.stdout | regex_search('triarch join .*')).split() | reject('eq', '--worker') | list }}"
  block:
    - name: Check that the cluster has a master
      ansible.builtin.assert:
        that: triarch_sponsors | length > 0
        fail_msg: >-
          No master of the inventory has completed `triarch init` or `triarch join`. Run the playbook for {{ triarch_masters[0] }}.
          It creates a cluster only if no other machine is in use.
        quiet: true

    - name: Create a token
      ansible.builtin.command:
        argv: "{{ ['triarch', 'token', 'create', '--ttl', '10m', '--print-join-command'] + triarch_worker }}"
      delegate_to: "{{ triarch_sponsors[0] }}"
      register: triarch_token
      changed_when: true
      no_log: true

    - name: Run join
      ansible.builtin.command:
        argv: >-
          {{ triarch_words[:3] + triarch_worker + (['--witness'] if 'witnesses' in group_names else [])
             + ['--token-file', '-', '--discovery-token-ca-cert-hash', triarch_words[-1]] + triarch_join_options }}
        stdin: "{{ triarch_token.stdout }}"
      changed_when: true
      no_log: true
  rescue:
    # no_log also hides the error, and triarch prints no token on standard error.
    - name: Report the error
      ansible.builtin.fail:
        msg: "{{ ansible_failed_result.stderr_lines | default(ansible_failed_result.msg, true) }}"
