"""Tests the checks inside one RabbitMQ broker. `tests/brokers/test_rabbitmq_settings.py` confirms the scenarios."""

import json

import pytest

from momlint.readers.products.rabbitmq.objects.store import REQUIRED
from tests.readers.products.rabbitmq.definitions import binding, exchange, queue
from tests.readers.products.rabbitmq.scenarios import (
    MIXED_POLICIES,
    OPTIONAL,
    RETRIES,
    document,
    expiring,
    lacking,
    mixed_policy,
    rejecting,
)
from tests.support.repositories import check, codes, verdict, write

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def checked(text):
    write({"definitions.json": text})
    return check()


@pytest.mark.parametrize(("section", "key"), [*((name, key) for name in REQUIRED for key in REQUIRED[name]), *OPTIONAL])
def test_required_keys(section, key):
    refusals = [
        finding.message
        for finding in checked(json.dumps(lacking("/", section, key))).findings
        if finding.code == "MOM813"
    ]
    assert [f"`{section}` has no `{key}`" in message for message in refusals] == [True] * (key in REQUIRED[section])


def test_a_node_cannot_load_the_export_of_one_virtual_host():
    export = {"exchanges": [{"name": "x", "type": "topic"}], "queues": [], "bindings": []}
    assert codes(checked(json.dumps(export))) == []
    volumes = "[./definitions.json:/defs.json, ./rabbitmq.conf:/etc/rabbitmq/rabbitmq.conf]"
    write({"compose.yaml": f"services:\n  mq: {{image: rabbitmq:4.2, volumes: {volumes}}}\n"})
    write({"rabbitmq.conf": "load_definitions = /defs.json\n"})
    assert codes(check()) == ["MOM813 error"]


def test_invalid_destination_type():
    assert "MOM813 error" in codes(checked(document("/", bindings=[binding("x", "q") | {"destination_type": "Queue"}])))


@pytest.mark.parametrize("name", RETRIES)
def test_copies_after_a_rejection(name):
    (own, others), sections = RETRIES[name]
    assert codes(checked(document("/", **sections))) == ["MOM804 warning"] * (own > 2 or others > 1)


@pytest.mark.parametrize(("kind", "more", "is_ignored"), MIXED_POLICIES)
def test_a_queue_ignores_a_policy_with_a_key_of_another_type(kind, more, is_ignored):
    assert codes(checked(mixed_policy("/", kind, more))) == ["MOM805 warning"] * is_ignored


def test_a_queue_without_a_type_is_classic_only_on_a_known_node():
    definitions = json.loads(mixed_policy("/", "classic", {"delivery-limit": 5}))
    definitions["queues"][0]["arguments"] = {}
    assert codes(checked(json.dumps(definitions))) == []
    volumes = "[./definitions.json:/defs.json, ./rabbitmq.conf:/etc/rabbitmq/rabbitmq.conf]"
    write({"compose.yaml": f"services:\n  mq: {{image: rabbitmq:4.2, volumes: {volumes}}}\n"})
    write({"rabbitmq.conf": "load_definitions = /defs.json\n"})
    assert codes(check()) == ["MOM805 warning"]
    write({"rabbitmq.conf": "load_definitions = /defs.json\ndefault_queue_type = quorum\n"})
    assert codes(check()) == []


def test_policies_for_different_queue_types_do_not_tie():
    definitions = json.loads(mixed_policy("/", "quorum", {"delivery-limit": 5}))
    classic = json.loads(mixed_policy("/", "classic", {"queue-mode": "lazy"}))["policies"][0]
    definitions["policies"].append(classic | {"name": "classic"})
    assert codes(checked(json.dumps(definitions))) == []


def test_a_headers_exchange_proves_no_copy():
    assert codes(checked(document("/", exchanges=[exchange("x", "headers")], **RETRIES["shared-exchange"][1]))) == []


@pytest.mark.parametrize(
    ("work", "expected"),
    [
        (rejecting("q", "amq.headers", "q"), []),
        (rejecting("q", "amq.headers", "wait"), ["MOM811 warning"]),
        (expiring("q", "amq.headers", "q"), ["MOM811 warning"]),
    ],
    ids=["retry", "key-of-the-wait-queue", "no-rejection"],
)
def test_shared_wait_queue(work, expected):
    bindings = [binding("x", "q", "a.#"), binding("amq.headers", "wait")]
    assert codes(checked(document("/", queues=[work, expiring("wait", "")], bindings=bindings))) == expected


@pytest.mark.parametrize(
    ("sections", "expected"),
    [
        (
            RETRIES["own-key"][1],
            "Proved: checked 4 bindings and 2 dead-letter routes.\n  Only the routing inside brokers was checked.",
        ),
        ({"bindings": [binding("x", "q", "a/#")]}, "Not proved: checked 1 binding, and a setting may not route"),
        ({"queues": [queue("q", **{"x-dead-letter-exchange": "gone"})]}, "Not proved: 1 message loss."),
        ({"bindings": []}, "Nothing to prove: the broker's settings were checked"),
    ],
)
def test_verdict_without_links(sections, expected):
    assert verdict(checked(document("/", **sections))).startswith(expected)
