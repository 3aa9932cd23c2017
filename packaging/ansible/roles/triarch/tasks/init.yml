---
- name: Run init with its files
  vars:
    triarch_files: "{{ {'config': triarch_config, 'bundle': triarch_bundle} | dict2items | selectattr('value') | list }}"
  block:
    - name: Create the directory for the files
      ansible.builtin.file:
        path: "{{ triarch_init_dir }}"
        state: directory
        mode: "0700"

    - name: Copy the configuration and the bundle
      ansible.builtin.copy:
        src: "{{ item.value }}"
        dest: "{{ triarch_init_dir }}/{{ item.key }}"
        mode: "0600"
      diff: false  # a configuration may contain passwords
      loop: "{{ triarch_files }}"

    - name: Run init
      ansible.builtin.command:
        argv: >-
          {{ ['triarch', 'init', '--skip-token-print']
             + (['--config', triarch_init_dir + '/config'] if triarch_config else [])
             + (['--bundle', triarch_init_dir + '/bundle'] if triarch_bundle else [])
             + triarch_init_options }}
      changed_when: true

    - name: Remove the files
      ansible.builtin.file:
        path: "{{ triarch_init_dir }}"
        state: absent
