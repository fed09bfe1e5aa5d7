"""Describes a choice that a broker makes at run time. The product readers create these records for the analysers.

For example, two links may consume from the same queue, so that only one of them gets each message (`Choice`). A bridge
may also connect to any one of several addresses (`AddressChoice`).
"""

from __future__ import annotations

from typing import NamedTuple

from momlint.findings import Place, Span


class ChoiceCause(NamedTuple):
    """The setting at `location` that creates a choice. `reason` is a clause, and `advice` describes the fix."""

    reason: str
    advice: str
    location: tuple[str, Span] | None = None
    #: Whether the setting is an address. All the links that come from it then share one finding.
    is_address: bool = False
    #: The key of a link that creates the choice, in place of a `location`.
    place: Place | None = None
    #: Whether a fallback gets every message while the ordinary links are down. A dead-letter route does not.
    takes_over: bool = False

    def place_in(self, entry: Place) -> Place:
        """Return the place of the cause. `entry` is the entry of the topology that a setting belongs to."""
        return self.place or entry.at_setting(self.location)


class Choice(NamedTuple):
    """Makes a link part of an alternative. Of the working alternatives in a `group`, one takes each message.

    A group belongs to the broker that its links leave. An empty `alternative` is the link alone. If a link is
    `optional`, the group may give the message to none.

    A `fallback` may take a message. The proof of delivery assumes that it takes none from a working ordinary link.
    """

    group: str
    alternative: str = ""
    optional: bool = False
    fallback: bool = False
    #: One cause for the link, or one for each of its filters. A link in a topology file has none.
    causes: tuple[ChoiceCause, ...] = ()

    @property
    def takes_over(self) -> bool:
        """Return whether a fallback gets every message while the ordinary links are down. A written one does."""
        return not self.causes or any(cause.takes_over for cause in self.causes)

    def excludes(self, other: Choice | None) -> bool:
        """Return whether two links from one broker never forward the same copy. Both alternatives must be named."""
        return other is not None and self.group == other.group and self.alternative != other.alternative


class AddressChoice(NamedTuple):
    """Specifies that one end of a link is any one of `brokers`: the declared end or one of its standby brokers.

    The broker picks one when it connects. That choice applies to all messages, and to all links with the same `name`.
    """

    name: str
    at_head: bool
    brokers: tuple[str, ...]
    cause: ChoiceCause
    #: Whether the link starts at the first broker, and is at another only because a failure has left it there.
    follows_failure: bool = False


class SharedAddress(NamedTuple):
    """The `hosts` that lead to any of the replicas of a workload. `location` is the number of replicas."""

    workload: str
    replicas: int
    location: tuple[str, Span]
    hosts: frozenset[str]
    #: The container ports to which a load balancer forwards connections. A name in DNS alone has none.
    balanced_ports: frozenset[int] = frozenset()
    #: Whether one replica runs until an autoscaler adds the others.
    is_autoscaled: bool = False


class Isolation(NamedTuple):
    """States that nothing in a broker's settings joins its replicas."""

    #: How to join them. It is empty if the product has no clusters.
    advice: str = ""
    #: What else may join them, as a clause that follows "unless".
    doubt: str = ""


class SeparateReplicas(NamedTuple):
    """Replicas that share an address, but no messages."""

    address: SharedAddress
    isolation: Isolation
    #: A setting that would also keep them from forming a cluster: its location, and a clause that says why.
    fault: tuple[tuple[str, Span], str] | None = None
