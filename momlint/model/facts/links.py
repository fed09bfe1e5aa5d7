"""Describes the facts about a link that its product supplies, and that no key of a topology file states.

- `LinkTraits` has the properties that do not affect routing, but that a fix must preserve.
- A `LinkSelector` is a broker setting that selects the topics of a link, and is declared apart from it.
- `Wiring` describes the links of clusters whose servers are separate brokers.

A *wire* is a connection that fails as one. It differs from the ``connection`` of a link if several wires share split
horizon, as all routes and gateways of a NATS supercluster do. A *hub cluster* is a cluster that a link dials. `Wiring`
gives all brokers by their names, and `momlint.model.topology.resolution.wiring` draws the conclusions.
"""

from __future__ import annotations

from typing import Final, Literal, NamedTuple

from momlint.findings import Span

#: Link guarantees. Each value completes the phrase "messages would lose ...".
TLS: Final = "TLS"
PERSISTENCE: Final = "a persistent session"
ALWAYS_ON: Final = "a permanent connection"
RETAIN: Final = "the retain flag"
QUEUES: Final = "a path that also forwards queues"
#: The prefix of the guarantees that name a failover target.
STANDBY: Final = "the standby"


def standby(host: str) -> str:
    """Return the guarantee of a link that can fail over to `host`."""
    return f"{STANDBY} address `{host}`"


class RemovableParts(NamedTuple):
    """The parts of a connection that an edit can remove without the others."""

    filters: bool = False
    #: Whether each filter has directions, of which one can go.
    filter_directions: bool = False
    #: Whether the direction towards the broker that defines the connection can go.
    inward_direction: bool = False


#: The parts by `LinkTraits.product`. The connections of other products go only as a whole.
REMOVABLE_PARTS: Final = {
    "activemq": RemovableParts(inward_direction=True),
    "emqx": RemovableParts(filters=True),
    "mm2": RemovableParts(filters=True),
    "mosquitto": RemovableParts(filters=True, filter_directions=True),
    "nanomq": RemovableParts(filters=True),
    "vernemq": RemovableParts(filters=True, filter_directions=True),
}


class LinkTraits(NamedTuple):
    """The traits of one link direction in a broker's configuration.

    `name` and `definition` identify the bridge, connector or upstream that creates the link.
    """

    product: str
    name: str
    definition: tuple[str, Span]
    outward: bool
    #: One set for each filter.
    guarantees: tuple[frozenset[str], ...]
    #: Why momlint does not know all of the link's traffic, or empty.
    unmodelled: str
    #: Bridges of one broker with equal, non-empty settings differ only in their address.
    settings: str
    #: False for cluster routes.
    removable: bool
    #: The broker version that the link's loop prevention depends on, or empty.
    assumption: str = ""
    #: The instruction that keeps the receiver from sending messages back over the link, or empty.
    echo_remedy: str = ""


class LinkSelector(NamedTuple):
    """The setting at `location`, such as a federation policy. The clause `reason` explains that it omits a topic."""

    reason: str
    advice: str
    location: tuple[str, Span] | None
    #: If set, it explains these filters, with which the product itself denies topics, and not a missing filter.
    denied: frozenset[str] = frozenset()


class WireNeed(NamedTuple):
    """A further wire that the messages of a link may cross. With `via`, they do so only while that broker is up."""

    wire: str
    via: str = ""


class HubCluster(NamedTuple):
    """The servers of a hub cluster. If `is_uniform`, their settings treat the messages of a leaf node alike."""

    servers: tuple[str, ...]
    is_uniform: bool


class Dialling(NamedTuple):
    """One end of a link is at a server of some hub `clusters`.

    A hub cluster sends no message back over any link with the same `origin`.
    """

    origin: str
    clusters: tuple[HubCluster, ...]
    #: The servers that the link does not list. It tries them first, in any order, once it has been in their cluster.
    learnt: tuple[str, ...] = ()
    #: Whether it leaves a cluster only while all the servers that it knows there are down.
    keeps_cluster: bool = False


class Variant(NamedTuple):
    """What a link is like while one of its ends is at `broker`. None keeps the link's own value."""

    broker: str
    #: Each filter, with whether it denies its topics.
    filters: tuple[tuple[str, bool], ...] | None = None
    #: See `Wiring.refuses`. It applies together with `filters`.
    refuses: frozenset[str] = frozenset()
    latency_ms: float | None = None
    counter: str | None = None


class Wiring(NamedTuple):
    """The facts about one direction of a link. `noun` names its kind of wire, and is empty for other links."""

    noun: str = ""
    #: The name of its wire, or None if that is its ``connection``.
    wire: str | None = None
    needs: tuple[WireNeed, ...] = ()
    #: The other servers at which its messages may enter the cluster of its head. They then cross one more link.
    entries: tuple[str, ...] = ()
    #: Whether the servers open it although no setting lists it.
    is_discovered: bool = False
    tail: Dialling | None = None
    head: Dialling | None = None
    variants: tuple[Variant, ...] = ()
    #: The declared subscriptions that it does not pass on to its tail, although its filters match some of their topics.
    refuses: frozenset[str] = frozenset()
    #: Whether the product has a setting that takes the link back to its first address.
    can_return: bool = True
    #: The ids of the designed connections that it crosses, if it counts as these in a budget.
    spans: tuple[str, ...] | None = None
    #: Whether it crosses a link that a design marks as ``assumed``. Resolution adds that link to `needs` and `spans`.
    crosses_assumed: bool = False
    #: Whether it does so for a subscriber, which may read only the subjects that the assumed link forwards.
    is_consumer: bool = False
    #: Whether it is the direction of a leaf connection from the leaf node to its hub.
    leads_to_hub: bool = False

    # Resolution adds the remaining fields.
    #: The standbys that are interchangeable. A pick of the first one stands for a pick of any.
    pools: tuple[tuple[str, ...], ...] = ()
    #: The standbys that are interchangeable for loops and duplicates. A budget or a failed link adds none of those.
    fault_pools: tuple[tuple[str, ...], ...] = ()
    #: Why its latency omits the further link from one of its `entries`, if it does.
    latency_gap: Literal["unstated", "discovered"] | None = None

    def dialling(self, *, at_head: bool) -> Dialling | None:
        """Return the facts about one end, if it is in a hub cluster."""
        return self.head if at_head else self.tail

    def variant_at(self, *brokers: str) -> Variant | None:
        """Return the variant for the ends of a link, if it has one."""
        return next((variant for variant in self.variants if variant.broker in brokers), None)

    def with_variant(self, variant: Variant) -> Wiring:
        """Return the facts with a new variant for one broker."""
        others = (other for other in self.variants if other.broker != variant.broker)
        return self._replace(variants=(*others, variant))


#: The facts of a link about which its product states none.
UNWIRED = Wiring()
