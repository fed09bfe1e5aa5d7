momlint: 1
brokers: [north, south, shop]
links:
  - [north, south]
  - between: [shop, "{hub}"]
    latency_ms: "{ms}"
    for_each:
      - {hub: north, ms: 4}
      - {hub: north, ms: 11}
      - {hub: south, ms: 9}
# expect: MOM112 9:15-9:20
