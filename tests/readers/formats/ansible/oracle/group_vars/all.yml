{v4: playbook_all, v5: playbook_all}
