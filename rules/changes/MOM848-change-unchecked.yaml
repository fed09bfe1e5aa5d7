code: MOM848
id: change-unchecked
title: The effect of an edit is unknown
severity: note
since: "0.3.0"
file: topics.tf
reported_by:
  - comparison/comparing.py
  - comparison/proofs/check.py
  - deployments/changes/effects/findings.py
  - deployments/changes/regressions/lost_connections.py
verdict:
  fault: unchecked change
  unaffected: The proofs cover the messages that are published after the change.
why: >-
  A field of a broker, its storage or a store has changed. Either momlint has no rule for that field, or the repository
  does not determine its value. The edit may therefore lose data or be refused.
  The same holds for an object that unread input may still declare, and for a client that was checked in the base and no
  longer is. Only `check --base` runs this rule.
remedy: >-
  Supply an unknown value with `--var`. Otherwise consult the product's manual, or what the deploying tool plans.
  For a client, make sure that it still reaches a broker, or that it needs none.
mend: >-
  No automatic fix: the files do not show what the running system holds.
base: |
  resource "kafka_topic" "orders" {
    name               = "orders"
    partitions         = 12
    replication_factor = 3
  }
bad: |
  variable "partitions" {}

  resource "kafka_topic" "orders" {
    name               = "orders"
    partitions         = var.partitions
    replication_factor = 3
  }
good: |
  variable "partitions" { default = 12 }

  resource "kafka_topic" "orders" {
    name               = "orders"
    partitions         = var.partitions
    replication_factor = 3
  }
