"""Expands the selectors in ``takeover``, ``tolerate`` and ``unprotected``, and the failover targets of links.

``{"hub-{r}-*": ["hub-{r}-*"]}`` gives each hub the other hubs of its region. An exact key wins over a pattern.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from itertools import product
from typing import TYPE_CHECKING

from momlint.base.name_patterns import Bindings
from momlint.base.phrasing import phrase
from momlint.findings import Place
from momlint.model.topology.sections.failures import selects_among, tolerated_cases
from momlint.model.topology.short_forms.empty_entries import empty_requirement
from momlint.model.topology.short_forms.expansion import Expansion, variables_in
from momlint.model.topology.short_forms.row_selectors import refuse_unordered_targets
from momlint.model.topology.short_forms.variables import Side, check_variables
from momlint.model.topology.takeover import ROLES, target_names
from momlint.model.topology.validation.validate import Path, changed

if TYPE_CHECKING:
    from momlint.model.topology.sections.failures import TakeoverEntry, Tolerated, ToleratedWord, TolerateEntry

_TAKEOVER = ("failures", "takeover")


def _items(expansion: Expansion, selectors: str | Sequence[str], path: Path) -> list[tuple[int, str, Place]]:
    """Return the source index, the text and the place of each selector at `path`."""
    if isinstance(selectors, str):
        return [(0, selectors, Place(expansion.number, path, "value"))]
    return [(index, item, expansion.place(*path, index)) for index, item in expansion.indexed(path, selectors)]


def target_sides(expansion: Expansion, selectors: str | Sequence[str], path: Path) -> list[Side]:
    """Return the failover targets at `path` as sides of their entry. Call it before the list is expanded."""
    return [Side(item, place, "targets", selects_others=True) for _, item, place in _items(expansion, selectors, path)]


def failover_targets(
    expansion: Expansion, selectors: str | Sequence[str], failed: str | None, rows: Sequence[Bindings], path: Path
) -> dict[str, int] | None:
    """Return the targets at `path` for all `rows` with their source indices, without the `failed` broker.

    A mistake gives None.
    """
    targets: dict[str, int] = {}
    for (index, selector, place), bindings in product(_items(expansion, selectors, path), rows):
        selected = expansion.select(selector, bindings, place)
        if selected is None or not expansion.fits(len(selected), expansion.place(*path)):
            return None
        if failed is not None:
            refuse_unordered_targets(expansion, selector, selected.keys() - {failed}, place)
        for name in selected:
            targets.setdefault(name, index)
    return {name: index for name, index in targets.items() if name != failed}


def expand_among(expansion: Expansion) -> None:
    """Replace the selectors in each ``among`` of ``failures.tolerate`` with their brokers. A mistake leaves none."""
    failures, path = expansion.model.failures, ("failures", "tolerate")
    if failures is None or not selects_among(failures.tolerate):
        return
    tolerate, is_whole = expand_tolerate(expansion, failures.tolerate, {}, path, path)
    expansion.model.failures = changed(failures, tolerate=tolerate)
    if not is_whole:
        expansion.checked.incomplete.add("failures.tolerate")


def expand_tolerate(
    expansion: Expansion, tolerate: Tolerated | None, bindings: Bindings, written: Path, path: Path
) -> tuple[Tolerated, bool]:
    """Expand each ``among`` of the ``tolerate`` at `written`, and record the source positions of its brokers.

    Return the expanded ``tolerate``, and whether each selector has matched. The result belongs at `path`.
    The matches of an entry share a list if its selectors use the same values.
    """
    cases: list[ToleratedWord | TolerateEntry] = []
    is_whole = True
    for steps, case in tolerated_cases(tolerate, ()):
        if case.among is None:
            cases.append(case)
            continue
        among = (*written, *steps, "among")
        key = among, tuple(map(bindings.get, variables_in(case.among)))
        if key not in expansion.selected_among:
            selected = failover_targets(expansion, case.among, None, [bindings], among)
            if selected is None:
                is_whole = False
            else:
                expansion.selected_among[key] = list(selected), list(selected.values())
        names, positions = expansion.selected_among.get(key, ([], []))
        expansion.set_positions((*path, *steps, "among"), positions, among)
        cases.append(changed(case, among=names))
    return cases if isinstance(tolerate, list) else cases[0], is_whole


def expand_unprotected(expansion: Expansion) -> None:
    """Replace the selectors in ``unprotected`` with their brokers. Several items may select one broker."""
    failures, path = expansion.model.failures, ("failures", "unprotected")
    if failures is None or not failures.unprotected:
        return
    names: list[str] = []
    positions: list[int] = []
    for index, selector, place in _items(expansion, failures.unprotected, path):
        selected = expansion.select(selector, {}, place)
        if selected is None or not expansion.fits(len(selected), place):
            expansion.checked.incomplete.add("failures.unprotected")
            continue
        names += selected
        positions += [index] * len(selected)
    expansion.set_positions(path, positions, path)
    failures.unprotected = names


def report_two_patterns(expansion: Expansion, broker: str, first: str, place: Place) -> None:
    """Report the key at `place`, which selects a broker that the pattern `first` selects too."""
    message = phrase("two-patterns", broker=broker, first=first, second=place.path[-1])
    expansion.report("MOM102", place, message, f"narrow one pattern, or give `{broker}` an entry of its own")


def expand_takeover(expansion: Expansion, exact_keys: Collection[str], patterns: dict[str, str]) -> None:
    """Give each selected broker its own entry in ``takeover``.

    `exact_keys` are the keys of all documents. `patterns` collects the pattern that has selected each broker.
    """
    failures = expansion.model.failures
    if failures is None or not failures.takeover:
        return
    takeover: dict[str, TakeoverEntry] = {}
    for key, entry in failures.takeover.items():
        is_pattern = expansion.brokers.is_selector(key)
        if not is_pattern and not any(map(expansion.brokers.is_selector, target_names(entry, *ROLES))):
            takeover[key] = entry
            continue
        place = expansion.place(*_TAKEOVER, key).key
        selected = expansion.select(key, {}, place)
        is_whole = selected is not None
        sides = [Side(key, place, "key"), *_takeover_sides(expansion, entry, place.path)]
        has_targets: list[bool] = []
        for broker, rows in (selected or {}).items():
            if is_pattern and broker in exact_keys:
                continue
            if is_pattern and broker in patterns:
                report_two_patterns(expansion, broker, patterns[broker], place)
                is_whole = False
                continue
            patterns[broker] = key
            targets = _entry(expansion, entry, broker, rows, (*_TAKEOVER, key), (*_TAKEOVER, broker))
            if targets is None:
                is_whole = False
                break
            has_targets.append(bool(targets))
            if targets:
                takeover[broker] = targets
                if is_pattern:
                    expansion.add_match((*_TAKEOVER, broker), (*_TAKEOVER, key), broker, len(selected or ()))
        if not is_whole:
            expansion.checked.incomplete.add("failures.takeover")
        elif has_targets and not any(has_targets) and not expansion.may_lack_brokers:
            help_ = "select other brokers as the targets, for example with `*` in place of a variable"
            expansion.checked.drafts.append(empty_requirement(place, key, phrase("own-only-target"), help_))
        else:
            check_variables(expansion, sides)
    failures.takeover = takeover


def _takeover_sides(expansion: Expansion, entry: TakeoverEntry, path: Path) -> list[Side]:
    if isinstance(entry, str | list):
        return target_sides(expansion, entry, path)
    return [side for role in ROLES for side in target_sides(expansion, getattr(entry, role), (*path, role))]


def _entry(
    expansion: Expansion, entry: TakeoverEntry, broker: str, rows: Sequence[Bindings], written: Path, path: Path
) -> TakeoverEntry | None:
    """Return the entry of one broker. It is an empty list if the broker is its only target."""
    if isinstance(entry, str | list):
        targets = failover_targets(expansion, entry, broker, rows, written)
        if targets is None:
            return None
        expansion.set_positions(path, list(targets.values()), written)
        return list(targets)
    by_role = {}
    for role in ROLES:
        names = _entry(expansion, getattr(entry, role), broker, rows, (*written, role), (*path, role))
        if not names:
            return names
        by_role[role] = names
    return changed(entry, **by_role)
