code: MOM504
id: store-unavailable
title: A required queue, stream or topic stops when brokers of its cluster fail
severity: error
since: "0.3.0"
reported_by:
  - rules/bridged/stores/clusters.py
  - rules/bridged/stores/domains.py
  - rules/bridged/stores/streams.py
traits:
  violates_survives: true
  marks_requirement_lost: true
verdict:
  fault: unwritable topic, queue or stream
  faults: unwritable topics, queues or streams
  refutes: [fault-tolerance]
  withdrawn_by: [more-routes, wider-filters]
  by_reason:
    store-never-writable:
      refutes: [delivery]
      doubts: [fault-tolerance]
    stream-out-of-reach:
      refutes: [delivery]
      doubts: [fault-tolerance]
    stream-subject-filtered:
      refutes: [delivery]
      doubts: [fault-tolerance]
why: >-
  A queue, stream or Kafka topic accepts a message only while enough of its replicas work. A requirement needs those
  at its ends, those that their cluster needs for itself, and those of the links on its way. They must stay
  writable in normal operation, in each scenario and after each tolerated failure, as long as their cluster has a working
  broker. The replicas may lie on any brokers that the racks permit, so the check assumes the worst placement.
  Two replicas with a majority
  survive no failure. In a deployment with `machines`, `zones` or `drains`, the brokers may also lie wherever the hard rules of Kubernetes
  permit, and a cluster without a working broker fails too. In a NATS supercluster, only one stream may listen to a
  subject. The loss of its whole cluster therefore stops the subject, wherever the clients move.


  The check can give a false alarm, but no false proof, in these cases:


  - The requirement `orders.*` passes through a cluster in which only `orders.eu` is unwritable. momlint treats that
  path as stopped for all of `orders.*`. If the topics have different other paths, write a requirement for each.

  - On Kubernetes, the search of placements ignores `podAffinity` between pools. It also simplifies a spread over
  machines, and a spread that counts other pods.

  - In NATS, momlint requires the direct path from each publisher to each subscriber. It reports a scenario that fails
  only that gateway, although the messages may still pass through a stream in a third cluster.
remedy: >-
  Set the number that the finding gives. A majority survives one failure with three replicas, and two with five. A Kafka
  topic needs `min.insync.replicas` plus one replica for each failure. If the cluster is too small for that, add brokers.
  Two sites cannot both leave a majority, so add a third.
  For a NATS stream that is lost with its site, set `placement` to a cluster that spans three sites.
  If brokers may share a machine or a zone, or may be evicted together, add the rule or the budget that the finding gives.
mend: >-
  No automatic fix: more copies cost disk space and bandwidth, and an existing store may need a migration. A hard
  placement rule can leave pods pending.
bad: |
  ==> compose.yaml <==
  x-server: &server
    image: nats:2.10
    volumes: [./nats.conf:/etc/nats.conf]
  services:
    n1: {<<: *server, command: -c /etc/nats.conf --name n1}
    n2: {<<: *server, command: -c /etc/nats.conf --name n2}
    n3: {<<: *server, command: -c /etc/nats.conf --name n3}
    setup:
      image: natsio/nats-box
      command: sh /streams.sh
      volumes: [./streams.sh:/streams.sh]

  ==> nats.conf <==
  jetstream {}
  cluster {name: shop, port: 6222, routes: ["nats://n1:6222", "nats://n2:6222", "nats://n3:6222"]}

  ==> streams.sh <==
  nats -s n1 stream add ORDERS --subjects 'orders.>' --replicas 2 --defaults

  ==> topology.yaml <==
  momlint: 1
  deployment: .
  topics:
    "orders.>": {publishers: ["n*"], subscribers: [{broker: n1, queue: ORDERS}]}
  failures:
    tolerate: {brokers: 1}
good: |
  ==> streams.sh <==
  nats -s n1 stream add ORDERS --subjects 'orders.>' --replicas 3 --defaults
