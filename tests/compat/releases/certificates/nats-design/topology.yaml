# A NATS supercluster of two regions. The vans of each region are leaf nodes of its cluster.
momlint: 1
routing: {product: nats}
brokers:
  "hub-{r}-{n}": {for_each: {r: [amer, emea], n: 1..3}}
  "van-{r}-{v}": {for_each: {r: [amer, emea], v: 01..10}}
links:
  - {between: ["hub-{r}-*", "hub-{r}-*"], kind: route}       # a cluster in each region
  - {between: ["hub-amer-*", "hub-emea-*"], kind: gateway}
  - {between: ["van-{r}-*", "hub-{r}-*"], kind: leaf}        # each van dials one server of its cluster
topics:
  fleet.state: {publishers: ["van-*"], subscribers: [hub-emea-1]}
  fleet.firmware: {publishers: [hub-emea-1], subscribers: ["van-*"]}
failures:
  tolerate: {brokers: 1, among: ["hub-*"]}
  takeover: {"hub-{r}-*": ["hub-{r}-*"]}
