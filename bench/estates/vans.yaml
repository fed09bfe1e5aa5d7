# Two NATS clusters of three servers, joined by gateways. Each van is a leaf node that dials any server of its cluster.
momlint: 1
routing: {product: nats}
brokers:
  "hub-{r}-{n}": {for_each: {r: [amer, emea], n: 1..3}}
  "van-{r}-{v}": {for_each: {r: [amer, emea], v: 0001..1000}}
links:
  - {between: ["hub-{r}-*", "hub-{r}-*"], kind: route}
  - {between: ["hub-amer-*", "hub-emea-*"], kind: gateway}
  - {between: ["van-{r}-*", "hub-{r}-*"], kind: leaf}
topics:
  fleet.state: {publishers: ["van-*"], subscribers: [hub-emea-1]}
  fleet.firmware: {publishers: [hub-emea-1], subscribers: ["van-*"]}
failures:
  tolerate: {brokers: 1, among: ["hub-*"]}
  takeover: {"hub-{r}-*": ["hub-{r}-*"]}
