"""Edits of working manifests. tests/brokers/test_random_kubernetes_edits.py confirms each with a control plane."""

from dataclasses import replace

from tests.brokers.edits.kubernetes import EDITED, working

#: A deployment, a text and its replacement, and a part of the finding's message or help.
REFUSED = [
    ("kafka", 'value: "3"', "value: 3", "put the value in quotes"),
    ("kafka", "{port: 9092, targetPort", '{port: "9092", targetPort', "remove the quotes"),
    ("kafka", "matchLabels: {app: bus}", "matchLabels: {app: buss}", "does not match the label `app`"),
    ("kafka", "{matchLabels: {app: bus}}", "{app: bus}", "`selector.matchLabels` is missing"),
    ("kafka", "{name: data, mountPath", "{name: date, mountPath", "undefined volume `date`"),
    ("kafka", "{name: peer, port", "{port", "name each port"),
    ("kafka", "name: client, port: 9092}, {name: peer, port", "port: 9092}, {port", "name each port"),
    ("kafka", "{name: peer, containerPort", "{name: controller-listener, containerPort", "at most 15"),
    ("kafka", "peer, port: 9093", "peer, port: 9092", "the same `port`"),
    ("kafka", "clusterIP: None", "clusterIP: None\n  type: LoadBalancer", "both `clusterIP: None`"),
    ("kafka", "operator: In", "operator: Exists", "`values` needs"),
    ("kafka", "20Gi", "20GB", "such as `10Gi`"),
    ("nats", "          whenUnsatisfiable: DoNotSchedule\n", "", "`whenUnsatisfiable` is missing"),
    ("nats", "DoNotSchedule", "ScheduleAnyway", "`minDomains` needs"),
    ("nats", "protocol: TCP", "protocol: HTTP", "write `TCP` or"),
    ("rabbitmq", "type: NodePort", "type: ClusterIP", "`nodePort` needs"),
    ("rabbitmq", "apps/v1", "v1", "write `apiVersion: apps/v1`"),
]
#: As `REFUSED`, for the edits after which the pods run but a requirement does not hold.
UNPROVED = [
    ("kafka", "policy/v1", "policy/v1beta1", "1.25 and later refuse"),
    ("kafka", "maxUnavailable: 1", 'maxUnavailable: "1"', "refuses the budget"),
    ("kafka", "key: app, operator: In, values: [bus]", "key: team, operator: Exists", "also selects other pods"),
    ("kafka", "{name: members,", "{name: headless,", "no Service `members`"),
    ("kafka", "targetPort: client", "protocol: UDP", "does not forward port 9092"),
    ("nats", "serviceName: members", "serviceName: bus", "not their `serviceName`"),
    ("nats", "labelSelector: {matchLabels: {app: bus}}", "labelSelector: {}", "may share a zone"),
]


def edited(base, old, new):
    deployment = working(base)
    assert old in deployment.files[EDITED]
    return replace(deployment, files={**deployment.files, EDITED: deployment.files[EDITED].replace(old, new, 1)})
