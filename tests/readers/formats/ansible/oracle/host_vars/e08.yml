{v10: playbook_host, v11: playbook_host}
