{v7: playbook_group, v8: playbook_group}
