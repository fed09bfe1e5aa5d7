"""Describes the links of clusters whose servers are separate brokers. No key of a topology file states these facts.

A *wire* is a connection that fails as one. It differs from the ``connection`` of a link if several wires share split
horizon, as all routes and gateways of a NATS supercluster do. A *hub cluster* is a cluster that a link dials.

A product supplies the facts, and `momlint.model.topology.resolution.wiring` draws the conclusions. All brokers
are given by their names.
"""

from __future__ import annotations

from typing import Literal, NamedTuple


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
