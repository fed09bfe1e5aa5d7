"""Tests what Kafka lets applications do. The oracle follows the rules of Kafka's ``StandardAuthorizer``."""

import random
from fnmatch import fnmatchcase

import pytest
import yaml

from tests.readers.products.kafka.clients import client, hops, random_acl
from tests.readers.products.kafka.strimzi_clusters import acl, resource, secured, user
from tests.support.budget import seeds
from tests.support.repositories import check, write

pytestmark = pytest.mark.usefixtures("repository")

REFUSED, UNREACHABLE = ["MOM830"], ["MOM808"]
PREFIXED = {"entityOperator": {"userOperator": {"secretPrefix": "k-"}}}
TRACKER = user("tracker", acl("parcels", "Read"), acl("tracker", "Read", kind="group"))


def access(name, user_name, **spec):
    spec = {"kafka": {"name": "bus"}, "user": {"kind": "KafkaUser", "name": user_name}, **spec}
    return resource("KafkaAccess", name, spec).replace("kafka.strimzi.io/v1beta2", "access.strimzi.io/v1alpha1")


def faults():
    return [finding.code for finding in check(ignore=["MOM505", "MOM805"]).findings]


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ({"TOPIC": "parcels", "GROUP_ID": "tracker"}, []),
        ({"TOPIC": "invoices"}, REFUSED),
        ({"GROUP_ID": "tracker-live"}, REFUSED),
        ({"TOPIC": "${TOPIC}"}, []),
        ({"TOPIC": "invoices", "USERNAME": "stranger"}, []),
        ({"TOPIC": "invoices", "port": 9095}, REFUSED),
        ({"SECURITY_PROTOCOL": "SASL_SSL"}, UNREACHABLE),
        ({"SECURITY_PROTOCOL": "PLAINTEXT", "port": 9093}, UNREACHABLE),
        ({"port": 9094}, UNREACHABLE),
    ],
)
def test_a_client_needs_its_listener_its_topic_and_its_group(settings, expected):
    write({"all.yaml": secured() + TRACKER, "app.yaml": client(**{"USERNAME": "tracker", **settings})})
    assert faults() == expected


@pytest.mark.parametrize(
    ("cluster", "expected"),
    [
        (secured(super_users=["tracker"]), []),
        (secured(super_users=["${ADMIN}"]), []),
        (secured(authorization={"type": "custom", "supportsAdminApi": True}), []),
        (secured(authorization=None), ["MOM808"]),  # The operator refuses the ACLs.
        (secured(config={"allow.everyone.if.no.acl.found": True}), []),
        ("", REFUSED),
    ],
    ids=["super user", "unknown super user", "custom", "none", "unlisted topic", "cluster elsewhere"],
)
def test_the_cluster_may_allow_more_than_the_acls(cluster, expected):
    write({"all.yaml": cluster + TRACKER, "app.yaml": client(USERNAME="tracker", TOPIC="invoices")})
    assert faults() == expected


@pytest.mark.parametrize(
    ("text", "settings", "expected"),
    [
        (secured(), {"secrets": ["tracker", "database"]}, "tracker"),
        (secured() + user("sorter"), {"secrets": ["tracker", "sorter"]}, ""),
        (secured(more=PREFIXED), {"secrets": ["k-tracker"]}, "tracker"),
        (secured() + access("binding", "tracker"), {"secrets": ["binding", "tracker"]}, "tracker"),
        (secured() + access("binding", "tracker", secretName="own"), {"secrets": ["own"]}, "tracker"),
        (secured() + user("sorter", namespace="default"), {"secrets": ["sorter"], "namespace": "apps"}, ""),
    ],
    ids=["user", "two users", "prefix", "access", "named access", "other namespace"],
)  # fmt: skip
def test_a_secret_identifies_the_user(text, settings, expected):
    write({"all.yaml": text + TRACKER, "app.yaml": client(TOPIC="parcels", **settings)})
    assert hops()["app"].user == expected


def test_rights_at_a_cluster_elsewhere_prove_no_prohibition():
    write({"all.yaml": TRACKER, "app.yaml": client(USERNAME="tracker", TOPIC="parcels")})
    hop = hops()["app"]
    assert (hop.names[0].may_read, hop.readable) == (True, None)


@pytest.mark.parametrize(("port", "expected"), [(9092, []), (9093, UNREACHABLE), (29092, UNREACHABLE)])
def test_a_container_has_only_the_listeners_that_it_states(port, expected):
    settings = {
        "KAFKA_NODE_ID": "1",
        "KAFKA_CONTROLLER_QUORUM_VOTERS": "1@localhost:9093",
        "KAFKA_PROCESS_ROLES": "broker,controller",
        "KAFKA_LISTENERS": "PLAINTEXT://:9092,CONTROLLER://:9093",
        "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
        "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": "1",
    }
    app = {"image": "registry.example/app", "environment": {"KAFKA_BOOTSTRAP_SERVERS": f"kafka:{port}"}}
    services = {"kafka": {"image": "apache/kafka:3.9.0", "environment": settings}, "app": app}
    write({"compose.yaml": yaml.safe_dump({"services": services})})
    assert faults() == expected


@pytest.mark.parametrize(("kind", "name"), [("topic", "parcels"), ("group", "tracker")])
def test_a_denial_of_describe_stops_a_reader(kind, name):
    grants = acl("parcels", "Read"), acl("tracker", "Read", kind="group")
    write({"all.yaml": secured() + user("tracker", *grants, acl(name, "Describe", kind=kind, type="deny"))})
    write({"app.yaml": client(USERNAME="tracker", TOPIC="parcels", GROUP_ID="tracker")})
    (finding,) = check(select=REFUSED).findings
    assert finding.help.startswith(f"correct the name, or narrow the ACL that denies access to the {kind} `{name}`")
    assert (hops()["app"].readable is None) == (kind == "topic")


def authorises(entries, kind, name, operation, address):
    """Decide as Kafka does: any matching denial refuses, and otherwise any matching permission allows.

    A client first describes the resource, so a denial of ``Describe`` stops it too.
    """
    effects = set()
    for entry in entries:
        pattern = entry["resource"]
        if pattern["patternType"] == "prefix":
            is_named = name.startswith(pattern["name"])
        else:
            is_named = pattern["name"] in (name, "*")
        has_operation = "All" in entry["operations"] or operation in entry["operations"]
        has_operation |= entry["type"] == "deny" and "Describe" in entry["operations"]
        if pattern["type"] == kind and is_named and has_operation and entry["host"] in ("*", address):
            effects.add(entry["type"])
    return effects == {"allow"}


@pytest.mark.slow
def test_random_grants_agree_with_the_oracle():
    generator, names = random.Random(1), ["a", "ab", "a.b", "a.bc", "b", "A"]
    users = {f"u{n}": [random_acl(generator) for _ in range(generator.randint(0, 7))] for n in seeds(80)}
    uses = {"TOPICS": ",".join(names)}
    write({
        "all.yaml": secured() + "".join(user(name, *entries) for name, entries in users.items()),
        "apps.yaml": "".join(client(name, USERNAME=name, GROUP_ID=generator.choice(names), **uses) for name in users),
    })  # fmt: skip
    judged = hops()
    for name, entries in users.items():
        hop = judged[name]
        assert len(hop.names) == len(names) + 1
        has_host = any(entry["host"] != "*" for entry in entries)
        denies_describe = any(entry["type"] == "deny" and "Describe" in entry["operations"] for entry in entries)
        for use in hop.names:
            rights = [("Read", use.may_read, hop.readable), ("Write", use.may_write, hop.writable)]
            if use.kind != "topic":
                rights = [("Read", use.may_read, None)]
            for operation, answer, filters in rights:
                expected = {authorises(entries, use.kind, use.name, operation, host) for host in ("10.0.0.1", "::1")}
                assert {answer} == expected or (answer is None and has_host), (entries, use)
                assert filters is not None or has_host or denies_describe or use.kind == "group"
                if filters is not None:
                    denies = next((denies for pattern, denies in filters if fnmatchcase(use.name, pattern)), True)
                    assert {not denies} == expected, (entries, use)
