---
- name: Create the directory for the package
  ansible.builtin.file:
    path: "{{ triarch_cache_dir }}"
    state: directory
    mode: "0755"

- name: Copy the package
  ansible.builtin.copy:
    src: "{{ triarch_package }}"
    dest: "{{ triarch_package_copy }}"
    mode: "0644"

- name: Read the version of the package
  ansible.builtin.command:
    argv: "{{ triarch_packager.offered + [triarch_package_copy] }}"
  register: triarch_offered
  changed_when: false

- name: Read the installed version
  ansible.builtin.command:
    argv: "{{ triarch_packager.installed }}"
  register: triarch_installed
  changed_when: false
  failed_when: triarch_installed.rc not in [0, 1]

- name: Change the version
  when: triarch_installed.stdout != triarch_offered.stdout
  environment:
    DEBIAN_FRONTEND: noninteractive
  block:
    - name: Check that this agent may restart
      ansible.builtin.include_tasks: health.yml
      when: inventory_hostname in triarch_voters and triarch_state == 'member'

    - name: Install the dependencies
      ansible.builtin.command:
        argv: "{{ triarch_packager.install + triarch_packager.keep_versions + triarch_dependencies }}"
      when: triarch_dependencies | length > 0
      changed_when: true

    - name: Install the package
      ansible.builtin.command:
        argv: "{{ triarch_packager.install + [triarch_package_copy] }}"
      register: triarch_install
      changed_when: true
