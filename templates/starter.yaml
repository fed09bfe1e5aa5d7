# Three routers that take shortest paths. Edit the file to describe yours, then run `momlint check`.
# Kafka, Mosquitto, NATS and RabbitMQ forward differently, so each has its own starter:
#   momlint init --product kafka kafka.mom.yaml
momlint: 1                # the file format version
name: starter

brokers:                  # id: attributes, all of them optional
  london: {address: 192.0.2.1, site: uk}
  paris: {address: 192.0.2.2, site: fr}
  berlin: {address: 192.0.2.3, site: de}

links:                    # undirected with `between`, one-way with `from` and `to`
  - {between: [london, paris], cost: 1, latency_ms: 8}
  - {between: [london, berlin], cost: 1, latency_ms: 14}
  - {between: [paris, berlin], cost: 1, latency_ms: 12}

topics:                   # the brokers with publishers and subscribers; `max_hops` is optional
  weather: {publishers: [london], subscribers: [paris, berlin], max_hops: 2}

routing:
  protocol: shortest-path # route by lowest cost; the order of `brokers` breaks ties
  # With `protocol: tables`, list the routes as broker: {next hop: [destinations]}
  # tables:
  #   london: {paris: [paris], berlin: [berlin]}
  #   paris: {london: [london], berlin: [berlin]}
  #   berlin: {london: [london], paris: [paris]}
