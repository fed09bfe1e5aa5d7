"""Merges the claims of slices. Each slice has the whole network, so only what concerns topics adds up."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import fields
from itertools import chain
from typing import TYPE_CHECKING, Any, Final, TypeVar

from momlint.analysers.bridged.claims import FORBIDDEN
from momlint.base.table_limit import Dependent
from momlint.findings import CheckedRequirement, Proof, ProvedStatement
from momlint.findings.folded import abridged
from momlint.findings.guarantees import EntryGuarantee, Guarantees, LevelGuarantee, UnprotectedEnds
from momlint.findings.settings import Acknowledgement, Setting
from momlint.findings.verdict import MAX_EXEMPTIONS, LevelScope, Trusted, add_engine_uses
from momlint.lint.checks import unselected_rows

if TYPE_CHECKING:
    from momlint.lint.classes.index import ClassIndex
    from momlint.lint.classes.slices import SliceResult

Record = TypeVar("Record", Guarantees, EntryGuarantee, UnprotectedEnds)

#: The scopes of settings whose names are topics.
_NAMING_TOPICS: Final = ("producer", "consumer", "topic", "queue", "stream")
#: The fields of an entry's guarantee that describe the brokers of its matches.
_PHRASES: Final = ("publishers", "subscribers", "never", "never_others", "arrives_as")


def combined_proof(
    catalogue: ClassIndex,
    slices: Sequence[SliceResult],
    all_requirements: Sequence[CheckedRequirement],
    unselected: Mapping[str, int],
) -> Proof:
    """Return the claims about the whole file. `all_requirements` and the `unselected` rows are already merged."""
    proofs = [outcome.result.proof for outcome in slices]
    total = Proof(engine_uses={})
    for field in fields(Proof):
        if field.name not in ("requirements", "guarantees", "engine_uses"):
            setattr(total, field.name, _union([getattr(proof, field.name) for proof in proofs]))
    total.requirements, requirements = all_requirements, abridged(all_requirements)
    total.engines = tuple(sorted(total.engines))
    total.questions = sum(proof.questions for proof in proofs)
    total.decided_twice = sum(proof.decided_twice for proof in proofs)
    if total.required_routes:
        total.required_routes = sum(entry.routes for entry in requirements)
    # No entry counts the exempt routes of a subscription.
    of_subscriptions = [proof.exempt_routes - sum(entry.exempt for entry in proof.requirements) for proof in proofs]
    total.exempt_routes = sum(entry.exempt for entry in requirements) + max(of_subscriptions)
    total.exemptions = total.exemptions[:MAX_EXEMPTIONS]
    total.claims = dict(_claims(slices, requirements))
    total.service_levels = _service_levels(total.service_levels)
    total.acknowledgements = _acknowledgements(total.acknowledgements)
    total.settings = frozenset(_for_whole_classes(setting, catalogue) for setting in total.settings)
    counted_in_slices = {limit for limit in total.limits if limit.name == "unselected-rows"}
    total.limits = (total.limits - counted_in_slices) | unselected_rows(unselected)
    for proof in proofs:
        add_engine_uses(total.engine_uses, proof.engine_uses)
    if max(catalogue.sizes.values(), default=1) > 1:
        total.engine_uses = {
            name: engine_use.trusting(Trusted.ALIKE_TOPICS) for name, engine_use in total.engine_uses.items()
        }
    if all(len(proof.guarantees) == 1 for proof in proofs):
        total.guarantees = (_guarantees([proof.guarantees[0] for proof in proofs], requirements),)
    return total


def _union(values: Sequence[Any]) -> Any:
    """Merge one field: the highest number, all items of a set or a tuple, and the same for each key of a mapping."""
    first = values[0]
    if isinstance(first, frozenset):
        return frozenset().union(*values)
    if type(first) is tuple:
        return tuple(dict.fromkeys(chain.from_iterable(values)))
    if isinstance(first, dict):
        keys = dict.fromkeys(key for value in values for key in value)
        return {key: _union([value[key] for value in values if key in value]) for key in keys}
    if isinstance(first, int | float):
        return max(values)
    if any(value != first for value in values):
        raise Dependent("its claims differ from topic to topic")
    return first


def _claims(
    slices: Sequence[SliceResult], requirements: Sequence[CheckedRequirement]
) -> Iterator[tuple[ProvedStatement, int]]:
    """Yield the claims that count forbidden or durable routes.

    No record says how many stores one topic needs, so the line of each entry alone says that they stay writable.
    """
    durable = frozenset().union(*(outcome.durable for outcome in slices))
    for statement in dict.fromkeys(statement for outcome in slices for statement in outcome.result.proof.claims):
        if statement.is_in_entries and statement.provisos:
            yield statement, sum(entry.routes for entry in requirements if entry.topic in durable)
        elif statement == FORBIDDEN:
            yield statement, sum(entry.forbidden for entry in requirements)


def _service_levels(levels: Sequence[LevelScope]) -> tuple[LevelScope, ...]:
    topics_of: dict[LevelScope, dict[str, None]] = {}
    for level in levels:
        topics_of.setdefault(level._replace(topics=()), {}).update(dict.fromkeys(level.topics))
    return tuple(level._replace(topics=tuple(topics)) for level, topics in topics_of.items())


def _acknowledgements(claims: frozenset[Acknowledgement]) -> frozenset[Acknowledgement]:
    topics_of: dict[Acknowledgement, set[str]] = {}
    for claim in claims:
        topics_of.setdefault(claim._replace(topics=()), set()).update(claim.topics)
    return frozenset(claim._replace(topics=tuple(sorted(topics))) for claim, topics in topics_of.items())


def _for_whole_classes(setting: Setting, catalogue: ClassIndex) -> Setting:
    """Return a setting for all topics of each class. Whoever deploys the design needs every name."""
    if setting.where.kind not in _NAMING_TOPICS:
        return setting
    names = tuple(alike for name in setting.where.names for alike in catalogue.names_like(name))
    return setting._replace(where=setting.where._replace(names=names))


def _guarantees(parts: Sequence[Guarantees], requirements: Sequence[CheckedRequirement]) -> Guarantees:
    """Merge the guarantees of slices. An overlap of two entries may be in only one of them."""
    by_key = {requirement.topic: requirement for requirement in requirements}
    by_level: dict[LevelGuarantee, dict[str, list[EntryGuarantee]]] = {}
    for part in parts:
        for level in part.levels:
            for entry in level.entries:
                by_level.setdefault(level._replace(entries=()), {}).setdefault(entry.key, []).append(entry)
    levels = []
    for level, by_entry in by_level.items():
        entries = [_entry(alike, by_key) for alike in by_entry.values()]
        levels.append(level._replace(entries=tuple(sorted(entries, key=lambda entry: entry.position))))
    ends = [part.unprotected for part in parts if part.unprotected is not None]
    return _merged(
        parts,
        levels=tuple(levels),
        unprotected=_merged(ends) if ends else None,
        settled=tuple(condition for condition in parts[0].settled if all(condition in part.settled for part in parts)),
    )


def _merged(parts: Sequence[Record], **merged: Any) -> Record:
    """Return a record with some `merged` fields, and the `_union` of the others."""
    for name in parts[0]._fields:
        if name not in merged:
            merged[name] = _union([getattr(part, name) for part in parts])
    return parts[0]._replace(**merged)


def _entry(parts: Sequence[EntryGuarantee], by_key: Mapping[str, CheckedRequirement]) -> EntryGuarantee:
    """Merge the guarantees of one written entry."""
    merged: dict[str, Any] = {"position": min(part.position for part in parts)}
    for name in _PHRASES:
        # Each slice has the first rows. So it either names their brokers, or quotes the entry with its variables.
        phrases = sorted({getattr(part, name) for part in parts})
        merged[name] = _union([phrase for phrase in phrases if "{" in phrase] or phrases)
    for name in ("is_local", "stays_writable"):
        merged[name] = all(getattr(part, name) for part in parts)
    for name in ("max_latency_ms", "normal_latency_ms", "max_hops"):
        limits = [getattr(part, name) for part in parts]
        merged[name] = None if None in limits else max(limits)
    if len({part.failover for part in parts}) > 1:
        merged["failover"] = "its clients fail over as `takeover` says"
    merged["expression"] = parts[0].expression if len({part.expression for part in parts}) == 1 else ""
    entry = _merged(parts, **merged)
    records = [by_key[key] for key in filter(by_key.__contains__, entry.matches)]
    # A topic without a route or a prohibition is delivered to the subscribers of other entries, or is unchecked.
    delivered = [record for record in records if record.routes or not (record.forbidden or record.unchecked)]
    topics = {record.stated_filter or record.topic: record.alike for record in delivered}
    return entry._replace(topics=sum(topics.values()), match_count=sum(record.alike for record in records))
