"""Decides which finding stands for each lost route, and whether the change accepts the loss.

A new finding of the check is the best one. But a gap withdraws findings, and one finding covers all the duplicates that
share a link. MOM858 then names the route. An exception that the base already had accepts no further route.
"""

from __future__ import annotations

from collections.abc import Collection, Hashable, Iterator, Sequence
from dataclasses import replace
from itertools import chain
from typing import TYPE_CHECKING, Final

from momlint.analysers.catalogue import selector_of
from momlint.base.phrasing import listed, phrase
from momlint.base.rule_files import traits_of
from momlint.comparison.proofs.losses import PROOF_LOST
from momlint.comparison.proofs.routes import RouteComparison, Version
from momlint.findings import Finding, Problem, Related, Severity, Span
from momlint.findings.root_causes import LostProof
from momlint.findings.verdict import REQUIRED
from momlint.lint.merging import reported_alone
from momlint.lint.precedence import identity_of
from momlint.lint.results import FileResult, make_finding
from momlint.lint.selection import configured_severity
from momlint.lint.trials.comparison import Comparison, key_of

if TYPE_CHECKING:
    from momlint.findings.change_records import LossKind, RouteLoss
    from momlint.lint.options import Options
    from momlint.lint.trials.outcome import Outcome
    from momlint.model.topology import LoadedTopology

_HELP: Final[dict[LossKind, str]] = {
    "lost": "restore the link or the filter that the route needs, or remove the requirement",
    "repeated": "remove the further path; if the subscribers discard repeats, give the entry `duplicates: allow`",
    "leaked": "narrow the filter that lets the messages through",
}


class RouteFindings:
    """The findings about the lost routes of one unit. `gaps` locates the new gaps in what the base has read."""

    def __init__(self, old: Version, new: Version, gaps: Collection[tuple[str | None, Span]], options: Options) -> None:
        self._old, self._new = old, new
        self._gaps = gaps
        self._options = options
        self._comparison = RouteComparison(old, new)
        self._shown = {identity_of(finding) for finding in reported_alone(new.result, options)}
        self._added = {*Comparison(old.result.findings, new.result.findings).added}
        self._old_exceptions = {*_exceptions(old.result, options)}
        #: The new findings of the check that show a loss, each with the name of its requirement.
        self.showing: dict[Finding, str] = {}
        #: The losses that no such finding shows, each with its MOM858.
        self.own: dict[RouteLoss, Finding] = {}

    def find(self) -> bool:
        """Find the first loss of each requirement. Return False if a limit may hide the only one."""
        judged: set[Hashable] = set()
        for loaded, losses in chain(self._comparison.losses(), self._comparison.violations()):
            for loss in losses:
                if (loaded.index, loss.kind, loss.label) not in judged:
                    judged.add((loaded.index, loss.kind, loss.label))
                    self._judge(loss, losses, loaded)
        return bool(self.showing or self.own) or self._comparison.is_complete

    def has_loss_of(self, finding: Finding) -> bool:
        """Return whether one of the `own` findings is about the same requirement and kind of fault as another."""
        return any(self._is_about(finding, loss) for loss in self.own)

    def with_losses(self, trial: Outcome) -> Outcome:
        """Add the `own` findings to a trial that still has their losses."""
        comparison = RouteComparison(self._old, Version(trial.opened, trial.result))
        remaining: set[Hashable] = set()
        for failure in {loss.failure for loss in self.own}:
            found = comparison.violations() if failure is None else comparison.losses(failure)
            for _, losses in found:
                remaining.update((loss.kind, loss.label) for loss in losses)
        kept = [finding for loss, finding in self.own.items() if (loss.kind, loss.label) in remaining]
        is_decided = trial.is_decided and comparison.is_complete
        return trial._replace(faults=(*trial.faults, *kept), is_decided=is_decided)

    def _judge(self, loss: RouteLoss, losses: Sequence[RouteLoss], loaded: LoadedTopology) -> None:
        related = [finding for finding in self._new.result.findings if self._is_about(finding, loss)]
        new = [finding for finding in related if finding in self._added and identity_of(finding) in self._shown]
        if loss.kind == "repeated":
            # An old duplicate seems new if one of its names has changed.
            ends = {(other.source, other.destination) for other in losses}
            new = [
                found for found in new if found.witness and (found.witness.source, found.witness.destination) in ends
            ]
        if new:
            self.showing |= dict.fromkeys(new, loss.label)
            return
        finding = _finding_of(loss, loaded)
        if not (any(map(self._is_newly_hidden, related)) or self._is_switched_off(loss, related, finding.file)):
            self.own[loss] = replace(finding, related=(*finding.related, *self._beyond_baseline(related)))

    def _beyond_baseline(self, findings: Sequence[Finding]) -> Iterator[Related]:
        """Locate the old findings that the baseline no longer hides. `momlint.lint.consequences` merges them."""
        baseline = self._options.baseline
        for finding in findings:
            if identity_of(finding) in self._shown and any(
                map(baseline.known.get, baseline.keys(finding.file, finding))
            ):
                yield Related(finding.file, finding.span, "the baseline accepts only the earlier routes here")

    def _is_about(self, finding: Finding, loss: RouteLoss) -> bool:
        meaning = finding.meaning
        if loss.kind == "repeated":
            return meaning.is_about_repeats and bool(meaning.refutes)
        if finding.stable_location in self._gaps or (finding.file, finding.span) in self._gaps:
            return True
        if REQUIRED.isdisjoint(meaning.refutes | meaning.doubts):
            return False
        return loss.entry is None or finding.concerns is None or any(key == loss.entry for *_, key in finding.concerns)

    def _is_newly_hidden(self, finding: Finding) -> bool:
        if identity_of(finding) in self._shown or finding.causes:
            return False
        return self._old_exceptions.isdisjoint(_likenesses(finding, self._new.result))

    def _is_switched_off(self, loss: RouteLoss, related: Sequence[Finding], file: str) -> bool:
        """Return whether the settings ignore or lower every rule that would report a loss."""
        rules = {(finding.file, selector_of(finding)) for finding in related}
        codes = {finding.code for finding in related}
        for entry in self._new.result.proof.requirements:
            if loss.kind == "lost" and entry.topic == loss.entry:
                rules.update((file, code) for code in entry.violated - codes if traits_of(code).marks_requirement_lost)
        for rule_file, selector in rules:
            severity = configured_severity([selector], self._options.severities)
            if self._options.selects_in(rule_file, selector) and severity in (None, Severity.ERROR):
                return False
        return bool(rules)


def _exceptions(result: FileResult, options: Options) -> Iterator[Hashable]:
    """Yield the `_likenesses` of the hidden findings of a result."""
    shown = {*map(identity_of, reported_alone(result, options))}
    for finding in result.findings:
        if identity_of(finding) not in shown:
            yield from _likenesses(finding, result)


def _likenesses(finding: Finding, result: FileResult) -> list[Hashable]:
    """Return what recognises a finding in the other version: its subject, or else the text of its line."""
    likenesses: list[Hashable] = [key_of(finding)]
    for file, span in ((finding.file, finding.span), finding.stable_location):
        for line in result.sources.get(file, ())[span.start.line - 1 : span.start.line]:
            likenesses.append((finding.code, file, line.strip()))
    return likenesses


def _finding_of(loss: RouteLoss, loaded: LoadedTopology) -> Finding:
    """Return MOM858 at the entry of ``topics`` or of ``subscriptions`` that requires a route."""
    topology = loaded.topology
    assert topology is not None
    places = [topic.place.key for topic in topology.topics if topic.name == loss.entry]
    places += [interest.place for interest in topology.subscriptions or () if interest.filter == loss.label]
    file, span, _ = loaded.locate_entry(places[0] if places else topology.place)
    data = {"topic": loss.label, "loss": loss.kind}
    if loss.failure is not None:
        data |= {"source": loss.source, "destination": loss.destination}
    problem = Problem(PROOF_LOST, span, _message_of(loss), _HELP[loss.kind], label="required here", data=data)
    finding = make_finding(PROOF_LOST, file, span, problem.message, problem.help, about=problem)
    return replace(finding, lost_proof=LostProof())


def _message_of(loss: RouteLoss) -> str:
    if loss.failure is None:
        return phrase("requirement-lost", topic=loss.label)
    when = phrase("after-failure-of", names=listed(loss.failure.failed)) if loss.failure.failed else ""
    topic = phrase("messages-of", topic=loss.label) if loss.label else "messages"
    if loss.kind == "lost":
        return phrase("route-lost", topic=topic, source=loss.source, destination=loss.destination, when=when)
    if loss.kind == "repeated":
        return phrase("route-repeated", topic=topic, source=loss.source, destination=loss.destination, when=when)
    return phrase("route-leaked", topic=topic, source=loss.source, destination=loss.destination, when=when)
