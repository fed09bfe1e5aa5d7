# The set-ups of `compare_charts.py`. Each one without `broken` uses options that its chart documents, and works.
# `values` has dotted paths. `client` has the variables of an application. `majors` is the first and last major version.
# `tolerate` has the failures that the topic `fares` of `broker` must survive.
kafka:
  defaults:
    client: &login
      SPRING_KAFKA_BOOTSTRAP_SERVERS: bus-kafka:9092
      SPRING_KAFKA_SECURITY_PROTOCOL: SASL_PLAINTEXT
      SPRING_KAFKA_PROPERTIES_SASL_MECHANISM: PLAIN
      SPRING_KAFKA_PROPERTIES_SASL_JAAS_CONFIG: org.apache.kafka.common.security.plain.PlainLoginModule required username="user1" password="${PASSWORD}";
  alone: {}
  users:
    values: &users {sasl.client.users: [desk, till], sasl.client.passwords: [pw-desk, pw-till]}
    client: &till
      <<: *login
      SPRING_KAFKA_PROPERTIES_SASL_JAAS_CONFIG: org.apache.kafka.common.security.plain.PlainLoginModule required username="till" password="pw-till";
  tls:
    values: {<<: *users, listeners.client.protocol: SASL_SSL, listeners.interbroker.protocol: SSL, tls.existingSecret: stores, tls.keystorePassword: pw-keys, tls.truststorePassword: pw-trust}
    client: {<<: *till, SPRING_KAFKA_SECURITY_PROTOCOL: SASL_SSL}
  pools:
    values: {listeners.client.protocol: PLAINTEXT, controller.controllerOnly: true, broker.replicaCount: 3}
    client: &consumer {KAFKA_BOOTSTRAP_SERVERS: "bus-kafka:9092", KAFKA_GROUP_ID: till, KAFKA_CONSUMER_TOPIC: fares}
  more-brokers: {values: {broker.replicaCount: 2}, client: *login}
  mirrored-image:
    values: {image: {registry: registry.example.com, repository: mirror/kafka}, global.security.allowInsecureImages: true}
    client: *login
  load-balancers:
    values:
      externalAccess.enabled: true
      externalAccess.autoDiscovery.enabled: true
      defaultInitContainers.autoDiscovery.enabled: true
      rbac.create: true
      controller.automountServiceAccountToken: true
      broker.automountServiceAccountToken: true
    client: *login
  node-ports:
    values:
      externalAccess.enabled: true
      externalAccess.controller.service: {type: NodePort, nodePorts: [30001, 30002, 30003], domain: bus.example.com}
    client: *login
  metrics:
    values: {metrics.jmx.enabled: true, metrics.kafka.enabled: true, volumePermissions.enabled: true, defaultInitContainers.volumePermissions.enabled: true}
    client: *login
  topics:
    values: &topics
      listeners.client.protocol: PLAINTEXT
      provisioning.enabled: true
      provisioning.topics: [{name: fares, partitions: 3, replicationFactor: 3, config: {min.insync.replicas: 2}}]
    client: *consumer
  single:
    values: &single
      listeners.client.protocol: PLAINTEXT
      controller.replicaCount: 1
      extraConfig: offsets.topic.replication.factor=1
      overrideConfiguration: {offsets.topic.replication.factor: 1}
    client: *consumer
  zookeeper:
    majors: [25, 31]
    values: {kraft.enabled: false, zookeeper.enabled: true, controller.replicaCount: 0, broker.replicaCount: 3}
    client: *login
  apart: &apart
    values: {<<: *topics, controller.podAntiAffinityPreset: hard, controller.pdb.create: true}
    broker: bus-kafka-controller
    tolerate: {machines: 1, drains: 1}
  together: {<<: *apart, broken: true, values: *topics, tolerate: {machines: 1}}
  wide-budget: {<<: *apart, broken: true, values: {<<: *topics, controller.pdb: {create: true, maxUnavailable: 2}}, tolerate: {drains: 1}}
  existing-secret: {values: {<<: *users, sasl.existingSecret: passwords}, client: *till}
  no-login: {broken: true, client: {SPRING_KAFKA_BOOTSTRAP_SERVERS: "bus-kafka:9092", SPRING_KAFKA_SECURITY_PROTOCOL: PLAINTEXT}}
  wrong-password: {broken: true, values: {<<: *users, sasl.client.passwords: [pw-desk, pw-other]}, client: *till}
  too-many-copies: {broken: true, values: {<<: [*single, *topics]}, client: *consumer}
  no-offsets: {broken: true, values: {listeners.client.protocol: PLAINTEXT, controller.replicaCount: 1}, client: *consumer}
rabbitmq:
  defaults:
    client: {AMQP_URL: "amqp://user:${PASSWORD}@bus-rabbitmq:5672"}
  alone: {}
  cluster:
    values: &user {replicaCount: 3, auth.username: till, auth.password: pw-till}
    client: &amqp {AMQP_URL: "amqp://till:pw-till@bus-rabbitmq:5672"}
  tls:
    values: {<<: *user, auth.tls: {enabled: true, existingSecret: certificates, failIfNoPeerCert: false}}
    client: {AMQP_URL: "amqps://till:pw-till@bus-rabbitmq:5671"}
  definitions:
    values: &definitions
      <<: *user
      loadDefinition: {enabled: true, existingSecret: boot}
      extraSecrets.boot:
        load_definition.json: |
          {"users": [{"name": "till", "password": "pw-till", "tags": "administrator"}], "vhosts": [{"name": "shop"}],
           "permissions": [{"user": "till", "vhost": "shop", "configure": ".*", "read": ".*", "write": ".*"}]}
    client: &shop {AMQP_URL: "amqp://till:pw-till@bus-rabbitmq:5672/shop"}
  virtual-host:
    values: {<<: *user, extraConfiguration: "default_vhost = shop"}
    client: *shop
  metrics:
    values:
      <<: *user
      metrics.enabled: true
      volumePermissions.enabled: true
      memoryHighWatermark: {enabled: true, type: relative, value: 0.4}
      resources.limits.memory: 2Gi
    client: *amqp
  ldap:
    values: {ldap: {enabled: true, servers: [directory], port: 389, userDnPattern: "cn=${username},dc=example,dc=org"}}
    client: *amqp
  plugins:
    values: &plugins
      <<: *user
      extraPlugins: rabbitmq_mqtt
      extraContainerPorts: [{name: mqtt, containerPort: 1883}]
      service.extraPorts: [{name: mqtt, port: 1883, targetPort: 1883}]
      networkPolicy.extraIngress: [{ports: [{port: 1883}]}]
    client: &mqtt {MQTT_URL: "mqtt://till:pw-till@bus-rabbitmq:1883"}
  closed-port: {broken: true, majors: [12, 16], values: {<<: *plugins, networkPolicy.extraIngress: []}, client: *mqtt}
  apart: &separate
    values: {<<: *user, podAntiAffinityPreset: hard, pdb: {create: true, minAvailable: 2}}
    broker: bus-rabbitmq
    tolerate: {machines: 1, drains: 1}
  together: {<<: *separate, broken: true, values: {<<: *user, pdb.create: true}}
  wide-budget: {<<: *separate, broken: true, values: {<<: *user, pdb: {create: true, minAvailable: "", maxUnavailable: 3}}, tolerate: {drains: 1}}
  wrong-password: {broken: true, values: {<<: *user, auth.password: pw-other}, client: *amqp}
  wrong-virtual-host: {broken: true, values: *user, client: *shop}
  wrong-port: {broken: true, values: {<<: *user, service.ports.amqp: 5000}, client: *amqp}
# The rendered chart has its own clients, so each of these set-ups needs one too.
nats:
  defaults:
    client: &nats {NATS_URL: "nats://bus-nats:4222"}
  jetstream:
    majors: &current [1, 2]
    values:
      config: {cluster: {enabled: true, replicas: 3}, jetstream: {enabled: true}}
      podTemplate.topologySpreadConstraints: {kubernetes.io/hostname: {maxSkew: 1, whenUnsatisfiable: DoNotSchedule}}
    client: *nats
  accounts:
    majors: *current
    values: &accounts {config.merge.accounts.shop.users: [{user: till, password: pw-till}]}
    client: &account {NATS_URL: "nats://till:pw-till@bus-nats:4222"}
  variables:
    majors: *current
    values: {container.env.TOKEN: pw-token, config.merge: {authorization: {token: << $TOKEN >>}, max_payload: << 2MB >>}}
    client: {NATS_URL: "nats://pw-token@bus-nats:4222"}
  tls:
    majors: *current
    values: {config.nats.tls: {enabled: true, secretName: certificates}}
    client: &tls {NATS_URL: "tls://bus-nats:4222"}
  listeners:
    majors: *current
    values: {config.leafnodes.enabled: true, config.websocket.enabled: true, config.mqtt.enabled: true, config.jetstream.enabled: true, promExporter.enabled: true}
    client: *nats
  secure-routes:
    majors: *current
    values: {config.cluster: {enabled: true, routeURLs: {user: route, password: pw/route}, tls: {enabled: true, secretName: certificates, merge: {verify: true}}}, tlsCA: {enabled: true, secretName: authority}}
    client: *nats
  other-port: {majors: *current, values: {service.ports.nats.port: 443, natsBox.enabled: false}, client: {NATS_URL: "nats://bus-nats:443"}}
  old-cluster: {majors: &old [0, 0], values: {cluster: {enabled: true, replicas: 3}}, client: *nats}
  old-jetstream: {majors: *old, values: {cluster.enabled: true, nats.jetstream.enabled: true}, client: *nats}
  old-users: {majors: *old, values: &basic {auth.enabled: true, auth.basic.users: [{user: till, password: pw-till}]}, client: *account}
  old-tls: {majors: *old, values: {nats.tls: {secret: {name: certificates}, cert: tls.crt, key: tls.key}}, client: *tls}
  old-listeners: {majors: *old, values: {leafnodes.enabled: true, websocket.enabled: true}, client: *nats}
  wrong-password: {broken: true, majors: *current, values: *accounts, client: &wrong {NATS_URL: "nats://till:pw-other@bus-nats:4222"}}
  old-wrong-password: {broken: true, majors: *old, values: *basic, client: *wrong}
  closed-port: {broken: true, majors: *current, values: {service.ports.nats.enabled: false, config.leafnodes.enabled: true}, client: *nats}
  no-tls: {broken: true, majors: *current, client: *tls}
  wrong-port: {broken: true, client: {NATS_URL: "nats://bus-nats:4223"}}
