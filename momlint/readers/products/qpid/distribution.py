"""States how a router distributes the messages of each address among its subscribers."""

from __future__ import annotations

from typing import Final

from momlint.model.facts.distribution import DistributionRule, LocatedDistribution, RouterDistribution
from momlint.model.network.broker import Broker
from momlint.model.network.topics import EVERYTHING
from momlint.readers.products.qpid.address_rules import in_matching_order
from momlint.readers.products.qpid.addressing import SEPARATORS
from momlint.readers.products.qpid.model import router_of

_COPIES: Final = {"multicast": True, "balanced": False, "closest": False}
_ADVICE: Final = "give every router an `address` section for it with `distribution: multicast`"


def distribution_of(broker: Broker) -> LocatedDistribution | None:
    """Return the distribution of a router, or None if input that was not read may have further rules."""
    router = router_of(broker)
    if not broker.is_fully_read or broker.fragment:
        return None
    sections = in_matching_order(router.address_rules)
    rules = [DistributionRule(rule.pattern, rule.distribution, _COPIES.get(rule.distribution)) for rule in sections]
    rules.append(DistributionRule(EVERYTHING, router.default_distribution, _COPIES.get(router.default_distribution)))
    places = [*(rule.at for rule in sections), router.default_distribution_at or broker.nodes[0].at]
    return LocatedDistribution(
        RouterDistribution(tuple(rules), SEPARATORS, tuple(diversion.prefix for diversion in router.diversions)),
        locations=tuple((broker.file_of(at), at.span) for at in places),
        states_default=router.default_distribution_at is not None,
        advice=_ADVICE,
    )
