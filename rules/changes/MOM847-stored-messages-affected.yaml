code: MOM847
id: stored-messages-affected
title: An edit affects the messages that a store holds
severity: error
since: "0.3.0"
file: topics.tf
reported_by:
  - deployments/changes/effects/findings.py
verdict:
  fault: risky edit
  unaffected: The proofs cover the messages that are published after the change.
why: >-
  A shorter retention or a lower limit deletes stored messages, and so does a further cleanup policy. If a Strimzi
  cluster loses `delete.topic.enable: false`, it deletes the topic of each `KafkaTopic` that was removed earlier. Those edits are
  errors. Two others are notes. More partitions send a key to another partition, so its messages can be read out of
  order. A Kafka broker must hand over its replicas before it is removed. Only `check --base` runs this rule.
remedy: >-
  Let the consumers catch up, or move the replicas, before you apply the change. If the messages may be lost, add the
  name to `changes.discard` in a topology file.
mend: >-
  No automatic fix: the files do not show what the running system holds.
base: |
  resource "kafka_topic" "orders" {
    name               = "orders"
    partitions         = 12
    replication_factor = 3
    config             = { "retention.ms" = "604800000" }
  }
bad: |
  resource "kafka_topic" "orders" {
    name               = "orders"
    partitions         = 12
    replication_factor = 3
    config             = { "retention.ms" = "3600000" }
  }
good: |
  resource "kafka_topic" "orders" {
    name               = "orders"
    partitions         = 12
    replication_factor = 3
    config             = { "retention.ms" = "1209600000" }
  }
