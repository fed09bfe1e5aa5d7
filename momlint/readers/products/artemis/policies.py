"""Works out which addresses the address policies and queue policies of Artemis apply to.

`route_filters` converts overlapping address policies to ordered link filters. An address belongs to the first policy
that matches it, so each policy loses the addresses that earlier ones have `taken`.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from itertools import islice

from momlint.base.phrasing import phrase
from momlint.model.network.locations import Token
from momlint.model.network.model import End, Filter, Route
from momlint.model.network.topics import TooMany, has_wildcard, shared, words_of
from momlint.readers.products.artemis.brokers import ArtemisBrokers, filter_for
from momlint.readers.products.artemis.config import ArtemisConfig
from momlint.readers.products.artemis.model import DIVERTS, STOCK_QUEUES, AddressFilters, QueuePolicy, has_match
from momlint.readers.products.artemis.prefixes import NOTHING, AddressSet, is_exact
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.xml_syntax import XmlElement

#: Limits on subtracting policies: resulting filters, earlier policies, those with exclusions, and words in a pattern.
_MAX_FILTERS, _MAX_TAKEN, _MAX_EXCLUDING, _MAX_WORDS = 500, 60, 3, 20


def route_filters(filters: AddressFilters, taken: Sequence[AddressFilters]) -> tuple[Filter, ...]:
    """Return first-match link filters for the addresses in `filters` and in none of `taken`. May raise `TooMany`."""
    denied = [Filter(pattern.text, "", "", pattern.at, denied=True) for pattern in filters.excludes]
    if not filters.includes:
        return ()
    policies = (filters, *taken) if taken else ()
    patterns = [pattern for policy in policies for pattern in (*policy.includes, *policy.excludes)]
    if (
        len(taken) > _MAX_TAKEN
        or sum(bool(earlier.excludes) for earlier in taken) > _MAX_EXCLUDING
        or any(pattern.text.count(".") >= _MAX_WORDS for pattern in patterns)
    ):
        raise TooMany
    remaining = list(islice(_subtract(filters.includes, tuple(taken)), _MAX_FILTERS + 1))
    if len(remaining) > _MAX_FILTERS:
        raise TooMany
    return *denied, *remaining


def read_queue_policy(
    config: ArtemisConfig, element: XmlElement, owner: str, remote: End, *, outward: bool
) -> QueuePolicy:
    """Read a queue policy of the connection `owner`. Without an `include`, it matches every queue."""
    config.report_unmodelled(element)
    matches: dict[str, list[tuple[str, str]]] = {"include": [], "exclude": []}
    for child in element.all(*matches):
        address, queue = _pattern_in(config, child, "address-match"), _pattern_in(config, child, "queue-match")
        if address and queue:
            matches[child.name].append((address.text, queue.text))
    name = element.attribute("name", element.name)
    unmodelled = "moves queued messages to their consumers"
    route = Route(config.unique_id(f"{owner}.{name.text}"), name.at, outward, (), remote, unmodelled=unmodelled)
    is_bridge = element.name.startswith("bridge-")
    chains = config.truth("include-federated", element.attributes.get("include-federated"), default=is_bridge)
    return QueuePolicy(
        route, matches["include"] if element.child("include") else [("#", "#")], matches["exclude"], chains
    )


def _subtract(includes: Sequence[Token], taken: tuple[AddressFilters, ...]) -> Iterator[Filter]:
    """Yield first-match filters for the addresses in `includes` that no policy in `taken` matches."""
    if not taken:
        yield from (Filter(pattern.text, "", "", pattern.at) for pattern in includes)
        return
    first, rest = taken[0], taken[1:]
    for excluded in first.excludes:
        inside = [pattern for included in includes for pattern in _intersection(included, excluded)]
        if len(inside) > _MAX_FILTERS:
            raise TooMany
        if inside:
            yield from _subtract(inside, rest)
    for included in includes:
        for other in first.includes:
            yield from (
                Filter(pattern.text, "", "", other.at, denied=True) for pattern in _intersection(included, other)
            )
    yield from _subtract(includes, rest)


def _intersection(pattern: Token, other: Token) -> Iterator[Token]:
    """Yield the intersection of two patterns, located at the first."""
    for words in shared(words_of(pattern.text), words_of(other.text)):
        yield Token(".".join(words), pattern.at)


def _pattern_in(config: ArtemisConfig, element: XmlElement, attribute: str) -> Token | None:
    """Return the pattern in an attribute. An absent or empty one matches everything."""
    match = element.attributes.get(attribute)
    return config.pattern(match) if match and match.text else Token("#", element.at)


def matched(policy: QueuePolicy, queues: Collection[tuple[str, str]]) -> AddressSet:
    """Return the addresses of the queues that a policy matches.

    The result is exact for the known (address, queue) pairs in `queues`. Any other queue has the name of its address.
    """
    addresses = NOTHING
    for address, queue in policy.includes:
        addresses |= AddressSet.around(address) & AddressSet.around(queue)
    for address, queue in policy.excludes:
        if is_exact(address) and is_exact(queue):
            addresses -= AddressSet.around(address) & AddressSet.around(queue)
    known = (pair[0] for pair in queues if has_match(policy.includes, *pair) and not has_match(policy.excludes, *pair))
    return (addresses - AddressSet.named(address for address, _ in queues)) | AddressSet.named(known)


class QueueNames:
    """Distinguishes the queues of a deployment from its topics, which share one namespace.

    An address is a topic if it is declared as multicast, or if it is undeclared and a policy or bridge copies it.
    """

    def __init__(self, brokers: ArtemisBrokers) -> None:
        self._queues = {pair for _, server in brokers for pair in server.queues}
        declared = {address for address, _ in self._queues}
        anycast = {address for _, server in brokers for address in server.anycast}
        multicast = {address for _, server in brokers for address in server.multicast} - declared
        subscribed = {pattern for broker, _ in brokers for pattern in brokers.peers.subscribed(broker, "")}
        self._queues |= {
            (address, address) for address in (subscribed | anycast) - declared if not has_wildcard(address)
        }
        routes = [route for _, route in brokers.routes() if route.remote.key != DIVERTS]
        self._bridged = {
            address for address in anycast - STOCK_QUEUES if any(filter_for(route, address) for route in routes)
        }
        self._topics = AddressSet.named(multicast)
        for route in routes:
            self._topics |= _enclosing(route)
        self._topics -= AddressSet.named(anycast - self._bridged - STOCK_QUEUES)

    def moved_by(self, broker: BrokerBuilder, policy: QueuePolicy) -> AddressSet:
        """Return the addresses whose messages a policy moves. Report a queue that another link also consumes."""
        addresses = matched(policy, self._queues)
        if shared := sorted(address for address in self._bridged if address in addresses):
            message = phrase("shared-queue-policy", address=shared[0][:80])
            broker.incomplete(policy.route.at, message, "make sure that the two links do not compete for its messages")
        return addresses - self._topics


def _enclosing(route: Route) -> AddressSet:
    """Return a set that includes every address that a route carries."""
    addresses = NOTHING
    for entry in reversed(route.filters):
        if not entry.denied:
            addresses |= AddressSet.around(entry.pattern)
        elif is_exact(entry.pattern):
            addresses -= AddressSet.around(entry.pattern)
    return addresses
