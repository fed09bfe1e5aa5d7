code: MOM810
id: name-mismatch
title: Cluster, gateway or server names conflict
severity: error
since: "0.1.0"
file: nats-server.conf
reported_by:
  - readers/products/qpid/links.py
  - readers/products/refused_links.py
traits:
  has_bridged_fix: true
verdict:
  fault: configuration error
  doubts: [links, delivery]
  link: doubted
  condition: connect
why: >-
  Brokers identify each other by these names. A NATS server does not start if its gateway name differs from its cluster
  name. A hub treats two leaf clusters with the same name as one cluster, and does not forward messages between them.
  Qpid Dispatch and Skupper routers need unique ids.
remedy: >-
  Give a gateway the name of its cluster. Give each cluster and server a unique name.
mend: >-
  Renames a gateway to match its cluster. If two names must differ, appends a number to one of them.
bad: |
  cluster { name: east, listen: "0.0.0.0:6222" }
  gateway { name: gw-east, listen: "0.0.0.0:7222" }
good: |
  cluster { name: east, listen: "0.0.0.0:6222" }
  gateway { name: east, listen: "0.0.0.0:7222" }
