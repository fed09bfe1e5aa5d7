code: MOM811
id: message-loss
title: A dead-letter or alternate exchange loses messages
severity: warning
since: "0.1.0"
file: broker.definitions.json
reported_by:
  - readers/checks/hops/message_sizes.py
  - readers/products/activemq/connectors.py
  - readers/products/artemis/dropped_messages.py
  - readers/products/artemis/links.py
  - readers/products/aws/chains.py
  - readers/products/aws/link_checks.py
  - readers/products/aws/losses/dropped_messages.py
  - readers/products/kafka/mirrors/connect.py
  - readers/products/mqtt/emqx_rules.py
  - readers/products/rabbitmq/exchanges/contradictions.py
  - readers/products/rabbitmq/exchanges/dead_letters.py
traits:
  has_bridged_fix: true
verdict:
  fault: message loss
  faults: message losses
  shows_loss: true
  refutes: [internal-routing]
  withdrawn_by: [wider-filters]
  condition: accept
  by_reason:
    routing-type-mismatch:
      refutes: [links]
      doubts: [delivery]
      link: broken
    broker-size-limit:
      refutes: [links]
      doubts: [delivery]
      link: doubted
    link-size-limit:
      refutes: [links]
      doubts: [delivery]
      link: broken
    producer-size-limit:
      refutes: [links]
      doubts: [delivery]
      link: doubted
    target-size-limit:
      refutes: [links]
      doubts: [delivery]
      link: doubted
    writes-to-source:
      refutes: [links]
      doubts: [delivery]
      link: broken
    xml-hop-limit-ignored:
      refutes: []
      doubts: [delivery]
      link: doubted
    bridge-not-rebuilt:
      refutes: []
      doubts: [links, delivery]
      obstacle: a link stops forwarding after a failover
      link: doubted
      condition: connect
    checkpoint-policy-differs:
      unaffected: The topics are still replicated.
why: >-
  RabbitMQ silently drops these messages if the exchange does not exist or no binding matches their routing key. It also
  drops a message that returns to the same queue through expiry or length limits alone. An alternate exchange receives
  the original routing key, which a direct exchange rarely matches. This was confirmed on RabbitMQ 3.10.8.
  The rule reports a shovel whose fixed routing key matches no binding, and a delay queue whose `expires` is no longer
  than its `message-ttl`. It reports a fanout exchange whose bindings try to sort dead letters by their keys.
  On Artemis, it reports a dead-letter or expiry address without a queue. On SQS, it reports a retention that ends before
  a queue's delay, or before `maxReceiveCount` times the visibility timeout.
  This rule also reports a MirrorMaker connector that writes to its source cluster instead of its target, and an Artemis
  bridge or divert whose messages have a routing type that the target address lacks.
  It reports a MirrorMaker checkpoint connector whose replication policy differs from that of its source connector.
  After a failover, consumers then skip or repeat messages.
  If you require delivery, it reports a chain of core address federations. Artemis 2.57 ignores their `max-hops` in XML,
  and federates over only one hop. The checks for loops still use the written limit. AMQP federation applies its limit.
  It reports an ActiveMQ network connector whose `failover:` list lacks `maxReconnectAttempts=0`.
  It reports an EMQX action whose topic uses `${topic}`, if the rule does not select that field.
  It reports a link or a broker whose size limit is below the limit of the brokers before and after it.
  It reports a mirror's target that takes smaller records than its source and its producer.
  On AWS, it reports a dead-letter queue whose policy, key or FIFO settings refuse its sender, and a function's failure
  target that gets nothing because the function only polls.
remedy: >-
  Declare the exchange and bind a queue to it. A fanout exchange accepts every routing key. In a retry cycle, make a
  consumer reject the messages.
mend: >-
  Changes the exchange that should catch the messages to a fanout exchange. Dead-letter cycles are left unchanged,
  because the retry policy is a design decision.
bad: |
  {"exchanges": [
     {"name": "main", "vhost": "/", "type": "direct", "arguments": {"alternate-exchange": "backup"}},
     {"name": "backup", "vhost": "/", "type": "direct"}],
   "queues": [{"name": "main-q", "vhost": "/"}, {"name": "backup-q", "vhost": "/"}],
   "bindings": [
     {"source": "main", "vhost": "/", "destination": "main-q", "destination_type": "queue", "routing_key": "main-q"},
     {"source": "backup", "vhost": "/", "destination": "backup-q", "destination_type": "queue",
      "routing_key": "backup-q"}]}
good: |
  {"exchanges": [
     {"name": "main", "vhost": "/", "type": "direct", "arguments": {"alternate-exchange": "backup"}},
     {"name": "backup", "vhost": "/", "type": "fanout"}],
   "queues": [{"name": "main-q", "vhost": "/"}, {"name": "backup-q", "vhost": "/"}],
   "bindings": [
     {"source": "main", "vhost": "/", "destination": "main-q", "destination_type": "queue", "routing_key": "main-q"},
     {"source": "backup", "vhost": "/", "destination": "backup-q", "destination_type": "queue", "routing_key": ""}]}
