code: MOM842
id: edit-refused
title: The operator or the broker refuses an edit
severity: error
since: "0.3.0"
file: cluster.yaml
reported_by:
  - deployments/changes/effects/findings.py
verdict:
  fault: refused edit
  unaffected: The other rules check the state that the broker keeps.
why: >-
  Some fields cannot change once their object exists, such as the type of a queue or the key of a binding. The files
  are valid for a new installation, but the running system keeps the old value. Terraform also refuses to replace a
  resource that has `prevent_destroy`, and CloudFormation one that keeps its name. Kubernetes refuses any edit of a
  claim template. No way of deploying a design can remove a partition. Strimzi does not support other
  controllers, and has no guard against them, so that edit is an error too. Any other unsupported edit is a warning. Only `check --base` runs this rule.
remedy: >-
  Undo the edit. Declare a second object with the new value, move the clients to it, and then remove the first.
mend: >-
  No automatic fix: the files do not show what the running system holds.
base: |
  apiVersion: rabbitmq.com/v1beta1
  kind: RabbitmqCluster
  metadata: {name: shop}
  spec:
    replicas: 5
bad: |
  apiVersion: rabbitmq.com/v1beta1
  kind: RabbitmqCluster
  metadata: {name: shop}
  spec:
    replicas: 3
good: |
  apiVersion: rabbitmq.com/v1beta1
  kind: RabbitmqCluster
  metadata: {name: shop}
  spec:
    replicas: 7
