"""Builds bridged topologies with clusters, without a product, and generates random ones."""

from __future__ import annotations

import itertools
import random
from dataclasses import dataclass, field, replace

import yaml

from momlint.findings import Draft, Position, Span
from momlint.model.facts.inlets import Inlet
from momlint.model.facts.stores import Cluster, ClusterMember, Store, StoreSetting, majority
from momlint.model.topology import LoadedTopology, load_source
from momlint.model.topology.membership import ClusterMembership
from momlint.model.topology.resolved import Colour, Group, QueueSubscriber
from momlint.model.topology.takeover import FailoverTargets
from momlint.model.topology.tolerated import Tolerate
from momlint.rules.bridged.analyser import BRIDGED
from momlint.rules.interface import Outcome, Request
from momlint.source import read_source

_LINES = itertools.count(1)
TOPIC = "orders"


def location():
    line = next(_LINES)
    return "cluster.conf", Span(Position(line, 1), Position(line, 2))


def store(name, copies, needs=None, **fields):
    """Return a store whose writes need a majority, unless `needs` is given."""
    is_majority = needs is None and copies is not None
    fields.setdefault("copies_setting", StoreSetting(location(), "set the copies to {count}"))
    needs = majority(copies) if is_majority else needs
    return Store(name, "queue", location(), copies=copies, needs=needs, is_majority=is_majority, **fields)


def topic(name, copies, needs, **fields):
    fields.setdefault("needs_setting", StoreSetting(location(), "set the minimum to {count}"))
    return store(name, copies, needs, is_topic=True, **fields)._replace(noun="topic")


def cluster(name, size, *stores, **fields):
    """Return a cluster whose members all run the broker `name`."""
    members = tuple(ClusterMember(f"{name}-{number}", location()) for number in range(size))
    return Cluster(name, location(), (name,), members, stores, **fields)


@dataclass
class Network:
    """One-way `links` named ``a>b``, and a requirement from `publisher` to `subscriber` or its `queue`.

    Groups and colours list members, links, and the brokers that are in no cluster.
    """

    links: list[str]
    clusters: list[Cluster]
    publisher: str
    subscriber: str
    queue: str | None = None
    tolerate: Tolerate | None = None
    groups: dict[str, list[str]] = field(default_factory=dict)
    colours: dict[str, list[str]] = field(default_factory=dict)
    takeover: dict[str, str] = field(default_factory=dict)
    key: str = TOPIC

    @property
    def brokers(self) -> list[str]:
        ends = (end for link in self.links for end in link.split(">"))
        nodes = (node for cluster in self.clusters for node in cluster.nodes)
        return sorted({self.publisher, self.subscriber, *ends, *nodes})

    def load(self) -> LoadedTopology:
        document = {
            "momlint": 1,
            "brokers": dict.fromkeys(self.brokers),
            "routing": {"protocol": "relay", "syntax": "kafka", "guard": {"visited": "broker"}},
            "links": [{"id": link, "from": link.split(">")[0], "to": link.split(">")[1]} for link in self.links],
            "topics": {self.key: {"publishers": [self.publisher], "subscribers": [self.subscriber]}},
        }
        (loaded,) = load_source(read_source(yaml.safe_dump(document).encode(), "topology.yaml"))
        plain, number = loaded.topology, self.brokers.index
        (entry,) = plain.topics
        if self.queue is not None:

            def queue_at(broker, *standbys):
                inlet = Inlet(broker, (("*", False),), "kafka")
                return QueueSubscriber(entry.place, number(broker), self.queue, number(broker), inlet, standbys)

            standbys = [queue_at(self.takeover[self.subscriber])] if self.subscriber in self.takeover else []
            entry = replace(entry, subscribers=(), subscriber_index=(), queues=(queue_at(self.subscriber, *standbys),))
        membership = ClusterMembership(plain.brokers, self.clusters)

        def failing(names):
            links = tuple(index for index, link in enumerate(self.links) if link in names)
            members = [name for name in names if name in membership.set_of]
            return links, *membership.failing(map(number, {*names} & {*self.brokers}), members)

        colours = [(name, *failing(names)) for name, names in self.colours.items()]
        loaded.topology = replace(
            plain,
            topics=[entry],
            partial_topics=True,
            clusters=self.clusters,
            tolerate=self.tolerate and replace(self.tolerate, place=plain.place),
            groups=[Group(name, plain.place, *failing(names)) for name, names in self.groups.items()],
            colours=[Colour(name, plain.place, links, down, False, members) for name, links, down, members in colours],
            colours_declared=bool(colours),
            takeover={number(home): FailoverTargets.shared(number(target)) for home, target in self.takeover.items()},
        )
        return loaded

    def check(self, **options) -> tuple[list[Draft], Outcome]:
        """Return the findings about stores, and the outcome."""
        analysis = BRIDGED.analyse(self.load(), Request(lambda code: code != "MOM501", **options))
        drafts = [draft for draft in analysis.drafts() if draft.code in ("MOM504", "MOM816")]
        return drafts, analysis.outcome(())


def random_network(seed: int) -> Network:
    """Return up to five brokers, with clusters that share one broker and one whose members are brokers."""
    rng = random.Random(seed)
    names = [f"b{number}" for number in range(rng.randint(2, 5))]
    links = [f"{tail}>{head}" for tail, head in itertools.pairwise(names)]
    links += [f"{tail}>{head}" for tail, head in itertools.combinations(names, 2) if rng.random() < 0.6]
    links = list(dict.fromkeys(links))
    servers = rng.sample(names, min(3, len(names))) if rng.random() < 0.2 else []
    merged = rng.sample([name for name in names if name not in servers], min(len(names) - len(servers), 2))
    clusters = [cluster(name, rng.choice([1, 2, 3, 3, 4, 5])) for name in merged]
    if servers:
        members = tuple(ClusterMember(name, location(), name) for name in servers)
        clusters.append(Cluster("servers", location(), tuple(servers), members))
    clusters = [_with_stores(rng, empty, links) for empty in clusters]
    is_queue = not any(names[-1] in own.nodes and own.default_topic for own in clusters) and rng.random() < 0.6
    in_clusters = {node for own in clusters for node in own.nodes}
    units = [*(member.name for own in clusters for member in own.members), *sorted({*names} - in_clusters), *links]

    def some(prefix):
        return {f"{prefix}{n}": rng.sample(units, rng.randint(1, min(3, len(units)))) for n in range(rng.randint(0, 3))}

    groups, colours = some("rack"), some("colour") if rng.random() < 0.4 else {}
    counts = rng.choice([0, 0, 0, 1]), rng.choice([0, 1, 1, 1, 2, 2, 3]), min(rng.choice([0, 0, 1, 2]), len(groups))
    return Network(links, clusters, names[0], names[-1], "q" if is_queue else None, Tolerate(*counts), groups, colours)


def _with_stores(rng: random.Random, empty: Cluster, links: list[str]) -> Cluster:
    members = [*empty.members]
    if len(members) > 1 and rng.random() < 0.2:
        members[-1] = members[-1]._replace(holds_nothing=True)
    holding = [member.name for member in members if not member.holds_nothing]

    def drawn(name, is_strong=False, **fields):
        holders = tuple(rng.sample(holding, rng.randint(1, len(holding)))) if rng.random() < 0.2 else None
        placed = holders or tuple(holding)
        zones = tuple(filter(None, (placed[::3], placed[1::3], placed[2::3]))) if rng.random() < 0.3 else ()
        room = len(zones or placed)
        copies = room if is_strong or rng.random() < 0.5 else rng.randint(1, room + (rng.random() < 0.1))
        needs = rng.choice([None, 1, 1, rng.randint(1, copies + (rng.random() < 0.1))])
        return store(name, copies, needs, holders=holders, zones=zones, **fields)

    near = [link for link in links if not {*link.split(">")}.isdisjoint(empty.nodes)]
    stores = [drawn("q", is_strong=rng.random() < 0.5), drawn("unused")]
    stores += [drawn(f"backlog of {link}", links=(link,)) for link in near if rng.random() < 0.35]
    has_topics = len(empty.nodes) == 1 and rng.random() < 0.3
    if has_topics:
        stores += [drawn(name, is_topic=True) for name in (TOPIC, "ord*", "other") if rng.random() < 0.5]
    return empty._replace(
        members=tuple(members),
        stores=tuple(stores),
        own_stores=(drawn("offsets", is_strong=True),) if rng.random() < 0.25 else (),
        quorum=drawn("vote", is_strong=True) if rng.random() < 0.2 else None,
        default_topic=drawn("", is_topic=True) if has_topics else None,
    )
