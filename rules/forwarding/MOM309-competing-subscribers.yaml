code: MOM309
id: competing-subscribers
title: A router gives each message to only one of several subscribers
severity: error
since: "0.7.0"
reported_by:
  - rules/routed/competition.py
  - rules/routed/deliveries.py
traits:
  names_all_violating_topics: true
verdict:
  fault: address that is not multicast
  faults: addresses that are not multicast
  refutes: [delivery]
  by_reason:
    competition-on-other-paths:
      refutes: []
      doubts: [delivery]
    competition-of-entries:
      refutes: []
      doubts: [delivery]
    distribution-unknown:
      uncertain: true
      refutes: []
      doubts: [delivery]
why: >-
  Every subscriber of a topic must get each message. A Qpid router makes copies only for an address whose distribution
  is `multicast`. With `closest`, or with the default `balanced`, it picks one subscriber for each message. The
  distribution matters at each router where the paths to two subscribers part. The requirement is only in doubt if it takes a
  failure or a tie to make them part there, if a pattern is unknown, or if the other subscribers belong to other
  matches of a `for_each`.
remedy: >-
  Give every router an `address` section with `distribution: multicast` for the topic. The most specific `prefix` or
  `pattern` wins. If the consumers should share the work, list only one of them under `subscribers`.
mend: >-
  No automatic fix: momlint does not edit router files.
bad: |
  ==> office.conf <==
  router {
    id: office
    mode: interior
  }
  listener {
    port: 45672
    role: edge
  }

  ==> shop.conf <==
  router {
    id: shop
    mode: edge
  }
  connector {
    host: office
    port: 45672
    role: edge
  }

  ==> topology.yaml <==
  momlint: 1
  brokers:
    office: {config: office.conf}
    shop: {config: shop.conf}
  topics:
    prices: {publishers: [office], subscribers: [office, shop]}
good: |
  ==> office.conf <==
  router {
    id: office
    mode: interior
  }
  listener {
    port: 45672
    role: edge
  }
  address {
    prefix: prices
    distribution: multicast
  }
