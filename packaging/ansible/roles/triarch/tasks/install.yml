---
# The lists are updated only after a failure, because an offline machine would wait for its mirrors each time.
- name: Install with the current package lists
  ansible.builtin.command:
    argv: "{{ triarch_packager.install + triarch_arguments }}"
  register: triarch_attempt
  changed_when: triarch_attempt.rc == 0
  failed_when: false

- name: Retry with new package lists
  when: triarch_attempt.rc != 0
  block:
    - name: Update the package lists
      ansible.builtin.command:
        argv: "{{ triarch_packager.refresh }}"
      changed_when: true
      failed_when: false  # the repository that fails may not be needed

    - name: Install again
      ansible.builtin.command:
        argv: "{{ triarch_packager.install + triarch_arguments }}"
      changed_when: true
