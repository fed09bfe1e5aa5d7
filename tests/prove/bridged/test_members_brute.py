"""Compares the failures of cluster members with a search that tries every combination of members."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from functools import partialmethod
from itertools import chain, combinations, product
from random import Random

import pytest
import yaml

from momlint.checking import Options, lint_bytes
from momlint.findings import Position, Span
from momlint.model.facts.inlets import Inlet
from momlint.model.facts.stores import Cluster, ClusterMember, Store
from momlint.model.topology.resolution.resolve import Resolver
from momlint.prove.bridged.failures import survival
from tests.support.budget import seeds

HERE = "t.yaml", Span(Position(0, 0), Position(0, 1))
STREAM = "n0/stream:S"


@dataclass
class World:
    """Brokers with two-way links that forward everything. The `servers` form a cluster that holds `STREAM`."""

    #: The members that run each broker. A broker outside a cluster has its own name.
    runners: dict[str, list[str]]
    servers: list[str]
    has_shared_address: bool
    links: dict[str, tuple[str, str]]
    groups: dict[str, list[str]]
    takeover: dict[str, list[str]]
    publishers: list[str]
    subscribers: list[str]
    tolerate: dict[str, int]

    @property
    def members(self) -> list[str]:
        return [*chain.from_iterable(self.runners.values())]

    def failures(self) -> Iterator[set[str]]:
        kinds = {"links": self.links, "brokers": self.members, "groups": self.groups}
        subsets = (
            [chosen for size in range(self.tolerate[kind] + 1) for chosen in combinations(names, size)]
            for kind, names in kinds.items()
        )
        return filter(None, ({*chain(*choice)} for choice in product(*subsets)))

    def outcome(self, names: set[str]) -> tuple[int, bool]:
        """Return the number of exempt routes, and whether a required route is lost."""
        failed = names.union(*(self.groups.get(name, ()) for name in names))
        working = {broker for broker, members in self.runners.items() if not failed.issuperset(members)}
        links = [{*ends} for name, ends in self.links.items() if name not in failed and working.issuperset(ends)]
        exempt, is_lost = 0, False
        for publisher, subscriber in product(self.publishers, self.subscribers):
            source, target = (
                next(filter(working.__contains__, self.choices(end)), None) for end in (publisher, subscriber)
            )
            if source is None or target is None:
                exempt += 1
                continue
            reached = {source}
            for _ in working:
                reached = reached.union(*(link for link in links if link & reached))
            is_lost |= target not in reached
        return exempt, is_lost

    def choices(self, end: str) -> list[str]:
        if end == STREAM:
            return self.servers
        peers = self.servers if self.has_shared_address and end in self.servers else []
        return [end, *self.takeover.get(end, ()), *peers]

    def text(self, *, as_subscriptions: bool) -> str:
        links: list[object] = [{"id": name, "between": [*ends]} for name, ends in self.links.items()]
        subscribers = [{"broker": "n1", "queue": "S"} if name == STREAM else name for name in self.subscribers]
        clients: dict[str, object] = {"topics": {"t/#": {"publishers": self.publishers, "subscribers": subscribers}}}
        if as_subscriptions:
            clients = {
                "publications": [{"at": name, "filter": "t/#"} for name in self.publishers],
                "subscriptions": [{"at": name, "filter": "t/#"} for name in self.subscribers],
            }
        topology = {
            "momlint": 1,
            "routing": {"protocol": "relay", "guard": {"visited": "broker"}},
            "brokers": dict.fromkeys([*self.runners, *[STREAM] * bool(self.servers)]),
            "links": links + [{"from": "n0", "to": STREAM}] * bool(self.servers),
            "groups": self.groups,
            "failures": {"tolerate": self.tolerate, "takeover": self.takeover},
        }
        return yaml.safe_dump(topology | clients)

    def clusters(self) -> Iterator[Cluster]:
        for name, members in self.runners.items():
            if name not in self.servers:
                yield Cluster(name, HERE, (name,), tuple(ClusterMember(member, HERE) for member in members))
        if self.servers:
            servers = tuple(ClusterMember(name, HERE, broker=name) for name in self.servers)
            stream = Store("S", "stream", HERE, STREAM, copies=len(servers), needs=1)
            nodes = *self.servers, STREAM
            yield Cluster("mesh", HERE, nodes, servers, (stream,), has_shared_address=self.has_shared_address)


def world_of(random: Random) -> World:
    sizes = {f"b{number}": random.choice([1, 1, 2, 3]) for number in range(random.randint(2, 3))}
    runners = {name: [f"{name}-{n}" for n in range(size)] if size > 1 else [name] for name, size in sizes.items()}
    servers = [f"n{number}" for number in range(random.choice([0, 2, 3]))]
    runners |= {name: [name] for name in servers}
    brokers = random.sample([*runners], len(runners))
    pairs = [(random.choice(brokers[:number]), name) for number, name in enumerate(brokers) if number]
    pairs += [*combinations(servers, 2), *(pair for pair in combinations(brokers, 2) if random.random() < 0.3)]
    links = {f"l{number}": ends for number, ends in enumerate({frozenset(pair): pair for pair in pairs}.values())}
    members = [*chain.from_iterable(runners.values())]
    groups = {f"g{number}": random.sample([*members, *links], random.randint(1, 3)) for number in range(2)}
    tolerate = {
        "links": random.choice([0, 0, 1]),
        "brokers": random.randint(1, 3),
        "groups": random.choice([0, 0, 1, 2]),
    }
    takeover = {"b0": [random.choice([name for name in brokers if name != "b0"])]} if random.random() < 0.3 else {}
    publishers = brokers[: random.randint(1, min(2, len(brokers) - 1))]
    subscribers = [brokers[-1], *[STREAM] * bool(servers)][random.randint(0, bool(servers)) :]
    return World(runners, servers, random.random() < 0.4, links, groups, takeover, publishers, subscribers, tolerate)


@pytest.mark.parametrize("seed", seeds(3))
@pytest.mark.parametrize("is_pruned", [False, True])
@pytest.mark.parametrize("as_subscriptions", [False, True])
def test_counts_and_losses_agree_with_every_combination_of_members(
    seed: int, is_pruned: bool, as_subscriptions: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    world = world_of(Random(seed))
    inlets = {("n1", "S"): Inlet(STREAM, (("#", False),))}
    facts = {"clusters": [*world.clusters()], "parts": {STREAM: "n0"}, "hosts": {STREAM: "n0"}, "inlets": inlets}
    monkeypatch.setattr(Resolver, "run", partialmethod(Resolver.run, **facts))
    if is_pruned:
        monkeypatch.setattr(survival, "PRUNE_FROM", 0)
    text = world.text(as_subscriptions=as_subscriptions and STREAM not in world.subscribers)
    report = lint_bytes(text.encode(), "t.yaml", Options(engine="graph"))
    outcomes = [world.outcome(failed) for failed in world.failures()]
    assert not [finding.message for finding in report.findings if finding.code in ("MOM102", "MOM104", "MOM902")]
    assert report.proof.scenarios == len(outcomes)
    assert report.proof.exempt_routes == sum(exempt for exempt, _ in outcomes)
    cuts = [{*finding.witness.cut} for finding in report.findings if finding.code == "MOM502" and finding.witness]
    if cuts or not any(finding.code == "MOM901" for finding in report.findings):
        assert bool(cuts) == any(is_lost for _, is_lost in outcomes)
    for cut in cuts:
        assert cut in world.failures()
        assert world.outcome(cut)[1]
