mqtt_port: 1883
bridged_topics: ["sensors/#"]
