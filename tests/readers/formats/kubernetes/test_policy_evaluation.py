"""Compares the evaluation of NetworkPolicies with the Kubernetes documentation and with an independent oracle."""

import json
import random

import pytest
import yaml

from momlint.readers.formats.kubernetes.policies.evaluation import PolicySet, PolicyTraffic, Scoped, to_port
from momlint.readers.formats.kubernetes.policies.reading import read_policy
from momlint.readers.formats.kubernetes.policies.selectors import ABSENT, PodEndpoint
from momlint.readers.formats.reachability import Creator, Direction, Namespace, PodIdentity
from momlint.source.decoding import Text
from momlint.source.values import PackagingFile
from momlint.source.yaml_values import parse
from tests.support.budget import seeds

NAMESPACES = {"default": {}, "mine": {"project": "myproject", "user": "alice"}, "other": {"user": "bob"}}
PORT_NAMES = {"mqtt": ("TCP", 1883), "syslog": ("UDP", 1884)}


def party(namespace, labels, creator=Creator.WORKLOAD):
    pod = PodIdentity(Namespace(namespace, is_stated=True), labels, PORT_NAMES, creator)
    return PodEndpoint("pod", "project", pod, lambda name, key: NAMESPACES[name].get(key, ABSENT))


def policy_set(policies):
    records = []
    for namespace, spec in policies:
        (body,) = parse(PackagingFile("policy.yaml", Text(json.dumps({"spec": spec})), "."))
        records += read_policy(body, body.at["spec"], Namespace(namespace, is_stated=True), {})
    return PolicySet(map(Scoped, records), "project")


def evaluated(policies, client, server, port):
    """Return whether the ingress and the egress allow a connection."""
    results = []
    for own, other, direction in ((server, client, Direction.INGRESS), (client, server, Direction.EGRESS)):
        is_isolated = policies.isolates(own, direction)
        has_rule = policies.allows(own, direction, PolicyTraffic(other, to_port(port, server.pod)))
        if is_isolated is False:
            results.append(True)
        elif is_isolated is None and not has_rule:
            results.append(None)
        else:
            results.append(has_rule)
    return tuple(results)


DATABASE = """
podSelector: {matchLabels: {role: db}}
policyTypes: [Ingress, Egress]
ingress:
- from: [{namespaceSelector: {matchLabels: {project: myproject}}}, {podSelector: {matchLabels: {role: frontend}}}]
  ports: [{protocol: TCP, port: 6379}]
egress: [{to: [{ipBlock: {cidr: 10.0.0.0/24}}], ports: [{protocol: TCP, port: 5978}]}]
"""
ALICE, CLIENT = "namespaceSelector: {matchLabels: {user: alice}}", "podSelector: {matchLabels: {role: client}}"
ONE_PEER, TWO_PEERS = f"ingress: [{{from: [{{{ALICE}, {CLIENT}}}]}}]", f"ingress: [{{from: [{ALICE}, {CLIENT}]}}]"
RANGE = "{policyTypes: [Egress], egress: [{ports: [{protocol: TCP, port: 32000, endPort: 32768}]}]}"


@pytest.mark.parametrize(
    ("spec", "client", "port", "expected"),
    [
        (DATABASE, "default/frontend", 6379, (True, True)),
        (DATABASE, "default/frontend", 6380, (False, True)),
        (DATABASE, "other/frontend", 6379, (False, True)),
        (DATABASE, "mine/web", 6379, (True, True)),
        (DATABASE, "default/db", 5978, (False, None)),
        (DATABASE, "default/db", 6379, (False, False)),
        (ONE_PEER, "mine/client", 80, (True, True)),
        (ONE_PEER, "mine/web", 80, (False, True)),
        (ONE_PEER, "default/client", 80, (False, True)),
        (TWO_PEERS, "mine/web", 80, (True, True)),
        (TWO_PEERS, "default/client", 80, (True, True)),
        (TWO_PEERS, "other/client", 80, (False, True)),
        ("{podSelector: {}, policyTypes: [Ingress]}", "default/web", 80, (False, True)),
        ("{podSelector: {}, policyTypes: [Ingress], ingress: [{}]}", "other/web", 80, (True, True)),
        ("{podSelector: {}, policyTypes: [Egress]}", "default/web", 80, (True, False)),
        ("{podSelector: {}, policyTypes: [Egress], egress: [{}]}", "default/web", 80, (True, True)),
        ("{podSelector: {}, policyTypes: [Ingress, Egress]}", "default/web", 80, (False, False)),
        ("{podSelector: {}, egress: [{}]}", "default/web", 80, (False, True)),
        ("{podSelector: {}, egress: []}", "default/web", 80, (False, True)),
        (RANGE, "default/web", 32768, (True, True)),
        (RANGE, "default/web", 32769, (True, False)),
    ],
)
def test_the_examples_of_the_kubernetes_documentation(spec, client, port, expected):
    namespace, role = client.split("/")
    policies = policy_set([("default", yaml.safe_load(spec))])
    assert evaluated(policies, party(namespace, {"role": role}), party("default", {"role": "db"}), port) == expected


def selects(selector, labels):
    tests = [labels.get(key) == value for key, value in selector.get("matchLabels", {}).items()]
    for term in selector.get("matchExpressions", []):
        has_key, has_value = term["key"] in labels, labels.get(term["key"]) in term.get("values", [])
        results = {"In": has_value, "NotIn": not has_value, "Exists": has_key, "DoesNotExist": not has_key}
        tests.append(results[term["operator"]])
    return all(tests)


def oracle(policies, own, other, port, direction):
    """Follow the API reference. A pod is a namespace and its labels."""

    def has_peer(peer, namespace):
        labels = NAMESPACES[other[0]] | {"kubernetes.io/metadata.name": other[0]}
        is_there = selects(peer["namespaceSelector"], labels) if "namespaceSelector" in peer else other[0] == namespace
        return is_there and selects(peer.get("podSelector", {}), other[1])

    def has_port(entry):
        protocol, wanted = entry.get("protocol", "TCP"), entry.get("port", port)
        if isinstance(wanted, str):
            return protocol == "TCP" and PORT_NAMES.get(wanted) == ("TCP", port)
        return protocol == "TCP" and wanted <= port <= entry.get("endPort", wanted)

    verdicts = []
    for namespace, spec in policies:
        types = spec.get("policyTypes") or ["Ingress", *(["Egress"] if spec.get("egress") else [])]
        if namespace == own[0] and direction.capitalize() in types and selects(spec["podSelector"], own[1]):
            verdicts.append(False)
            for rule in spec.get(direction, []):
                peers, ports = rule.get("from") or rule.get("to"), rule.get("ports")
                is_peer = not peers or any(has_peer(peer, namespace) for peer in peers)
                verdicts.append(is_peer and (not ports or any(map(has_port, ports))))
    return not verdicts or any(verdicts)


POD_LABELS = {"app": ["hub", "edge"], "tier": ["a", "b"]}
NAMESPACE_LABELS = {"user": ["alice", "bob"], "kubernetes.io/metadata.name": [*NAMESPACES]}
PORTS = [
    {}, {"port": 1883}, {"port": 1884, "protocol": "UDP"}, {"port": "mqtt"}, {"port": "syslog"}, {"port": "web"},
    {"port": 1884, "endPort": 1885}, {"protocol": "SCTP"}, {"protocol": "TCP"},
]  # fmt: skip


def random_labels(rng, choices):
    return {key: rng.choice(values) for key, values in choices.items() if rng.random() < 0.4}


def random_selector(rng, choices):
    selector = {"matchLabels": random_labels(rng, choices)} if rng.random() < 0.6 else {}
    if rng.random() < 0.4:
        key, operator = rng.choice([*choices]), rng.choice(["In", "NotIn", "Exists", "DoesNotExist"])
        values = {"values": rng.sample(choices[key], rng.randint(1, 2))} if "In" in operator else {}
        selector["matchExpressions"] = [{"key": key, "operator": operator, **values}]
    return selector


def random_peer(rng):
    both = {
        "podSelector": random_selector(rng, POD_LABELS),
        "namespaceSelector": random_selector(rng, NAMESPACE_LABELS),
    }
    return {key: both[key] for key in rng.sample([*both], rng.randint(1, 2))}


def random_spec(rng):
    spec = {"podSelector": random_selector(rng, POD_LABELS)}
    if rng.random() < 0.5:
        spec["policyTypes"] = rng.sample(["Ingress", "Egress"], rng.randint(0, 2))
    for direction, key in rng.sample([("ingress", "from"), ("egress", "to")], rng.randint(0, 2)):
        spec[direction] = [
            {key: [random_peer(rng) for _ in range(rng.randint(0, 2))], "ports": rng.sample(PORTS, rng.randint(0, 2))}
            for _ in range(rng.randint(0, 2))
        ]
    return spec


@pytest.mark.parametrize("seed", seeds(4))
@pytest.mark.slow
def test_random_policies_agree_with_the_oracle(seed):
    rng, seen = random.Random(seed), set()
    for _ in range(50):
        policies = [(rng.choice([*NAMESPACES]), random_spec(rng)) for _ in range(rng.randint(1, 6))]
        indexed = policy_set(policies)
        for _ in range(20):
            client, server = ((rng.choice([*NAMESPACES]), random_labels(rng, POD_LABELS)) for _ in range(2))
            port = rng.choice([1883, 1884, 1885])
            expected = (
                oracle(policies, server, client, port, "ingress"),
                oracle(policies, client, server, port, "egress"),
            )
            assert evaluated(indexed, party(*client), party(*server), port) == expected
            seen.add(expected)
            # An operator hides some labels. The answer may then be unknown, but never wrong.
            partial = (party(pod[0], dict([*pod[1].items()][:1]), Creator.OPERATOR) for pod in (client, server))
            for answer, truth in zip(evaluated(indexed, *partial, port), expected, strict=True):
                assert answer in (truth, None)
    assert len(seen) == 4


@pytest.mark.slow
def test_the_work_for_a_link_does_not_grow_with_the_policies(monkeypatch):
    count, matched = 300, []
    rule = {"podSelector": {"matchLabels": {"app": "hub"}}}
    peers = ({"podSelector": {"matchLabels": {"app": "edge", "site": f"s{number}"}}} for number in range(count))
    specs = [spec for peer in peers for spec in (rule | {"ingress": [{"from": [peer]}]}, peer)]
    policies, hub = policy_set(("default", spec) for spec in specs), party("default", {"app": "hub"})
    matches = PodEndpoint.matches
    monkeypatch.setattr(PodEndpoint, "matches", lambda *arguments: matched.append(1) or matches(*arguments))
    for number in range(count):
        assert evaluated(policies, party("default", {"app": "edge", "site": f"s{number}"}), hub, 1883) == (True, True)
    assert len(matched) < 3 * count
