"""The keys of clusters: their mistakes, and their use with selectors and sheets."""

from pathlib import Path

import pytest

import momlint
from tests.prove.stores.designs import SAFE, check, cluster, design, faults, outcome

MAIN = cluster("main")
FOURTH = "main-4: {cluster: main, %s}"
#: A file, the line of its one MOM102, and a part of the message.
MISTAKES = {
    "one member without a zone": (design(MAIN, FOURTH % ""), 4, "`main-4` has no `zone`"),
    "one member with a site": (design(MAIN, FOURTH % "zone: d, site: x"), 3, "has no `site`"),
    "one member with a rack": (design(MAIN, FOURTH % "zone: d, rack: x"), 3, "has no `rack`"),
    "one member with roles": (design(MAIN, FOURTH % "zone: d, roles: [broker]"), 3, "has no `roles`"),
    "transit differs": (design(MAIN, FOURTH % "zone: d, transit: false"), 4, "differ in `transit`"),
    "counted site": (design(MAIN, failures="tolerate: {sites: 1}"), 3, "counts `sites`"),
    "counted zone": (design(FOURTH % ""), 3, "counts `zones`"),
    "name of a broker": (design(MAIN, "main:"), 3, "has the name of a broker"),
    "name of a member": (design("main: {cluster: main, zone: a}"), 3, "has the name of a broker"),
    "group like a member": (design(MAIN, more="groups: {main-1: [main-2]}"), 7, "a member"),
    "unknown role": (design(cluster("main", keys="roles: [voter]")), 3, "`voter` is not a role"),
    "no controller": (design(cluster("main", keys="roles: [broker]")), 3, "the role `controller`"),
    "no holder": (design(cluster("main", keys="roles: [controller]")), 3, "the role `broker`"),
    "no product": (design(MAIN, product=None), 3, "`cluster` cannot apply"),
    "other product": (design(MAIN, product="mosquitto"), 3, "`cluster` cannot apply"),
    "rack in RabbitMQ": (design(cluster("main", keys="rack: x"), product="rabbitmq"), 3, "`rack` cannot apply"),
    "roles in NATS": (design(cluster("main", keys="roles: [broker]"), product="nats"), 3, "`roles` cannot apply"),
    "rack without cluster": (design(MAIN, "edge: {rack: x}"), 4, "`rack` cannot apply"),
    "in-sync copies in NATS": (design(MAIN, product="nats", keys=SAFE), 5, "`min_insync_replicas` cannot apply"),
    "replicas without cluster": (design("main:", failures=""), 5, "`replicas` cannot apply"),
    "no copies": (design(MAIN, keys="replicas: 0"), 5, "replicas"),
    "route": (design(MAIN, "edge:", product="nats", links="{between: [main, edge], kind: route}"), 10, "`route`"),
    "gateway": (design(MAIN, "edge:", product="nats", links="{between: [main, edge], kind: gateway}"), 10, "plain"),
    "zones beside sites": (
        design(cluster("main", keys='site: "{z}"'), failures="tolerate: {zones: 1, sites: 1}"),
        9,
        "cannot share",
    ),
    "one cluster among two": (
        design(MAIN, cluster("other"), failures="tolerate: {brokers: 1, among: [main]}"),
        10,
        "`other`",
    ),
}


@pytest.mark.parametrize("name", MISTAKES)
def test_a_contradiction_gets_one_error_at_its_line(name: str) -> None:
    text, line, words = MISTAKES[name]
    found = faults(check(text))
    assert [(finding.code, finding.span.start.line) for finding in found] == [("MOM102", line)]
    assert words in found[0].message


@pytest.mark.parametrize("member", ["main-1", '"main-*"'])
@pytest.mark.parametrize(
    ("key", "value"),
    [
        ("ends", "%s main"),
        ("links", "{from: %s, to: edge}"),
        ("failures", "tolerate: {brokers: 1, among: [%s]}"),
        ("failures", "tolerate: {zones: 1}, unprotected: [%s]"),
        ("failures", "tolerate: {zones: 1}, takeover: {%s: [edge]}"),
    ],
)
def test_a_member_in_the_place_of_a_broker_leads_to_its_cluster(key: str, value: str, member: str) -> None:
    (finding,) = faults(check(design(MAIN, "edge:", **{key: value % member})))
    assert finding.code == "MOM104"
    assert finding.help.startswith("write `main`")


@pytest.mark.parametrize(
    ("selector", "expected"),
    [
        ("main-1", "proved"),
        ("{site: a}", "proved"),
        ("{tag: a}", "proved"),
        ("{site: a}, {tag: b}", "MOM504"),
        ('{name: "main*", except: [main-1, main-2]}', "proved"),
        ('"main-*"', "MOM409"),
        ("main", "MOM409"),
    ],
)
def test_a_scenario_selects_members_or_a_cluster_by_name(selector: str, expected: str) -> None:
    members = cluster("main", keys='site: "{z}", tags: ["{z}"]')
    assert outcome(design(members, failures=f"colours: {{down: [{selector}]}}")) == expected


@pytest.mark.parametrize("selector", ["{site: c}", "{tag: c}"])
def test_a_cluster_matches_the_label_of_any_member(selector: str) -> None:
    members = cluster("main", keys='site: "{z}", tags: ["{z}"]')
    topic = f"secrets: {{publishers: [edge], never: [{selector}]}}"
    assert outcome(design(members, "edge:", links="{from: edge, to: main}", topics=topic)) == "MOM819"


SHEET = """name,cluster,zone,rack,role
k1,main,a,a,"broker,controller"
k2,main,b,b,"broker,controller"
k3,main,c,c,broker
k4,main,c,,controller
edge,,,,
"""
FROM_SHEET = (
    '"{name}": {for_each: servers.csv, cluster: "{cluster}", zone: "{zone}", rack: "{rack}", roles: ["{role}"]}'
)


@pytest.mark.parametrize(
    ("row", "expected"),
    [("k3,main,c,c,broker", []), ("k3,main,,c,broker", [("MOM102", 4)]), ("k3,main,c,c,brokr", [("MOM102", 4)])],
)
def test_a_sheet_declares_members_and_plain_brokers(
    row: str, expected: list[tuple[str, int]], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("servers.csv").write_text(SHEET.replace("k3,main,c,c,broker", row))
    Path("topology.yaml").write_text(
        design(FROM_SHEET, ends="edge main", keys=SAFE, links="{from: edge, to: main, kind: identity}")
    )
    report = momlint.check(["topology.yaml"])
    assert [(finding.code, finding.span.start.line) for finding in faults(report)] == expected
    assert all(finding.file == "servers.csv" for finding in faults(report))
    assert (report.verdict.status == "proved") == (not expected)
