"""``tolerate: {clusters: 1}`` loses every broker of any one cluster."""

import pytest

from tests.prove.stores.designs import check, cluster, design, faults, outcome

BROKERS = cluster("main"), cluster("west", "def")
FAILOVER = "takeover: {main: [west]}"


def regions(tolerate: str, more: str = FAILOVER, *brokers: str, **keys: str) -> str:
    keys.setdefault("links", "{from: main, to: west, kind: identity}")
    return design(*BROKERS, *brokers, failures=f"tolerate: {tolerate}, {more}", **keys)


RESULTS = {
    "failover": (regions("{clusters: 1}"), "proved"),
    "no failover": (regions("{clusters: 1}", ""), "MOM409"),
    "accepted loss": (regions("{clusters: 1}", f"{FAILOVER}, unprotected: [west]", ends="main main,west"), "proved"),
    "two clusters": (regions("{clusters: 2}"), "MOM409"),
    "clients at the standby": (regions("{clusters: 1}", ends="main main,west"), "MOM409"),
    "among spares the standby": (regions("{clusters: 1, among: [main]}", ends="main main,west"), "proved"),
    "among as one selector": (regions('{clusters: 1, among: "ma*"}', ends="main main,west"), "proved"),
    "among matches a plain broker too": (
        regions('{clusters: 1, among: ["ma*"]}', FAILOVER, "mast:", links='{from: main, to: "*", kind: identity}'),
        "proved",
    ),
    "a plain broker stays up": (
        regions(
            "{clusters: 1}",
            FAILOVER,
            "lake:",
            links="{from: [main, west], to: lake}",
            ends="main lake",
            keys='replicas: 3, arrives_as: "*orders"',
        ),
        "proved",
    ),
    "a cluster on the way": (
        design(
            "src:",
            "dst:",
            cluster("hub"),
            links="{from: src, to: hub, kind: identity}, {from: hub, to: dst, kind: identity}",
            ends="src dst",
            failures="tolerate: {clusters: 1}",
        ),
        "MOM502",
    ),
    "beside zones": (regions("[{clusters: 1}, {zones: 1}]"), "proved"),
    "groups count no cluster": (
        regions("[{clusters: 1, among: [main]}, {groups: 1}]", ends="main main,west") + "groups: {hut: [west-1]}\n",
        "proved",
    ),
    "of one entry": (
        regions("{zones: 1}", "", topics="logs: {publishers: [west], subscribers: [west], tolerate: {clusters: 1}}"),
        "MOM409",
    ),
}


@pytest.mark.parametrize("name", RESULTS)
def test_the_result_of_a_design(name: str) -> None:
    text, expected = RESULTS[name]
    assert outcome(text) == expected


MISTAKES = {
    "beside another key": (regions("{clusters: 1, zones: 1}"), "MOM102", "`[{clusters: 1}, {zones: 1}]`"),
    "a plain broker": (regions("{clusters: 1, among: [lake]}", FAILOVER, "lake:"), "MOM102", "name a cluster"),
    "a broker of a cluster": (regions("{clusters: 1, among: [main-1]}"), "MOM104", "`main`"),
    "a slip": (regions("{clusters: 1, among: [wets]}"), "MOM104", "`west`"),
    "no cluster": (
        design(
            "main:",
            "west:",
            links="{from: main, to: west, kind: identity}",
            ends="main west",
            keys="",
            failures="tolerate: {clusters: 1}",
        ),
        "MOM102",
        "the key `cluster`",
    ),
    "routers": (
        design("a:", "b:", product=None, links="[a, b]", ends="a b", keys="", failures="tolerate: {clusters: 1}"),
        "MOM102",
        "count `sites`",
    ),
}


@pytest.mark.parametrize("name", MISTAKES)
def test_a_mistake_gets_one_finding(name: str) -> None:
    text, code, advice = MISTAKES[name]
    (finding,) = (finding for finding in faults(check(text)) if finding.severity == "error")
    assert finding.code == code
    assert advice in finding.help
