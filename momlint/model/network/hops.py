"""Collects the conditions that each link needs, such as connecting and logging in, with the outcome of each.

An outcome is met, assumed or broken. `Network.outcomes` stores outcomes by their subject: a broker, an address or a
setting. A link depends on several subjects, and the worst outcome of each condition decides.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from itertools import chain

from momlint.findings.verdict import Condition, Standing
from momlint.model.network.network import Link, Network
from momlint.model.network.outcomes import ConditionOutcome, LinkTo
from momlint.model.network.rights import RouteVia

_SEVERITY = {Standing.MET: 0, Standing.ASSUMED: 1, Standing.BROKEN: 2}
_UNKNOWN_END = tuple(
    ConditionOutcome(condition, Standing.ASSUMED, "the input does not show the broker at the other end")
    for condition in Condition
    if condition is not Condition.FILTER
)
#: The conditions that the sessions of a link leave open.
_BESIDES_SESSIONS = tuple(
    ConditionOutcome(condition, Standing.ASSUMED, "momlint does not prove this for the clusters of a mirror")
    for condition in (Condition.START, Condition.ACCEPT)
)
_GRANTED = ConditionOutcome(Condition.PERMISSION, Standing.MET, "both clusters grant the rights that the link needs")
_NOT_SHOWN_GRANTED = ConditionOutcome(
    Condition.PERMISSION, Standing.ASSUMED, "the input does not show that both clusters grant what the link needs"
)
_INTERNAL = tuple(
    ConditionOutcome(condition, Standing.MET, "the link stays inside one broker")
    for condition in (Condition.CONNECT, Condition.LOGIN)
)
_MANAGED = tuple(
    ConditionOutcome(condition, Standing.MET, "the provider connects its own services")
    for condition in (Condition.CONNECT, Condition.LOGIN)
)
_UNJUDGED = (
    ConditionOutcome(Condition.CONNECT, Standing.ASSUMED, "the input does not show how the link connects"),
    ConditionOutcome(Condition.LOGIN, Standing.ASSUMED, "the input does not show how the link logs in"),
)
_UNRESTRICTED = (
    ConditionOutcome(Condition.PERMISSION, Standing.MET, "no access control in the input restricts the link"),
    ConditionOutcome(Condition.ACCEPT, Standing.MET, "no setting in the input refuses its messages"),
)
_MAY_BE_BLOCKED = ConditionOutcome(
    Condition.PERMISSION, Standing.ASSUMED, "unevaluated input may block some of its messages"
)


def worst(outcomes: Iterable[ConditionOutcome]) -> dict[Condition, ConditionOutcome]:
    """Return the first of the least favourable outcomes of each condition."""
    deciding: dict[Condition, ConditionOutcome] = {}
    for outcome in outcomes:
        known = deciding.get(outcome.condition)
        if known is None or _SEVERITY[outcome.standing] > _SEVERITY[known.standing]:
            deciding[outcome.condition] = outcome
    return deciding


class HopOutcomes:
    """Collects the outcomes that each link of a checked network depends on."""

    def __init__(self, network: Network) -> None:
        self._outcomes = network.outcomes
        self._brokers_of: dict[str, list[str]] = defaultdict(list)
        #: The nodes that a configuration only refers to, such as the clusters of a mirror.
        self._elsewhere: set[str] = set()
        #: The brokers that run each node, without those that only refer to it.
        self._servers_of: dict[str, list[str]] = defaultdict(list)
        for broker in network.brokers.values():
            for node in broker.nodes:
                name = network.peers.name(broker.id, node.key)
                self._brokers_of[name].append(broker.id)
                if broker.shares_nodes:
                    self._elsewhere.add(name)
                else:
                    self._servers_of[name].append(broker.id)
        for nodes in network.implied.values():
            for implied in nodes:
                if implied.host is not None and implied.host in self._brokers_of:
                    self._brokers_of[implied.name] = self._brokers_of[implied.host]

    def chain(self, link: Link, *, with_standbys: bool = False) -> dict[Condition, ConditionOutcome]:
        """Return the deciding outcome of each condition except `Condition.FILTER`, which depends on the message.

        A link uses its first address that works. `with_standbys` adds the others that are not broken.
        """
        route, owner = link.route, link.owner.id
        if route.passage is not None:
            stated = (
                ConditionOutcome(condition, standing, cause.reason, link.owner, cause.at)
                for condition, standing, cause in route.passage.rulings
            )
            return worst([*stated, *_MANAGED])
        # Gather the outcomes of the brokers, then those of the addresses in use, then those of the link's settings.
        outcomes = [*self._outcomes.get((owner, None), ())]
        has_address = bool(route.local.addresses or route.remote.addresses)
        if link.owner.shares_nodes and (of_sessions := self._outcomes.get((owner, RouteVia(route.id, None)))):
            outcomes += (*of_sessions, *_BESIDES_SESSIONS, _GRANTED if route.is_permitted else _NOT_SHOWN_GRANTED)
        else:
            for node in (link.tail, link.head, *(link.alternatives if with_standbys else ())):
                outcomes += self._of_node(node, has_address=has_address)
        if link.owner.shares_nodes:
            outcomes += (*self._failed_starts(link.tail), *self._failed_starts(link.head))
        of_addresses: list[ConditionOutcome] = []
        for end in (route.local, route.remote):
            if end.addresses:
                alternatives = [self._outcomes.get((owner, address), _UNJUDGED) for address in end.addresses]
                outcomes += _of_working(alternatives, with_standbys=with_standbys)
                of_addresses += chain.from_iterable(alternatives)
        outcomes += (outcome for outcome in self._outcomes.get((owner, route.at), ()) if outcome not in of_addresses)
        if route.remote.broker:
            outcomes += self._outcomes.get((owner, LinkTo(route.at, route.remote.broker)), ())
        for cut in route.cuts:
            outcomes += _of_best([self._outcomes.get(setting) or _UNJUDGED for setting in cut])
        if route.certain is not None:
            outcomes.append(_MAY_BE_BLOCKED)
        deciding = worst(outcomes)
        is_internal = not has_address and self._is_inside_one_broker(link)
        for default in (*(_INTERNAL if is_internal else _UNJUDGED), *_UNRESTRICTED):
            deciding.setdefault(default.condition, default)
        return deciding

    def _failed_starts(self, node: str) -> list[ConditionOutcome]:
        """Return why each server of a node does not start, or nothing if one of them may start."""
        failed: list[ConditionOutcome] = []
        for server in self._servers_of.get(node, ()):
            start = worst(self._outcomes.get((server, None), ())).get(Condition.START)
            if start is None or start.standing is not Standing.BROKEN:
                return []
            failed.append(start)
        return failed

    def _is_inside_one_broker(self, link: Link) -> bool:
        return link.tail in self._brokers_of and self._brokers_of[link.tail] == self._brokers_of.get(link.head)

    def _of_node(self, node: str, *, has_address: bool) -> Sequence[ConditionOutcome]:
        """Return the outcomes of the brokers that run a node. An address has its own for a node without a broker."""
        if node in self._elsewhere:
            return _UNKNOWN_END
        if node not in self._brokers_of:
            return () if has_address else _UNKNOWN_END
        return [outcome for broker in self._brokers_of[node] for outcome in self._outcomes.get((broker, None), ())]


def _of_working(addresses: Sequence[Sequence[ConditionOutcome]], *, with_standbys: bool) -> Sequence[ConditionOutcome]:
    """Return the outcomes of the addresses in use, or those of the first address if all are broken."""
    if len(addresses) == 1:
        return addresses[0]
    working = [outcomes for outcomes in addresses if _severity(outcomes) < _SEVERITY[Standing.BROKEN]]
    if not working:
        return addresses[0]
    return [*chain.from_iterable(working)] if with_standbys else working[0]


def _of_best(alternatives: Sequence[Sequence[ConditionOutcome]]) -> Sequence[ConditionOutcome]:
    """Return the most favourable outcomes of some connections, any of which is enough."""
    return min(alternatives, key=_severity, default=())


def _severity(outcomes: Sequence[ConditionOutcome]) -> int:
    return max(_SEVERITY[outcome.standing] for outcome in outcomes)
