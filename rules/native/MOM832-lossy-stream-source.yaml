code: MOM832
id: lossy-stream-source
title: A JetStream source or mirror can lose the messages of a work queue
severity: warning
since: "0.3.0"
file: compose.yaml
reported_by:
  - readers/products/nats/jetstream/routes.py
verdict:
  fault: configuration error
  shows_loss: true
  unaffected: The check of `durable` reports the requirements that need the source.
why: >-
  Before nats-server 2.14, a source or mirror does not acknowledge what it copies. An origin with `workqueue` or
  `interest` retention therefore removes each message as it sends it. If a leaf node connection or a gateway has failed
  unnoticed, the message is in neither stream. The rule applies if the image tag of either server is older than
  2.14.
remedy: >-
  Give the origin `limits` retention with a `max_age`, or upgrade both servers to 2.14.
mend: >-
  No automatic fix: the retention policy is a design decision.
bad: |
  services:
    hub: {image: "nats:2.12", command: -c /hub.conf, configs: [hub.conf]}
    edge: {image: "nats:2.12", command: -c /edge.conf, configs: [edge.conf]}
    setup:
      image: natsio/nats-box
      command:
        - sh
        - -c
        - |
          nats -s edge stream add OUTBOX --subjects 'log.>' --retention work --defaults
          nats -s hub stream add LOG --source '{"name": "OUTBOX", "external": {"api": "$$JS.edge.API"}}' --defaults
  configs:
    hub.conf:
      content: |
        jetstream {domain: hub}
        leafnodes {port: 7422}
    edge.conf:
      content: |
        jetstream {domain: edge}
        leafnodes {remotes: [{url: 'nats://hub:7422'}]}
good: |
  services:
    hub: {image: "nats:2.12", command: -c /hub.conf, configs: [hub.conf]}
    edge: {image: "nats:2.12", command: -c /edge.conf, configs: [edge.conf]}
    setup:
      image: natsio/nats-box
      command:
        - sh
        - -c
        - |
          nats -s edge stream add OUTBOX --subjects 'log.>' --max-age 7d --defaults
          nats -s hub stream add LOG --source '{"name": "OUTBOX", "external": {"api": "$$JS.edge.API"}}' --defaults
  configs:
    hub.conf:
      content: |
        jetstream {domain: hub}
        leafnodes {port: 7422}
    edge.conf:
      content: |
        jetstream {domain: edge}
        leafnodes {remotes: [{url: 'nats://hub:7422'}]}
