"""Judges the declared topics of one topology by the ``topics-match`` rules, and words the findings.

A broken clause gets a finding at the value, or at the topic if no line states the value. The topics that break it
through one written line share that finding, such as the rows of a table, or the topics with a default of the brokers.

A topic is a gap (MOM816) if a clause depends on a value that the files do not show.
"""

from __future__ import annotations

import unicodedata
from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from momlint.base.phrasing import joined, phrase
from momlint.findings import Affected, Draft, Place, Proof, ProvedStatement, RelatedDraft
from momlint.model.custom_rules.judging import (
    CLEANUP_POLICY,
    NO_LIMIT,
    RETENTIONS,
    UNKNOWN,
    Judgement,
    in_effect,
    judge,
    keeps_records,
    needed_fields,
)
from momlint.model.custom_rules.records import Clause, CustomRule, RuleSelector
from momlint.model.facts.stores import MANAGED_KAFKA
from momlint.model.topology.covering import covers, overlap
from momlint.model.topology.load import LoadedTopology
from momlint.model.topology.rows import MAX_ALIKE
from momlint.rules.topic_policies.records import ENTRY_FIELDS, DeclaredRecord, declared_records
from momlint.rules.topic_policies.wording import requirement_of, shown
from momlint.source.special_spaces import stray_character_advice

#: A finding shows this many values, and locates this many further topics.
_MAX_VALUES, MAX_RELATED = 4, 5
SAME_CAUSE = "the same cause"


class PolicyResult(NamedTuple):
    """What one rule finds. `selected` counts the records that it judges, or may have to."""

    policy: CustomRule
    selected: int
    violations: list[Draft]
    gaps: list[Draft]
    proof: Proof


def check_policies(
    loaded: LoadedTopology, policies: Sequence[CustomRule], *, has_all_entries: bool = True
) -> list[PolicyResult]:
    """Apply some rules. Without `has_all_entries`, the fields that only a topology file states are unknown."""
    records = declared_records(loaded, needed_fields(clause for policy in policies for clause in policy.clauses))
    if not has_all_entries:
        unknown = dict.fromkeys(ENTRY_FIELDS, UNKNOWN)
        records = [replace(record, values=record.values | unknown) for record in records]
    return [_apply(loaded, policy, records) for policy in policies]


def is_damaged(loaded: LoadedTopology) -> bool:
    """Return whether an entry could not be read. It has its own error, and may be the one that states a value."""
    return loaded.topology is None or not loaded.topology.incomplete.isdisjoint(("topics", "brokers"))


def selected_topics(loaded: LoadedTopology, policies: Sequence[CustomRule]) -> Iterator[tuple[ProvedStatement, str]]:
    """Yield each topic that a rule judges, after the claim that it follows the rule."""
    records = declared_records(loaded, ())
    for policy in policies:
        selected = (record for record in records if _selection_doubts(policy.topics, record) is not None)
        for noun, name in dict.fromkeys((record.noun, record.name) for record in selected):
            yield _claim(policy, noun), name


def _apply(loaded: LoadedTopology, policy: CustomRule, records: Iterable[DeclaredRecord]) -> PolicyResult:
    broken: dict[Hashable, list[tuple[DeclaredRecord, Clause]]] = defaultdict(list)
    unchecked: dict[Hashable, list[tuple[DeclaredRecord, tuple[str, ...]]]] = defaultdict(list)
    selected = []
    for record in records:
        if (judgement := _judged(policy, record)) is None:
            continue
        selected.append(record)
        for clause in judgement.broken:
            line = loaded.origins.written(_place_of(record, clause.test.fields))
            found = "" if clause.test.fields == ("cluster",) else _found(record, clause)
            broken[clause, found, line].append((record, clause))
        if unknown := judgement.unknown:
            unchecked[unknown, loaded.origins.written(_place_of(record, unknown))].append((record, unknown))
    violations, gaps = [], []
    for alike in broken.values():
        violations += _joined(loaded, [_violation(policy, record, clause) for record, clause in alike])
    for similar in unchecked.values():
        gaps += _joined(loaded, [_gap(policy, record, unknown) for record, unknown in similar])
    proof = Proof() if violations or gaps else _proof(policy, selected)
    assert loaded.topology is not None
    managed = {cluster.name for cluster in loaded.topology.clusters if MANAGED_KAFKA in cluster.assumes}
    if proof.conforming and any(record.cluster in managed for record in selected):
        proof.assumed[MANAGED_KAFKA] = 0
    return PolicyResult(policy, len(selected), violations, gaps, proof)


def _judged(policy: CustomRule, record: DeclaredRecord) -> Judgement | None:
    """Judge a record, or return None if the rule does not select it."""
    doubts = _selection_doubts(policy.topics, record)
    if doubts is None:
        return None
    broken, unknown = judge(policy.clauses, record.values)
    if doubts and broken:
        return Judgement((), tuple(dict.fromkeys((*doubts, *unknown))))
    return Judgement(broken, unknown)


def _selection_doubts(selector: RuleSelector, record: DeclaredRecord) -> list[str] | None:
    """Return the unknown fields that decide whether a record is selected, or None if it is not."""
    doubts, tags = [], record.values["tags"]
    if selector.tags and not isinstance(tags, tuple):
        doubts.append("tags")
        selector = replace(selector, tags=())
    if selector.names and record.glob:
        # A Kafka filter has the wildcards of a selector, except for a set of characters.
        patterns = [f"{name.partition('[')[0]}*" if "[" in name else name for name in selector.names]
        if not any(overlap(pattern, record.glob, "kafka") for pattern in patterns):
            return None
        if not any(covers(name, record.glob, "kafka") for name in selector.names if "[" not in name):
            doubts.append("name")
        selector = replace(selector, names=())
    return doubts if selector.fits(record.name, tags if isinstance(tags, tuple) else ()) else None


def _place_of(record: DeclaredRecord, fields: Sequence[str]) -> Place:
    """Return the place of the first stated value among some fields, or else that of the topic."""
    for name in fields:
        deciding = CLEANUP_POLICY if name in RETENTIONS and keeps_records(record.values) else name
        if deciding in record.places:
            return record.places[deciding]
    return record.place


def _found(record: DeclaredRecord, clause: Clause) -> str:
    """Describe the values that break a clause, apart from the name."""
    parts = []
    for name in [name for name in clause.test.fields if name != "name"][:_MAX_VALUES]:
        value = in_effect(name, record.values)
        if name not in record.values or value == ():
            parts.append(f"no `{name}`")
        elif value == NO_LIMIT and keeps_records(record.values):
            parts.append(f"no limit on `{name}` (its `{CLEANUP_POLICY}` lacks `delete`)")
        else:
            parts.append(f"`{name}` {shown(name, value)}")
    return joined(parts)


def _violation(policy: CustomRule, record: DeclaredRecord, clause: Clause) -> Draft:
    fields, found, required = clause.test.fields, _found(record, clause), requirement_of(clause)
    subject = {"noun": record.noun, "topic": record.name, "rule": policy.rule.id, "required": required}
    message = phrase("topic-breaks-policy", found=found, **subject) if found else phrase("topic-refused", **subject)
    place = _place_of(record, fields)
    advice = [stray_character_advice(found), policy.rule.remedy]
    if not unicodedata.is_normalized("NFC", found):
        advice.insert(0, "the value has an accent as a separate character; type it again, or save it in Unicode NFC")
    label = record.remark if any(name.endswith("replicas") for name in fields) else ""
    if place == record.place:
        if any(name in ENTRY_FIELDS for name in fields) and place.setting is not None:
            advice.insert(0, "state it in the entry of a topology file that covers this name")
        elif any(name in record.values and name not in ("name", "product", "cluster", "tags") for name in fields):
            label = "has the default value"
    return Draft(
        policy.code,
        place,
        message,
        help="; ".join(filter(None, advice)) or "follow the rule, or exempt the topic with a comment",
        label=label,
        data={"topic": record.name, "fields": fields, "found": found, "schema": clause.test.schema},
        affected=Affected((record.name,)),
    )


def _gap(policy: CustomRule, record: DeclaredRecord, unknown: tuple[str, ...]) -> Draft:
    names = joined([f"`{name}`" for name in unknown[:_MAX_VALUES]])
    place = _place_of(record, unknown)
    advice = f"state {names} for the {record.noun}"
    if "name" in unknown and record.glob == record.name:
        advice = "state the name of each topic, in an entry of its own or in a table"
    elif record.glob not in ("", record.name):
        advice = f"state the name of the {record.noun}, or set its variables with `--var`"
    elif refused := [f"`{name}`" for name in unknown if name in record.refused]:
        advice = f"correct the value of {joined(refused)}"
    elif place != record.place:
        advice += ", or set its variables with `--var`"
    return Draft(
        "MOM816",
        place,
        phrase("policy-value-unknown", rule=policy.rule.id, noun=record.noun, topic=record.name, fields=names),
        help=advice,
        data={"topic": record.name, "fields": unknown, "rule": policy.code},
        affected=Affected((record.name,)),
    )


def _joined(loaded: LoadedTopology, drafts: Sequence[Draft]) -> list[Draft]:
    """Join the findings of one written line. A few rows of a table keep their own."""
    by_cell: dict[Hashable, list[Draft]] = defaultdict(list)
    for draft in drafts:
        by_cell[loaded.origins.cell_of(draft.place)].append(draft)
    if len(by_cell) <= MAX_ALIKE:
        return [replace(alike[0], affected=_affected(alike)) for alike in by_cell.values()]
    others = [alike[0] for alike in by_cell.values()][1 : MAX_RELATED + 1]
    related = [RelatedDraft(other.place, SAME_CAUSE) for other in others]
    return [replace(drafts[0], affected=_affected(drafts), related=related)]


def _affected(drafts: Iterable[Draft]) -> Affected:
    return Affected(tuple(dict.fromkeys(str(draft.data["topic"]) for draft in drafts)))


def _proof(policy: CustomRule, records: Sequence[DeclaredRecord]) -> Proof:
    """Return the claim that some records follow a rule."""
    proof = Proof(conforming=len(records))
    for noun, _ in dict.fromkeys((record.noun, record.name) for record in records):
        claim = _claim(policy, noun)
        proof.claims[claim] = proof.claims.get(claim, 0) + 1
    has_retention = any(name in RETENTIONS for clause in policy.clauses for name in clause.fields)
    if has_retention and any(record.values.get(CLEANUP_POLICY, "") is UNKNOWN for record in records):
        proof.assumed["default-cleanup"] = 0
    return proof


def _claim(policy: CustomRule, noun: str) -> ProvedStatement:
    rule = f"`{policy.rule.id}`"
    return ProvedStatement(f"{noun} follows {rule}", f"{noun}s follow {rule}", is_about_policy=True)
