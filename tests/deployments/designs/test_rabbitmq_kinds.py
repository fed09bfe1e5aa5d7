"""Tests ``kind: shovel`` and ``kind: federation``: their meaning, their comparison and their import."""

import json

import pytest

from tests.deployments.designs.small_designs import A_TO_B, A_TO_C, FEDERATION, SHOVEL, checked, design, rabbitmq
from tests.support.repositories import check, codes, verdict, write

pytestmark = pytest.mark.usefixtures("repository")

FEDERATED_CHAIN = FEDERATION % ("a", "b", ""), FEDERATION % ("b", "c", "")
DURABLE = A_TO_C.replace("]}}", "], durable: true}}")
#: Files without a fault.
PROVED = {
    "shovels have no hop limit": rabbitmq(A_TO_B, SHOVEL % ("b", "c", "")),
    "a shovel is no hop": rabbitmq(A_TO_B, FEDERATION % ("b", "c", "")),
    "max_hops": rabbitmq(FEDERATED_CHAIN[0], FEDERATION % ("b", "c", ", max_hops: 2")),
    "the guard of the topology": design("product: rabbitmq, guard: {hops: 2}", FEDERATED_CHAIN, brokers="[a, b, c]"),
    "the guard of the upstream": design(
        "product: rabbitmq", FEDERATED_CHAIN, brokers="{a: {}, b: {guard: {hops: 2}}, c: {}}"
    ),
    "federation does not return": rabbitmq('{between: ["*", "*"], kind: federation}'),
    "federation is durable": rabbitmq(A_TO_B[:-1] + ", durable: true}", FEDERATION % ("b", "c", ""), rest=DURABLE),
    "a shovel renames": rabbitmq(
        A_TO_B,
        SHOVEL % ("b", "c", ', topics: [{filter: "x.#", strip: x., add: z.}]'),
        rest=A_TO_C.replace("]}}", "], arrives_as: z.y}}"),
    ),
    "parallel upstreams share a queue": rabbitmq(
        A_TO_B,
        FEDERATION % ("b", "c", ", id: first"),
        FEDERATION % ("b", "c", ", id: second"),
        rest=A_TO_C + "colours: {red: [first], blue: [second]}\n",
    ),
    "parallel upstreams of other exchanges": rabbitmq(
        A_TO_B,
        FEDERATION % ("b", "c", ', id: first, topics: ["x.#"]'),
        FEDERATION % ("b", "c", ', id: second, topics: ["z.#"]'),
        rest=A_TO_C.replace("}}", "}, z.y: {publishers: [b], subscribers: [c]}}"),
    ),
}
#: Files with the code of their fault.
FAULTY = {
    "a link without kind keeps its limit": (rabbitmq(FEDERATED_CHAIN[0], "{from: b, to: c}"), "MOM803"),
    "a shovel keeps the hops": (
        design("product: rabbitmq", [FEDERATED_CHAIN[0], SHOVEL % ("b", "d", ""), FEDERATION % ("d", "c", "")]),
        "MOM803",
    ),
    "parallel shovels": (rabbitmq(A_TO_B, SHOVEL % ("b", "c", ", id: p"), SHOVEL % ("b", "c", ", id: q")), "MOM804"),
    "a shovel may have a temporary queue": (rabbitmq(A_TO_B, FEDERATION % ("b", "c", ""), rest=DURABLE), "MOM816"),
}


@pytest.mark.parametrize("name", PROVED)
def test_a_sound_design_is_proved(name):
    assert verdict(checked(PROVED[name])).startswith("Proved")


@pytest.mark.parametrize("name", FAULTY)
def test_a_faulty_design_is_not_proved(name):
    text, code = FAULTY[name]
    report = checked(text)
    assert code in {finding.code for finding in report.findings}
    assert not verdict(report).startswith("Proved")


def definitions(*parameters):
    exchange = {"vhost": "/", "name": "x", "type": "topic", "durable": True}
    policy = {"vhost": "/", "name": "pull", "pattern": "^x$", "definition": {"federation-upstream-set": "all"}}
    is_federated = any(parameter["component"] != "shovel" for parameter in parameters)
    sections = {"exchanges": [exchange], "parameters": parameters, "policies": [policy] * is_federated}
    return json.dumps({"rabbit_version": "4.1.0", "vhosts": [{"name": "/"}], **sections}, indent=1)


def write_deployment(**upstream):
    """Write a shovel from `a` to `b`, and a federation link from `b` to `c`."""
    ends = {"src-uri": "amqp://", "src-exchange": "x", "src-exchange-key": "#", "dest-uri": "amqp://b"}
    shovel = {"vhost": "/", "component": "shovel", "name": "out", "value": ends | {"dest-exchange": "x"}}
    pull = {"vhost": "/", "component": "federation-upstream", "name": "in", "value": {"uri": "amqp://b"} | upstream}
    write({"a.json": definitions(shovel), "b.json": definitions(), "c.json": definitions(pull)}, "deploy")


@pytest.mark.parametrize(
    ("first", "second", "differences"),
    [
        ("shovel", "federation", []),
        ("shovel", "federation, max_hops: 1", []),
        ("federation", "federation", ["`kind: shovel`"]),
        ("shovel", "shovel", ["`kind: federation`"]),
        ("shovel", "federation, max_hops: 2", ["`max_hops: 1`"]),
    ],
)
def test_a_design_compares_the_kind(first, second, differences):
    write_deployment()
    links = "".join(
        f'  - {{from: {tail}, to: {head}, topics: ["x.#"], kind: {kind}}}\n'
        for tail, head, kind in (("a", "b", first), ("b", "c", second))
    )
    report = checked(f"momlint: 1\ndeployment: deploy\ndesign: true\nbrokers: [a, b, c]\nlinks:\n{links}{A_TO_C}")
    faults = [finding.message for finding in report.findings if finding.severity != "note"]
    assert len(faults) == len(differences)
    assert all(part in message for part, message in zip(differences, faults, strict=True))


def test_import_writes_the_kinds(run):
    write_deployment(**{"max-hops": 3})
    imported = run("import", "deploy").out
    assert "routing: {product: rabbitmq}" in imported
    assert "from: a, to: b, kind: shovel, topics" in imported
    assert "from: b, to: c, kind: federation, max_hops: 3, topics" in imported
    assert verdict(checked(imported + A_TO_C)).startswith("Proved")
    assert run("import", "--design", "deploy", "--output", "design.yaml").code == 0
    assert codes(check("design.yaml")) == []


def test_import_does_not_make_a_federation_link_durable(run):
    write_deployment(**{"ack-mode": "no-ack"})
    assert "from: b, to: c, max_hops: 1, topics" in run("import", "deploy").out
