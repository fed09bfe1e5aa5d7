"""Reads the variables of a pattern from a name, with the values that ``for_each`` has declared.

``hub-{r}-*`` has two *readings* of ``hub-eu-west-1``: ``r`` is ``eu`` or ``eu-west``. A broker's declared value decides
between them, if the pattern matches with it.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import cached_property

from momlint.base.name_patterns import VARIABLE, Bindings, NamePattern


class DeclaredValues:
    """The values that ``for_each`` gave each broker. In each method, `text` is the broker's name, site or tag."""

    def __init__(self, by_broker: Mapping[str, Bindings]) -> None:
        self._by_broker = by_broker

    def of(self, broker: str) -> Bindings:
        """Return the declared values of a broker."""
        return self._by_broker.get(broker, {})

    def longer(self, broker: str, value: str) -> str | None:
        """Return a declared value of a broker that contains `value`, if another broker has `value` in its place."""
        declared = self.of(broker)
        if value not in declared.values():
            for name, own in declared.items():
                if value in own and (name, value) in self._all_values:
                    return own
        return None

    def reading(self, broker: str, text: str, pattern: str, bound: Bindings, shortest: Bindings) -> Bindings | None:
        """Return the values of the unbound variables, or None if the broker has another value for a `bound` one.

        `shortest` is the shortest match of the pattern with the `bound` values.
        """
        declared = self.of(broker).items()
        if not self._by_broker or (bound.items() <= declared and shortest.items() <= declared):
            return shortest
        for name, value in self._fitting(broker, text, pattern, {}).items():
            if bound.get(name, value) != value:
                return None
        readings = self.readings(broker, text, pattern, bound)
        # A broker that is listed beside a fleet takes the fleet's values, so that it can select the fleet's brokers.
        return max(readings, key=lambda values: len(self._all_values.intersection(values.items())), default=shortest)

    def readings(self, broker: str, text: str, pattern: str, bound: Bindings) -> list[Bindings]:
        """Return the readings that the broker's declared values leave open, the shortest first."""
        fitting = self._fitting(broker, text, pattern, bound)
        names = [name for name in VARIABLE.findall(pattern) if name not in bound]
        readings: list[Bindings] = []
        for others in NamePattern.parse(pattern, {**bound, **fitting}).readings(text):
            values = {**fitting, **others}
            readings.append({name: values[name] for name in names})
        return readings

    def _fitting(self, broker: str, text: str, pattern: str, bound: Bindings) -> Bindings:
        """Return the broker's values for the unbound variables, as far as the pattern matches with them."""
        declared = self.of(broker)
        own = {name: declared[name] for name in VARIABLE.findall(pattern) if name in declared and name not in bound}
        if not own or NamePattern.parse(pattern, {**bound, **own}).match(text) is not None:
            return own
        fitting: dict[str, str] = {}
        for name, value in own.items():
            if NamePattern.parse(pattern, {**bound, **fitting, name: value}).match(text) is not None:
                fitting[name] = value
        return fitting

    @cached_property
    def _all_values(self) -> set[tuple[str, str]]:
        """The variables of all brokers, with each of their values."""
        return {item for values in self._by_broker.values() for item in values.items()}
