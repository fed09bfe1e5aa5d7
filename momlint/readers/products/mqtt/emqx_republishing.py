"""Models the rules that republish a broker's own messages, and their loop prevention.

EMQX marks a republished message with the rule's id, and that rule does not republish it again. The next rule replaces
the mark, so two rules can loop. A split-horizon group for each rule has the same effect.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from momlint.model.network.filter_layers import MAX_FILTERS
from momlint.model.network.locations import At
from momlint.model.network.model import HERE, Filter, Route
from momlint.readers.products.config_tree import ConfigEntry
from momlint.readers.products.mqtt.emqx_echoes import feeds
from momlint.readers.products.mqtt.hocon_values import value_of


def republishing(id_: str, at: At, filters: Iterable[Filter], group: str | None) -> Route:
    """Return a route from a broker to itself. No route of `group` forwards its messages. Linking sets its end."""
    return Route(
        id_,
        at,
        outward=True,
        filters=tuple(filters),
        remote=HERE,
        republishes=True,
        forgets=True,
        connection=group,
        echoes=group is None,
        unmodelled="is a rule that republishes messages",
        removable=False,
    )


def with_direct_dispatch(routes: list[Route], direct: Mapping[At, ConfigEntry]) -> list[Route]:
    """Put the rules whose messages ``direct_dispatch`` hides from each other into one group, if that is exact.

    `direct` holds the settings by the location of their route.
    """
    hidden = {route.id for route in routes if value_of(direct.get(route.at)) == "true"}
    if not hidden or len(routes) > MAX_FILTERS:
        return routes
    # The rules that each route's messages can trigger. A route's `connection` identifies its rule.
    fed = {route.id: {other.connection for other in routes if feeds(route, other)} for route in routes}
    rules: set[str | None] = set()
    for route in routes:
        if route.id in hidden and fed[route.id] - {route.connection}:
            rules |= fed[route.id] | {route.connection}
    grouped = []
    for route in routes:
        if route.connection not in rules:
            grouped.append(route)
            continue
        echoes = route.id not in hidden and bool(fed[route.id] & rules - {route.connection})
        if echoes and route.connection in fed[route.id]:
            return routes  # The group cannot both stop this rule and let the others see its messages.
        grouped.append(route._replace(connection="rules", echoes=echoes))
    return grouped
