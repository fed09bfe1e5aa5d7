"""Compare the rights that momlint derives from random ACLs with what a real Kafka server lets its clients do."""

from __future__ import annotations

import random
from collections import Counter
from collections.abc import Iterator
from typing import Any

import pytest

from tests.brokers.kafka import cluster, running
from tests.readers.products.kafka.clients import client, hops, random_acl
from tests.readers.products.kafka.strimzi_clusters import secured, user
from tests.support.budget import SCALE
from tests.support.repositories import write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository")]

NAMES = ("a", "ab", "a.b", "a.bc", "b", "A")
ADMIN = "kafka:9092"
SUPER_USER = "u0"
REFUSALS = {"topic": "TopicAuthorizationException", "group": "GroupAuthorizationException"}

Acls = dict[str, list[dict[str, Any]]]


def server(acls: Acls, allows_unlisted: bool) -> dict[str, Any]:
    passwords = " ".join(f"user_{name}={name}" for name in acls)
    login_module = f"org.apache.kafka.common.security.plain.PlainLoginModule required {passwords};"
    return cluster(
        "kafka",
        LISTENERS="PLAINTEXT://:9092,CONTROLLER://:9093,USERS://:9094",
        ADVERTISED_LISTENERS="PLAINTEXT://kafka:9092,USERS://kafka:9094",
        LISTENER_SECURITY_PROTOCOL_MAP="PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT",
        SASL_ENABLED_MECHANISMS="PLAIN",
        LISTENER_NAME_USERS_PLAIN_SASL_JAAS_CONFIG=login_module,
        AUTHORIZER_CLASS_NAME="org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        SUPER_USERS=f"User:ANONYMOUS;User:{SUPER_USER}",
        ALLOW_EVERYONE_IF_NO_ACL_FOUND=allows_unlisted,
    )


def grant_commands(acls: Acls) -> Iterator[str]:
    """Yield the ACLs that Strimzi's User Operator creates."""
    for name, entries in acls.items():
        for entry in entries:
            resource = entry["resource"]
            kind = resource["type"].replace("Id", "_id")
            pattern = "PREFIXED" if resource["patternType"] == "prefix" else "LITERAL"
            for operation in entry["operations"]:
                fields = kind, resource["name"], pattern, name, entry["host"], operation, entry["type"]
                yield f"{ADMIN} grant {' '.join(fields)}"


def predictions(acls: Acls, allows_unlisted: bool) -> Iterator[tuple[str, str, bool | None]]:
    """Yield a command, the kind of resource that it tries, and whether momlint expects Kafka to allow it."""
    resources = secured(super_users=[SUPER_USER], config={"allow.everyone.if.no.acl.found": allows_unlisted})
    for number, (name, entries) in enumerate(acls.items()):
        resources += user(name, *entries)
        resources += client(name, USERNAME=name, GROUP_ID=NAMES[number % len(NAMES)], TOPICS=",".join(NAMES))
    write({"all.yaml": resources})
    for name, hop in hops().items():
        for use in hop.names:
            if use.kind == "group":
                # Kafka checks the group before the topic.
                yield f"{name}@kafka:9094 commit {use.name} a", "group", use.may_read
            else:
                yield f"{name}@kafka:9094 read {use.name}", "topic", use.may_read
                yield f"{name}@kafka:9094 write {use.name} ok", "topic", use.may_write


@pytest.mark.parametrize("allows_unlisted", [False, pytest.param(True, marks=pytest.mark.release)])
def test_kafka_allows_what_momlint_expects(allows_unlisted: bool) -> None:
    chance = random.Random(f"grants {allows_unlisted}")
    acls = {f"u{number}": [random_acl(chance) for _ in range(chance.randint(1, 7))] for number in range(12 * SCALE)}
    if allows_unlisted:
        # The topic and the group `b` stay without any ACL.
        for entries in acls.values():
            entries[:] = [entry for entry in entries if entry["resource"]["name"] not in ("*", "b")]
    predicted = list(predictions(acls, allows_unlisted))
    with running(server(acls, allows_unlisted)) as console:
        console.require(f"{ADMIN} write {topic} ok" for topic in NAMES)
        console.require(grant_commands(acls))
        answers = console.ask(command for command, _, _ in predicted)
    assert set(answers) == {"ok", *REFUSALS.values()}
    for (command, kind, is_allowed), answer in zip(predicted, answers, strict=True):
        assert is_allowed in (answer != REFUSALS[kind], None), (command, answer, acls[command.partition("@")[0]])
    counts = Counter(is_allowed for _, _, is_allowed in predicted)
    print(f"momlint's answers: {counts}")
    assert counts.total() == len(acls) * (2 * len(NAMES) + 1)
    assert counts[None] < counts.total() / 4
