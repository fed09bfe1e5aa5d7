code: MOM803
id: subscriber-out-of-reach
title: Published messages do not reach a subscriber
severity: error
since: "0.1.0"
reported_by:
  - checking/requirements.py
  - deployments/closed_topics.py
  - model/topology/resolution/clients.py
  - readers/checks/find_refused_publishers.py
  - readers/checks/find_unreachable_consumers.py
  - readers/products/activemq/links.py
  - readers/products/artemis/diverts.py
  - readers/products/aws/chains.py
  - readers/products/aws/link_checks.py
  - readers/products/aws/losses/dropped_messages.py
  - readers/products/rabbitmq/linking/cluster_names.py
  - readers/products/rabbitmq/linking/queues.py
  - rules/bridged/deliveries/clients.py
  - rules/bridged/deliveries/never.py
  - rules/bridged/deliveries/requirements.py
  - rules/bridged/deliveries/undelivered.py
  - rules/content.py
  - run/joined_designs.py
traits:
  violates_survives: true
  symptoms: [loss]
  hides_no_other_topic: true
  marks_requirement_lost: true
  has_bridged_fix: true
  route_status: lost
verdict:
  fault: undelivered subscription
  refutes: [delivery]
  withdrawn_by: [more-routes, wider-filters]
  by_reason:
    part-undelivered:  # The publisher may never use those topics.
      refutes: []
      doubts: [delivery]
    required-client-stopped:
      withdrawn_by: []
why: >-
  Brokers report no error when a message misses a subscriber. This rule follows each required message from its
  publisher, and reports where it stops. Delivery is only in doubt if a subscription misses only a part of a wider
  publication, because its clients may never publish that part. Narrow the publication if they do not.
remedy: >-
  Make the edit that the finding points to, such as a corrected word or direction. Otherwise widen a filter, raise a hop
  limit, add a link, or subscribe to the remapped topic.
mend: >-
  Corrects a misspelt word or a direction if only one such edit delivers the message. In a broker's own files, it may
  also raise a hop limit, add a filter, remove a deny entry, or make a link two-way. It never adds a link or edits a
  requirement.
  In a Compose or Kubernetes file, it also corrects a client's misspelt topic or queue.
bad: |
  ==> edge.conf <==
  listener 1883
  allow_anonymous true
  connection hub
  address hub:1883
  topic plant/# in

  ==> hub.conf <==
  listener 1883
  allow_anonymous true

  ==> topology.yaml <==
  momlint: 1
  deployment: .
  topics:
    "plant/#": {publishers: [edge], subscribers: [hub]}
good: |
  ==> edge.conf <==
  listener 1883
  allow_anonymous true
  connection hub
  address hub:1883
  topic plant/# out
kinds:
  filtered-topic:
    title: A link on the route does not pass the topic
    severity: error
    why: >-
      No filter of the link matches the message, an entry denies it, or the link forwards only in the other direction.
    remedy: >-
      Correct the filter or its direction, or remove the entry that denies the topic.
    bad: |
      ==> edge.conf <==
      server_name: edge
      leafnodes { remotes: [{url: "nats://hub:7422", deny_exports: ["orders.>"]}] }

      ==> hub.conf <==
      server_name: hub
      leafnodes { port: 7422 }

      ==> topology.yaml <==
      momlint: 1
      deployment: .
      topics:
        orders.created: {publishers: [edge], subscribers: [hub]}
    good: |
      ==> edge.conf <==
      server_name: edge
      leafnodes { remotes: [{url: "nats://hub:7422", deny_exports: ["orders.internal.>"]}] }
  remapped-topic:
    title: A message arrives under another name
    severity: error
    why: >-
      A link adds or removes a prefix, so the message does not arrive under the name that the subscriber expects.
    remedy: >-
      Correct the prefix, or expect the remapped name.
    bad: |
      ==> edge.conf <==
      listener 1883
      allow_anonymous true
      connection hub
      address hub:1883
      topic plant/# out 1 "" north/

      ==> hub.conf <==
      listener 1883
      allow_anonymous true

      ==> topology.yaml <==
      momlint: 1
      deployment: .
      topics:
        "plant/#": {publishers: [edge], subscribers: [hub], arrives_as: "site/plant/#"}
    good: |
      ==> edge.conf <==
      listener 1883
      allow_anonymous true
      connection hub
      address hub:1883
      topic plant/# out 1 "" site/
  exceeded-hop-limit:
    title: A broker does not forward a message any further
    severity: error
    why: >-
      The route has more hops than a TTL or hop limit allows, or loop prevention stops the message. ActiveMQ allows one
      hop by default.
      The warning about that default tries 32 topics and 32 queues.
    remedy: >-
      Raise the limit, or link the two brokers directly.
    bad: |
      ==> edge.xml <==
      <broker xmlns="http://activemq.apache.org/schema/core" brokerName="edge">
        <transportConnectors><transportConnector uri="tcp://0.0.0.0:61616"/></transportConnectors>
      </broker>

      ==> hub.xml <==
      <broker xmlns="http://activemq.apache.org/schema/core" brokerName="hub">
        <transportConnectors><transportConnector uri="tcp://0.0.0.0:61616"/></transportConnectors>
      </broker>

      ==> region.xml <==
      <broker xmlns="http://activemq.apache.org/schema/core" brokerName="region">
        <networkConnectors>
          <networkConnector uri="static:(tcp://edge:61616,tcp://hub:61616)" duplex="true" networkTTL="1"/>
        </networkConnectors>
        <transportConnectors><transportConnector uri="tcp://0.0.0.0:61616"/></transportConnectors>
      </broker>

      ==> topology.yaml <==
      momlint: 1
      deployment: .
      topics:
        orders.created: {publishers: [edge], subscribers: [hub]}
    good: |
      ==> region.xml <==
      <broker xmlns="http://activemq.apache.org/schema/core" brokerName="region">
        <networkConnectors>
          <networkConnector uri="static:(tcp://edge:61616,tcp://hub:61616)" duplex="true" networkTTL="2"/>
        </networkConnectors>
        <transportConnectors><transportConnector uri="tcp://0.0.0.0:61616"/></transportConnectors>
      </broker>
  unbound-queue:
    title: A required queue does not get the topic
    severity: error
    why: >-
      The message reaches the broker, but the queue or stream does not exist, or no binding or subject leads to it.
    remedy: >-
      Declare the queue, and bind it to the topic.
    bad: |
      ==> rabbit.json <==
      {
        "vhosts": [
          {"name": "/"}
        ],
        "exchanges": [
          {"name": "orders", "vhost": "/", "type": "topic", "durable": true, "auto_delete": false}
        ],
        "queues": [
          {"name": "billing", "vhost": "/", "durable": true, "auto_delete": false}
        ],
        "bindings": [
          {"source": "orders", "vhost": "/", "destination": "billing", "destination_type": "queue",
           "routing_key": "cancelled"}
        ]
      }

      ==> topology.yaml <==
      momlint: 1
      deployment: .
      topics:
        orders.created: {publishers: [rabbit], subscribers: [{broker: rabbit, queue: billing}]}
    good: |
      ==> rabbit.json <==
      {
        "vhosts": [
          {"name": "/"}
        ],
        "exchanges": [
          {"name": "orders", "vhost": "/", "type": "topic", "durable": true, "auto_delete": false}
        ],
        "queues": [
          {"name": "billing", "vhost": "/", "durable": true, "auto_delete": false}
        ],
        "bindings": [
          {"source": "orders", "vhost": "/", "destination": "billing", "destination_type": "queue",
           "routing_key": "created"}
        ]
      }
  diverted-messages:
    title: Another consumer or link takes the messages
    severity: error
    why: >-
      Two required subscribers share a group, a queue or a client id, or another link or an exclusive divert takes the
      message first.
    remedy: >-
      Give each subscriber or link its own group, queue or client id.
    bad: |
      ==> compose.yaml <==
      services:
        kafka:
          image: apache/kafka:4.0.0
          environment:
            KAFKA_NODE_ID: 1
            KAFKA_PROCESS_ROLES: broker,controller
            KAFKA_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093
            KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9092
            KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
            KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:9093
            KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
        billing:
          image: example/billing
          environment:
            KAFKA_BROKERS: kafka:9092
            KAFKA_INPUT_TOPIC: orders
            KAFKA_GROUP_ID: billing
        shipping:
          image: example/shipping
          environment:
            KAFKA_BROKERS: kafka:9092
            KAFKA_GROUP_ID: billing
            KAFKA_INPUT_TOPIC: orders

      ==> topology.yaml <==
      momlint: 1
      deployment: .
      topics:
        orders: {publishers: [kafka], subscribers: [{client: billing}, {client: shipping}]}
    good: |
      ==> compose.yaml <==
      services:
        kafka:
          image: apache/kafka:4.0.0
          environment:
            KAFKA_NODE_ID: 1
            KAFKA_PROCESS_ROLES: broker,controller
            KAFKA_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093
            KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9092
            KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
            KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:9093
            KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
        billing:
          image: example/billing
          environment:
            KAFKA_BROKERS: kafka:9092
            KAFKA_INPUT_TOPIC: orders
            KAFKA_GROUP_ID: billing
        shipping:
          image: example/shipping
          environment:
            KAFKA_BROKERS: kafka:9092
            KAFKA_GROUP_ID: shipping
            KAFKA_INPUT_TOPIC: orders
  misspelt-client-topic:
    title: A required client uses a slightly different name
    severity: error
    why: >-
      The client's settings name a topic or queue that nearly matches the required one, and that nothing else uses.
    remedy: >-
      Correct the name in the client's settings.
    bad: |
      ==> compose.yaml <==
      services:
        kafka:
          image: apache/kafka:4.0.0
          environment:
            KAFKA_NODE_ID: 1
            KAFKA_PROCESS_ROLES: broker,controller
            KAFKA_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093
            KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9092
            KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
            KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:9093
            KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
        billing:
          image: example/billing
          environment:
            KAFKA_BROKERS: kafka:9092
            KAFKA_INPUT_TOPIC: order.created

      ==> topology.yaml <==
      momlint: 1
      deployment: .
      topics:
        orders.created: {publishers: [kafka], subscribers: [{client: billing}]}
    good: |
      ==> compose.yaml <==
      services:
        kafka:
          image: apache/kafka:4.0.0
          environment:
            KAFKA_NODE_ID: 1
            KAFKA_PROCESS_ROLES: broker,controller
            KAFKA_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093
            KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9092
            KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
            KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:9093
            KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
        billing:
          image: example/billing
          environment:
            KAFKA_BROKERS: kafka:9092
            KAFKA_INPUT_TOPIC: orders.created
  denied-client:
    title: A required client may not use the topic
    severity: error
    why: >-
      The client logs in, but its user may not write or read the required topic or queue.
    remedy: >-
      Grant the right if it is intended, or correct the requirement.
    bad: |
      ==> compose.yaml <==
      services:
        nats:
          image: nats:2.11
          command: -c /etc/nats/nats.conf
          volumes: [./nats.conf:/etc/nats/nats.conf]
        orders:
          image: example/orders
          environment:
            NATS_URL: nats://orders:example@nats:4222

      ==> nats.conf <==
      authorization {
        users: [{user: orders, password: example, permissions: {publish: ["billing.>"]}}]
      }

      ==> topology.yaml <==
      momlint: 1
      deployment: .
      topics:
        orders.created: {publishers: [{client: orders}], subscribers: [nats]}
    good: |
      ==> nats.conf <==
      authorization {
        users: [{user: orders, password: example, permissions: {publish: ["orders.>"]}}]
      }
  stopped-client:
    title: A required client has no working connection
    severity: error
    why: >-
      The client cannot connect or log in, or has no address that works after a failure. If another finding reports the
      cause, the report merges the two.
    remedy: >-
      Correct the client's address or login, or add the address of a standby.
    bad: |
      ==> compose.yaml <==
      services:
        nats:
          image: nats:2.11
        orders:
          image: example/orders
          environment:
            NATS_URL: nats://nats:4223

      ==> topology.yaml <==
      momlint: 1
      deployment: .
      topics:
        orders.created: {publishers: [{client: orders}], subscribers: [nats]}
    good: |
      ==> compose.yaml <==
      services:
        nats:
          image: nats:2.11
        orders:
          image: example/orders
          environment:
            NATS_URL: nats://nats:4222
  broken-required-link:
    title: A requirement needs a link or broker that does not work
    severity: error
    why: >-
      Every route of the requirement has a link or broker that cannot start, connect or log in. The finding points to
      the first broken condition.
    remedy: >-
      Correct that setting. `momlint why` lists the conditions of each hop.
    bad: |
      ==> edge.conf <==
      connection hub
      address hub:1883
      topic plant/# out

      ==> hub.conf <==
      listener 1883 127.0.0.1
      allow_anonymous true

      ==> topology.yaml <==
      momlint: 1
      deployment: .
      topics:
        "plant/#": {publishers: [edge], subscribers: [hub]}
    good: |
      ==> hub.conf <==
      listener 1883
      allow_anonymous true
  refused-sender:
    title: A destination refuses the messages of a sender
    severity: error
    why: >-
      On AWS, a policy, role or key does not admit the sender or poller, or a FIFO destination refuses its messages. An
      internal RabbitMQ exchange refuses publishers. The ACLs of a broker allow a required topic to no application's login.
      With Strimzi's `KafkaUser` resources, that is a warning unless the topology file is a design.
    remedy: >-
      Grant the access to that sender, or correct the setting that the finding names.
    file: main.tf
    bad: |
      resource "aws_sns_topic" "orders" { name = "orders" }
      resource "aws_sqs_queue" "billing" { name = "billing" }
      resource "aws_sns_topic_subscription" "billing" {
        topic_arn = aws_sns_topic.orders.arn
        protocol  = "sqs"
        endpoint  = aws_sqs_queue.billing.arn
      }
      resource "aws_sqs_queue_policy" "billing" {
        queue_url = aws_sqs_queue.billing.id
        policy = jsonencode({ Statement = [{
          Effect    = "Allow"
          Principal = { Service = "sns.amazonaws.com" }
          Action    = "sqs:ReceiveMessage"
          Resource  = aws_sqs_queue.billing.arn
        }] })
      }
    good: |
      resource "aws_sns_topic" "orders" { name = "orders" }
      resource "aws_sqs_queue" "billing" { name = "billing" }
      resource "aws_sns_topic_subscription" "billing" {
        topic_arn = aws_sns_topic.orders.arn
        protocol  = "sqs"
        endpoint  = aws_sqs_queue.billing.arn
      }
      resource "aws_sqs_queue_policy" "billing" {
        queue_url = aws_sqs_queue.billing.id
        policy = jsonencode({ Statement = [{
          Effect    = "Allow"
          Principal = { Service = "sns.amazonaws.com" }
          Action    = "sqs:SendMessage"
          Resource  = aws_sqs_queue.billing.arn
        }] })
      }
  missing-route:
    title: No route leads from a publisher to a subscriber
    severity: error
    why: >-
      No chain of links carries the topic or queue between the two.
    remedy: >-
      Add a link, or correct the requirement.
    bad: |
      ==> compose.yaml <==
      services:
        edge:
          image: nats:2.11
          command: -c /edge.conf
          volumes: [./edge.conf:/edge.conf]
        hub:
          image: nats:2.11
          command: -c /hub.conf
          volumes: [./hub.conf:/hub.conf]

      ==> edge.conf <==
      server_name: edge
      leafnodes { remotes: [] }

      ==> hub.conf <==
      server_name: hub
      leafnodes { port: 7422 }

      ==> topology.yaml <==
      momlint: 1
      deployment: .
      topics:
        orders.created: {publishers: [edge], subscribers: [hub]}
    good: |
      ==> edge.conf <==
      server_name: edge
      leafnodes { remotes: [{url: "nats://hub:7422"}] }
