code: MOM802
id: relay-loop-cut
title: Only the broker's loop prevention stops a cycle
severity: warning
since: "0.1.0"
reported_by:
  - readers/products/nats/link_faults.py
  - rules/bridged/loops/findings.py
traits:
  symptoms: [excess]
  has_bridged_fix: true
verdict:
  fault: configuration error
  doubts: [loop-freedom]
  accepted_as: accepted-cycles
  by_reason:
    leaf-cycle:  # The servers may close any connection of the cycle.
      doubts: [loop-freedom, delivery]
      link: broken
      condition: connect
      accepted_as: ""
    second-remote:
      doubts: [loop-freedom, delivery]
      link: doubted
      condition: connect
      accepted_as: ""
why: >-
  The broker detects the loop at run time and drops the message or closes a connection. Brokers beyond a closed
  connection are cut off, and some versions do not detect every loop. In a topology file without broker
  configuration, a cycle that its own `guard`, `max_hops` or `deduplicated` ends is deliberate. The finding is then a note,
  and the verdict names the guard as an assumption.
remedy: >-
  Remove one link from the cycle, unless you need it for redundancy. To keep the cycle, suppress the finding, which lets
  the verdict be `Proved`. A cycle of NATS leaf nodes cannot be accepted, because the servers keep disconnecting.
  A requirement that needs one of its connections fails.
mend: >-
  Removes a connection, one direction of it, or a filter, provided no delivery is lost or weakened.
bad: |
  ==> east.conf <==
  server_name: east
  leafnodes {
    port: 7422
    remotes: [{url: "nats-leaf://west:7422"}]
  }

  ==> west.conf <==
  server_name: west
  leafnodes {
    port: 7422
    remotes: [{url: "nats-leaf://hub:7422"}]
  }

  ==> hub.conf <==
  server_name: hub
  leafnodes {
    port: 7422
    remotes: [{url: "nats-leaf://east:7422"}]
  }
good: |
  ==> hub.conf <==
  server_name: hub
  leafnodes {
    port: 7422
  }
