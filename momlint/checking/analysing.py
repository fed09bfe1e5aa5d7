"""Runs the analysers on the topologies of one input, and turns their results into findings with a file and a line.

The readers report *problems*, which already have a location. The analysers report *drafts*, which refer to an entry of
the topology. `analyse_topologies` makes findings of both, and adds up what the analysers have proved. In this
``topology.yaml``, the link does not forward ``orders/#``:

    routing: {protocol: relay, syntax: mqtt}
    brokers: [plant, cloud]
    links: [{from: plant, to: cloud, topics: ["alarms/#"]}]
    topics:
      "alarms/#": {publishers: [plant], subscribers: [cloud]}
      "orders/#": {publishers: [plant], subscribers: [cloud]}

>>> opened = open_input("topology.yaml", Options(), ALONE)
>>> (analysed,) = analyse_topologies(opened, Options(), ALONE).by_topology
>>> [(finding.code, finding.file) for finding in analysed.findings]
[('MOM803', 'topology.yaml')]
>>> [(entry.topic, sorted(entry.violated)) for entry in analysed.requirements]
[('alarms/#', []), ('orders/#', ['MOM803'])]

The analysers also get two hints about the user's settings:

- `ReportedErrors` says whether a finding will fail the run, because such a run needs less search. It errs towards "no",
  so that hiding one finding never hides another.
- `accepted_loops` says which loops the user has accepted, so that the search goes on after them.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import replace
from typing import TYPE_CHECKING

from momlint.base.clock import listening
from momlint.base.errors import InternalError, ReplayError
from momlint.base.nouns import BROKER, Noun
from momlint.base.phrasing import counted
from momlint.base.rule_files import rule_paths, traits_of
from momlint.checking.options import Options, covers
from momlint.checking.precedence import CandidateFinding, settle
from momlint.checking.results import (
    FileResult,
    Suppressions,
    TopologyFindings,
    add_counts,
    add_problem,
    add_proof,
    make_finding,
)
from momlint.checking.suppressions import (
    FindingFilter,
    RowEntries,
    collect_suppressions,
    ignore_entries,
    is_kept,
    selectors_of,
    with_severity,
)
from momlint.checking.verdict import has_requirements
from momlint.findings import (
    Draft,
    Finding,
    Proof,
    Related,
    RelatedDraft,
    Severity,
    SharedEntry,
    Span,
    Summary,
)
from momlint.findings.catalogue import selector_of
from momlint.findings.citations import citation
from momlint.findings.verdict import Limit, Property
from momlint.prove.options import Acceptance
from momlint.rules.analysers import analysers_of
from momlint.rules.interface import Analysis, FleetServices, Outcome, Request

if TYPE_CHECKING:
    from momlint.model.opened import Opened
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import Topology


def analyse_topologies(
    opened: Opened, options: Options, services: FleetServices, only_delivery: tuple[str, ...] | None = None
) -> FileResult:
    """Run the enabled checks on an input, and fill the result's `by_topology`. See `Request` for `only_delivery`."""
    source = opened.source
    result = FileResult(
        summary=Summary(files=1, deployments=opened.deployment_count), file=source.file, wanted=opened.wanted
    )
    result.sources[source.file] = source.lines
    collect_suppressions(result, source, options)
    for problem in source.problems:
        add_problem(result, problem, source.file, options)
    of_source = [*result.findings, *_of_description(opened, options)]
    if opened.wanted:  # The caller fetches the recovery tables and checks the input again.
        return result
    for loaded in opened.topologies:
        for other in loaded.sources:
            if other.file not in result.sources:
                result.sources[other.file] = other.lines
            collect_suppressions(result, other, options)
        # The helpers append to `result`. The end of the loop moves this topology's findings to `by_topology`.
        first_finding, first_requirement = len(result.findings), len(result.proof.requirements)
        entries = RowEntries(loaded, result.suppressions)
        for problem in loaded.problems:
            add_problem(result, problem, source.file, options)
            _mark_last(result, problem.shared_entry)
            _cover_last(result, entries.covering_row(problem.file or source.file, problem.span))
            if problem.code == "MOM901":
                result.summary.undecided += 1
        checked: list[frozenset[Property]] = []
        if loaded.topology is not None:
            add_proof(result.proof, _counted_nodes(loaded.topology))
            if loaded.configuration is None:
                from momlint.rules.guarantees import size_of

                result.proof.topology_sizes += (size_of(loaded.topology),)
            if loaded.origins.row_accounts:
                from momlint.model.topology.short_forms.row_accounts import count_unselected

                result.proof.limits |= unselected_rows(count_unselected(loaded.origins.row_accounts))
                if values := {value for table in loaded.origins.row_accounts for value in table.unselected_values()}:
                    result.proof.limits |= {Limit("unselected-values", tuple(sorted(values)))}
            topics = loaded.topology.topics
            result.matched_rules += [policy.code for policy in options.route_policies if policy.speaks_of(topics)]
            result.proof.with_requirements += has_requirements(loaded, options)
            errors = ReportedErrors(loaded, options, result.suppressions)
            request = replace(
                options.request(services.spread, only_delivery),
                has_input_error=errors.first_of_input([*of_source, *result.findings[first_finding:]]) is not None,
                fails_run=errors.includes_draft,
                accepted_loops=accepted_loops(result, loaded, options),
            )
            checked = _run_analysers(result, loaded, options, request)
            if only_delivery is None:
                _add_topic_policies(result, opened, loaded, options)
            # The analysers find further input errors, in specifications and in the network of a product.
            if error := errors.first_of_input([*of_source, *result.findings[first_finding:]]):
                _leave_unchecked(result.proof, first_requirement, error)
                result.findings[first_finding:] = _with_hidden_notes(result.findings[first_finding:], loaded, options)
        elif options.certificate_folder is not None and (opened.deployment is None or loaded.index in opened.joined):
            result.uncertified.append(f"{source.file}: there is no topology to certify")
        findings, requirements = result.findings[first_finding:], result.proof.requirements[first_requirement:]
        result.by_topology.append(TopologyFindings(findings, requirements, only_delivery is not None, checked))
        del result.findings[first_finding:]
    return result


def _of_description(opened: Opened, options: Options) -> list[Finding]:
    """Return the mistakes in the topology file of a deployment. They concern each of its topologies."""
    if opened.description is None:
        return []
    located = FileResult()
    for problem in opened.description.problems:
        add_problem(located, problem, opened.source.file, options)
    return located.findings


def _leave_unchecked(proof: Proof, first_requirement: int, error: Finding) -> None:
    """Record that an input error has made the results of the latest topology's requirements a guess."""
    evidence = error.code, error.file, error.span.start.line
    latest = proof.requirements[first_requirement:]
    unchecked = (entry._replace(unchecked=citation(error), input_error=evidence) for entry in latest)
    proof.requirements = (*proof.requirements[:first_requirement], *unchecked)


def _with_hidden_notes(findings: Iterable[Finding], loaded: LoadedTopology, options: Options) -> Iterator[Finding]:
    """Hide the notes on a topology file with an input error. They describe only the part that could be read."""
    for finding in findings:
        is_about_design = finding.file not in loaded.kinds and options.rule(finding.code).family != "input"
        is_note = with_severity(finding, options.severities).severity is Severity.NOTE
        yield replace(finding, is_hidden=True) if is_note and is_about_design else finding


def unselected_rows(counts: Mapping[str, int]) -> frozenset[Limit]:
    """Return the limit of a verdict for the rows that no entry selects, from their number in each table."""
    subjects = tuple(f"{counted(count, 'row')} of `{file}`" for file, count in counts.items() if count)
    return frozenset([Limit("unselected-rows", subjects)] if subjects else [])


def _counted_nodes(topology: Topology) -> Proof:
    """Return the external brokers of a topology, the unprotected ones, and the nodes that have another noun."""
    names, proof = topology.names, Proof()
    external: list[tuple[Noun, str]] = []
    for broker in topology.brokers:
        noun = names.noun(broker.id)
        if broker.external:
            external.append((noun, names.shown(broker.id)))
        elif noun != BROKER:
            proof.resources[noun] = proof.resources.get(noun, 0) + 1
    proof.external = tuple(name for noun, name in external if noun == BROKER)
    proof.external_resources = tuple((noun, name) for noun, name in external if noun != BROKER)
    if topology.tolerate is not None:
        for brokers in topology.tolerate.unprotected_entries.values():
            proof.unprotected += tuple(names.shown(topology.brokers[number].id) for number in brokers)
    proof.unprotected += topology.unprotected_clusters
    return proof


def _run_analysers(
    result: FileResult, loaded: LoadedTopology, options: Options, request: Request
) -> list[frozenset[Property]]:
    """Run the analysers of a topology, and return the properties that each has checked."""
    analysers = analysers_of(loaded)
    if not analysers:
        raise InternalError("no analyser accepts this topology")
    _add_empty_promises(result, loaded, options)
    checked = []
    with listening():
        for analyser in analysers:
            outcome = _add_analysis(result, loaded, analyser.analyse(loaded, request), options)
            checked.append(outcome.proof.checked)
            if loaded.configuration is None and loaded.designed and Property.DELIVERY in outcome.proof.checked:
                add_proof(result.proof, Proof(assumed=loaded.designed.assumed))
    return checked


def _add_empty_promises(result: FileResult, loaded: LoadedTopology, options: Options) -> None:
    from momlint.rules.structure import empty_promises  # The hook loads no model if no changed file matters.

    rule_lines = {policy.file: policy.lines for policy in options.policies}
    enabled = [policy for policy in options.policies if options.selects_in(loaded.source.file, policy.code)]
    for draft in empty_promises(loaded, options.policies, enabled):
        if (file := loaded.file_of(draft.place)) in rule_lines:
            result.sources[file] = rule_lines[file]
        _add_draft(result, loaded, draft, options)


def _add_topic_policies(result: FileResult, opened: Opened, loaded: LoadedTopology, options: Options) -> None:
    """Add what the ``topics-match`` rules find."""
    assert loaded.topology is not None
    policies = options.topic_policies
    if not policies:
        return
    from momlint.rules.topic_policies.check import check_policies, is_damaged

    if is_damaged(loaded) and loaded.configuration is None:
        result.matched_rules += [policy.code for policy in policies]
        return
    is_supplement = opened.deployment is not None and opened.deployment.is_supplement
    entries = RowEntries(loaded, result.suppressions)
    for checked in check_policies(loaded, policies, has_all_entries=not (is_damaged(loaded) or is_supplement)):
        code = checked.policy.code
        gaps = [gap for gap in checked.gaps if options.selects_in(loaded.file_of(gap.place), code)]
        drafts = [*checked.violations]
        if not is_supplement:
            drafts += gaps
        for draft in drafts:
            _add_draft(result, loaded, draft, options)
            _cover_last(result, entries.covering(draft.place))
        if checked.selected and not is_supplement:
            result.matched_rules.append(code)
            result.proof.gaps += tuple(map(loaded.problem, gaps))
            result.proof.with_requirements += checked.policy.rule.severity is Severity.ERROR
            add_proof(result.proof, checked.proof)


def _add_analysis(result: FileResult, loaded: LoadedTopology, analysis: Analysis, options: Options) -> Outcome:
    """Add the findings and the proof of one analyser to `result`, and return its outcome."""
    assert loaded.topology is not None
    names = loaded.topology.names
    drafts = [*map(names.in_finding, analysis.drafts())]
    if any(group.noun in ("zone", "site") for group in loaded.topology.groups):
        from momlint.rules.wording import assumed_of_places, with_zone_advice

        drafts = [*with_zone_advice(loaded.topology, drafts)]
        add_proof(result.proof, assumed_of_places(loaded.topology))
    entries = RowEntries(loaded, result.suppressions)
    kept = _reported_drafts(loaded, drafts, FindingFilter(options, result.suppressions), entries, analysis.disagreed)
    for draft in _with_rows(loaded, kept):
        _add_draft(result, loaded, draft, options)
        _cover_last(result, entries.covering(draft.place))
    for draft in _omitted_drafts(drafts, kept):
        _add_draft(result, loaded, draft, options, is_hidden=True)
    outcome = analysis.outcome({draft.code for draft in drafts})
    outcome.proof.gaps = tuple(map(names.in_finding, outcome.proof.gaps))
    for draft in outcome.verdicts:
        _add_draft(result, loaded, draft, options)
    result.is_stopped |= outcome.is_stopped
    result.sections += outcome.sections
    result.certificates += outcome.certificates
    result.uncertified += outcome.uncertified
    if outcome.proof.checked & {Property.DELIVERY, Property.FORBIDDEN_DELIVERY}:
        from momlint.rules.guarantees import guarantees_of

        outcome.proof.guarantees = guarantees_of(loaded, outcome)
    add_counts(result.summary, outcome.summary)
    add_proof(result.proof, outcome.proof)
    return outcome


def _reported_drafts(
    loaded: LoadedTopology,
    drafts: Iterable[Draft],
    selection: FindingFilter,
    entries: RowEntries,
    disagreed: Callable[[str, ReplayError], None],
) -> list[Draft]:
    """Return the findings of enabled rules that no other reported finding supersedes."""
    candidates = []
    for draft in drafts:
        places = [place for place in (loaded.locate(draft.place)[:2], _anchor(loaded, draft)) if place is not None]
        if all(selection.options.selects_in(file, selector_of(draft)) for file, _ in places):
            places += entries.covering(draft.place)
            is_silenced = any(selection.is_silenced(*location, draft) for location in places)
            candidates.append(CandidateFinding(draft, not is_silenced))
    return settle(candidates, selection.options.yields_to, disagreed)


def _with_rows(loaded: LoadedTopology, drafts: list[Draft]) -> Iterable[Draft]:
    """Add the rows of tables as evidence to the drafts, if the topology has tables."""
    if not (drafts and loaded.topology and loaded.has_tables):
        return drafts
    from momlint.model.topology.row_evidence import RowEvidence

    evidence = RowEvidence(loaded.topology, loaded.origins)
    return map(evidence.added_to, evidence.merged(drafts))


def _omitted_drafts(drafts: Iterable[Draft], kept: Iterable[Draft]) -> Iterator[Draft]:
    """Yield the disabled and superseded findings, because they count for the verdict."""
    reported = {(draft.code, draft.place) for draft in kept}
    return (draft for draft in drafts if (draft.code, draft.place) not in reported)


def _add_draft(
    result: FileResult, loaded: LoadedTopology, draft: Draft, options: Options, *, is_hidden: bool = False
) -> None:
    file, span, via = loaded.locate(draft.place)
    related = [Related(file, place, "used through this alias or merge key") for place in via]
    related += [_related(loaded, entry) for entry in draft.related]
    if entry_of_row := loaded.entry_of_row(draft.place):
        related.append(entry_of_row)
    steps = [_related(loaded, step) for step in draft.steps]
    result.findings.append(
        make_finding(
            draft.code,
            file,
            span,
            draft.message,
            draft.help,
            about=draft,
            related=related,
            steps=steps,
            rule=options.rule(draft.code),
            anchor=_anchor(loaded, draft),
            is_hidden=is_hidden or not options.selects_in(file, selector_of(draft)),
        )
    )
    _mark_last(result, loaded.shared_entry(draft.place))
    if draft.label_place is not None:
        result.findings[-1] = replace(result.findings[-1], label_location=loaded.locate_written(draft.label_place))
    if draft.repeated and loaded.topology is not None:
        entries = (topic for topic in loaded.topology.topics if topic.name in draft.repeated)
        concerns = frozenset((*loaded.locate(topic.place.key)[:2], topic.name) for topic in entries)
        result.findings[-1] = replace(result.findings[-1], concerns=concerns)


def _anchor(loaded: LoadedTopology, draft: Draft) -> tuple[str, Span] | None:
    """Return the other location that identifies a finding. That of a row is its entry, which can have a comment."""
    if draft.anchor is not None:
        return loaded.locate_entry(draft.anchor)[:2]
    entry = loaded.entry_of_row(draft.place)
    return None if entry is None else (entry.file, entry.span)


def _mark_last(result: FileResult, entry: SharedEntry | None) -> None:
    """Mark the latest finding if its written entry stands for many things, so that reports can fold it."""
    if entry is not None:
        result.findings[-1] = replace(result.findings[-1], shared_entry=entry)


def _cover_last(result: FileResult, comments: tuple[tuple[str, Span], ...]) -> None:
    """Let the comments on an entry with ``for_each`` apply to the latest finding."""
    if comments:
        result.findings[-1] = replace(result.findings[-1], entry_comments=comments)


def _related(loaded: LoadedTopology, draft: RelatedDraft) -> Related:
    file, span, _ = loaded.locate(draft.place)
    return Related(file, span, draft.message, draft.is_critical)


def accepted_loops(result: FileResult, loaded: LoadedTopology, options: Options) -> Acceptance | None:
    """Return the lines and the entries of the baseline that may hide a loop, or None if there are none."""
    lines = frozenset((*_commented_lines(result), *_ignored_lines(result, loaded)))
    recorded = [
        faults for (_, code, _), faults in options.baseline.faults.items() if traits_of(code).reports_bridged_loop
    ]
    return Acceptance(lines, recorded) if lines or recorded else None


def _covers_loops(selector: str) -> bool:
    prefix, _, _ = selector.partition("/")
    return any(code.startswith(prefix) and traits_of(code).reports_bridged_loop for code in rule_paths())


def _commented_lines(result: FileResult) -> Iterator[tuple[str, int]]:
    for file, comments in result.suppressions.items():
        for line, selectors, _ in comments:
            if any(map(_covers_loops, selectors)):
                yield file, line


def _ignored_lines(result: FileResult, loaded: LoadedTopology) -> Iterator[tuple[str, int]]:
    """Yield the lines that an entry of ``ignore`` selects. Without ``about``, it does not apply to its own file."""
    for selector, ignored_file, about in ignore_entries(loaded):
        if not _covers_loops(selector):
            continue
        for file, lines in result.sources.items():
            if ignored_file not in (None, os.path.normpath(file)) or (about is None and file == loaded.source.file):
                continue
            for number, line in enumerate(lines, 1):
                if about is None or about in line:
                    yield file, number


class ReportedErrors:
    """Recognises the errors of one topology that no comment, setting or baseline can hide."""

    def __init__(self, loaded: LoadedTopology, options: Options, suppressions: Suppressions) -> None:
        self._loaded = loaded
        self._options = options
        self._selection = FindingFilter(options, suppressions)
        # A baseline and an ``ignore`` entry can match a finding in many ways, so they count for its whole rule.
        self._hidden = {code for _, code, _ in options.baseline.known}
        self._hidden.update(selector for selector, _, _ in ignore_entries(loaded))
        self._suppressed = {code for comments in suppressions.values() for _, codes, _ in comments for code in codes}

    def includes(self, finding: Finding) -> bool:
        """Return whether a finding is an error that the report will show."""
        return with_severity(finding, self._options.severities).severity is Severity.ERROR and self._is_shown(finding)

    def _is_shown(self, finding: Finding) -> bool:
        if not self._options.stops_early:
            return False
        if any(covers(prefix, selector) for prefix in self._hidden for selector in selectors_of(finding)):
            return False
        return not self._selection.hides(finding) and is_kept(finding, self._selection)

    def includes_draft(self, draft: Draft) -> bool:
        """Like `includes`, for a finding of an analyser. Later passes may move it, so any comment for it counts.

        A warning about a cut counts too, because it is a counterexample that ends the proof of ``tolerate``. So does
        one about a duplicate at a stated subscriber.
        """
        rule = self._options.rule(draft.code)
        is_cut = rule.severity is Severity.WARNING and rule.meaning().doubts == {Property.FAULT_TOLERANCE}
        ends_proof = is_cut or (rule.severity is Severity.WARNING and bool(draft.repeated))
        if rule.severity is not Severity.ERROR and not ends_proof:
            return False
        if any(covers(prefix, selector_of(draft)) for prefix in self._suppressed):
            return False
        file, span, _ = self._loaded.locate(draft.place)
        finding = make_finding(
            draft.code,
            file,
            span,
            draft.message,
            draft.help,
            about=draft,
            rule=rule,
            is_hidden=not self._options.selects_in(file, selector_of(draft)),
        )
        return self._is_shown(finding) if ends_proof else self.includes(finding)

    def first_of_input(self, findings: Iterable[Finding]) -> Finding | None:
        """Return the first reported error that leaves the meaning of a topology file unknown."""
        errors = (finding for finding in findings if self._is_about_input(finding) and self.includes(finding))
        return min(errors, key=lambda finding: finding.sort_key, default=None)

    def _is_about_input(self, finding: Finding) -> bool:
        if self._options.rule(finding.code).family != "input" or not finding.meaning.affects_verdict:
            return False
        loaded = self._loaded
        # Outdated tables explain an unknown name in what ``plan`` has written, and only the search finds that out.
        # They do not explain a file that cannot be read. Every message would then be lost in every scenario.
        if loaded.topology is not None and loaded.topology.planned is not None and loaded.topology.recovery_rows:
            from momlint.checking.outdated_tables import PlannedText

            if PlannedText(loaded).is_cause_of(finding):
                return False
        # A fault in one broker's file leaves the rest of a deployment known.
        if loaded.configuration is None:
            return True
        return finding.file not in loaded.kinds and any(source.file == finding.file for source in loaded.sources)
