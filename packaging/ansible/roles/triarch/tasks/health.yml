---
- name: Wait for healthy masters
  vars:
    triarch_report: "{{ triarch_status.stdout | from_json }}"
  block:
    # An unreachable member has no class.
    - name: Poll the status
      ansible.builtin.command: triarch status -o json
      register: triarch_status
      until:
        - triarch_status.rc == 0
        - triarch_report.class == 'healthy'
        - triarch_report.members | map(attribute='class', default='unreachable') | reject('eq', 'healthy') | list == []
        - triarch_report.members | selectattr('upkeep', 'true') | list == []
        - triarch_report.vip.owner | default('') | length > 0
      retries: "{{ triarch_health_timeout | int // 2 + 1 }}"
      delay: 2
      changed_when: false
      no_log: true  # hundreds of lines; the text below explains a failure
  rescue:
    - name: Read the status as text
      ansible.builtin.command: triarch status
      register: triarch_text
      changed_when: false
      failed_when: false

    - name: Stop before another master changes
      ansible.builtin.fail:
        msg: >-
          {{ ['The masters are not all healthy and idle. Fix the cause, then run the playbook again.']
             + triarch_text.stdout_lines + triarch_text.stderr_lines }}
