"""Finds the required routes that a change loses, and the finding that stands for each.

A verdict is too coarse for that: it stays the same if it already had a doubt or a gap. So `RouteComparison` compares
each route that both versions of a topology file require, as the read files deliver it.

`RouteFindings` prefers a new finding of the check. But a gap withdraws findings, and one finding covers all the
duplicates that share a link. MOM858 then names the route. An exception that the base already had accepts no further
route.
"""

from __future__ import annotations

from collections.abc import Collection, Hashable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import chain, islice
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.answers.records import ANSWER_SECONDS
from momlint.base.clock import limited
from momlint.base.errors import TooLarge
from momlint.base.phrasing import listed, phrase
from momlint.base.rule_files import traits_of
from momlint.base.steps import Meter
from momlint.checking.advice.trials import Comparison, key_of
from momlint.checking.broken_links import without_broken_links
from momlint.checking.merging import reported_alone
from momlint.checking.precedence import identity_of
from momlint.checking.results import FileResult, make_finding
from momlint.checking.suppressions import configured_severity
from momlint.comparison.proofs.verdicts import PROOF_LOST
from momlint.comparison.renames import Renames, successors_of
from momlint.findings import Finding, Problem, Related, Severity, Span
from momlint.findings.catalogue import selector_of
from momlint.findings.change_records import FailureScenario, RouteLoss
from momlint.findings.root_causes import LostProof
from momlint.findings.verdict import REQUIRED, Property
from momlint.model.topology.service_levels import default_tolerate

if TYPE_CHECKING:
    from momlint.checking.advice.trials import Outcome
    from momlint.checking.options import Options
    from momlint.findings.change_records import LossKind
    from momlint.model.opened import Opened
    from momlint.model.topology import LoadedTopology, Topic, Topology


_HELP: Final[dict[LossKind, str]] = {
    "lost": "restore the link or the filter that the route needs, or remove the requirement",
    "repeated": "remove the further path; if the subscribers discard repeats, give the entry `duplicates: allow`",
    "leaked": "narrow the filter that lets the messages through",
}

#: The comparison of one topology ends after the failure in which it reaches this many steps.
_MAX_STEPS: Final = 3_000_000
_REPEATS: Final = frozenset({Property.DUPLICATE_FREEDOM, Property.LOOP_FREEDOM})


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
        """Locate the old findings that the baseline no longer hides. `momlint.checking.one_cause` merges them."""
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


class Version(NamedTuple):
    """A topology file or a deployment in one revision, with the result of its check."""

    opened: Opened
    result: FileResult


def may_lose_routes(result: FileResult) -> bool:
    """Return whether a check leaves room for a lost route. A gap withdraws the finding, but not the violation."""
    proof = result.proof
    if any(entry.violated or entry.exempt or entry.unchecked for entry in proof.requirements):
        return True
    if proof.with_subscriptions and proof.gaps:
        return True
    return any(REQUIRED & (finding.meaning.refutes | finding.meaning.doubts) for finding in result.findings)


def may_repeat_messages(result: FileResult) -> bool:
    """Return whether a check has found a duplicate or a loop, even if it is hidden."""
    return any(_REPEATS & finding.meaning.refutes for finding in result.findings)


class RouteComparison:
    """Compares the routes of two versions. `is_complete` becomes False if a limit leaves some out."""

    def __init__(self, old: Version, new: Version) -> None:
        self._old, self._new = old, new
        self.is_complete = True

    def losses(self, only: FailureScenario | None = None) -> Iterator[tuple[LoadedTopology, list[RouteLoss]]]:
        """Yield each new topology with its losses in one scenario after another, or in `only` one."""
        for old, new, renames in self._pairs():
            for losses in self._within_limits(self._by_scenario(old, new, renames, only)):
                yield new, losses

    def violations(self) -> Iterator[tuple[LoadedTopology, list[RouteLoss]]]:
        """Yield the entries that keep their ends, and that only the old check finds served. No loss names a route.

        A check also covers what `losses` omits: further failures, members of clusters and routing by content. An entry
        that replaces one with the same ends has only renamed its topic.
        """
        old_entries = self._old.result.proof.requirements
        held = {entry.topic: entry for entry in old_entries if not (entry.violated or entry.undecided)}
        violated, unresolved = set(), set()
        for entry in self._new.result.proof.requirements:
            former = held.get(entry.topic)
            if any(traits_of(code).marks_requirement_lost for code in entry.violated):
                violated.add(entry.topic)
            elif entry.unchecked and former and not former.unchecked and entry.routes < former.routes:
                unresolved.add(entry.topic)  # The read files no longer show one of its ends.
        for old, new, renames in self._pairs():
            assert old.topology is not None
            assert new.topology is not None
            before = renames.applied(old).topology or old.topology
            keys = {topic.name for topic in new.topology.topics}
            former_keys = {topic.name for topic in before.topics}
            # None stands for a key that only one version has.
            promised = set()
            for topic, renamed in zip(old.topology.topics, before.topics, strict=True):
                if topic.name in held and not topic.incomplete:
                    promised.add((renamed.name if renamed.name in keys else None, _promise(renamed, before)))
            for topic in new.topology.topics:
                promise = topic.name if topic.name in former_keys else None, _promise(topic, new.topology)
                if topic.name in unresolved or (topic.name in violated and promise in promised):
                    yield new, [RouteLoss("lost", topic.name, topic.name)]

    def _pairs(self) -> Iterator[tuple[LoadedTopology, LoadedTopology, Renames]]:
        for old in self._old.opened.topologies:
            if old.topology is not None:
                for new in successors_of(old, self._new.opened.topologies):
                    assert new.topology is not None
                    yield old, new, Renames(old.topology, [new.topology])

    def _by_scenario(
        self, old: LoadedTopology, new: LoadedTopology, renames: Renames, only: FailureScenario | None
    ) -> Iterator[list[RouteLoss]]:
        if old.content or new.content:
            return
        before, after = without_broken_links(old)[0], without_broken_links(new)[0]
        if before.protocol == after.protocol == "relay" and before.syntax == after.syntax:
            from momlint.answers.bridged.losses import RouteLosses

            may_lose = may_lose_routes(self._new.result)
            may_repeat = may_repeat_messages(self._new.result)
            yield from RouteLosses(before, after, renames.in_text, may_lose=may_lose, may_repeat=may_repeat).found(only)
        elif "relay" not in (before.protocol, after.protocol) and may_lose_routes(self._new.result):
            from momlint.answers.routed.difference import route_losses

            yield from route_losses(renames.applied(old).topology or before, after, only)

    def _within_limits(self, scenarios: Iterator[list[RouteLoss]]) -> Iterator[list[RouteLoss]]:
        steps = 0
        while steps < _MAX_STEPS:
            meter = Meter(10 * _MAX_STEPS)
            try:
                # The list is empty after the last scenario. None means that a limit has ended the search.
                taken = limited(ANSWER_SECONDS, partial(meter.run, lambda: [*islice(scenarios, 1)]))
            except TooLarge:
                break
            if taken is None:
                break
            if not taken:
                return
            steps += meter.steps
            yield from taken
        self.is_complete = False


def _promise(topic: Topic, topology: Topology) -> Hashable:
    """Return a value that is equal for entries with the same ``message``, ends and failures."""
    brokers = topology.brokers
    return (
        repr(topic.message and topic.message.value),
        frozenset(brokers[number].id for number in topic.publishers),
        frozenset(brokers[number].id for number in topic.subscribers),
        frozenset(queue.name for queue in topic.queues),
        frozenset((client.role, client.name) for client in topic.clients),
        topic.tolerate or default_tolerate(topology),
        frozenset(colour.name for colour in topology.colours),
    )
