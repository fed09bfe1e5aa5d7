"""States what each direction of a link does with its backlog, for designs and for brokers' files alike.

A reader gives the `Durability` of a configured link. A written link gets the same record from its keys and its product.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from momlint.analysers.bridged.model.form import Arc, BridgedNetwork
from momlint.base.phrasing import phrase
from momlint.model.facts.durability import KEPT, BacklogFailover, Durability, LinkDurability, worst
from momlint.model.facts.forwarding import FORWARDING, LINK_KINDS, Forwarding
from momlint.model.topology.resolved import Link


def backlog_of(net: BridgedNetwork, arc: Arc, configured: Mapping[str, LinkDurability]) -> LinkDurability:
    """Return the durability of each filter of an arc, while its link stays at one address."""
    link = net.topology.links[arc.link]
    known = configured.get(link.id)
    if known is not None and link.durable is None and link.kind is None:
        return known
    product = net.topology.product if link.kind is None else LINK_KINDS[link.kind].product
    written = _written(net, link, arc, FORWARDING.get(product or ""))
    return LinkDurability(arc.connection if known is None else known.connection, (written,) * len(arc.entries))


def until_expiry(configured: Mapping[str, LinkDurability]) -> dict[str, LinkDurability]:
    """Return what the configured links do for an entry with ``max_outage``. An expiry is then a limit, and no loss."""
    links = {}
    for name, link in configured.items():
        links[name] = link._replace(filters=tuple(stated.until_expiry for stated in link.filters))
    return links


def standbys_of(net: BridgedNetwork, arc: Arc, end: int) -> Sequence[int]:
    """Return the standbys of one end of an arc, except the other half of an HA pair, which shares its messages."""
    standbys = dict(net.topology.links[arc.link].alternatives).get(end, ())
    return [standby for standby in standbys if not net.membership.are_paired(end, standby)]


def moving_failover(net: BridgedNetwork, arc: Arc, filters: Sequence[Durability]) -> BacklogFailover | None:
    """Return the arc's failover if it sends its backlog to a standby that is not external, or else None."""
    at_tail = standbys_of(net, arc, arc.tail)
    at_head = standbys_of(net, arc, arc.head)
    if bool(at_tail) == bool(at_head):
        return None
    if any(net.topology.brokers[standby].external for standby in at_tail or at_head):
        return None
    for stated in filters:
        if stated.state == "kept" and stated.failover and stated.failover.moves_backlog:
            return stated.failover
    return None


def with_standby(link: Link, stated: Durability) -> Durability:
    """Return the durability of a filter whose link has a standby. It is unknown unless the link returns."""
    failover = stated.failover
    reason = phrase("standby-takes-messages")
    advice = "check that the subscribers also get the messages that the link sends to its other addresses"
    if failover and not failover.moves_backlog:
        if failover.returns and not link.address_choices:
            return stated
        advice = "the link may never return for its backlog; give it one address, or let the sender push the topic"
    return worst(stated, Durability("unknown", reason, advice, failover.location if failover else None))


def _written(net: BridgedNetwork, link: Link, arc: Arc, forwarding: Forwarding | None) -> Durability:
    """Return the durability of one direction of a link in a topology file."""
    if forwarding is not None and forwarding.backlog == "absent":
        return _without_backlog(link, ends=f"{net.names[arc.tail]}, {net.names[arc.head]}")
    stated = _declared(link)
    if forwarding is None or forwarding.backlog is None or len(link.alternatives) != 1:
        return stated
    ((moving_end, _),) = link.alternatives
    returns = bool(forwarding.returns) if link.returns is None else link.returns
    has_queue = link.durable or (forwarding.backlog == "queue" and not link.unguarded)
    failover = BacklogFailover(moves_backlog=moving_end == arc.head, returns=returns)
    return stated._replace(failover=failover, is_absent=not has_queue)


def _declared(link: Link) -> Durability:
    if link.durable is None:
        advice = "set `durable` on the link to say whether it keeps messages while it is down"
        return Durability("unknown", phrase("durability-not-stated"), advice)
    advice = "make the real link keep its messages, or add a second path"
    return KEPT if link.durable else Durability("lost", phrase("declared-not-durable"), advice)


def _without_backlog(link: Link, ends: str) -> Durability:
    """Return the durability of a NATS link. A JetStream source resumes over any path that the link then offers."""
    if link.durable:
        return KEPT._replace(assumes="jetstream-source", failover=BacklogFailover(moves_backlog=True))
    if link.durable is False:
        return _declared(link)
    advice = "copy the subjects with a JetStream source, and state that with `durable: true` on the link"
    if link.wiring.is_discovered:
        advice = (
            "the servers discover this link, and no line declares it; copy the subjects with a JetStream source, and "
            f"add the link `{{between: [{ends}], kind: {link.kind}, durable: true}}`"
        )
    return Durability("lost", phrase("core-nats"), advice, is_absent=True)
