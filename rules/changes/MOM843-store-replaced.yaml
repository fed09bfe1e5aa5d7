code: MOM843
id: store-replaced
title: A change replaces a store, or deletes one that is still declared
severity: error
since: "0.3.0"
file: topics.tf
reported_by:
  - deployments/changes/effects/findings.py
verdict:
  fault: replaced store
  shows_loss: true
  unaffected: The proofs cover the messages that are published after the change.
why: >-
  A broker cannot rename a store, so Terraform deletes the old one with its messages. An operator deletes a store when
  its resource is pruned, even if a resource with another name now declares it. RabbitMQ deletes the bindings of a deleted
  exchange or queue. A broker with a renamed volume, StatefulSet or node pool starts empty, and so does a written folder under a new
  project name. A zonal volume cannot follow a node pool to another zone. The loss of bindings alone is a warning. Only `check --base` runs this rule.
remedy: >-
  Keep the old store until it is drained. Before you rename a Kubernetes resource, apply the setting that retains its
  store. If the messages may be lost, add the old name to `changes.discard` in a topology file.
mend: >-
  No automatic fix: the files do not show what the running system holds.
base: |
  resource "kafka_topic" "orders" {
    name               = "orders"
    partitions         = 12
    replication_factor = 3
  }
bad: |
  resource "kafka_topic" "orders" {
    name               = "orders.v2"
    partitions         = 12
    replication_factor = 3
  }
good: |
  resource "kafka_topic" "orders" {
    name               = "orders"
    partitions         = 12
    replication_factor = 3
  }

  resource "kafka_topic" "orders_v2" {
    name               = "orders.v2"
    partitions         = 12
    replication_factor = 3
  }
