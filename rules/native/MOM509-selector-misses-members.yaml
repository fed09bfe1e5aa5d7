code: MOM509
id: selector-misses-members
title: A placement rule or budget selects no pod
severity: warning
since: "0.3.0"
file: cluster.yaml
reported_by:
  - readers/formats/kubernetes/placement/selectors.py
verdict:
  fault: configuration error
  unaffected: The proof for machines, zones and drains already leaves out a rule that selects no pod.
why: >-
  Kubernetes accepts a selector that matches no pod, and the rule then does nothing. All brokers may run on one machine,
  or be evicted together. momlint checks the brokers' spread constraints. It also checks their anti-affinity terms and the
  PodDisruptionBudgets in their namespace, if the name or a value contains the cluster's name.
remedy: >-
  Select labels that the pods have. The finding lists them. If the selector is for pods that another repository deploys,
  add `# momlint: ignore[MOM509]` to the line.
mend: >-
  No automatic fix: a rule that starts to apply can leave pods pending, or block a drain.
bad: |
  apiVersion: rabbitmq.com/v1beta1
  kind: RabbitmqCluster
  metadata: {name: bus}
  spec:
    replicas: 3
  ---
  apiVersion: policy/v1
  kind: PodDisruptionBudget
  metadata: {name: bus}
  spec:
    maxUnavailable: 1
    selector:
      matchLabels: {app.kubernetes.io/name: rabbitmq}
good: |
  apiVersion: rabbitmq.com/v1beta1
  kind: RabbitmqCluster
  metadata: {name: bus}
  spec:
    replicas: 3
  ---
  apiVersion: policy/v1
  kind: PodDisruptionBudget
  metadata: {name: bus}
  spec:
    maxUnavailable: 1
    selector:
      matchLabels: {app.kubernetes.io/name: bus}
