"""Compares the model of permissions, mappings, imports and logins with real nats-servers."""

from __future__ import annotations

import subprocess

import pytest

from tests.brokers.nats_accounts import deliveries
from tests.brokers.nats_networks import HUB, SUBJECTS, assert_each_subscriber_alone, cluster, leaf, predicted, servers
from tests.brokers.processes import program
from tests.support.repositories import check, codes, write

pytestmark = pytest.mark.slow

MAPPING = 'mappings { "a.>": "b.>" }\n'
USER = "users: [{user: A, password: p}]"


def restricted(permissions, more=""):
    users = f"{{user: A, password: p}}, {{user: l, password: p, permissions: {{ {permissions} }} }}"
    return {"h/A": HUB + f"accounts {{ A {{ users: [{users}] }} }}", "e": leaf("l:p@h", more=more)}


def imported(kind, subject, to, more=""):
    first = f'A {{ {USER}, exports: [{{{kind}: ">"}}]\n{more} }}'
    second = f'B {{ {USER.replace("A", "B")}, imports: [{{{kind}: {{account: A, subject: "{subject}"}}, {to}}}] }}'
    return dict.fromkeys(("h/A", "h/B"), f"accounts {{ {first}, {second} }}")


#: The configuration of each broker, and the subscriptions of every broker.
CASES = {
    "leaf permissions": (restricted('publish: {allow: "a.>", deny: "*.b"}, subscribe: ["b.*", c]'), SUBJECTS),
    "route permissions": (
        {
            "h": cluster(more='permissions { import: {deny: c}, export: "a.*" }'),
            "e": cluster("h", 'permissions { import: "*.b" }'),
        },
        SUBJECTS,
    ),
    "hub mapping": ({"h": HUB + MAPPING, "e": leaf("h"), "f": leaf("h", more="deny_imports: b.c")}, SUBJECTS[2:]),
    "two hubs": (
        {
            "h": HUB,
            "i": HUB,
            "e": cluster() + leaf("h", "i"),
            "f": cluster("e") + leaf("h", "i", more="deny_exports: c"),
        },
        SUBJECTS,
    ),
    "literal mapping": ({"h": HUB, "e": leaf("h") + 'mappings { c: "x.y", "a.*": "z.{{wildcard(1)}}" }'}, [">"]),
    "mapping and import": (imported("stream", "*.b", "prefix: x", MAPPING), [">"]),
    "wildcard and deny": (restricted("subscribe: {deny: a.b}", "deny_exports: c"), [">"]),
    "two hub clusters": (
        {
            "h": HUB + cluster().replace("k,", "one,"),
            "g": cluster("h").replace("k,", "one,"),
            "i": HUB + cluster().replace("k,", "two,"),
            "j": cluster("i").replace("k,", "two,"),
            "e": cluster() + leaf("h", "i"),
            "f": cluster("e") + leaf("h", "i"),
        },
        SUBJECTS,
    ),
    "responses only": (restricted("allow_responses: true"), SUBJECTS),
    "empty allow": (restricted("publish: {allow: []}"), SUBJECTS),
    "cluster mapping": ({"h": cluster() + MAPPING, "e": cluster("h") + MAPPING}, [">"]),
    "literal import": (imported("stream", "a.b", "to: x"), [">"]),
    "service import": (imported("service", "x.*", 'to: "a.*"'), [">"]),
    "system users only": ({"h": HUB + f"accounts {{ S {{ {USER} }} }}\nsystem_account: S", "e": leaf("h")}, SUBJECTS),
    "account without users": ({"h": HUB + "accounts { A {} }", "e": leaf("h")}, SUBJECTS),
}


@pytest.mark.parametrize("case", CASES)
def test_deliveries_between_brokers(case, tmp_path):
    brokers, filters = CASES[case]
    files, ports = servers(brokers)
    seen = deliveries(files, ports, tmp_path, brokers, SUBJECTS, filters)
    between = {key: count for key, count in seen.items() if key[0] != key[2]}
    faults = ["MOM830"] if case == "responses only" else []
    assert predicted(tmp_path, files, brokers, filters, faults) == between != {}


@pytest.mark.release
@pytest.mark.parametrize("case", CASES)
def test_one_subscriber_at_a_time(case, tmp_path):
    assert_each_subscriber_alone(tmp_path, *CASES[case], faults=["MOM830"] if case == "responses only" else [])


def test_a_hub_with_users_refuses_a_remote_without_a_login(tmp_path):
    brokers = {"h/A": HUB + f"accounts {{ A {{ {USER} }} }}", "e": leaf("h")}
    seen = deliveries(*servers(brokers), tmp_path, brokers, ["c"], ["c"])
    assert set(seen) == {(name, "c", name, "c") for name in brokers}
    assert codes(check(tmp_path)) == ["MOM808 warning"]


@pytest.mark.parametrize("case", CASES)
def test_findings_without_a_manifest(case, tmp_path):
    write(
        {f"{name[0]}.conf": f"server_name: {name[0]}\nport: 4222\n{text}" for name, text in CASES[case][0].items()},
        tmp_path,
    )
    expected = set()
    if case.startswith("two hub"):
        expected = {"MOM804"}
    elif case == "responses only":
        expected = {"MOM830"}
    assert {finding.code for finding in check(tmp_path).findings} == expected


@pytest.mark.parametrize("gap", ["\n", ":\n ", "\n= "])
@pytest.mark.parametrize("text", ["port%s4222", 'cluster { listen%s"localhost:1"\n}', "cluster%s{ port: 1 }"])
def test_line_breaks_between_a_key_and_its_value(text, gap, tmp_path):
    write({"nats.conf": text % gap + "\n"}, tmp_path)
    server = subprocess.run([program("nats-server"), "-t", "-c", tmp_path / "nats.conf"], check=False)
    assert bool(check(tmp_path).findings) == bool(server.returncode)
