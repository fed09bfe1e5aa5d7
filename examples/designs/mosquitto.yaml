# Shops bridge to a Mosquitto hub, and to its standby while the hub is down.
momlint: 1
routing: {product: mosquitto}
brokers:
  hub:
  standby:
  "shop-{n}": {for_each: {n: 1..3}}
links:
  - from: "shop-{n}"                            # the outgoing topics of each shop's bridge
    to: hub
    alternatives: {hub: [standby]}              # the second address of the bridge
    topics: [{filter: "sales/#", add: "shops/{n}/"}]
    durable: true                               # the shop queues messages during an outage
    backlog: {max_messages: 20000}              # its `max_queued_messages`
  - from: hub                                   # its incoming topics
    to: "shop-{n}"
    alternatives: {hub: [standby]}
    topics: ["prices/#"]
topics:                                         # what must arrive, and what must not
  "sales/#":
    for_each: "shop-{n}"
    publishers: ["shop-{n}"]
    subscribers: [hub]
    arrives_as: "shops/{n}/sales/#"
    never_others: ["shop-*"]                    # no shop sees the sales of another
    durable: true
    rate: 30/min                                # from each shop
    max_outage: 8h                              # the longest outage of one link
  "prices/#": {publishers: [hub], subscribers: ["shop-*"]}
failures:
  tolerate: {brokers: 1, among: [hub, standby]}
  takeover: {hub: [standby]}                    # the hub's own clients move too
