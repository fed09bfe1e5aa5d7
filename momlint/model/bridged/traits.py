"""Compares brokers, links and filters for the reductions that let one leaf stand for others.

Every field of a record counts, unless the comparison names it with a reason. A new field can therefore only make a
reduction less effective. It cannot make it hide a fault.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Mapping
from dataclasses import fields, is_dataclass
from operator import attrgetter
from typing import TYPE_CHECKING, Any, Final

from momlint.base.errors import InternalError

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Topology

#: The fields of a broker, and of a link, that matter in no topology.
IRRELEVANT_OF_BROKERS: Final = {
    "it is a name or a location": ("id", "place", "config_place", "address"),
    "resolution has applied it to the selectors, the failures and loop detection": (
        "site",
        "member_sites",
        "zone",
        "tags",
        "host",
    ),
    "only the availability report reads it": ("availability",),
}
IRRELEVANT_OF_LINKS: Final = {
    "it is a name or a location": ("id", "place", "selector"),
    "only the availability report reads it": ("availability",),
}


def all_fields_except(record: Any, omitted: Mapping[str, Iterable[str]]) -> Callable[[Any], Hashable]:
    """Return a function that reads the fields of a dataclass or a named tuple. `omitted` lists fields by reason."""
    names = [field.name for field in fields(record)] if is_dataclass(record) else list(record._fields)
    for with_one_reason in omitted.values():
        for name in with_one_reason:
            if name not in names:
                raise InternalError(f"a comparison of leaves omits the unknown field `{name}`")
            names.remove(name)
    return attrgetter(*names)


def failure_sets(topology: Topology) -> tuple[list[tuple[int, ...]], list[tuple[int, ...]]]:
    """Number the colours, groups and ``among`` lists. Return those that hold each link, and each broker."""
    sets: list[tuple[Iterable[int], Iterable[int]]] = [(group.links, group.brokers) for group in topology.groups]
    sets += ((colour.failed_links, colour.failed_brokers) for colour in topology.colours)
    if topology.tolerate is not None:
        sets += ((case.links.among or (), case.brokers.among or ()) for case in topology.tolerate.cases)
    of_link: list[tuple[int, ...]] = [()] * len(topology.links)
    of_broker: list[tuple[int, ...]] = [()] * len(topology.brokers)
    for number, (links, brokers) in enumerate(sets):
        for link in links:
            of_link[link] += (number,)
        for broker in brokers:
            of_broker[broker] += (number,)
    return of_link, of_broker
