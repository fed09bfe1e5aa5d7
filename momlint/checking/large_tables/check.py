"""Checks a topology file with large tables class by class, and merges the results into that of the whole file.

Suppose that a million topics take 40 different routes. The rows of one topic are a *unit*, and units that differ only
in their name form a *class*. A *slice* is the topology file with only some units. `check_by_class` takes these steps:

1. It checks slices that hold one unit of each of the 40 classes.
2. If a unit has a finding, it checks all units of that class too, so that each finding is at its own row.
3. `combined` merges the findings, and `combined_proof` the claims. `policies` merges those of ``topics-match`` rules.

A unit counts in one slice, as often as its class has units. The network, the written entries and the *anchors*, the
units that others depend on, are in every slice. They count once, with their worst result.

In the code, a unit is an integer that `ClassIndex` gives it. Its *weight* is the number of units that it stands for:
the size of its class in step 1, and 1 in step 2. The *repeat* of step 2 sets the earlier weight to 0.

A step raises `Dependent` if the topics may affect each other. The caller then checks the file as a whole.

The report differs from that of a small table. A fault that affects several slices may get a finding in each, and a
wrong cell is reported at the first row of each class that has it.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import fields, replace
from itertools import chain, filterfalse, islice
from typing import TYPE_CHECKING, Any, Final, NamedTuple, TypeVar

from momlint.base.rule_files import traits_of
from momlint.base.table_limit import Dependent
from momlint.checking.analysing import unselected_rows
from momlint.checking.large_tables import policies
from momlint.checking.large_tables.rows import require_plain_run
from momlint.checking.large_tables.slices import (
    EDITED_CATALOGUES,
    BrokenClass,
    Catalogue,
    Check,
    ClassIndex,
    NotSpread,
    SliceResult,
    Unreadable,
    locations_of,
    require_all_rows,
    total_rows,
    weighted,
)
from momlint.checking.merging import reported_alone
from momlint.checking.results import FileResult
from momlint.findings import (
    Affected,
    CheckedRequirement,
    Finding,
    Proof,
    ProvedStatement,
    RequirementId,
    Severity,
    owners_of,
)
from momlint.findings.folded import abridged, concatenated, unabridged
from momlint.findings.guarantees import EntryGuarantee, Guarantees, LevelGuarantee, UnprotectedEnds
from momlint.findings.settings import Acknowledgement, Setting
from momlint.findings.verdict import MAX_EXEMPTIONS, LevelScope, Trusted, add_engine_uses
from momlint.rules.bridged.proof import FORBIDDEN

if TYPE_CHECKING:
    from momlint.checking.options import Options
    from momlint.rules.interface import FleetServices


#: The search for causes reads a slice again for each edit, so it runs only if the failing units are this few.
MAX_UNITS_WITH_CAUSES: Final = 500

_UNUSED_FILTER: Final = "MOM805"

Record = TypeVar("Record", Guarantees, EntryGuarantee, UnprotectedEnds)

#: The scopes of settings whose names are topics.
_NAMING_TOPICS: Final = ("producer", "consumer", "topic", "queue", "stream")
#: The fields of an entry's guarantee that describe the brokers of its matches.
_PHRASES: Final = ("publishers", "subscribers", "never", "never_others", "arrives_as")


def check_by_class(file: str, options: Options, services: FleetServices, check: Check) -> FileResult:
    """Return the result of a file, or raise `Dependent`. `check` has the ordinary stages, which each slice passes."""
    require_plain_run(options)
    if services.catalogue is not None:
        with suppress(NotSpread):  # Spark has declined the tables, so this process reads them.
            return _check_tables(services.catalogue, file, options, services, check)
    return _check_tables(Catalogue, file, options, services, check)


def _check_tables(
    read: Callable[[str, Options], ClassIndex], file: str, options: Options, services: FleetServices, check: Check
) -> FileResult:
    """Return the result of a file whose tables `read` divides into classes."""
    try:
        catalogue = read(file, options)
    except Unreadable as error:
        return _mistakes(error, options, check)
    if file in options.edited_topologies and isinstance(catalogue, Catalogue):
        EDITED_CATALOGUES.put(file, None, catalogue)
    return check_classes(catalogue, options, services, check)


def check_classes(catalogue: ClassIndex, options: Options, services: FleetServices, check: Check) -> FileResult:
    """Return the result of a file whose tables are read, or raise `Dependent`."""
    sizes = catalogue.sizes

    def checked_slices(weights: Mapping[int, int], own: Options | None, *, is_repeat: bool) -> Iterator[CheckedSlice]:
        groups = _divided(weights, options)
        for group, outcome in zip(groups, catalogue.check(groups, own, services, check), strict=True):
            yield CheckedSlice(outcome, group, catalogue, is_repeat)

    slices = [*checked_slices(sizes, None, is_repeat=False)]
    # After an input error, a requirement is unchecked unless it is violated.
    has_input_error = input_error_of(slices) is not None
    if not has_input_error and len({numbers for checked in slices for numbers in checked.outcome.mirror_numbers}) > 1:
        # A mirror with other numbers may stop the flow of another unit. Only a slice with both shows that.
        (together,) = [slices[0].outcome] if len(slices) == 1 else catalogue.check([sizes], None, services, check)
        _require_working_flows(together.result)
    units_of = _violated_units if has_input_error else _faulty_units
    faulty = {unit for checked in slices for unit in units_of(checked)} - catalogue.anchors
    units = catalogue.expanded(faulty)
    has_findings = any(_is_fault(finding) for checked in slices for finding in checked.result.findings)
    with_causes = has_findings and not has_input_error and len(units) <= MAX_UNITS_WITH_CAUSES
    # Without faulty units, the repeat has only the anchors. It then runs for the search for causes alone.
    if units or (with_causes and options.finds_root_causes):
        # The comparison of `--base` leaves the search for causes to the slice.
        searching = replace(options, edited_topologies=frozenset())
        slices = [checked.without(faulty) for checked in slices]
        slices += checked_slices(dict.fromkeys(units, 1), searching if with_causes else None, is_repeat=True)
    slices, unsliced = _with_members(catalogue, slices)
    # These slices count for nothing. They only locate the first rows that break a rule.
    first_units = dict.fromkeys(sorted(unsliced.first_units()), 1)
    samples = [*checked_slices(first_units, None, is_repeat=False)] if first_units else []
    result = _with_policies(combined(catalogue, slices), slices, samples, unsliced)
    slices += samples
    result.rows_by_class = max(catalogue.row_counts.values())
    result.sources |= catalogue.sources(_located_units(slices, result.findings) if result.findings else None)
    return result


def _with_members(
    catalogue: ClassIndex, slices: Sequence[CheckedSlice]
) -> tuple[list[CheckedSlice], policies.Unsliced]:
    """List the topics that have the finding of their class. Return the slices with their owners, and those of rules."""
    request: list[tuple[int, BrokenClass]] = []
    for number, checked in enumerate(slices):
        # A class with the weight 0 was checked topic by topic.
        request += ((number, broken) for broken in checked.outcome.broken_classes if checked.weights[broken.unit])
    unsliced = policies.Unsliced()
    owners: dict[tuple[int, int], set[str]] = defaultdict(set)
    for members in catalogue.topics_like([(broken.unit, broken.entry) for _, broken in request]):
        number, broken = request[members.position]
        outcome = slices[number].outcome
        if policies.is_of_policy(finding := outcome.result.findings[broken.position]):
            unsliced.add(finding, members, outcome.tally.judged.order[broken.topic])
        else:
            owners[number, broken.position].update(filter(None, members.owners))
    completed = [*slices]
    for (number, position), further in owners.items():
        checked = completed[number]
        findings = [*checked.result.findings]
        findings[position] = replace(findings[position], owners=tuple(sorted(further.union(findings[position].owners))))
        completed[number] = checked._replace(
            outcome=checked.outcome._replace(result=replace(checked.result, findings=findings))
        )
    return completed, unsliced


def _with_policies(
    result: FileResult, slices: Sequence[CheckedSlice], samples: Sequence[CheckedSlice], unsliced: policies.Unsliced
) -> FileResult:
    """Return the `combined` result of some slices with the findings and the claims of the ``topics-match`` rules."""
    if result.failure is not None or result.file is None:
        return result
    judged, every = [checked.outcome.tally.judged for checked in slices], (*slices, *samples)
    of_rules = (finding for checked in every for finding in filter(policies.is_of_policy, checked.result.findings))
    findings = policies.joined(of_rules, [checked.outcome.tally.judged for checked in every], unsliced)
    totals = total_rows([part.counts for part in judged], [checked.weights for checked in slices])
    following = policies.followed([checked.result.proof.claims for checked in slices], judged, totals)
    gaps = (*result.proof.gaps, *(gap for checked in samples for gap in checked.result.proof.gaps))
    proof = replace(
        result.proof,
        claims=result.proof.claims | following,
        conforming=sum(following.values()),
        gaps=policies.joined_gaps(gaps, findings),
    )
    matched = sorted({code for checked in slices for code in checked.result.matched_rules})
    return replace(result, findings=[*result.findings, *findings], proof=proof, matched_rules=matched)


def _require_working_flows(result: FileResult) -> None:
    """Raise `Dependent` unless a slice with one unit of each class shows that no mirror stops another unit."""
    if any("flow" in finding.data for finding in result.findings):
        raise Dependent("the mirror of one topic can stop the flow of others")
    if result.is_stopped or result.failure or result.summary.undecided:
        raise Dependent("its classes share flows, and cannot be checked together")


def _is_fault(finding: Finding) -> bool:
    return finding.severity is not Severity.NOTE and not finding.is_hidden


def _mistakes(error: Unreadable, options: Options, check: Check) -> FileResult:
    """Return the input errors of a file whose units are unknown. The few rows of its slice prove nothing."""
    result = error.slice.check(check).result
    result.findings = [finding for finding in result.findings if options.rule(finding.code).family == "input"]
    if not error.has_network:
        result.findings = [finding for finding in result.findings if finding.reason != "where-without-rows"]
    if not any(finding.severity is Severity.ERROR for finding in reported_alone(result, options)):
        raise Dependent("a variable of an entry is not a column, or an error in a table is hidden")
    summary = replace(result.summary, topics=0)
    return replace(result, summary=summary, proof=Proof(), sources=result.sources | error.sources, is_stopped=True)


def _divided(weights: Mapping[int, int], options: Options) -> list[dict[int, int]]:
    """Divide units into equal runs. These depend only on the data, so every runner gives the same report."""
    total, remaining = len(weights), iter(weights.items())
    count = max(1, -(-total // options.units_per_slice))
    lengths = (total * (number + 1) // count - total * number // count for number in range(count))
    return [dict(islice(remaining, length)) for length in lengths]


def _faulty_units(checked: CheckedSlice) -> Iterator[int]:
    """Yield the units of a slice that have a finding, or a requirement that is violated or undecided."""
    for finding in checked.result.findings:
        if (finding.concerns or not finding.is_hidden) and not policies.is_of_policy(finding):
            yield from checked.units_of(finding)
    yield from _units_with_own_words(checked)
    requirements = checked.result.proof.requirements
    yield from _units_with(checked, (entry for entry in requirements if entry.violated or entry.undecided))


def _violated_units(checked: CheckedSlice) -> Iterator[int]:
    yield from _units_with_own_words(checked)
    yield from _units_with(checked, (entry for entry in checked.result.proof.requirements if entry.violated))


def _units_with_own_words(checked: CheckedSlice) -> Iterator[int]:
    """Yield the units that break a rule in words that differ within their class."""
    for finding in checked.result.findings:
        if policies.is_of_policy(finding) and not policies.breaks_whole_classes(finding):
            yield from checked.units_of(finding)


def _units_with(checked: CheckedSlice, requirements: Iterable[CheckedRequirement]) -> Iterator[int]:
    """Yield those of the slice's own units that have one of some requirements."""
    for requirement in requirements:
        unit = checked.catalogue.unit_of(requirement.stated_filter or requirement.topic)
        if unit is not None and unit in checked.weights:
            yield unit


def _located_units(slices: Sequence[CheckedSlice], findings: Collection[Finding]) -> set[int]:
    """Return the units whose rows a report may show."""
    lines: dict[tuple[str, int], int] = {}
    for checked in slices:
        if checked.result.findings:
            lines.update(checked.outcome.lines)
    units: set[int] = set()
    for finding in findings:
        units.update(lines[location] for location in locations_of(finding) if location in lines)
    # A root cause may be at any row of the slice that has found it.
    if any(finding.root_cause for finding in findings):
        units.update(unit for checked in slices if checked.is_repeat for unit in checked.weights)
    return units


class CheckedSlice(NamedTuple):
    """The `outcome` of a slice. `weights` says how many units each of its own stands for, and omits the anchors.

    A slice `is_repeat` if it has units of faulty classes.
    """

    outcome: SliceResult
    weights: Mapping[int, int]
    catalogue: ClassIndex
    is_repeat: bool = False

    @property
    def result(self) -> FileResult:
        """Return the result of the ordinary stages."""
        return self.outcome.result

    def units_of(self, finding: Finding) -> set[int]:
        """Return those of the slice's own units that a finding points to, concerns or affects."""
        if finding.severity is Severity.NOTE and not finding.concerns and not policies.is_of_policy(finding):
            # A note about the network, such as a single point of failure, names a topic only as an example.
            unit = self.outcome.lines.get((finding.file, finding.span.start.line))
            return {unit} if unit is not None and unit in self.weights else set()
        return {unit for unit in self.outcome.units_in(finding, self.catalogue.unit_of) if unit in self.weights}

    def weight_of(self, name: str) -> int | None:
        """Return the number of topics that a name stands for here, or None if every slice has it."""
        unit = self.catalogue.unit_of(name)
        return None if unit is None else self.weights.get(unit)

    def without(self, units: Collection[int]) -> CheckedSlice:
        """Return the slice in which some units stand for nothing, because they are checked again."""
        return self._replace(weights={**self.weights, **dict.fromkeys(self.weights.keys() & units, 0)})


def input_error_of(slices: Sequence[CheckedSlice]) -> CheckedRequirement | None:
    """Return a requirement that the first input error has left unchecked, if a slice has such an error."""
    errors: list[CheckedRequirement] = []
    for checked in slices:
        errors += (entry for entry in checked.result.proof.requirements[:1] if entry.input_error is not None)
    return min(errors, key=lambda entry: entry.input_error[1:] if entry.input_error else (), default=None)


def combined(catalogue: ClassIndex, slices: Sequence[CheckedSlice]) -> FileResult:
    """Return the result of the whole file. Raise `Dependent` if the slices disagree about what they share."""
    for checked in slices:
        if checked.result.failure is not None:
            return checked.result
    # A slice that has timed out or crashed has only the finding that says so, which prevents a proof.
    finished = [checked for checked in slices if checked.result.file is not None]
    if not finished:
        return slices[0].result
    error = input_error_of(slices)
    is_stopped = any(checked.result.is_stopped for checked in slices)
    first = finished[0].result
    # The slices must agree on what they share, but only if no mistake has dropped a part of one.
    is_whole = error is None and not is_stopped and all(_is_read(checked) for checked in slices)
    sizes = {(checked.result.summary.brokers, checked.result.summary.links) for checked in finished}
    if is_whole and len(sizes) > 1:
        raise Dependent("the number of its links depends on their filters")
    tallies, weights = [checked.outcome.tally for checked in slices], [checked.weights for checked in slices]
    if error is None and not is_stopped and len(finished) == len(slices):
        require_all_rows(total_rows([tally.accounted for tally in tallies], weights), catalogue.row_counts)
        _require_requirements(slices)
    unselected = total_rows([tally.unselected for tally in tallies], weights)
    folded = concatenated([_requirements(finished, is_whole=is_whole), *(part.outcome.folded for part in finished)])
    requirements = abridged(folded)
    if error is not None:
        requirements = [
            entry._replace(unchecked=error.unchecked, input_error=error.input_error) for entry in requirements
        ]
    findings = _findings(slices, finished)
    if is_stopped:
        # The ordinary check ends before its search.
        stopped = {finding for checked in slices if checked.result.is_stopped for finding in checked.result.findings}
        findings = [finding for finding in findings if finding in stopped or finding.code.startswith(("MOM1", "MOM9"))]
        requirements = [entry._replace(violated=frozenset(), undecided="") for entry in requirements]
    summary = replace(
        first.summary,
        # An input error in one slice may remove a link.
        links=min(links for _, links in sizes),
        topics=sum(requirement.alike for requirement in requirements),
        undecided=sum(checked.result.summary.undecided for checked in slices),
        complete=all(checked.result.summary.complete for checked in slices),
    )
    searched = [checked.outcome for checked in finished if checked.result.is_stopped == is_stopped]
    return replace(
        first,
        findings=findings,
        summary=summary,
        proof=combined_proof(catalogue, searched, unabridged(folded, requirements), unselected),
        sources=dict(first.sources),
        topology_files=tuple(sorted({file for checked in slices for file in checked.result.topology_files})),
        had_extra_copies=any(checked.result.had_extra_copies for checked in slices),
        is_stopped=is_stopped,
    )


def _is_read(checked: CheckedSlice) -> bool:
    """Return whether a slice has no mistake that drops a row, and with it perhaps a link."""
    return not any(finding.code in ("MOM101", "MOM102", "MOM104") for finding in checked.result.findings)


def _require_requirements(slices: Sequence[CheckedSlice]) -> None:
    """Raise `Dependent` if a unit declares a topic, but has no requirement. Its class would pass unchecked."""
    for checked in slices:
        names = (entry.stated_filter or entry.topic for entry in checked.result.proof.requirements)
        if checked.outcome.tally.declaring.difference(map(checked.catalogue.unit_of, names)):
            raise Dependent("the topic that stands for one of its classes has no requirement")


def _requirements(slices: Sequence[CheckedSlice], *, is_whole: bool) -> list[CheckedRequirement]:
    """Return one record for each shared requirement, and for each one of a class that is not folded."""
    own = []
    shared: dict[RequirementId, CheckedRequirement] = {}
    seen: Counter[RequirementId] = Counter()
    for checked in slices:
        for entry in checked.result.proof.requirements:
            weight = checked.weight_of(entry.stated_filter or entry.topic)
            if weight is None:
                earlier = shared.get(entry.id, entry)
                if is_whole and (earlier.routes, earlier.forbidden) != (entry.routes, entry.forbidden):
                    raise Dependent(f"the routes of `{entry.topic}` depend on other topics")
                shared[entry.id] = _worse(earlier, entry)
                seen[entry.id] += 1
            elif weight:
                own.append(weighted(entry, weight))
    for (_, _, key), count in seen.items():
        if is_whole and count != len(slices):
            raise Dependent(f"the requirement `{key}` depends on other topics")
    return [*shared.values(), *own]


def _worse(first: CheckedRequirement, second: CheckedRequirement) -> CheckedRequirement:
    return first._replace(
        exempt=max(first.exempt, second.exempt),
        violated=first.violated | second.violated,
        undecided=first.undecided or second.undecided,
        unchecked=first.unchecked or second.unchecked,
    )


def _identity(finding: Finding) -> Hashable:
    """Return what the findings of different slices about one fault of the network have in common."""
    match = finding.shared_entry.match if finding.shared_entry else ""
    return finding.code, finding.reason, finding.stable_location, match


def _findings(slices: Sequence[CheckedSlice], finished: Sequence[CheckedSlice]) -> list[Finding]:
    """Return the findings of all slices, but for those of policies. A repeated unit's replace the ones of its class."""
    repeats = [checked for checked in slices if checked.is_repeat]
    repeated_codes = {finding.code for checked in repeats for finding in checked.result.findings}
    refuted = _refuted_by_other_slices(finished)
    findings: list[Finding] = []
    # The position in `findings` and the slice of the first finding with each identity.
    shared: dict[Hashable, tuple[int, CheckedSlice]] = {}
    for checked in (*repeats, *(checked for checked in slices if not checked.is_repeat)):
        for finding in filterfalse(policies.is_of_policy, checked.result.findings):
            units, identity = checked.units_of(finding), _identity(finding)
            if identity in refuted:
                continue
            # Its units have the weight 0, so the repeat has checked them again.
            if units and not any(checked.weights[unit] for unit in units) and finding.code in repeated_codes:
                continue
            position, source = shared.setdefault(identity, (len(findings), checked))
            # Each slice reports a fault of the network again, perhaps with another topic as its example.
            is_same = source is not checked and not units
            if is_same or (source is not checked and findings[position].message == finding.message):
                findings[position] = _joined(findings[position], finding)
            else:
                findings.append(finding)
    return findings


def _joined(first: Finding, second: Finding) -> Finding:
    """Return a finding that also concerns the topics of an equal one. The more severe one stays."""
    if (second.is_hidden, second.severity.rank) < (first.is_hidden, first.severity.rank):
        first, second = second, first
    affected = first.affected or second.affected
    if first.affected and second.affected:
        topics = tuple(dict.fromkeys((*first.affected.topics, *second.affected.topics)))
        # The topics may need the same pairs of brokers, so only the larger number is certain.
        pairs = max(first.affected.pairs, second.affected.pairs)
        affected = Affected(topics, pairs, (*first.affected.routes, *second.affected.routes))
    concerns = None if first.concerns is None or second.concerns is None else first.concerns | second.concerns
    if first.meaning.is_about_repeats and first.meaning.refutes and concerns is None:
        concerns = second.concerns if first.concerns is None else first.concerns  # Here, None stands for no entry.
    faults, owners = (*first.faults, *second.faults), owners_of((first, second))
    return replace(first, affected=affected, concerns=concerns, faults=faults, owners=owners)


def _refuted_by_other_slices(slices: Sequence[CheckedSlice]) -> set[Hashable]:
    """Return the findings that a written filter, entry or failure is of no use, although some slice uses it."""
    counts: Counter[Hashable] = Counter()
    about_routes = set()
    for checked in slices:
        identities = set()
        for finding in checked.result.findings:
            is_at_row = checked.outcome.lines.get((finding.file, finding.span.start.line)) in checked.weights
            if traits_of(finding.code).must_hold_in_every_slice and not is_at_row:
                identities.add(_identity(finding))
                if finding.code != _UNUSED_FILTER:
                    about_routes.add(_identity(finding))
        counts.update(identities)
    refuted = {identity for identity, count in counts.items() if count < len(slices)}
    # A slice without any route of an entry says nothing about it, and must not outvote the others.
    if refuted & about_routes and len({_entries_with_routes(checked) for checked in slices}) > 1:
        raise Dependent("a finding about all its topics differs between them")
    return refuted


def _entries_with_routes(checked: CheckedSlice) -> frozenset[str]:
    requirements = (*checked.result.proof.requirements, *abridged(checked.outcome.folded))
    return frozenset(checked.outcome.entries[entry.topic] for entry in requirements if entry.routes)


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
    total.settings = frozenset(_for_whole_classes(setting, catalogue) for setting in _for_whole_flows(total.settings))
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


def _for_whole_flows(settings: Collection[Setting]) -> Iterator[Setting]:
    """Yield the settings. If the topics of a mirror need several values of one, keep the value that serves them all."""
    by_mirror: dict[tuple[str, str], set[Setting]] = defaultdict(set)
    for setting in settings:
        if setting.where.kind != "mirror":
            yield setting
            continue
        for name in setting.where.names:
            by_mirror[name, setting.name].add(setting._replace(where=setting.where._replace(names=(name,))))
    for needed in by_mirror.values():
        yield from (setting for setting in needed if not any(_exceeds(other, setting) for other in needed))


def _exceeds(setting: Setting, other: Setting) -> bool:
    """Return whether a setting is a higher minimum than another, or a list with further items."""
    if setting.is_minimum and setting.value.isdecimal() and other.value.isdecimal():
        return int(setting.value) > int(other.value)
    return set(setting.value.split(", ")) > set(other.value.split(", "))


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
