"""States that a container cannot join the cluster that its configuration names."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from momlint.base.hosts import is_loopback
from momlint.base.phrasing import phrase
from momlint.model.network.addresses import Address
from momlint.model.network.hop_facts import Prerequisite
from momlint.model.network.locations import At
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.linker import Linker


def cannot_join(broker: BrokerBuilder, at: At, why: str, advice: str, doubt: str = "") -> None:
    """Add the broken prerequisite that a broker joins its cluster. `why` is a phrase."""
    subject, fault = "the broker joins its cluster", phrase("member-cannot-join", why=why)
    broker.prerequisites.append(Prerequisite(at, subject, is_met=False, fault=fault, advice=advice, doubt=doubt))


def report_lone_member(
    broker: BrokerBuilder, addresses: Sequence[Address], candidates: Iterable[BrokerBuilder], linker: Linker
) -> None:
    """Report a broker that no member dials, if its own `addresses` are loopback or short names that lead nowhere.

    Its project must have another of the `candidates`, because a single container may belong to a cluster elsewhere.
    """
    if broker.doubt or not broker.has_own_network or broker.replicas != 1:
        return
    remote = [peer for peer in addresses if is_loopback(peer.host) or linker.broker_at(broker, peer) is not broker]
    if not remote or not all(_leads_nowhere(broker, peer, linker) for peer in remote):
        return
    if any(other is not broker and other.project == broker.project for other in candidates):
        is_certain = all(is_loopback(peer.host) for peer in remote)
        doubt = "" if is_certain else "a member outside this project is reachable, or dials this broker"
        why = phrase("member-address-leads-nowhere", host=remote[0].host)
        cannot_join(broker, remote[0].at, why, "use the service name of another member", doubt)


def _leads_nowhere(broker: BrokerBuilder, address: Address, linker: Linker) -> bool:
    """Return whether an address reaches no other broker. The check of connections reports a closed path or port."""
    resolution = linker.peers.resolution(broker, address)
    if address.unknown or resolution.path is not None or resolution.kind == "closed":
        return False
    is_short_name = "." not in address.host and ":" not in address.host
    return is_loopback(address.host) or (is_short_name and resolution.kind in ("external", "private", "similar"))
