"""Finds what runs in each zone and site, whether or not ``tolerate`` counts them."""

from __future__ import annotations

from collections import defaultdict

from momlint.model.topology.membership import MEMBER_PREFIX, declared_members
from momlint.model.topology.resolved import Topology


def names_by_label(topology: Topology) -> dict[str, list[str]]:
    """Return the plain brokers and the members in each zone and site, under keys such as ``zone:a`` and ``a``.

    If a zone and a site have one name, that name alone means the zone.
    """
    members_of = declared_members(topology)
    by_label = {}
    for key in ("site", "zone"):
        names: dict[str | None, list[str]] = defaultdict(list)
        for number, broker in enumerate(topology.brokers):
            if number not in members_of:
                names[getattr(broker, key)].append(broker.id)
            for member in members_of.get(number, ()):
                names[getattr(member, key)].append(MEMBER_PREFIX + member.name)
        for label in filter(None, names):
            by_label[label] = names[label]
            by_label[f"{key}:{label}"] = names[label]
    return by_label
