"""Checks alternatives, `among` and `sites` in ``tolerate``. A walker finds the smallest cuts of routed topologies."""

from __future__ import annotations

import json
import random
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import combinations, product
from typing import Any

import pytest

from momlint.api import check_text
from momlint.findings import Finding, Report
from momlint.findings.verdict import Status
from tests.support.budget import seeds

#: A failure, as the names of its links, brokers, groups and sites.
Failure = frozenset[str]
#: The walker tries at most this many failures of a network.
MOST_FAILURES = 400


@dataclass
class Network:
    """A random network. It has one topic, from `source` to `dests`."""

    is_two_way: bool
    sites: dict[str, str | None]
    stubs: set[str]
    links: dict[str, tuple[str, str]]
    groups: dict[str, list[str]]
    cases: list[dict[str, Any]]
    source: str
    dests: list[str]

    def text(self) -> str:
        brokers: dict[str, dict[str, Any]] = {name: {"transit": name not in self.stubs} for name in self.sites}
        for name, site in self.sites.items():
            if site is not None:
                brokers[name]["site"] = site
        links = []
        for name, (tail, head) in self.links.items():
            ends = {"between": [tail, head]} if self.is_two_way else {"from": tail, "to": head}
            links.append({"id": name, **ends})
        document = {
            "momlint": 1,
            "brokers": brokers,
            "links": links,
            "groups": self.groups,
            "topics": {"news": {"publishers": [self.source], "subscribers": self.dests}},
            "failures": {"tolerate": self.cases},
        }
        return json.dumps(document, indent=1)

    def failures(self) -> set[Failure]:
        tolerated = set()
        for case in self.cases:
            pools = {
                "links": list(self.links),
                "brokers": case.get("among", list(self.sites)),
                "groups": list(self.groups),
                "sites": sorted({site for site in self.sites.values() if site}),
            }
            choices = [list(subsets(pool, case.get(key, 0))) for key, pool in pools.items()]
            tolerated.update(frozenset().union(*chosen) for chosen in product(*choices))
        return tolerated - {frozenset()}

    def down(self, failure: Failure) -> set[str]:
        members = {member for name in failure for member in self.groups.get(name, ())}
        return {*failure, *members, *(broker for broker, site in self.sites.items() if site in failure)}

    def loses(self, failure: Failure) -> bool:
        down = self.down(failure)
        if self.source in down:
            return False
        arcs = [ends for name, ends in self.links.items() if name not in down]
        if self.is_two_way:
            arcs += [(head, tail) for tail, head in arcs]
        reached = [self.source]
        for broker in reached:
            if broker == self.source or broker not in self.stubs:
                reached += {head for tail, head in arcs if tail == broker} - {*reached} - down
        return any(dest not in reached and dest not in down for dest in self.dests)


def subsets(pool: list[str], most: int) -> Iterator[tuple[str, ...]]:
    for size in range(most + 1):
        yield from combinations(pool, size)


def random_case(rng: random.Random, brokers: list[str]) -> dict[str, Any]:
    keys = rng.sample(["links", "brokers", "brokers", "groups", "sites"], rng.choice([1, 1, 2]))
    case: dict[str, Any] = {key: rng.choice([1, 1, 2]) for key in keys}
    if "brokers" in case and rng.random() < 0.7:
        case["among"] = rng.sample(brokers, rng.randint(1, 3))
    return case


def random_network(rng: random.Random) -> Network:
    """Return a network that delivers in normal operation."""
    brokers = [f"b{number}" for number in range(rng.randint(4, 6))]
    while True:
        pairs = [pair for pair in combinations(brokers, 2) if rng.random() < 0.8]
        pairs += rng.sample(pairs, min(len(pairs), rng.randint(0, 2)))
        if rng.random() < 0.6:
            pairs = [pair for pair in pairs if pair != (brokers[0], brokers[-1])]
        links = {f"l{number}": pair for number, pair in enumerate(pairs)}
        network = Network(
            is_two_way=rng.random() < 0.7,
            sites={name: rng.choice(["east", "west", "south", None]) for name in brokers} | {brokers[1]: "east"},
            stubs={name for name in brokers if rng.random() < 0.06},
            links=links,
            groups={f"g{number}": rng.sample([*links, *brokers], 2) for number in range(2)},
            cases=[random_case(rng, brokers) for _ in range(rng.randint(1, 3))],
            source=brokers[0],
            dests=brokers[-rng.randint(1, 2) :],
        )
        if not network.loses(frozenset()) and len(network.failures()) <= MOST_FAILURES:
            return network


def check(text: str, engine: str = "auto") -> Report:
    return check_text(text, "t.yaml", engine=engine)


def errors(report: Report) -> list[Finding]:
    return [finding for finding in report.findings if finding.severity.value == "error"]


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["graph", "smt"])
@pytest.mark.sample(1)
def test_the_walker_agrees(engine: str) -> None:
    outcomes = set()
    for seed in seeds(30):
        network = random_network(random.Random(seed))
        failures = network.failures()
        losing = set(filter(network.loses, failures))
        report = check(network.text(), engine)
        # The walker leaves a relay without a site running, as the search for failures does.
        findings = [finding for finding in errors(report) if finding.code not in ("MOM503", "MOM511")]
        assert {finding.code for finding in findings} == ({"MOM502"} if losing else set()), seed
        cuts = {frozenset(finding.witness.cut) for finding in findings if finding.witness}
        assert cuts <= losing, seed
        assert min(map(len, cuts), default=0) == min(map(len, losing), default=0), seed
        assert not report.summary.undecided, seed
        (requirement,) = report.verdict.requirements
        ends_down = [{network.source, dest} & network.down(failure) for failure in failures for dest in network.dests]
        assert requirement.exempt == sum(map(bool, ends_down)), seed
        outcomes.add(bool(losing))
    assert outcomes == {False, True}


DIAMOND = """\
momlint: 1
brokers: {hq: , a: {site: north}, b: {site: SITE}, shop: }
routing: {protocol: PROTOCOL}
links: [{from: hq, to: a}, {from: hq, to: b}, {from: a, to: shopEXTRA}, {from: b, to: shopEXTRA}]
topics: {prices: {publishers: [hq], subscribers: [shop]}}
failures:
  tolerate: TOLERATE
"""
PROTOCOLS = ["shortest-path", "relay"]


def diamond(tolerate: str, protocol: str = "shortest-path", site: str = "south") -> str:
    text = DIAMOND.replace("TOLERATE", tolerate).replace("PROTOCOL", protocol).replace("SITE", site)
    return text.replace("EXTRA", ", deduplicated: true" if protocol == "relay" else "")


@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_alternatives_do_not_fail_at_once(protocol: str) -> None:
    either = check(diamond("[single-link, {brokers: 1, among: [a, {site: south}]}, {sites: 1}]", protocol))
    assert either.verdict.status is Status.PROVED
    both = check(diamond("{links: 1, brokers: 1, among: [a, b]}", protocol))
    assert [finding.code for finding in errors(both)] == ["MOM502"]


@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_a_site_fails_with_all_its_brokers(protocol: str) -> None:
    (finding,) = errors(check(diamond("{sites: 1}", protocol, site="north")))
    assert finding.code == "MOM502"
    assert "site `north` fails" in finding.message


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (diamond("{links: 1, among: [a]}"), "`among`"),
        (diamond("[{links: 1}, {brokers: 1, among: [c]}]"), "`c`"),
        (diamond("[{links: 1}, {restarts: 1}]"), "`restarts`"),
        (diamond("[{links: 1}, {site: 1}]"), "`site`"),
        (diamond("[]"), "a list of 1 to 16"),
        (diamond("{brokers: 1, among: 'hub-*'}"), "`hub-*`"),
        (diamond("{sites: 1}").replace("site: ", "address: "), "no broker has a `site`"),
    ],
)
def test_a_mistake_is_one_error_at_tolerate(text: str, expected: str) -> None:
    (finding,) = errors(check(text))
    assert finding.span.start.line == 7
    assert expected in f"{finding.message} {finding.help}"
