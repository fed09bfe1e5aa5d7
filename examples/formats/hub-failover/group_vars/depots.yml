uplink_qos: 1
uplink_addresses: hub-a:1883 hub-b:1883
