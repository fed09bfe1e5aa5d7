"""Matches the broker patterns of ``routing.tables`` and ``failures.recovery``, and ranks the routes that overlap."""

from __future__ import annotations

import re
from typing import NamedTuple

from momlint.base.globs import matching_names
from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place
from momlint.model.topology.resolution.brokers import BrokerResolver
from momlint.model.topology.resolution.context import ResolutionContext


class Precedence(NamedTuple):
    """The patterns for the destination and the table of a route. None stands for an exact name."""

    destination: str | None
    table: str | None

    def breadth(self) -> tuple[object, ...]:
        """Return a key that sorts a route before every route that it overrides."""
        return _breadth(self.destination), _breadth(self.table)

    def overrides(self, other: Precedence) -> bool:
        """Return whether this route wins where both apply: by the narrower destination, or else the narrower table."""
        if self.destination == other.destination:
            return _is_narrower(self.table, other.table)
        return _is_narrower(self.destination, other.destination)


class BrokerPatterns:
    """Looks up the brokers that the patterns in tables stand for."""

    def __init__(self, context: ResolutionContext, brokers: BrokerResolver) -> None:
        self._context = context
        self._brokers = brokers
        self._matches: dict[str, list[int]] = {}

    def pattern(self, name: str) -> str | None:
        """Return a name as a pattern, or None if it is exact. A broker's own name may contain ``*``."""
        return re.sub(r"\*+", "*", name) if "*" in name and name not in self._brokers.index else None

    def matching(self, pattern: str, place: Place) -> list[int]:
        """Return the brokers whose name matches, or else those whose address does. Warn once if there are none."""
        if pattern in self._matches:
            return self._matches[pattern]
        index, declared = self._brokers.index, self._brokers.declared
        matches = [index[name] for name in matching_names(pattern, index)]
        if not matches:
            addresses = set(matching_names(pattern, {broker.address for broker in declared if broker.address}))
            matches = [number for number, broker in enumerate(declared) if broker.address in addresses]
        if not matches and "brokers" not in self._context.incomplete:
            message = phrase("idle-pattern", pattern=pattern)
            self._context.drafts.append(Draft("MOM102", place, message, "correct or remove the pattern", warned=True))
        self._matches[pattern] = matches
        return matches


def _is_narrower(pattern: str | None, other: str | None) -> bool:
    """Return whether `other` matches every possible name that `pattern` matches, and more. None is an exact name."""
    if other is None or pattern == other:
        return False
    return pattern is None or bool(matching_names(other, [pattern]))


def _breadth(pattern: str | None) -> tuple[int, ...]:
    """Return a sort key. A narrower pattern has more fixed characters, or else fewer wildcards."""
    return () if pattern is None else (pattern.count("*") - len(pattern), pattern.count("*"))
