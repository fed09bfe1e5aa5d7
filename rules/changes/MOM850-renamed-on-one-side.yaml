code: MOM850
id: renamed-on-one-side
title: A change renames a topic or queue in only one service
severity: warning
since: "0.4.0"
file: compose.yaml
reported_by:
  - deployments/changes/renames/rule.py
traits:
  reports_one_sided_change: true
verdict:
  fault: one-sided rename
  shows_loss: true
  unaffected: No requirement names this client and the old name.
  by_reason:
    required-name-renamed:
      doubts: [delivery]
why: >-
  Two services meet at a topic, subject, exchange, routing key or queue. If only one of them takes a new name, its
  messages no longer pass between them. The finding is an error if settings show that one side publishes and the other
  subscribes, or if a requirement names the client and the old name. Only `check --base` runs this rule.
remedy: >-
  Rename the other side too, or let the subscribers read both names first. For a planned migration, add a suppression
  comment in the same change.
mend: >-
  No automatic fix: the files do not show which name is intended.
base: |
  services:
    bus:
      image: nats:2.10
    shop:
      image: example/shop
      environment:
        NATS_URL: nats://bus:4222
        NATS_SUBJECT: orders
    billing:
      image: example/billing
      environment:
        NATS_URL: nats://bus:4222
        NATS_SUBJECT: orders
bad: |
  services:
    bus:
      image: nats:2.10
    shop:
      image: example/shop
      environment:
        NATS_URL: nats://bus:4222
        NATS_SUBJECT: purchases
    billing:
      image: example/billing
      environment:
        NATS_URL: nats://bus:4222
        NATS_SUBJECT: orders
good: |
  services:
    bus:
      image: nats:2.10
    shop:
      image: example/shop
      environment:
        NATS_URL: nats://bus:4222
        NATS_SUBJECT: purchases
    billing:
      image: example/billing
      environment:
        NATS_URL: nats://bus:4222
        NATS_SUBJECT: purchases
