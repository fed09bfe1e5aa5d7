code: MOM841
id: store-recreated
title: A change deletes a store and creates it again, empty
severity: error
since: "0.3.0"
file: topics.tf
reported_by:
  - deployments/changes/effects/findings.py
verdict:
  fault: recreated store
  shows_loss: true
  unaffected: The proofs cover the messages that are published after the change.
why: >-
  Terraform tracks a topic, queue or stream by its address. If the address changes, it destroys the old object. It
  also replaces an object for an edit that the provider cannot make in place, such as fewer partitions. The name
  stays, but the messages are lost. Only `check --base` runs this rule.


  momlint reports no loss of messages in these cases:


  - The broker keeps no data. If that is unknown, or its cluster replaces nodes one by one, the finding is a note.
  momlint assumes that a broker which Terraform configures keeps its data.

  - The base could not have been applied, as with a syntax error, an invalid label or a reference to an undeclared topic
  or queue.

  - The base keeps the object with `strimzi.io/managed: "false"`, `deletionPolicy: retain` or `preventDelete`.

  - The object only moves to another file.
remedy: >-
  Add a `moved` block for a new address. For any other edit, add a second store and drain the first. If the messages
  may be lost, add the name to `changes.discard` in a topology file.
mend: >-
  No automatic fix: the files do not show what the running system holds.
base: |
  resource "kafka_topic" "ordres" {
    name               = "orders"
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
  resource "kafka_topic" "orders" {
    name               = "orders"
    partitions         = 12
    replication_factor = 3
  }

  moved {
    from = kafka_topic.ordres
    to   = kafka_topic.orders
  }
