code: MOM801
id: relay-loop
title: Messages loop forever between brokers
severity: error
since: "0.1.0"
reported_by:
  - readers/products/aws/chains.py
  - readers/products/nats/link_faults.py
  - rules/bridged/loops/findings.py
traits:
  reports_bridged_loop: true
  symptoms: [excess]
  has_bridged_fix: true
verdict:
  fault: message loop
  refutes: [loop-freedom]
  withdrawn_by: [blocked-routes]
  by_reason:
    undeclared-loop:
      fault: loop of undeclared topics
      faults: loops of undeclared topics
      accepted_as: accepted-loops
why: >-
  A single message floods every broker in the loop and all their subscribers. A bridge only avoids sending a message
  back over the connection on which it arrived. That does not stop a loop over two connections, or through three or more
  brokers. A loop that arises only when a link moves to its standby address is a warning, unless a failure scenario or
  `tolerate` covers that failure, or a required message enters the loop. A loop that no declared message enters is a
  warning too, and a suppression accepts that one as an assumption. On AWS, dead-letter queues, buses and function destinations can form a loop.
  A loop through an EMQX rule with a `WHERE` clause is only a warning, because momlint assumes that the clause is true.
remedy: >-
  Remove one connection or direction from the loop, or narrow a filter so that returning messages no longer match.
  A full mesh in a topology file can keep its links with `max_hops: 1`, if the brokers enforce a hop limit.
mend: >-
  Merges two connections in one file into a connection with two addresses, or removes a connection, one direction of it,
  or a filter, as the help line says. A full mesh in a topology file gets a hop limit.
  No delivery, QoS level, TLS, persistence or standby address is lost. If no fix is
  safe, the help line lists the choices. A loop that exists only after a failover has no automatic fix.
bad: |
  ==> north.conf <==
  listener 1883
  allow_anonymous true
  connection south
  address south:1883
  topic alarm/# both

  ==> south.conf <==
  listener 1883
  allow_anonymous true
  connection north
  address north:1883
  topic alarm/# both
good: |
  ==> south.conf <==
  listener 1883
  allow_anonymous true
