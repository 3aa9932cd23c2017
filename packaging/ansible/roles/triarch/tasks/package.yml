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
  when: triarch_changes_version | bool
  environment:
    DEBIAN_FRONTEND: noninteractive
  block:
    - name: Read the state of the agent
      ansible.builtin.command: systemctl is-active triarch-agent  # noqa: command-instead-of-module
      register: triarch_agent
      changed_when: false
      failed_when: false

    # An agent that has crashed has no vote to lose, and another package may be its only remedy.
    - name: Check that this agent may restart
      ansible.builtin.include_tasks: health.yml
      when:
        - inventory_hostname in triarch_voters and triarch_state == 'member'
        - triarch_agent.stdout not in ['failed', 'activating']

    - name: Install the dependencies
      ansible.builtin.import_tasks: install.yml
      vars:
        triarch_arguments: "{{ triarch_packager.keep_versions + triarch_dependencies }}"
      when: triarch_dependencies | length > 0

    - name: Install the package
      ansible.builtin.import_tasks: install.yml
      vars:
        triarch_arguments: "{{ triarch_packager.any_version + [triarch_package_copy] }}"

    # The package restarts only a running agent.
    - name: Start the agent that had failed
      ansible.builtin.systemd:
        name: triarch-agent
        state: started
      when: triarch_state == 'member' and inventory_hostname in triarch_voters and triarch_agent.stdout == 'failed'
