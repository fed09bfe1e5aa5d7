code: MOM835
id: unmet-prerequisite
title: A broker does not start, or starts without its configuration
severity: error
since: "0.3.0"
file: compose.yaml
reported_by:
  - readers/checks/find_unreachable_ports.py
  - readers/checks/hops/starting.py
  - readers/formats/kubernetes/admission/brokers.py
  - readers/products/rabbitmq/clustering/clusters.py
traits:
  may_repeat_broken_connection: true
verdict:
  fault: configuration error
  doubts: [links, delivery, internal-routing, client-access]
  link: broken
  obstacle: a broker may not start with its configuration
why: >-
  A stock image loads only certain paths, and contains only its own files and plugins. If a mounted configuration is
  never loaded, the broker runs with its defaults. If a setting names a file or a plugin that the container lacks, the
  broker exits. In both cases none of its links work, and a requirement that needs the broker fails.
  The rule also reports a RabbitMQ node or a NATS server that cannot join its cluster, and a container that publishes a
  port while its broker listens only on loopback.
  Kafka also exits if its listeners, roles and ids contradict each other. Its cluster does not form if the servers
  cannot reach their controllers or each other. Compose starts nothing if a service depends on an undefined one.
remedy: >-
  Mount the file where the image loads it, or name it in the command or the configuration. Mount each file that a setting
  names, and enable each plugin. A custom image gets at most a warning, because it may contain them.
mend: >-
  Corrects the port or a misspelt host that a Kafka broker advertises, if exactly one value fits. For a missing file or
  plugin, only you know whether the mount or the setting is wrong.
bad: |
  services:
    hub:
      image: eclipse-mosquitto:2.0
      configs: [{source: hub, target: /mosquitto/config/mosquitto.conf}]
  configs:
    hub:
      content: |
        listener 1883
        password_file /mosquitto/config/passwd
good: |
  services:
    hub:
      image: eclipse-mosquitto:2.0
      configs: [{source: hub, target: /mosquitto/config/mosquitto.conf}]
      secrets: [passwd]
  configs:
    hub:
      content: |
        listener 1883
        password_file /run/secrets/passwd
  secrets:
    passwd: {external: true}
