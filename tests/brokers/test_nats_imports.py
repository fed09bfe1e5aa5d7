"""Compares the imports of clusters, superclusters and leaf clusters with real nats-servers."""

from __future__ import annotations

import pytest

from tests.brokers.nats_accounts import deliveries
from tests.brokers.nats_networks import HUB, SUBJECTS, assert_each_subscriber_alone, cluster, leaf, predicted, servers

pytestmark = pytest.mark.slow

STREAM = '{stream: {account: A, subject: "a.*"}, prefix: x}'
SERVICE = '{service: {account: A, subject: "b.*"}}'


def accounts(into_b="", into_c=""):
    exports = 'exports: [{stream: ">"}, {service: ">"}]'
    blocks = (
        f"{name} {{ users: [{{user: {name}, password: p}}], {exports}, imports: [{imports}] }}\n"
        for name, imports in (("A", ""), ("B", into_b), ("C", into_c))
    )
    return f"accounts {{ {''.join(blocks)} }}\n"


def gateway(name, peer):
    remote = f'{{name: {peer}, url: "nats://{peer}.example:7222"}}'
    return f'gateway {{ name: {name}, listen: "0.0.0.0:7222", gateways: [{remote}] }}\n'


def pair(first, second=None, more=""):
    return {"e": cluster() + first + more, "f": cluster("e") + (second or first) + more}


BOTH = accounts(f"{STREAM}, {SERVICE}")
CHAINED = accounts(STREAM, '{stream: {account: B, subject: "x.>"}}')
TO_SERVICE = accounts('{stream: {account: A, subject: "a.*"}}, {service: {account: C, subject: "a.*"}}')
CASES = {
    "every server": pair(BOTH),
    "one server": pair(BOTH, accounts()),
    "remotes of the exporter": {"h": HUB, **pair(BOTH, more=leaf("h", more="account: A"))},
    "remotes of the importer": {"h": HUB, **pair(BOTH, more=leaf("h", more="account: B"))},
    "two streams": pair(CHAINED),
    "stream and service": pair(TO_SERVICE),
    "gateways": {"e": gateway("e", "f") + BOTH, "f": gateway("f", "e") + BOTH},
    "leaf nodes below": {**pair(BOTH, more=HUB), "i": leaf("A:p@e"), "j": leaf("B:p@f")},
}


def brokers_of(case):
    brokers = {}
    for name, text in CASES[case].items():
        accounts = ("/A", "/B", "/C") if "accounts" in text else ("",)
        for account in accounts:
            brokers[f"{name}{account}"] = text
    return brokers


@pytest.mark.release
@pytest.mark.parametrize("case", CASES)
def test_one_subscriber_at_a_time(case, tmp_path):
    assert_each_subscriber_alone(tmp_path, brokers_of(case), [">"])


@pytest.mark.parametrize("case", CASES)
def test_deliveries_between_accounts(case, tmp_path):
    brokers = brokers_of(case)
    files, ports = servers(brokers)
    seen = deliveries(files, ports, tmp_path, brokers, SUBJECTS, [">"])
    between = {key: count for key, count in seen.items() if key[0] != key[2]}
    assert predicted(tmp_path, files, brokers, [">"]) == between != {}
