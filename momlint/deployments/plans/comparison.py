"""Compares the recorded plan of a folder with the new one, and decides how each difference reaches the brokers."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Any, NamedTuple

from momlint.deployments.plans.items import NEW_FOLDER, Difference, Effect, Item, Kind, Outcome, Rule
from momlint.findings import Place
from momlint.model.recorded_plan import RETIRED, RecordedPlan, Values, is_retired
from momlint.model.topology.resolved import Topology


class Change(NamedTuple):
    """A difference in an item of the kind `noun`, with its outcome."""

    noun: str
    difference: Difference
    outcome: Outcome
    place: Place


def changes_of(earlier: RecordedPlan, items: Sequence[Item], kinds: Iterable[Kind], topology: Topology) -> list[Change]:
    """Return each difference from an earlier plan. One that no kind knows is refused."""
    changes: list[Change] = []
    for item in items:
        changes += _changes_of_item(item, earlier.get(item.kind.noun, {}).get(item.name))
    planned = {(item.kind.noun, item.name) for item in items}
    by_noun = {kind.noun: kind for kind in kinds}
    for noun, recorded in earlier.items():
        kind = by_noun.get(noun)
        place = topology.section_places.get(kind.section, topology.place).key if kind else topology.place
        for name, values in recorded.items():
            if (noun, name) not in planned and not is_retired(values):
                difference = Difference(name, values, {})
                outcome = _outcome(kind.removed, difference) if kind else _untried(f"remove the {noun} `{name}`")
                changes.append(Change(noun, difference, outcome, place))
    return changes


def with_effect(changes: Iterable[Change], effect: Effect) -> list[Change]:
    """Return the changes that have an effect, with each reason once."""
    return [*{change.outcome.reason: change for change in changes if change.outcome.effect is effect}.values()]


def next_record(earlier: RecordedPlan, items: Iterable[Item]) -> dict[str, dict[str, dict[str, Any]]]:
    """Return the record of some items, with every other earlier item as retired."""
    record: dict[str, dict[str, dict[str, Any]]] = {
        noun: {name: {**values, RETIRED: True} for name, values in recorded.items()}
        for noun, recorded in earlier.items()
    }
    for item in items:
        record.setdefault(item.kind.noun, {})[item.name] = dict(item.values)
    return {noun: dict(sorted(record[noun].items())) for noun in sorted(record)}


def _changes_of_item(item: Item, old: Values | None) -> Iterator[Change]:
    kind = item.kind
    if old is None or is_retired(old):
        added = Difference(item.name, {}, item.values)
        yield Change(kind.noun, added, _outcome(kind.added, added), item.place)
    if old is None:
        return
    difference = Difference(item.name, old, item.values)
    for field in {**old, **item.values}:
        if field != RETIRED and old.get(field) != item.values.get(field):
            rule = kind.fields.get(field) or _untried(f"change `{field}` of the {kind.noun} `{item.name}`")
            yield Change(kind.noun, difference, _outcome(rule, difference), item.place)


def _outcome(rule: Rule, difference: Difference) -> Outcome:
    return rule if isinstance(rule, Outcome) else rule(difference)


def _untried(action: str) -> Outcome:
    return Outcome(Effect.REFUSED, f"momlint knows no safe way to {action} on running brokers", NEW_FOLDER)
