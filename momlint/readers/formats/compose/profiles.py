"""Decides which Compose profiles run together."""

from __future__ import annotations

import re
from collections import defaultdict

from momlint.readers.formats.compose.loading import ComposeModel
from momlint.readers.formats.model import Service

#: A word in a profile's name that names an environment, such as ``prod`` in ``eu-prod`` but not in ``producer``.
_ENVIRONMENT = re.compile(
    r"(?<![a-z])(?:dev(?:elop(?:ment)?)?|local|test(?:ing)?|ci|qa|uat|stag(?:e|ing)|(?:pre)?prod(?:uction)?)(?![a-z])"
)


def select(model: ComposeModel, services: list[Service]) -> dict[str, list[Service]]:
    """Return the services of each variant. The name is empty if there is only one variant.

    Without ``COMPOSE_PROFILES``, all profiles run together unless they are alternatives. Each alternative gets a
    variant, which also contains the profiles that do not conflict with it.
    """
    profiles = {
        service.name: {at.value for at in model.services.table(service.name).scalars("profiles")}
        for service in services
    }

    def enabled(active: set[str]) -> list[Service]:
        return [
            service
            for service in services
            if not profiles[service.name] or "*" in active or profiles[service.name] & active
        ]

    if "COMPOSE_PROFILES" in model.variables:
        return {"": enabled({name.strip() for name in model.variables["COMPOSE_PROFILES"].split(",")})}
    conflicts = _conflicts(model, services, profiles)
    variants = {}
    seen = []
    for profile in (name for name, others in conflicts.items() if others):
        active = {profile}
        for other, excluded in conflicts.items():
            if excluded.isdisjoint(active):
                active.add(other)
        if active not in seen:
            seen.append(active)
            variants[profile] = enabled(active)
    return variants or {"": services}


def _conflicts(model: ComposeModel, services: list[Service], profiles: dict[str, set[str]]) -> dict[str, set[str]]:
    """Map each profile, in sorted order, to the profiles that cannot run with it."""
    names = sorted({name for group in profiles.values() for name in group})
    environments = {name: match[0] for name in names if (match := _ENVIRONMENT.search(name.lower()))}
    conflicts: dict[str, set[str]] = {name: set() for name in names}
    for name, environment in environments.items():
        conflicts[name].update(other for other in environments if environments[other] != environment)
    # Profiles also conflict if their services need the same host name, published port or container name.
    claims: defaultdict[object, set[frozenset[str]]] = defaultdict(set)
    for service in services:
        if service_profiles := frozenset(profiles[service.name]):
            hosts = [(network, host) for network, hosts in service.networks.items() for host in hosts]
            container = [at.value for at in model.services.table(service.name).scalars("container_name")]
            for claim in (*hosts, *service.published, *container):
                claims[claim].add(service_profiles)
    for groups in claims.values():
        for group in groups:
            for name in group:
                conflicts[name].update(*(other for other in groups if other.isdisjoint(group)))
    return conflicts
