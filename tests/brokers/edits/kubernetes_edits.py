"""Make one random edit to any field of a workload, a Service or a budget."""

from __future__ import annotations

import copy
from collections.abc import Iterator
from random import Random
from typing import Any

import yaml

Keys = tuple[str | int, ...]

#: Other values that a user may give a field.
_VALUES = yaml.safe_load("""
apiVersion: [v1, apps/v1, apps/v1beta2, extensions/v1beta1, policy/v1beta1]
kind: [Deployment, StatefulSet]
namespace: [default, other]
name: [client, data, bus.main, bus_main, 1st, a-rather-long-port-name]
app: [till, bus main]
replicas: [0, 1, 2, 4, 5]
topologyKey: [kubernetes.io/hostname, topology.kubernetes.io/region, zone]
whenUnsatisfiable: [ScheduleAnyway]
operator: [NotIn, Exists, DoesNotExist, Equals]
matchLabels: [{team: tolls}, {app: bus, team: tolls}]
labelSelector: [{matchLabels: {team: tolls}}, {app: bus}]
selector: [{matchLabels: {team: tolls}}, {matchLabels: {app: bus}}, {team: tolls}]
maxUnavailable: [0, 2, 33%, 34%, 0%, 110%]
minAvailable: [1, 2, 3, 33%, 67%, 110%]
type: [ClusterIP, NodePort, LoadBalancer, ExternalName, Headless]
protocol: [UDP, SCTP, HTTP]
targetPort: [peer, client, 8080]
podManagementPolicy: [OrderedReady]
storage: [20GB, 20G, 0]
mountPath: [/data, data]
fieldPath: [status.podIP, metadata.hostname]
""")
#: Fields that a user may add, by a key that the mapping already has.
_ADDITIONS = yaml.safe_load("""
template: [minReadySeconds: 10, paused: true, ordinals: {start: 1}, updateStrategy: {type: OnDelete}]
containers:
  - nodeSelector: {topology.kubernetes.io/zone: a}
  - nodeSelector: {disk: fast}
  - nodeName: a1
  - hostNetwork: true
  - restartPolicy: OnFailure
  - schedulerName: other
  - schedulingGates: [name: wait]
  - priorityClassName: high
  - tolerations: [operator: Exists]
  - terminationGracePeriodSeconds: 60
  - securityContext: {fsGroup: 1000}
image: [imagePullPolicy: Always, resources: {requests: {cpu: 64}}, livenessProbe: {periodSeconds: 5}]
containerPort: [hostPort: 9000, protocol: UDP]
mountPath: [subPath: part, subPath: /part]
valueFrom: [value: text]
topologyKey:
  - namespaces: [other]
  - namespaceSelector: {}
  - matchLabelKeys: [team]
  - matchLabelKeys: [app]
  - nodeTaintsPolicy: Honor
  - weight: 100
port: [nodePort: 30001, nodePort: 9000, protocol: UDP, targetPort: peer, appProtocol: tcp]
clusterIP: [type: NodePort, type: LoadBalancer, sessionAffinity: ClientIP]
type: [clusterIP: None, externalTrafficPolicy: Local]
maxUnavailable: [minAvailable: 2, unhealthyPodEvictionPolicy: AlwaysAllow]
minAvailable: [maxUnavailable: 1, unhealthyPodEvictionPolicy: Always]
app: [version: 1, tier: data]
""")


def edit(manifests: list[dict[str, Any]], random: Random) -> str:
    """Change one manifest in place. Return a description such as ``Service/bus spec.ports.0.port: set to 0``."""
    before = copy.deepcopy(manifests)
    while True:
        manifest, parent, keys = random.choice([(root, *field) for root in manifests for field in _fields(root, ())])
        subject = f"{manifest['kind']}/{manifest['metadata']['name']}"
        key, action = _change(parent, keys[-1], random)
        if manifests != before:
            return f"{subject} {'.'.join(map(str, (*keys[:-1], key)))}: {action}"


def _fields(value: Any, keys: Keys) -> Iterator[tuple[Any, Keys]]:
    """Yield the parent and the path of every entry and list item."""
    if isinstance(value, dict | list):
        children = value.items() if isinstance(value, dict) else enumerate(value)
        for key, child in children:
            yield value, (*keys, key)
            yield from _fields(child, (*keys, key))


def _change(parent: Any, key: str | int, random: Random) -> tuple[str | int, str]:
    """Edit an entry or add one beside it. Return the key and what happened to it."""
    actions = ["delete", "distort", "distort", "repeat" if isinstance(key, int) else "misspell"]
    if key in _VALUES:
        actions += ["choose"] * 3
    if key in _ADDITIONS:
        actions += ["add"] * 2 * len(_ADDITIONS[key])
    match random.choice(actions):
        case "delete":
            del parent[key]
            return key, "deleted"
        case "repeat":
            parent.append(copy.deepcopy(parent[key]))
            return key, "repeated"
        case "misspell":
            misspelt = _slip(key, random)
            parent[misspelt] = parent.pop(key)
            return key, f"renamed to {misspelt}"
        case "add":
            ((key, value),) = random.choice(_ADDITIONS[key]).items()
        case "choose":
            value = random.choice(_VALUES[key])
        case _:
            value = random.choice(_distortions(parent[key], random))
    parent[key] = copy.deepcopy(value)
    return key, f"set to {value!r:.80}"


def _distortions(value: Any, random: Random) -> list[Any]:
    if isinstance(value, bool):
        return [not value, str(value).lower()]
    if isinstance(value, int):
        return [value + 1, value - 1, value * 10, 0, -1, str(value)]
    if isinstance(value, list):
        return [[], value[0], value[::-1]]
    if isinstance(value, dict):
        return [{}, [value], None]
    if value.isdigit():
        return [int(value), ""]
    return [_slip(value, random), value[0].swapcase() + value[1:], f"{value}-2", ""]


def _slip(word: str, random: Random) -> str:
    position = random.randrange(len(word))
    return word[:position] + random.choice(["", word[position] * 2]) + word[position + 1 :]
