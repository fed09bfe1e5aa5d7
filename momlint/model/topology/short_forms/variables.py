"""MOM110 and MOM111: warns of variables with which an entry may stand for another network than its author means.

    ["till-{t}-*", "gate-{t}-*"]       `t` is `new` or `new-york` in `till-new-york-1`, and both select a gate
    ["shop-{r}-*", "hub-{region}-*"]   nothing joins the two ends, so every shop gets every hub

An expander calls `check_variables` for each written entry that it has expanded without a finding.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from functools import cached_property
from itertools import permutations
from typing import NamedTuple

from momlint.base.name_patterns import MAX_READINGS, VARIABLE, Bindings
from momlint.base.phrasing import phrase
from momlint.findings import Place
from momlint.model.topology.sections.selector_text import items_of
from momlint.model.topology.short_forms.expansion import Expansion, substituted, variables_in


class Side(NamedTuple):
    """A selector or a `SelectorList` of an entry, and its `role`, such as ``publishers``.

    `selects_others` means that it is not meant to select the same one broker as another side.
    """

    selector: str
    place: Place
    role: str
    selects_others: bool = False


class _Outcome(NamedTuple):
    """What an entry stands for under one reading: the brokers of each side that uses it, and the texts."""

    brokers: list[set[str]]
    texts: object


def check_variables(
    expansion: Expansion,
    sides: Sequence[Side],
    *,
    texts: object = None,
    labels: object = None,
    given: Bindings | None = None,
) -> None:
    """Report the first misspelt or ambiguous variable of an entry.

    `texts` and `labels` are the other values that may use variables. The wording of `texts` matters, as in a topic
    filter, whereas `labels` only tell the matches apart. `given` has the values that no selector binds.
    """
    if expansion.may_lack_brokers:
        return
    entry = _Entry(expansion, sides, texts, labels, given or {})
    if not (entry.report_column() or entry.report_misspelt()):
        entry.report_ambiguous()


class _Entry:
    """The variables of one written entry."""

    def __init__(
        self, expansion: Expansion, sides: Sequence[Side], texts: object, labels: object, given: Bindings
    ) -> None:
        self._expansion = expansion
        self._brokers = expansion.brokers
        self._texts = texts
        self._given = given
        # An item of a colour may name links, and then selects no broker.
        self._sides = [side for side in sides if self._variables(side) and self._selected(side, {})]
        self._uses = Counter(variables_in([texts, labels]))
        for side in sides:
            # The items of a union do not share their variables.
            in_side: Counter[str] = Counter()
            for item in items_of(side.selector):
                in_side |= Counter(VARIABLE.findall(item))
            self._uses += in_side
        self._outcomes: dict[tuple[tuple[str, str], ...], _Outcome] = {}

    def _variables(self, side: Side) -> list[str]:
        selectors = [item for item in items_of(side.selector) if self._brokers.is_selector(item)]
        return [name for name in dict.fromkeys(variables_in(selectors)) if name not in self._given]

    def _selected(self, side: Side, values: Bindings) -> set[str]:
        brokers: set[str] = set()
        for item in items_of(side.selector):
            brokers.update(self._brokers.select(item, {**self._given, **values}))
        return brokers

    def _values(self, side: Side, name: str) -> Iterator[tuple[str, str]]:
        """Yield each broker of a side with the value that it gives a variable."""
        for item in items_of(side.selector):
            for broker, rows in self._brokers.select(item, self._given).items():
                yield from ((broker, row[name]) for row in rows if name in row)

    def _is_own(self, side: Side, name: str) -> bool:
        """Return whether a variable takes the values that ``for_each`` gave the side's brokers."""
        agreements = set()
        for broker, value in self._values(side, name):
            own = self._brokers.declared.of(broker)
            if name in own:
                agreements.add(own[name] == value)
        return agreements == {True}

    def report_column(self) -> bool:
        """Report an unshared variable that is a column of another side's brokers. Return whether there is one."""
        for side, other in permutations(self._sides, 2):
            # `line-{p}-{n}` belongs to one `plant-{p}`, whatever else the plant's row has.
            if side.role == other.role or set(self._variables(other)) <= set(self._variables(side)):
                continue
            broker = min(self._selected(other, {}))
            row = self._expansion.origins.broker_rows.declared.get(broker)
            if row is None or not row.entry.has_rows:
                continue
            in_name = VARIABLE.findall(str(row.entry.place.path[-1]))
            for name in self._variables(side):
                if name not in (*in_name, *self._variables(other)) and row.entry.table.columns_named(name):
                    message = phrase("column-without-rows", name=name, broker=broker, pattern=side.selector)
                    help_ = "give this entry the `for_each` of these brokers, or write `*` to select them all"
                    self._expansion.report("MOM111", side.place, message, help_)
                    return True
        return False

    def report_misspelt(self) -> bool:
        """Report a variable that only one side uses, in place of one from another side. Return whether there is one."""
        for side in self._sides:
            for name in self._variables(side):
                if self._uses[name] > 1 or self._is_own(side, name):
                    continue
                meant = self._meant(side, name)
                if meant is not None:
                    message = phrase("unshared-variable", name=name, pattern=side.selector)
                    help_ = f"write `{{{meant}}}` to pair the brokers by that value, or `*` to select them all"
                    self._expansion.report("MOM111", side.place, message, help_)
                    return True
        return False

    def _meant(self, side: Side, name: str) -> str | None:
        """Return a variable of another side that fits in the place of `name`, or else one that is unused too."""
        values = {value for _, value in self._values(side, name)}
        unused = []
        for other in self._sides:
            for candidate in self._variables(other):
                if other.role == side.role or candidate in self._variables(side):
                    continue
                if self._uses[candidate] == 1:
                    unused.append(candidate)
                corrected = side.selector.replace(f"{{{name}}}", f"{{{candidate}}}")
                if side.selects_others and corrected == other.selector and "*" not in corrected:
                    continue
                other_values = {value for _, value in self._values(other, candidate)}
                renamed = side._replace(selector=corrected)
                if values == other_values or self._is_own(renamed, candidate):
                    return candidate
        return unused[0] if unused else None

    def report_ambiguous(self) -> None:
        """Report the first name with two readings that match throughout the entry, and give different results."""
        for side in self._sides:
            if all(self._uses[name] == 1 for name in self._variables(side)):
                continue
            for item in items_of(side.selector):
                for text, readings in self._brokers.open_readings(item, self._given):
                    rivals = self._rivals(self._plausible(text, readings))
                    if rivals is not None:
                        self._report_rivals(side, text, *rivals)
                        return

    def _plausible(self, broker: str, readings: list[Bindings]) -> list[Bindings]:
        """Return the readings that the author may mean.

        The shortest one may be a declared value under another name. A rival then needs a value that some broker has.
        """
        declared = set(self._brokers.declared.of(broker).values())
        if not declared.issuperset(readings[0].values()):
            return readings
        plausible = []
        for reading in readings:
            if all(value in declared or (name, value) in self._bound_values for name, value in reading.items()):
                plausible.append(reading)
        return plausible

    @cached_property
    def _bound_values(self) -> set[tuple[str, str]]:
        """The variables with each value that a side binds."""
        bound: set[tuple[str, str]] = set()
        for side in self._sides:
            for name in self._variables(side):
                bound.update((name, value) for _, value in self._values(side, name))
        return bound

    def _rivals(self, readings: Sequence[Bindings]) -> tuple[Bindings, Bindings] | None:
        """Return two readings that both match and have different outcomes."""
        if len(readings) >= MAX_READINGS:  # The list is incomplete, so no comparison can rule a rival out.
            return readings[0], readings[1]
        matching = [reading for reading in readings if all(self._outcome(reading).brokers)]
        for reading in matching[1:]:
            if self._outcome(reading) != self._outcome(matching[0]):
                return matching[0], reading
        return None

    def _outcome(self, reading: Bindings) -> _Outcome:
        shared = {name: value for name, value in reading.items() if self._uses[name] > 1}
        key = tuple(shared.items())
        if key not in self._outcomes:
            users = [side for side in self._sides if not shared.keys().isdisjoint(self._variables(side))]
            brokers = [self._selected(side, shared) for side in users]
            self._outcomes[key] = _Outcome(brokers, substituted(self._texts, shared))
        return self._outcomes[key]

    def _report_rivals(self, side: Side, text: str, first: Bindings, second: Bindings) -> None:
        differing = [name for name in first if first[name] != second[name]]
        name = max(differing, key=self._uses.__getitem__)
        message = phrase("ambiguous-variable", name=name, broker=text, first=first[name], second=second[name])
        help_ = f'declare `{name}` in the brokers\' `for_each`, or tag them and write `{{tag: "NAME-{{{name}}}"}}`'
        for declared, value in self._brokers.declared.of(text).items():
            if value == second[name]:
                help_ = f"write `{{{declared}}}` in this entry to use the value that `for_each` declares"
        self._expansion.report("MOM110", side.place, message, help_)
