- hosts: all
  tasks:
    - ansible.builtin.template:
        src: mosquitto.conf.j2
        dest: /etc/mosquitto/mosquitto.conf
