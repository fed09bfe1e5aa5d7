code: MOM804
id: duplicate-delivery
title: A broker receives the same message more than once
severity: warning
since: "0.1.0"
reported_by:
  - readers/checks/find_replicated_routes.py
  - readers/products/activemq/links.py
  - readers/products/activemq/virtual_destinations.py
  - readers/products/nats/accounts.py
  - readers/products/rabbitmq/exchanges/dead_letters.py
  - rules/bridged/loops/findings.py
  - rules/bridged/loops/stage.py
traits:
  symptoms: [excess]
  has_bridged_fix: true
verdict:
  fault: duplicate delivery path
  refutes: [duplicate-freedom]
  withdrawn_by: [blocked-routes]
why: >-
  The message arrives over several paths, and subscribers receive every copy. Loop detection stops loops, but does not
  remove duplicates. A declared subscriber also gets the copies with other names that match its subscription. Copies
  also arise if every node of a cluster runs the same bridge, or if a RabbitMQ retry returns a message to queues that
  already have it. The finding is an error if `topics` or `subscriptions` lists the subscriber. A note marks a link for which two hubs queue one message, so that it arrives again after a failover.
remedy: >-
  Remove one path, narrow a filter, or lower the hop limit. Use a limit of 1 in a full mesh. If the paths are deliberate
  and the subscribers discard repeats, give their entry of `topics` the key `duplicates: allow`.
mend: >-
  Lowers hop limits, or removes a connection, one direction of it, or a filter, provided no delivery is lost or
  weakened.
bad: |
  ==> edge.conf <==
  listener 1883
  allow_anonymous true
  connection hub
  address hub:1883
  topic plant/# out
  connection cloud
  address cloud:1883
  topic plant/# out

  ==> hub.conf <==
  listener 1883
  allow_anonymous true
  connection cloud
  address cloud:1883
  topic plant/# out

  ==> cloud.conf <==
  listener 1883
  allow_anonymous true
good: |
  ==> edge.conf <==
  listener 1883
  allow_anonymous true
  connection hub
  address hub:1883
  topic plant/# out
