code: MOM820
id: lost-in-outage
title: Messages are lost in an outage
severity: error
since: "0.3.0"
reported_by:
  - rules/bridged/durability/lossy_stores.py
  - rules/bridged/durability/outages.py
  - rules/bridged/durability/overflows.py
  - rules/bridged/durability/standbys.py
  - rules/bridged/premises.py
  - rules/bridged/stores/acknowledged.py
  - rules/bridged/stores/streams.py
traits:
  harmed_broker_key: standby
verdict:
  fault: message loss
  faults: message losses
  refutes: [durability]
  withdrawn_by: [more-routes, wider-filters]
why: >-
  `durable` requires that a message arrives even if a link on its path is down when it is published. QoS 0, a clean or
  expiring session, an early acknowledgement or a temporary queue loses such messages without an error. The check covers
  one link at a time, and accepts a second path that avoids the link. It assumes that publishers use QoS 1 or persistent
  messages without an expiry. With `max_outage`, that link's queue and every later one must also hold all the messages of
  an outage of that length. Without it, any expiry is a loss, and so is a queue limit below the product's default.
  A limit in bytes must have room for one byte of each message. Some settings lose acknowledged messages in any case,
  such as unclean leader election, `no_ack`, or a limit that keeps no message.
  The connection of a required client is a link too, so its `acks`, QoS and clean session count.
  `max_outage` covers the connection of a subscriber that the entry names as a client, or whose route crosses no other
  link. Its broker must then keep the messages for that long, and Kafka must also keep the group's offsets.
  Inside a cluster, no covered failure may take every replica that has acknowledged a write. In Kafka,
  `min_insync_replicas` must therefore exceed the replicas that can fail at once. It is 1 if you omit it.
  In a design, the `takeover` target of the subscribers must also get the topic in normal operation, under a name that
  they read. That applies to Kafka, to declared clusters, and to an entry whose clients are all at one broker.
remedy: >-
  Change the setting that the finding shows. Consumers must then tolerate a duplicate after an outage, and the sending
  broker needs room for the backlog. If a queue is too small, raise its limit and state it as `backlog`, or filter out
  the topics that need not cross the link. If some loss is acceptable, remove `durable`.
mend: >-
  No automatic fix: keeping messages costs memory or disk space, and can cause duplicates.
bad: |
  ==> meter.conf <==
  listener 1883
  allow_anonymous true
  connection billing
  address billing:1883
  topic reading/# out 0

  ==> billing.conf <==
  listener 1883
  allow_anonymous true

  ==> topology.yaml <==
  momlint: 1
  deployment: .
  topics:
    "reading/#": {publishers: [meter], subscribers: [billing], durable: true}
good: |
  ==> meter.conf <==
  listener 1883
  allow_anonymous true
  connection billing
  address billing:1883
  topic reading/# out 1
