- include_vars: more.yml
- set_fact: {v17: set_fact, v18: set_fact}
- set_fact:
    seen: "{{ seen | default([]) + [item.key] }}"
    urls: "{{ groups.edges | map('regex_replace', '^(.+)$', 'nats://\\1:6222') | list }}"
    single: '{{ "ab" | regex_replace("(a)", "\1-") }}'
  with_dict: {a: 1, b: 2, c: 3}
  when: item.value != 2
- block:
    - template: src=t.j2 dest="{{ playbook_dir }}/expected/mqtt-{{ inventory_hostname }}.conf"
      vars: {v15: task, v16: task}
  vars: {v14: block, v15: block}
