"""States the rule of ``failures.unprotected``, and words its findings, for the routed and the bridged analyser.

The rule judges a route that a tolerated failure leaves without a path. The *core* is the protected brokers that relay.

- An end is *unprotected* if the key lists both its home broker and the broker that serves it.
- A publisher is *cut off* if no path leads from its server to a working broker of the core. A subscriber is cut off if
  no path leads from such a broker to its server.
- The route is exempt if an unprotected end is cut off. Otherwise it gets MOM510 if it has an unprotected end, and
  MOM502 if it has none.

`judge_cut` applies it to one route. The analysers apply it to all routes at once, as arrays or as bit sets.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Literal, NamedTuple

from momlint.analysers.lost_clients import ClientLosses
from momlint.base.phrasing import listed, phrase
from momlint.findings import Draft, Place, Witness
from momlint.model.topology.resolved import Topology
from momlint.model.topology.short_forms.empty_entries import needless_fallback


class RouteEnd(NamedTuple):
    """The publisher or the subscriber of a route, after a failure."""

    home: int
    #: The failover target if `home` has failed, and otherwise `home`.
    server: int
    #: Whether a path joins `server` to the core, in the direction of the route.
    reaches_core: bool


def core_of(topology: Topology) -> frozenset[int]:
    """Return the protected brokers that relay."""
    return frozenset(number for number, broker in enumerate(topology.brokers) if broker.transit) - topology.unprotected


def is_unprotected(topology: Topology, home: int, server: int) -> bool:
    """Return whether an end of a route is unprotected while `server` serves the clients of `home`."""
    return home in topology.unprotected and server in topology.unprotected


def judge_cut(topology: Topology, publisher: RouteEnd, subscriber: RouteEnd) -> Literal["exempt", "MOM510", "MOM502"]:
    """Judge a route that a tolerated failure leaves without a path."""
    unprotected = [end for end in (publisher, subscriber) if is_unprotected(topology, end.home, end.server)]
    if not unprotected:
        return "MOM502"
    return "MOM510" if all(end.reaches_core for end in unprotected) else "exempt"


def separate_entries(topology: Topology) -> dict[Place, Sequence[int]]:
    """Return the items that no link joins to another item. A hub may be listed only for the routes of its sites.

    An item that accepts the loss of a cluster or of a zone is omitted too.
    """
    assert topology.tolerate is not None
    losses = ClientLosses(topology)
    joining = [link for link in topology.links if {link.tail, link.head} <= topology.unprotected]
    separate = {}
    for place, brokers in topology.tolerate.unprotected_entries.items():
        if any(losses.loss([broker]) is not None for broker in brokers):
            continue
        selected = set(brokers)
        names = {topology.brokers[broker].id for broker in brokers}
        if any(names.issubset(group.members) for group in topology.groups if group.brokers):
            continue  # They are the servers of a deployed cluster, and fail together.
        if all((link.tail in selected) == (link.head in selected) for link in joining):
            separate[place] = brokers
    return separate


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
