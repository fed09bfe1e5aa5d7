- hosts: all
  tasks:
    - ansible.builtin.template: {src: nats.conf.j2, dest: /etc/nats/nats-server.conf}
