code: MOM844
id: store-removed
title: A change removes a store
severity: error
since: "0.3.0"
file: topics.tf
reported_by:
  - deployments/changes/effects/findings.py
verdict:
  fault: removed store
  unaffected: The proofs cover the messages that are published after the change.
why: >-
  Removing a resource deletes its topic, queue or stream with its messages. In Kubernetes, that happens whenever the
  deploying tool prunes the resource. A removed broker abandons the messages in its volume. Only `check --base` runs this rule.
remedy: >-
  To keep the store, use a `removed` block with `destroy = false`, or the setting of its operator that retains it. If
  the messages may be lost, add the name to `changes.discard` in a topology file. That works only once no client or
  requirement names the store.
mend: >-
  No automatic fix: the files do not show what the running system holds.
base: |
  resource "kafka_topic" "orders" {
    name               = "orders"
    partitions         = 12
    replication_factor = 3
  }

  resource "kafka_topic" "trial" {
    name               = "trial"
    partitions         = 12
    replication_factor = 3
  }
bad: |
  resource "kafka_topic" "orders" {
    name               = "orders"
    partitions         = 12
    replication_factor = 3
  }
good: |
  ==> topics.tf <==
  resource "kafka_topic" "orders" {
    name               = "orders"
    partitions         = 12
    replication_factor = 3
  }
  ==> topology.yaml <==
  momlint: 1
  changes:
    discard: [trial]
