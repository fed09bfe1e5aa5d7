code: MOM839
id: requirement-in-doubt
title: The files suggest that no message takes a required route
severity: warning
since: "0.3.0"
reported_by:
  - rules/bridged/deliveries/doubtful_requirements.py
verdict:
  fault: doubtful requirement
  doubts: [delivery, forbidden-delivery]
  by_reason:
    required-client-doubted:
      doubts: [delivery]
why: >-
  An open route proves nothing if no message takes it. A required client may name only other topics, subscribe to only
  a part of the required ones, or share its group or queue with a client outside the requirement. A key may match no
  topic, because the product allows no such name, or because a Kafka cluster neither declares nor creates one. The
  requirement is only in doubt, because application code may use or create further topics.
remedy: >-
  Correct the client's setting or the key. If application code has the name, suppress the finding.
mend: >-
  No automatic fix: either the setting or the requirement may be wrong.
bad: |
  ==> compose.yaml <==
  services:
    bus: {image: "nats:2.10"}
    billing:
      image: example/billing
      environment:
        NATS_URL: nats://bus:4222
        NATS_SUBSCRIBE_SUBJECT: refunds

  ==> topology.yaml <==
  momlint: 1
  deployment: .
  topics:
    orders: {publishers: [bus], subscribers: [{client: billing}]}
good: |
  ==> compose.yaml <==
  services:
    bus: {image: "nats:2.10"}
    billing:
      image: example/billing
      environment:
        NATS_URL: nats://bus:4222
        NATS_SUBSCRIBE_SUBJECT: orders
