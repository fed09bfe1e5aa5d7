code: MOM805
id: dead-filter
title: A filter is never used
severity: warning
since: "0.1.0"
reported_by:
  - readers/inputs/reading/brokers.py
  - readers/products/activemq/connectors.py
  - readers/products/activemq/links.py
  - readers/products/artemis/amqp.py
  - readers/products/artemis/clusters.py
  - readers/products/artemis/federation.py
  - readers/products/artemis/links.py
  - readers/products/artemis/reader.py
  - readers/products/aws/dead_filters.py
  - readers/products/aws/losses/dropped_messages.py
  - readers/products/aws/losses/missing_events.py
  - readers/products/kafka/access/idle_grants.py
  - readers/products/kafka/mirrors/flows.py
  - readers/products/kafka/mirrors/reader.py
  - readers/products/mqtt/emqx_bridges.py
  - readers/products/mqtt/vernemq.py
  - readers/products/nats/jetstream/routes.py
  - readers/products/rabbitmq/objects/bindings.py
  - readers/products/rabbitmq/objects/settings.py
  - readers/products/rabbitmq/reading/federation.py
  - rules/bridged/filters.py
traits:
  must_hold_in_every_slice: true
  judges_filter_use: true
  has_bridged_fix: true
verdict:
  fault: configuration error
  doubts: [internal-routing]
  withdrawn_by: [wider-filters, real-filters]
  by_reason:
    filter-comes-second:
      withdrawn_by: [more-routes, wider-filters, real-filters]
    grant-impossible:
      unaffected: momlint evaluates the rights of each client and mirror without this grant.
      withdrawn_by: []
    grant-misses-topic:
      unaffected: momlint evaluates the rights of each client and mirror with the grant as it is written.
      withdrawn_by: []
    grant-without-topic:
      unaffected: momlint evaluates the rights of each client and mirror with the grant as it is written.
      withdrawn_by: []
    unmatched-filter:
      withdrawn_by: [more-routes, wider-filters, real-filters]
    # With these, a link carries nothing at all.
    enabled-with-space: {shows_loss: true}
    flow-disabled: {shows_loss: true}
    fragment-not-loaded: {shows_loss: true}
    identity-with-one-alias: {shows_loss: true}
    no-advisories: {shows_loss: true}
    no-key-crosses: {shows_loss: true}
    no-upstreams: {shows_loss: true}
    policy-misses-exchange: {shows_loss: true}
    policy-misses-queue: {shows_loss: true}
    policy-without-include: {shows_loss: true}
    shovel-without-key: {shows_loss: true}
    stream-without-policy: {shows_loss: true}
    unused-upstream: {shows_loss: true}
    upstream-pulls: {shows_loss: true}
    zero-max-hops: {shows_loss: true}
    zero-ttl: {shows_loss: true}
why: >-
  The broker accepts a filter, setting, file or grant, but never uses it. The messages that it was meant for take
  another route, or none.
remedy: >-
  Move the filter above the entry that shadows it, correct it, or remove it.
mend: >-
  Moves the filter above the one that shadows it, if a declared subscription needs it.
file: mosquitto.conf
bad: |
  connection hub
  address hub.example:1883
  topic alarm/# out 1 "" site/
  topic alarm/fire/# out 1 "" urgent/
good: |
  connection hub
  address hub.example:1883
  topic alarm/fire/# out 1 "" urgent/
  topic alarm/# out 1 "" site/
kinds:
  shadowed-filter:
    title: An earlier entry matches all the topics of a filter
    severity: warning
    why: >-
      The link uses the first entry that matches, so it never uses this one.
    remedy: >-
      Move the filter above the entry that shadows it, or remove it. Mosquitto tries the filters with a prefix first.
    file: mosquitto.conf
    bad: |
      connection hub
      address hub.example:1883
      topic alarm/# out 1 "" site/
      topic alarm/fire/# out 1 "" urgent/
    good: |
      connection hub
      address hub.example:1883
      topic alarm/fire/# out 1 "" urgent/
      topic alarm/# out 1 "" site/
  unmatched-filter:
    title: A filter or pattern matches nothing
    severity: warning
    why: >-
      No message that reaches the filter can match it. Examples are a pattern with stray quotes, and an AWS filter that
      reads the wrong layer of a message.
    remedy: >-
      Correct the filter, or remove it.
    file: mm2.properties
    bad: |
      clusters = east, west
      east.bootstrap.servers = east.example:9092
      west.bootstrap.servers = west.example:9092
      east->west.enabled = true
      east->west.topics = "orders"
    good: |
      clusters = east, west
      east.bootstrap.servers = east.example:9092
      west.bootstrap.servers = west.example:9092
      east->west.enabled = true
      east->west.topics = orders
  overridden-setting:
    title: Another setting overrides this one
    severity: warning
    why: >-
      The broker applies only one of the two, such as the RabbitMQ policy with the highest priority.
    remedy: >-
      Merge the two settings, or remove one.
    file: definitions.json
    bad: |
      {
        "vhosts": [
          {"name": "/"}
        ],
        "exchanges": [
          {"name": "orders", "vhost": "/", "type": "topic", "durable": true, "auto_delete": false}
        ],
        "parameters": [
          {"component": "federation-upstream", "name": "hub", "vhost": "/",
           "value": {"uri": "amqp://hub.example"}}
        ],
        "policies": [
          {"name": "federate", "vhost": "/", "pattern": "^orders$", "apply-to": "all", "priority": 1,
           "definition": {"federation-upstream": "hub"}},
          {"name": "all", "vhost": "/", "pattern": ".*", "apply-to": "all", "priority": 5,
           "definition": {"message-ttl": 60000}}
        ]
      }
    good: |
      {
        "vhosts": [
          {"name": "/"}
        ],
        "exchanges": [
          {"name": "orders", "vhost": "/", "type": "topic", "durable": true, "auto_delete": false}
        ],
        "parameters": [
          {"component": "federation-upstream", "name": "hub", "vhost": "/",
           "value": {"uri": "amqp://hub.example"}}
        ],
        "policies": [
          {"name": "federate", "vhost": "/", "pattern": "^orders$", "apply-to": "all", "priority": 9,
           "definition": {"federation-upstream": "hub"}},
          {"name": "all", "vhost": "/", "pattern": ".*", "apply-to": "all", "priority": 5,
           "definition": {"message-ttl": 60000}}
        ]
      }
  idle-link:
    title: A link is declared, but carries nothing
    severity: warning
    why: >-
      The link is not enabled, no policy uses it, or a setting such as a TTL of 0 stops every message.
    remedy: >-
      Complete the link's settings, or remove the link.
    file: activemq.xml
    bad: |
      <broker xmlns="http://activemq.apache.org/schema/core" brokerName="edge">
        <networkConnectors>
          <networkConnector uri="static:(tcp://hub.example:61616)" networkTTL="0"/>
        </networkConnectors>
        <transportConnectors><transportConnector uri="tcp://0.0.0.0:61616"/></transportConnectors>
      </broker>
    good: |
      <broker xmlns="http://activemq.apache.org/schema/core" brokerName="edge">
        <networkConnectors>
          <networkConnector uri="static:(tcp://hub.example:61616)" networkTTL="1"/>
        </networkConnectors>
        <transportConnectors><transportConnector uri="tcp://0.0.0.0:61616"/></transportConnectors>
      </broker>
  unloaded-file:
    title: A broker does not load a mounted file
    severity: warning
    why: >-
      The file is in the container, but no include names it. Its settings have no effect.
    remedy: >-
      Include the file or its folder, or remove the mount.
    bad: |
      ==> compose.yaml <==
      services:
        edge:
          image: eclipse-mosquitto:2.0
          volumes:
            - ./mosquitto.conf:/mosquitto/config/mosquitto.conf
            - ./bridge.conf:/mosquitto/config/conf.d/bridge.conf

      ==> mosquitto.conf <==
      listener 1883
      allow_anonymous true

      ==> bridge.conf <==
      connection hub
      address hub.example:1883
      topic plant/# out
    good: |
      ==> mosquitto.conf <==
      listener 1883
      allow_anonymous true
      include_dir /mosquitto/config/conf.d
  unmatched-grant:
    title: A Kafka grant matches no topic
    severity: warning
    why: >-
      The cluster has no topic of that name, so the user may lack the right that it needs.
    remedy: >-
      Correct the name, or remove the grant.
    bad: |
      ==> kafka.yaml <==
      apiVersion: kafka.strimzi.io/v1beta2
      kind: Kafka
      metadata: {name: events}
      spec:
        kafka:
          replicas: 1
          listeners: [{name: tls, port: 9093, type: internal, tls: true, authentication: {type: tls}}]
          authorization: {type: simple}
          config: {auto.create.topics.enable: false, offsets.topic.replication.factor: 1}
          storage: {type: persistent-claim, size: 10Gi}
        zookeeper: {replicas: 1, storage: {type: persistent-claim, size: 1Gi}}
        entityOperator: {topicOperator: {}, userOperator: {}}
      ---
      apiVersion: kafka.strimzi.io/v1beta2
      kind: KafkaTopic
      metadata: {name: orders.created, labels: {strimzi.io/cluster: events}}
      spec: {partitions: 1, replicas: 1}

      ==> user.yaml <==
      apiVersion: kafka.strimzi.io/v1beta2
      kind: KafkaUser
      metadata: {name: orders, labels: {strimzi.io/cluster: events}}
      spec:
        authentication: {type: tls}
        authorization:
          type: simple
          acls: [{resource: {type: topic, name: orders-created}, operations: [Write]}]
    good: |
      ==> user.yaml <==
      apiVersion: kafka.strimzi.io/v1beta2
      kind: KafkaUser
      metadata: {name: orders, labels: {strimzi.io/cluster: events}}
      spec:
        authentication: {type: tls}
        authorization:
          type: simple
          acls: [{resource: {type: topic, name: orders.created}, operations: [Write]}]
  impossible-grant:
    title: A Kafka grant has a name that no topic can have
    severity: error
    why: >-
      Kafka compares the name literally. A `*` is a wildcard only if it is the whole name.
    remedy: >-
      Name one topic, or use a prefix pattern.
    bad: |
      ==> kafka.yaml <==
      apiVersion: kafka.strimzi.io/v1beta2
      kind: Kafka
      metadata: {name: events}
      spec:
        kafka:
          replicas: 1
          listeners: [{name: tls, port: 9093, type: internal, tls: true, authentication: {type: tls}}]
          authorization: {type: simple}
          config: {auto.create.topics.enable: false, offsets.topic.replication.factor: 1}
          storage: {type: persistent-claim, size: 10Gi}
        zookeeper: {replicas: 1, storage: {type: persistent-claim, size: 1Gi}}
        entityOperator: {topicOperator: {}, userOperator: {}}
      ---
      apiVersion: kafka.strimzi.io/v1beta2
      kind: KafkaTopic
      metadata: {name: orders.created, labels: {strimzi.io/cluster: events}}
      spec: {partitions: 1, replicas: 1}

      ==> user.yaml <==
      apiVersion: kafka.strimzi.io/v1beta2
      kind: KafkaUser
      metadata: {name: orders, labels: {strimzi.io/cluster: events}}
      spec:
        authentication: {type: tls}
        authorization:
          type: simple
          acls: [{resource: {type: topic, name: "orders.*"}, operations: [Write]}]
    good: |
      ==> user.yaml <==
      apiVersion: kafka.strimzi.io/v1beta2
      kind: KafkaUser
      metadata: {name: orders, labels: {strimzi.io/cluster: events}}
      spec:
        authentication: {type: tls}
        authorization:
          type: simple
          acls: [{resource: {type: topic, name: orders., patternType: prefix}, operations: [Write]}]
  ineffective-setting:
    title: A broker skips a routing setting
    severity: warning
    why: >-
      The broker accepts the setting, but does not apply it in this version or in this place.
    remedy: >-
      Rewrite the setting as the finding advises, or remove it.
    file: vernemq.conf
    bad: |
      plugins.vmq_bridge = on
      vmq_bridge.tcp.hub = hub.example:1883
      vmq_bridge.tcp.hub.topic.1 = plant/+ out
      vmq_bridge.tcp.hub.topic.101 = alarm/+ out
    good: |
      plugins.vmq_bridge = on
      vmq_bridge.tcp.hub = hub.example:1883
      vmq_bridge.tcp.hub.topic.1 = plant/+ out
      vmq_bridge.tcp.hub.topic.2 = alarm/+ out
