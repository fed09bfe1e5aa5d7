"""Defines and reads a delivery design, and defines the input and output of its bounded failover check.

`read` builds a `Design` of sites, clients and delivery settings, and reports undeclared names as MOM102. References are
tuple indices. `SiteTree` computes the paths and distances between the sites.

docs/routed/check-protocols.md describes the protocol. The engines `explore` and `smt` share only `FailoverModel`,
its steps and its counterexamples, which `replay` validates.

A site has one active broker at a time, and its *term* numbers those brokers from 0. With ordering, a site processes an
event only after all lower numbers of the same *counter*. `Numbering` says what has a counter: each publisher, each
link, the sequencer, or each subscriber at the sequencer. Other modules call a `FailoverModel` ``world``.

The model has these further rules. An event without subscribers still takes a number, and a site forwards events at once
unless the numbering is by link. A broker repeats its request until the sequencer answers, and with replicated counters
it gets the same number. Without ``seen``, a standby delivers a repeated event if it is next in order. Messages in
flight to a failed broker are lost, but those from it arrive. A slow broker that a standby has replaced delivers
nothing, but may forward its pending events until it learns of the failover. The order of the standbys wraps round.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from fractions import Fraction
from itertools import pairwise
from typing import TYPE_CHECKING, Final, Literal, NamedTuple, TypeAlias

from momlint.base.decimals import decimal_of
from momlint.base.phrasing import phrase
from momlint.base.search import shortest_paths
from momlint.findings import Draft, Place
from momlint.model.topology import places as delivery_places
from momlint.model.topology.service_levels import default_tolerate
from momlint.model.topology.validation.nearest import did_you_mean
from momlint.rules.interface import declared_twice

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.sections.protocols import ClientEntry, DeliveryEntry, SiteEntry


#: The pseudo-site of a publisher. Real sites are numbered from 0.
CLIENT: Final = -1

#: publish: a publisher sends its event. take: a broker receives a copy. number: the sequencer assigns a number. turn: a
#: broker processes (delivers or counts) an event. send: it forwards the event. ack: it acknowledges the event. crash,
#: suspect: the active broker crashes or is falsely suspected, and the first standby takes over.
Kind: TypeAlias = Literal["publish", "take", "number", "turn", "send", "ack", "crash", "suspect"]

#: number: two events share a sequence number. lost: a subscriber never receives an event. twice: it receives an event
#: twice. order: the required order is broken.
Fault: TypeAlias = Literal["number", "lost", "twice", "order"]
FAULTS: Final[tuple[Fault, ...]] = ("number", "lost", "twice", "order")

#: A callback that the search calls regularly. It raises an exception to stop the search.
Tick: TypeAlias = Callable[[], None]

Order: TypeAlias = Literal["none", "fifo", "total"]
Numbering: TypeAlias = Literal["publisher", "link", "sequencer", "subscriber"]


@dataclass(frozen=True, slots=True)
class Site:
    """A site with its active broker and standbys.

    `parent` is a site index, or None for a root or an undeclared `parent_name`. `latency_ms` is the latency to the
    parent, if specified. `place` is the source location of the entry.
    """

    name: str
    parent_name: str
    parent: int | None
    brokers: tuple[str, ...]
    latency_ms: float | None
    place: Place

    @property
    def is_root(self) -> bool:
        """Return whether the site has no parent."""
        return not self.parent_name


@dataclass(slots=True)
class SiteTree:
    """A valid tree of sites. `depth` holds each site's distance from the root, in links."""

    sites: tuple[Site, ...]
    root: int
    depth: list[int]

    def path(self, start: int, end: int) -> list[int]:
        """Return the sites on the path from `start` to `end`, inclusive."""
        up, down = [start], [end]
        while up[-1] != down[-1]:
            longer = up if self.depth[up[-1]] >= self.depth[down[-1]] else down
            parent = self.sites[longer[-1]].parent
            assert parent is not None  # The two paths meet at the root at the latest.
            longer.append(parent)
        return [*up, *reversed(down[:-1])]

    @property
    def in_milliseconds(self) -> bool:
        """Return whether every link has a latency. If not, distances count links."""
        return all(site.latency_ms is not None for site in self.sites if not site.is_root)

    def distance(self, start: int, end: int) -> Fraction:
        """Return the exact distance between two sites, in milliseconds if all links have a latency, else in links."""
        path = self.path(start, end)
        if not self.in_milliseconds:
            return Fraction(len(path) - 1)
        # A link's latency is stored on the child site, so skip the topmost site of the path.
        top = min(path, key=lambda site: self.depth[site])
        return sum((decimal_of(self.sites[site].latency_ms or 0.0) for site in path if site != top), Fraction(0))


def tree_of(sites: tuple[Site, ...]) -> SiteTree | None:
    """Build the tree, or return None unless all sites descend from exactly one root."""
    roots = [number for number, site in enumerate(sites) if site.is_root]
    if len(roots) != 1:
        return None
    children: list[list[int]] = [[] for _ in sites]
    for number, site in enumerate(sites):
        if site.parent is not None:
            children[site.parent].append(number)
    depth = [-1] * len(sites)
    depth[roots[0]] = 0
    waiting = roots[:]
    while waiting:
        parent = waiting.pop()
        for child in children[parent]:
            depth[child] = depth[parent] + 1
            waiting.append(child)
    return SiteTree(sites, roots[0], depth) if -1 not in depth else None


@dataclass(frozen=True, slots=True)
class SiteClient:
    """A client with the topics it publishes and subscribes to. `site` is a site index."""

    name: str
    site: int
    publishes: tuple[str, ...]
    subscribes: tuple[str, ...]
    place: Place


@dataclass(frozen=True, slots=True)
class Starvation:
    """A subscriber that waits forever because of a gap in the sequence numbers.

    Event `missing` never reaches its site, so the later event `held` is held back. Both are (publisher, topic) pairs.
    """

    subscriber: SiteClient
    missing: tuple[SiteClient, str]
    held: tuple[SiteClient, str]


@dataclass(frozen=True, slots=True)
class Safeguards:
    """The settings that protect events when a broker crashes or is falsely suspected.

    - `ordered`: channels between brokers preserve order.
    - `subscriptions`, `counters`, `seen`: the active broker replicates this state to its standbys before acting on it.
    - `early`: a broker acknowledges an event before forwarding it.
    - `retransmit`: senders retransmit unacknowledged events.
    """

    ordered: bool = False
    subscriptions: bool = True
    counters: bool = True
    seen: bool = True
    early: bool = False
    retransmit: bool = True
    suspect_after_ms: float = 500.0
    dead_after_ms: float = 2000.0


@dataclass(frozen=True, slots=True)
class DeliverySettings:
    """The settings of the `delivery` section. `sequencer` is a site index, or None for the root."""

    filtering: bool
    order: Order
    numbering: Numbering | None
    sequencer: int | None
    place: Place
    safeguards: Safeguards = Safeguards()


@dataclass(frozen=True, slots=True)
class SiteTolerance:
    """The simultaneous failures to tolerate: `brokers` per site and `links` between sites.

    `place` is None if the topology has no `tolerate` entry.
    """

    brokers: int = 0
    links: int = 0
    place: Place | None = None


@dataclass(frozen=True, slots=True)
class Design:
    """A complete delivery design.

    An unreadable part is None, and the checks that need it are skipped. `clients` is None even if only some clients are
    unreadable. `distances_known` is false if an invalid latency may have been dropped.
    """

    sites: tuple[Site, ...] | None
    settings: DeliverySettings | None
    clients: tuple[SiteClient, ...] | None
    tolerance: SiteTolerance | None
    distances_known: bool = True


@dataclass(slots=True)
class DesignCase:
    """A design being checked. `tree` is None if the sites are unreadable or do not form a tree."""

    design: Design
    tree: SiteTree | None = None
    _seen: dict[tuple[int, str], frozenset[int]] = field(default_factory=dict)
    _starved: list[Starvation] | None = None

    @property
    def publishers(self) -> list[SiteClient]:
        """Return the clients that publish to at least one topic."""
        return [client for client in self.design.clients or () if client.publishes]

    @property
    def subscribers(self) -> list[SiteClient]:
        """Return the clients that subscribe to at least one topic."""
        return [client for client in self.design.clients or () if client.subscribes]

    def sequencer(self) -> int | None:
        """Return the sequencer's site, or None if there is no sequencer or it is unknown."""
        settings = self.design.settings
        if settings is None or self.tree is None or settings.order != "total":
            return None
        return self.tree.root if settings.sequencer is None else settings.sequencer

    def seen_by(self, origin: int, topic: str) -> frozenset[int]:
        """Return the sites that an event on `topic` reaches from `origin` under `routing: filtering`."""
        sites = self._seen.get((origin, topic))
        if sites is None:
            assert self.tree is not None
            sites = frozenset((origin,)).union(
                *(
                    self.tree.path(origin, subscriber.site)
                    for subscriber in self.subscribers
                    if topic in subscriber.subscribes
                )
            )
            self._seen[origin, topic] = sites
        return sites

    def starved(self) -> list[Starvation] | None:
        """Return a shortest example for each subscriber that can starve, or None if the design is incomplete.

        Starvation takes two events, because a single event has the first number. A site blocks exactly when two events
        share a counter and only the later one reaches it.
        """
        if self._starved is None and self.tree is not None and self.design.clients is not None:
            settings = self.design.settings
            if settings is not None:
                starvations = (self._starve(settings, subscriber) for subscriber in self.subscribers)
                self._starved = [starvation for starvation in starvations if starvation is not None]
        return self._starved

    def _starve(self, settings: DeliverySettings, subscriber: SiteClient) -> Starvation | None:
        """Return an example in which a subscriber waits forever for a sequence number, or None.

        This happens if filtering keeps an event from the subscriber's site, and that event shares a counter with an
        event that the subscriber wants.
        """
        if not settings.filtering or settings.numbering not in ("publisher", "sequencer"):
            return None
        for publisher in self.publishers:
            subscribed = next((topic for topic in publisher.publishes if topic in subscriber.subscribes), None)
            if subscribed is None:
                continue
            # Try the same publisher's other topics first, which gives a simpler trace.
            counted = [publisher] if settings.numbering == "publisher" else [publisher, *self.publishers]
            for other in counted:
                for topic in other.publishes:
                    if subscriber.site not in self.seen_by(other.site, topic):
                        return Starvation(subscriber, (other, topic), (publisher, subscribed))
        return None


#: The numbering schemes allowed for each order. The first is the default.
_NUMBERINGS: dict[str, tuple[Numbering, ...]] = {"fifo": ("publisher", "link"), "total": ("sequencer", "subscriber")}


class ParsedDesign(NamedTuple):
    """The parsed design and the input errors found in it."""

    design: Design
    drafts: list[Draft]


def read(loaded: LoadedTopology) -> ParsedDesign:
    """Read `sites`, `delivery`, `clients` and `failures.tolerate` from all documents of the topology."""
    return _Read(loaded).run()


class _Read:
    """Reads one design, and collects its input errors in `drafts`.

    `sites` must run first, because it fills `index`, the number of each site. `lost` holds the unreadable sections.
    """

    def __init__(self, loaded: LoadedTopology) -> None:
        assert loaded.topology is not None
        self.topology = loaded.topology
        self.documents = [
            (number, document.model) for number, document in enumerate(loaded.checked) if document.model is not None
        ]
        self.lost = {section for document in loaded.checked for section in document.lost}
        self.drafts: list[Draft] = []
        self.index: dict[str, int] = {}

    def run(self) -> ParsedDesign:
        sites = self.sites()
        settings = self.settings()
        clients = self.clients()
        known = "sites" not in self.lost
        return ParsedDesign(
            Design(
                tuple(sites) if known else None,
                settings if known else None,
                clients if known else None,
                self.tolerance(),
                "sites" not in self.topology.incomplete,
            ),
            self.drafts,
        )

    def sites(self) -> list[Site]:
        """Return the sites of all documents and fill `index`. Report duplicate names, and a design without sites."""
        entries: dict[str, tuple[SiteEntry, Place]] = {}
        for number, model in self.documents:
            for name, entry in (model.sites or {}).items():
                place = delivery_places.site(number, name)
                if name in entries:
                    self.drafts.append(declared_twice(f"site `{name}`", place, entries[name][1]))
                else:
                    entries[name] = entry, place
        if not entries and "sites" not in self.lost:
            places = self.topology.section_places
            place = next(places[section] for section in ("sites", "delivery", "clients") if section in places)
            self.drafts.append(
                Draft("MOM102", place, phrase("no-sites"), "declare them, as `sites: {s1: {brokers: [b1]}}`")
            )
            self.lost.add("sites")
        self.index = {name: number for number, name in enumerate(entries)}
        broker_places: dict[str, Place] = {}
        sites = []
        for name, (entry, place) in entries.items():
            brokers = []
            for position, broker in enumerate(entry.brokers):
                broker_place = delivery_places.item(place, "brokers", position)
                if broker in broker_places:
                    self.drafts.append(declared_twice(f"broker `{broker}`", broker_place, broker_places[broker]))
                # Count a broker even if another site also lists it.
                if broker not in brokers:
                    broker_places.setdefault(broker, broker_place)
                    brokers.append(broker)
            parent = self.index.get(entry.parent)
            sites.append(
                Site(
                    name,
                    parent_name=entry.parent,
                    parent=parent,
                    brokers=tuple(brokers),
                    latency_ms=entry.latency_ms,
                    place=place,
                )
            )
        return sites

    def settings(self) -> DeliverySettings | None:
        """Return the settings of the first ``delivery`` section, or None if the section is missing or invalid.

        It is invalid if its numbering does not fit its order, or if its sequencer is not a known site.
        """
        first: tuple[DeliveryEntry, Place] | None = None
        for number, model in self.documents:
            place = delivery_places.delivery(number)
            if model.delivery is not None and first is not None:
                self.drafts.append(declared_twice("`delivery`", place, first[1]))
            elif model.delivery is not None:
                first = model.delivery, place
        if first is None or "delivery" in self.lost:
            return None
        entry, place = first
        numbering = entry.numbering
        fitting = _NUMBERINGS.get(entry.order, ())
        if fitting and numbering is not None and numbering not in fitting:
            self.drafts.append(
                Draft(
                    "MOM102",
                    delivery_places.value(place, "numbering"),
                    phrase("numbering-mismatch", fitting=" or ".join(fitting), order=entry.order, numbering=numbering),
                    "use `publisher` or `link` with `order: fifo`, and `sequencer` or `subscriber` with `order: total`",
                )
            )
            return None
        sequencer = None
        if entry.sequencer:
            at = delivery_places.value(place, "sequencer")
            sequencer = self.site(entry.sequencer, at)
            if sequencer is None:
                return None
        number_by = (numbering or fitting[0]) if fitting else None
        safeguards = Safeguards(
            ordered=entry.channels == "ordered",
            subscriptions="subscriptions" in entry.replicate,
            counters="counters" in entry.replicate,
            seen="seen" in entry.replicate,
            early=entry.acknowledge == "before-forwarding",
            retransmit=entry.retransmit,
            suspect_after_ms=entry.suspect_after_ms,
            dead_after_ms=entry.dead_after_ms,
        )
        return DeliverySettings(
            filtering=entry.routing == "filtering",
            order=entry.order,
            numbering=number_by,
            sequencer=sequencer,
            place=place,
            safeguards=safeguards,
        )

    def clients(self) -> tuple[SiteClient, ...] | None:
        """Return the clients of all documents, or None if any client is unreadable or has an unknown site."""
        entries: dict[str, tuple[ClientEntry, Place]] = {}
        for number, model in self.documents:
            for name, entry in (model.clients or {}).items():
                place = delivery_places.client(number, name)
                if name in entries:
                    self.drafts.append(declared_twice(f"client `{name}`", place, entries[name][1]))
                else:
                    entries[name] = entry, place
        clients = []
        for name, (entry, place) in entries.items():
            site = self.site(entry.site, delivery_places.value(place, "site"))
            if site is not None:
                clients.append(SiteClient(name, site, _once(entry.publishes), _once(entry.subscribes), place))
        # A missing subscriber changes where events are routed, so one unreadable client makes starvation undecidable.
        is_complete = len(clients) == len(entries) and "clients" not in self.topology.incomplete
        return tuple(clients) if is_complete else None

    def tolerance(self) -> SiteTolerance | None:
        """Return the failures to tolerate. If the topology has broker links, `tolerate.links` applies only to those."""
        if "failures.tolerate" in self.topology.incomplete:
            return None
        tolerate = default_tolerate(self.topology)
        if tolerate is None:
            return SiteTolerance()
        return SiteTolerance(tolerate.brokers, 0 if self.topology.links else tolerate.links, tolerate.place)

    def site(self, name: str, place: Place) -> int | None:
        number = self.index.get(name)
        if number is None and "sites" not in self.lost:
            message = phrase("unknown-site", name=name, hint=did_you_mean(name, self.index))
            self.drafts.append(Draft("MOM102", place, message, "declare it under `sites`"))
        return number


def _once(topics: Iterable[str] | None) -> tuple[str, ...]:
    return tuple(dict.fromkeys(topics or ()))


class FailoverBound(NamedTuple):
    """The search bound: the maximum numbers of events, publishers and broker failures."""

    events: int = 3
    publishers: int = 2
    crashes: int = 1


class FailoverMember(NamedTuple):
    """A client with its site, published topics and subscribed topics.

    `checked` is false for a subscriber that starves even without failures. Its deliveries are not checked.
    """

    site: int
    publishes: tuple[str, ...]
    subscribes: frozenset[str]
    checked: bool = True


@dataclass(frozen=True, slots=True)
class FailoverModel:
    """The model of a design for the bounded check.

    `parents` holds each site's parent, or -1 for the root. `spare` holds the number of brokers that may fail in each
    site. `sequencer` is a site index, used only with total order. `numbering` is None without ordering.
    """

    parents: tuple[int, ...]
    spare: tuple[int, ...]
    members: tuple[FailoverMember, ...]
    filtering: bool
    order: Order
    numbering: Numbering | None
    sequencer: int
    safeguards: Safeguards
    bound: FailoverBound

    def neighbours(self, site: int) -> list[int]:
        """Return the parent and children of a site."""
        above = self.parents[site]
        below = [other for other, parent in enumerate(self.parents) if parent == site]
        return below if above < 0 else [above, *below]

    def path(self, start: int, end: int) -> tuple[int, ...]:
        """Return the sites on the path from `start` to `end`, inclusive."""
        paths = dict(shortest_paths(start, lambda site: ((other, other) for other in self.neighbours(site))))
        return (start, *paths[end])

    def onward(self, origin: int, topic: str) -> dict[int, tuple[int, ...]]:
        """Map each site that an event on `topic` reaches from `origin` to the sites it forwards the event to."""
        subscribing = [member.site for member in self.members if topic in member.subscribes]
        ends = subscribing if self.filtering else range(len(self.parents))
        onward: dict[int, list[int]] = {origin: []}
        for end in ends:
            path = self.path(origin, end)
            for site, next_site in pairwise(path):
                if next_site not in onward.setdefault(site, []):
                    onward[site].append(next_site)
                onward.setdefault(next_site, [])
        return {site: tuple(sorted(next_sites)) for site, next_sites in onward.items()}


class FailoverStep(NamedTuple):
    """One protocol step by the broker that is active at `site` after `term` failovers.

    Term 0 is the site's first broker, and each failover adds 1.

    `other` and `other_term` identify the sender (for take, and for turn with per-link numbering) or the receiver (for
    send). If the sender is `CLIENT`, `other_term` is the publisher's index in `FailoverModel.members`. With
    per-subscriber numbering, `other` of a turn is the subscriber.
    """

    kind: Kind
    event: int = -1
    site: int = -1
    term: int = 0
    other: int = CLIENT
    other_term: int = 0


class FailoverCounterexample(NamedTuple):
    """A run that ends in a fault.

    `script` holds the (publisher, topic) of each event, in each publisher's order. `events` and `subscribers` identify
    those affected, as indices into `script` and `FailoverModel.members`.
    """

    fault: Fault
    script: tuple[tuple[int, str], ...]
    steps: tuple[FailoverStep, ...]
    events: tuple[int, ...]
    subscribers: tuple[int, ...]
