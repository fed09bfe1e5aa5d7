"""Words the findings about failures that the routed and the bridged analyser share.

    MOM205   an item of ``failures.unprotected`` exempts no route
    MOM409   some clients have no working failover target
    MOM503   a scenario or ``tolerate`` leaves no required route
    MOM506   a scenario leaves no path between a working publisher and a working subscriber
    MOM510   a tolerated failure cuts a route beyond an unprotected uplink
    MOM511   a route depends on a broker without a zone or site

It also words MOM603, for the latency limits whose routes may take a link without a latency.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Final, TypeAlias

from momlint.base.phrasing import counted, listed, phrase
from momlint.findings import Affected, Draft, Place, RelatedDraft, Witness
from momlint.findings.routes import RouteSet
from momlint.model.topology.resolved import Colour, Link, Topic, Topology
from momlint.model.topology.service_levels import ServiceLevel, service_levels
from momlint.model.topology.short_forms.empty_entries import needless_fallback
from momlint.model.topology.takeover import ROLES, Role, targets_of
from momlint.model.topology.tolerated import Tolerate
from momlint.prove.exemptions import BrokerLosses, ClientLosses, CutRoutes, Loss, RouteEnds
from momlint.rules.wording import outside_sites, outside_zones

#: The message describes this many groups of routes, and counts the rest.
_MAX_GROUPS = 3

_ACCEPT = "accept the outage with `# momlint: ignore[MOM503]` on this line"

#: Gets some levels and brokers. Yields each of those brokers that passes on an entry's messages, with its key.
FindRelays: TypeAlias = Callable[[Sequence[ServiceLevel], Collection[int]], Iterable[tuple[int, str]]]
#: The rule reports this many written brokers for each key.
MAX_FINDINGS: Final = 20

#: A finding locates this many links.
_MAX_RELATED: Final = 5


def cut_colour(colour: Colour, cuts: Sequence[CutRoutes]) -> Draft:
    """Return the finding for a colour that cuts at least one route."""
    groups = _grouped_cuts(cuts)
    clauses = [
        _cut_clause(publishers, subscribers, topics)
        for (publishers, subscribers), topics in [*groups.items()][:_MAX_GROUPS]
    ]
    if len(groups) > _MAX_GROUPS:
        clauses.append(phrase("more-routes-cut"))
    publishers_of: dict[str, set[tuple[str, ...]]] = {}
    for cut in cuts:
        publishers_of.setdefault(cut.subscriber, set()).add(cut.publishers)
    pairs = sum(len(set().union(*publishers)) for publishers in publishers_of.values())
    topics = tuple(dict.fromkeys(cut.topic for cut in cuts if cut.topic is not None))
    entries: list[str | None] = []
    for cut in cuts:
        entries += (cut.topic,) if cut.entries is None else cut.entries
    return Draft(
        "MOM506",
        colour.place.key,
        cut_message(colour.name, clauses),
        help="add a link around this failure, or accept the cut with `# momlint: ignore[MOM506]` on this line",
        label=f"leaves no path for {counted(pairs, 'pair')} of working brokers",
        witness=Witness(colour=colour.name),
        affected=Affected(tuple(key for key in dict.fromkeys(entries) if key is not None), pairs, _route_sets(cuts)),
        data={
            "colour": colour.name,
            "publishers": tuple(dict.fromkeys(name for publishers, _ in groups for name in publishers)),
            "subscribers": tuple(publishers_of),
            "topics": tuple(sorted(topics)),
            "pairs": pairs,
        },
    )


def _route_sets(cuts: Sequence[CutRoutes]) -> list[RouteSet]:
    """Describe some routes for a baseline."""
    lists = dict.fromkeys(cut.publishers for cut in cuts)
    brokers = tuple(dict.fromkeys(name for publishers in lists for name in publishers))
    numbers = {name: number for number, name in enumerate(brokers)}
    bit_sets = {publishers: sum(1 << numbers[name] for name in set(publishers)) for publishers in lists}
    return [RouteSet(cut.topic or "", cut.subscriber, bit_sets[cut.publishers], brokers) for cut in cuts]


def cut_message(colour: str, clauses: Sequence[str]) -> str:
    """Return the message for a colour, from the clauses that describe its cuts."""
    cuts, *others = clauses
    for clause in others:
        cuts = phrase("both-cuts", first=cuts, second=clause)
    return phrase("scenario-cuts-routes", colour=colour, cuts=cuts)


def _cut_clause(publishers: Sequence[str], subscribers: Sequence[str], topics: Sequence[str]) -> str:
    fields = {
        "subscribers": listed(subscribers),
        "topics": listed(topics) or phrase("any-message"),
        "publishers": listed(publishers),
    }
    return phrase("subscriber-cut-off", **fields) if len(subscribers) == 1 else phrase("subscribers-cut-off", **fields)


def _grouped_cuts(cuts: Iterable[CutRoutes]) -> dict[tuple[tuple[str, ...], tuple[str, ...]], list[str]]:
    """Return the topics of each group of publishers and subscribers between which every route is cut."""
    subscribers_of: dict[tuple[str | None, tuple[str, ...]], dict[str, None]] = {}
    for topic, publishers, subscriber, _ in cuts:
        subscribers_of.setdefault((topic, publishers), {})[subscriber] = None
    groups: dict[tuple[tuple[str, ...], tuple[str, ...]], list[str]] = {}
    for (topic, publishers), subscribers in subscribers_of.items():
        topics = groups.setdefault((publishers, tuple(subscribers)), [])
        if topic is not None:
            topics.append(topic)
    return groups


def empty_colour(colour: Colour, stranded: Sequence[str]) -> Draft:
    """Return the finding for a colour. `stranded` names its failed brokers whose clients nothing takes over."""
    advice = "add a standby address or a second link, with `takeover` if the clients move to another broker"
    if stranded:
        advice = f"name the broker that serves the clients of {listed(stranded)} under `failures.takeover`"
    return Draft(
        "MOM503",
        colour.place.key,
        phrase("empty-scenario", colour=colour.name),
        help=f"{advice}, or {_ACCEPT}",
        witness=Witness(colour=colour.name),
        label="every required route is exempt",
        data={"colour": colour.name},
    )


def failed_with_targets(
    topology: Topology,
    down: Sequence[int],
    clients: str,
    *,
    when: str,
    colour: str | None,
    whole_cut: tuple[str, ...] = (),
) -> Draft:
    """Return the finding for the first broker in `down`, which fails together with the targets of its `clients`."""
    broker, *targets = (topology.brokers[number].id for number in down)
    noun = phrase("failover-target") if len(targets) == 1 else phrase("failover-targets")
    role = {"role": clients} if clients in ROLES else {}
    return Draft(
        "MOM409",
        topology.takeover_places[down[0]],
        phrase("fail-with-target", broker=broker, who=noun, targets=listed(targets), when=when),
        label=f"its {clients} cannot fail over in this case",
        help=f"name a broker that does not fail together with `{broker}`",
        data={"broker": broker, "adopter": ", ".join(targets), **role},
        witness=Witness(colour, cut=(broker, *targets), whole_cut=whole_cut),
    )


def exempting_tolerance(topology: Topology) -> Draft:
    """Like `empty_tolerance`, if the failures exempt some routes only because they have an unprotected end."""
    return replace(
        empty_tolerance(topology),
        help=f"remove `tolerate`, or give a route a second path so that some failure leaves it, or {_ACCEPT}",
        label="each failure stops or cuts off an end of every route",
    )


def empty_tolerance(topology: Topology) -> Draft:
    """Return the finding for a ``tolerate`` whose failures all exempt every route."""
    assert topology.tolerate is not None
    return Draft(
        "MOM503",
        topology.tolerate.place or topology.place,
        phrase("empty-tolerance"),
        help=f"name the broker that serves a failed broker's clients under `failures.takeover`, or {_ACCEPT}",
        label="each failure stops a publisher or subscriber of every route",
    )


def unlocated_relays(topology: Topology, find_relays: FindRelays) -> Iterator[Draft]:
    """Yield one finding for each written broker and missing key.

    ``tolerate: {sites: 1}`` fails the brokers of each site together. A broker without a site would never fail, although
    it runs somewhere. That does not matter for a route's own ends, whose loss exempts the route. It matters for a
    relay, and for the standby that replaces an end.
    """
    for key in ("zone", "site"):
        levels = [level for level in service_levels(topology) if _loses(level.tolerate, key)]
        if brokers := _unlocated_brokers(topology, key) if levels else set():
            topics = [topic for level in levels for topic in level.topics]
            needed = [*find_relays(levels, brokers), *_standbys(topology, topics, brokers)]
            assert topology.tolerate is not None
            yield from _unlocated_drafts(topology, key, needed, topology.tolerate.place_of(f"{key}s"))


def _loses(tolerate: Tolerate | None, key: str) -> bool:
    """Return whether a ``tolerate`` covers the loss of a ``zone`` or of a ``site``. ``case.sites`` counts both."""
    return tolerate is not None and any(case.sites.most and case.sites.noun == key for case in tolerate.cases)


def _unlocated_brokers(topology: Topology, key: str) -> set[int]:
    """Return the brokers that lack a ``zone`` or a ``site``. On Kubernetes, the rules of placement decide the zones."""
    if key == "site":
        names = set(outside_sites(topology))
        return {number for number, broker in enumerate(topology.brokers) if broker.id in names}
    scheduled = {node for cluster in topology.clusters if cluster.placement is not None for node in cluster.nodes}
    return {number for number in outside_zones(topology) if topology.brokers[number].id not in scheduled}


def _standbys(topology: Topology, topics: Sequence[Topic], brokers: Collection[int]) -> Iterator[tuple[int, str]]:
    """Yield those of some `brokers` that take over from an end with a label, each with the key of its entry."""
    if not topology.takeover:
        return
    for topic in topics:
        ends: dict[Role, Sequence[int]] = {"publishers": topic.publishers, "subscribers": topic.subscribers}
        for role, homes in ends.items():
            for home in homes:
                targets = () if home in brokers else targets_of(topology.takeover, home, role)
                yield from ((target, topic.name) for target in targets[:1] if target in brokers)


def _unlocated_drafts(
    topology: Topology, key: str, needed: Iterable[tuple[int, str]], required: Place | None
) -> Iterator[Draft]:
    """Yield MOM511 for each written broker. `needed` pairs each broker with an entry that depends on it."""
    names_at: dict[Place, dict[str, None]] = defaultdict(dict)
    topics_at: dict[Place, dict[str, None]] = defaultdict(dict)
    for number, topic in sorted(needed, key=lambda pair: pair[0]):
        broker = topology.brokers[number]
        names_at[broker.place][broker.id] = topics_at[broker.place][topic] = None
    related = [] if required is None else [RelatedDraft(required, f"the loss of a {key} is tolerated here")]
    for place, names in [*names_at.items()][:MAX_FINDINGS]:
        first = next(iter(names))
        yield Draft(
            "MOM511",
            place.key,
            phrase("relay-without-location", broker=first, label=key),
            label=f"has no `{key}`",
            help=f"add `{key}: NAME` to {listed([*names])} under `brokers`",
            related=related,
            affected=Affected(tuple(topics_at[place])),
            data={"broker": first, "key": key},
        )


def unmeasured_budgets(topics: Sequence[Topic], links: Sequence[Link]) -> Iterator[Draft]:
    """Yield one finding for all such topics, at the first limit. Their routes may take the `links`."""
    if not topics:
        return
    names = tuple(topic.name for topic in topics)
    ids = [*dict.fromkeys(link.shown_id for link in links)]
    places = [*dict.fromkeys(link.place for link in links)]
    yield Draft(
        "MOM603",
        topics[0].latency_place,
        phrase("budget-without-latencies", topics=listed(names)),
        label="depends on a missing latency",
        help=f"add `latency_ms` to {listed(ids)} under `links`; write `latency_ms: 0` if a delay is negligible",
        related=[RelatedDraft(place, "this link has no latency") for place in places[:_MAX_RELATED]],
        affected=Affected(names),
        data={"topics": tuple(sorted(names))},
    )


def idle_entry(topology: Topology, place: Place, brokers: Iterable[int]) -> Draft:
    """Return the note MOM205 for the item at `place`, whose brokers exempt no route."""
    why = phrase("never-cut-off", brokers=listed([topology.brokers[broker].id for broker in brokers]))
    help_ = "remove this item, because it would hide a later loss of redundancy"
    return needless_fallback(place, "unprotected", why, help_)


def core_cut(topology: Topology, place: Place, words: str, failed: Sequence[str], route: tuple[int, int]) -> Draft:
    """Return MOM510 for the `failed` elements, which `words` describes. The first of them is at `place`."""
    source, destination = (topology.brokers[end].id for end in route)
    condition = phrase("if-fails", failed=words) if len(failed) == 1 else phrase("if-fail-together", failed=words)
    return Draft(
        "MOM510",
        place,
        phrase("cut-beyond-uplink", how=condition, source=source, destination=destination),
        "add a redundant path, or list the hub under `failures.unprotected` if it may be cut off with its sites",
        label="`unprotected` would hide this failure",
        witness=Witness(source=source, destination=destination, cut=tuple(failed)),
        data={"elements": tuple(failed)},
    )


def with_uplink_advice(help_: str, isolated: Sequence[str]) -> str:
    """Extend the help of MOM502. `isolated` names the ends of its route that have lost their last link."""
    if not isolated:
        return help_
    names = " or ".join(f"`{name}`" for name in isolated)
    return f"{help_}; if {names} may be cut off, list it under `failures.unprotected`"


def lost_client_findings(topology: Topology, routes: Iterable[RouteEnds]) -> Iterator[Draft]:
    """Yield MOM409 for the clients of some routes that lose their whole cluster or their zone."""
    clients = ClientLosses(topology)
    wording = None
    for down, role, loss, keys in clients.lost_clients(routes):
        wording = wording or _LostClientWording(topology, clients)
        yield replace(wording.finding(down, role, loss), affected=Affected(keys))


class _LostClientWording:
    """Words MOM409 for the clients that lose their whole cluster or their zone."""

    def __init__(self, topology: Topology, clients: ClientLosses) -> None:
        self._topology, self._clients, self._losses = topology, clients, BrokerLosses(topology)

    def finding(self, down: Sequence[int], role: Role, loss: Colour | Loss) -> Draft:
        """Return the finding for the clients of ``down[0]``. The rest of `down` are its targets, which fail with it."""
        topology = self._topology
        broker = topology.brokers[down[0]]
        colour = None
        zones: list[str] = []
        whole_cut: tuple[str, ...] = ()
        if isinstance(loss, Colour):
            colour = loss.name
            when = phrase("in-colour", colour=colour)
        else:
            when, whole_cut = self._losses.when(loss), self._losses.names(loss)
            zones = [topology.groups[group].name for group in loss.groups if topology.groups[group].noun == "zone"]
        data = {"zones": tuple(zones)} if zones else {}
        if len(down) > 1:
            clients = topology.takeover[down[0]].noun(role)
            draft = failed_with_targets(topology, down, clients, when=when, colour=colour, whole_cut=whole_cut)
            return replace(draft, data={**draft.data, **data})
        if isinstance(loss, Loss) and loss.groups and topology.groups[loss.groups[0]].noun == "cluster":
            message = phrase("clients-of-lost-cluster", cluster=topology.groups[loss.groups[0]].name)
        elif self._clients.is_cluster(down[0]):
            message = phrase("clients-lose-cluster", cluster=broker.id, when=when)
        else:
            message = phrase("clients-lose-zone", broker=broker.id, when=when)
        return Draft(
            "MOM409",
            broker.place.key,
            message,
            f"{self._advice(down[0], loss)}; to accept the loss, list `{broker.id}` under `failures.unprotected`",
            witness=Witness(colour, cut=(broker.id,), whole_cut=whole_cut),
            data={"broker": broker.id, **data},
        )

    def _advice(self, broker: int, loss: Colour | Loss) -> str:
        topology = self._topology
        name = topology.brokers[broker].id
        standby = self._clients.standby(broker)
        advice = "add a standby that does not fail with it, and name it under `failures.takeover`"
        if standby is not None:
            advice = f"name a standby under `failures.takeover`, as in `{name}: [{topology.brokers[standby].id}]`"
        if not self._clients.is_cluster(broker) or isinstance(loss, Colour):
            return advice
        # A majority must outlast the largest tolerated failure.
        cases = (topology.tolerate or Tolerate()).cases
        places = 2 * max(case.size - case.links.most for case in cases) + 1
        server = next((cluster.server_noun for cluster in topology.clusters if name in cluster.nodes), "broker")
        if not loss.groups:
            return f"give `{name}` {counted(places, server)}, or {advice}"
        noun = topology.groups[loss.groups[0]].noun
        if noun == "cluster":
            return advice
        spreading = f"spread the {server}s of `{name}` evenly over {counted(places, noun)}"
        if self._holds_only_origin(broker, standby):
            advice += (
                f", and set the `placement` of its streams to a cluster over {counted(places, noun)}, because "
                "`takeover` moves no stream"
            )
            return f"{spreading}, or {advice}"
        # Clusters usually span zones, and fail over between sites.
        return f"{advice}, or {spreading}" if noun == "site" else f"{spreading}, or {advice}"

    def _holds_only_origin(self, broker: int, standby: int | None) -> bool:
        """Return whether a cluster has a JetStream stream, and its standby can have none for the same subject."""
        topology = self._topology
        name = topology.brokers[broker].id
        if not topology.clustering.has_origins:
            return False
        if not any(cluster.name == name and cluster.stores for cluster in topology.clusters):
            return False
        return not any(
            {link.tail, link.head} == {broker, standby} and link.kind != "gateway" for link in topology.links
        )
