- hosts: brokers
  roles: [mosquitto]
