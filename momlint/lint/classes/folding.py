"""Checks a slice, and folds the records of its sound units (see `momlint.findings.folded`).

A unit is *sound* if no finding mentions it, and if its requirements hold and have no secret in their keys. Such a unit
needs no further check. Its slice therefore weights and adds up its counts, so that the driver need not visit it.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from momlint.findings import CheckedRequirement, Proof
from momlint.findings.folded import COUNTS, Folded, Group, common_fields
from momlint.findings.masking import mask
from momlint.lint.classes.slices import Check, Slice, SliceResult


def check_and_fold(slice_: Slice, check: Check) -> SliceResult:
    """Return the result of a slice. It has a record of its own only for each requirement that is not `folded`."""
    outcome, own = slice_.check(check), slice_.own
    if own is None or outcome.result.is_stopped:
        return outcome
    proof = outcome.result.proof
    weights = dict(own.by_stem.values())
    sound = _sound_requirements(outcome, own.unit_of)
    members = [weighted(entry, weights[unit]) for unit, entries in sound.items() for entry in entries]
    folded = _folded(members, outcome)
    keys = {entry.topic for entry in members}
    others = tuple(entry for entry in proof.requirements if entry.topic not in keys)
    exempt = sum(entry.exempt for entries in sound.values() for entry in entries)
    dropped = keys.difference(entry.topic for entry in folded.stand_ins)
    proof = replace(proof, requirements=others, exempt_routes=proof.exempt_routes - exempt)
    return outcome._replace(
        result=replace(outcome.result, proof=proof),
        folded=folded,
        entries={key: entry for key, entry in outcome.entries.items() if key not in dropped},
        filters={key: filter_ for key, filter_ in outcome.filters.items() if key not in dropped},
        durable=outcome.durable - dropped,
        tally=outcome.tally.with_folded({unit: weights[unit] for unit in sound}),
    )


def weighted(entry: CheckedRequirement, weight: int) -> CheckedRequirement:
    """Return a requirement that stands for those of `weight` units."""
    if weight == 1:
        return entry
    routes, forbidden, exempt = entry.routes * weight, entry.forbidden * weight, entry.exempt * weight
    return entry._replace(routes=routes, forbidden=forbidden, exempt=exempt, alike=weight)


def _sound_requirements(
    outcome: SliceResult, unit_of: Callable[[str], int | None]
) -> Mapping[int, Sequence[CheckedRequirement]]:
    """Return the requirements of each sound unit."""
    requirements = outcome.result.proof.requirements
    uses_of_key = Counter(entry.topic for entry in requirements)
    by_unit: dict[int, list[CheckedRequirement]] = defaultdict(list)
    for entry in requirements:
        if (unit := unit_of(entry.stated_filter or entry.topic)) is not None:
            by_unit[unit].append(entry)
    mentioned = {unit for finding in outcome.result.findings for unit in outcome.units_in(finding, unit_of)}

    def is_plain(entry: CheckedRequirement) -> bool:
        is_open = entry.violated or entry.undecided or entry.unchecked or entry.input_error or entry.clients
        return not is_open and uses_of_key[entry.topic] == 1 and mask(entry.topic) == entry.topic

    def repeats_topic(entries: Sequence[CheckedRequirement]) -> bool:
        """Return whether one written entry has a topic twice. A stand-in would count it as two."""
        topics = {(outcome.entries.get(entry.topic), entry.stated_filter or entry.topic) for entry in entries}
        return len(topics) < len(entries)

    return {
        unit: entries
        for unit, entries in by_unit.items()
        if unit not in mentioned and all(map(is_plain, entries)) and not repeats_topic(entries)
    }


def _folded(members: Sequence[CheckedRequirement], outcome: SliceResult) -> Folded[CheckedRequirement]:
    """Group the requirements that `momlint.lint.classes.proofs` treats alike."""
    guarantees = _guarantees_by_key(outcome.result.proof)
    groups: dict[Hashable, list[CheckedRequirement]] = defaultdict(list)
    for entry in members:
        key = entry.topic
        groups[common_fields(entry), outcome.entries.get(key), key in outcome.durable, *guarantees[key]].append(entry)
    stand_ins = []
    for group in groups.values():
        sums: dict[str, Any] = {name: sum(getattr(entry, name) for entry in group) for name in COUNTS}
        stand_ins.append(group[0]._replace(**sums))
    return Folded((), tuple(stand_ins), tuple(map(Group.of, groups.values())))


def _guarantees_by_key(proof: Proof) -> defaultdict[str, list[int]]:
    """Number the guarantees of written entries, and return those that cover each requirement."""
    numbers: defaultdict[str, list[int]] = defaultdict(list)
    entries = (entry for topology in proof.guarantees for level in topology.levels for entry in level.entries)
    for number, entry in enumerate(entries):
        for key in entry.matches:
            numbers[key].append(number)
    return numbers
