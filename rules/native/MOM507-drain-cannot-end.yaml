code: MOM507
id: drain-cannot-end
title: Disruption budgets keep a broker from ever being evicted
severity: error
since: "0.3.0"
reported_by:
  - rules/bridged/stores/domains.py
verdict:
  fault: blocked drain
  refutes: [fault-tolerance]
why: >-
  A drain evicts the pods of a Kubernetes node, and waits until they are gone. Kubernetes refuses an eviction if the
  pod's budget allows none, or if two budgets select the pod. Node upgrades then hang, or delete the pod after a timeout.
  Strimzi and the NATS chart create a budget of their own. The rule applies only with `tolerate: {drains: 1}`.
remedy: >-
  Keep one budget for the brokers of a cluster, and let it allow one eviction.
mend: >-
  No automatic fix: a budget may block evictions on purpose, so that an operator moves the pods.
bad: |
  ==> cluster.yaml <==
  apiVersion: rabbitmq.com/v1beta1
  kind: RabbitmqCluster
  metadata: {name: jobs}
  spec: {replicas: 3, image: "rabbitmq:4.1.3"}

  ==> budget.yaml <==
  apiVersion: policy/v1
  kind: PodDisruptionBudget
  metadata: {name: jobs}
  spec:
    minAvailable: 3
    selector: {matchLabels: {app.kubernetes.io/name: jobs}}

  ==> topology.yaml <==
  momlint: 1
  deployment: .
  topics:
    "mail.#": {publishers: [jobs], subscribers: [jobs]}
  failures:
    tolerate: {drains: 1}
good: |
  ==> budget.yaml <==
  apiVersion: policy/v1
  kind: PodDisruptionBudget
  metadata: {name: jobs}
  spec:
    maxUnavailable: 1
    selector: {matchLabels: {app.kubernetes.io/name: jobs}}
