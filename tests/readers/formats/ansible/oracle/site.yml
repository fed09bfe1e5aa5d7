# To record `expected`: ansible-playbook -c local -i inventory/hosts site.yml
- hosts: sites:!e09
  gather_facts: false
  vars: {v11: play, v12: play}
  vars_files: [extra.yml]
  roles:
    - {role: r, v18: role_parameter, v19: role_parameter}
