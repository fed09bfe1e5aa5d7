- hosts: all
  tasks:
    - ansible.builtin.template: {src: qdrouterd.conf.j2, dest: /etc/qpid-dispatch/qdrouterd.conf}
