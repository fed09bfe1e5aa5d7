"""Tries fixes on one deployment or topology, keeps those that improve it, and records why others are rejected.

`Checker` checks the input with trial contents in place of its files, and `FixTrials` judges the result:

- A fix must remove a finding, and must not add notes without need.
- It must preserve every delivery, and in a bridged topology its topic name. Findings cover only declared subscriptions,
  so removing a link could lose messages and cause none. `loses` therefore compares every affected topic.
- It must not edit text that a template may change or omit, because momlint verifies only one rendering.
"""

from __future__ import annotations

import os
import re
import sys
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple, TypeVar

from momlint.answers.bridged.difference import affected_topics
from momlint.answers.bridged.versions import NamedNetwork, comparable_nets
from momlint.answers.bridged.walks import classes_with
from momlint.base.errors import TooLarge
from momlint.base.phrasing import phrase
from momlint.base.rule_files import traits_of
from momlint.checking import Options, merge, undecided_file
from momlint.checking.advice.trials import UNDELIVERED, Budget, Comparison, Depth, FindingKey, Trials, is_fault
from momlint.checking.results import with_understanding
from momlint.checking.units import affected_by, units_of
from momlint.findings import Finding, Severity
from momlint.findings.meaning import FindingRole
from momlint.model.bridged.filters import Tokens
from momlint.model.bridged.network import Arc, BridgedNetwork, net_of
from momlint.model.bridged.scenarios import colours_of
from momlint.model.bridged.subscriptions import Need
from momlint.model.bridged.topic_class import Rewritten, TopicClass
from momlint.model.opened import Opened
from momlint.model.topology.rewriting import Rewriting
from momlint.model.units import first_file
from momlint.prove.bridged.graph.copies import compute_outcome
from momlint.prove.bridged.graph.topic_classes import Classes
from momlint.prove.bridged.loops.search import Outcomes
from momlint.readers.products.registry import kind_of
from momlint.report.changes import describe_loss
from momlint.source.patching import Unpatchable, comments
from momlint.source.placeholders import PLACEHOLDER, TAG, code_of, unknown_names
from momlint.source.quoting import yaml_name

if TYPE_CHECKING:
    from momlint.checking import Unit
    from momlint.findings.change_records import RoutedChange
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import Topology
    from momlint.prove.options import EngineChoice


T = TypeVar("T")
#: The maximum number of passes. One fix may reveal another fault.
MAX_PASSES = 6

#: A check of `fix` may take this many times the steps of other trials, because it also searches for repairs.
_EFFORT = 100

#: A fix may leave an ignore comment unused. Such comments are removed last.
UNUSED_SUPPRESSIONS = ("MOM109",)
SINGLE_POINT_OF_FAILURE = "MOM501"
_MISDIRECTED = "MOM812"

#: A placeholder in one of these settings does not affect routing, and may be removed with its connection.
_LOGIN = re.compile(r"(?:pass(?:word)?|user(?:name)?|token|secret|client_?id)\W*$|://[^/@\s]*$(?<!//)", re.IGNORECASE)
#: The placeholders that a broker fills for each message.
_PER_MESSAGE = {"topic", "payload"}


class FixTrials:
    """The state that all steps share while fixing one topology. `safe` rejects edits that remove a comment."""

    def __init__(self, checker: Checker, unit: Unit, *, safe: bool) -> None:
        self.checker = checker
        self.unit = unit
        self.safe = safe
        self.file = first_file(unit)
        #: The rule codes by rule name.
        self.codes = {name: code for code, name in checker.options.names()}
        #: The number of changed routes.
        self.rows = 0
        self.notes: list[str] = []
        #: The reasons for rejected fixes, as an ordered set.
        self.rejections: dict[str, None] = {}
        #: The routing faults that rejected fixes revealed.
        self.revealed: list[Finding] = []
        #: The destinations to which the last rejected edit would have broken a route.
        self.harmed: frozenset[str] = frozenset()
        #: The findings whose likely mistake only the author can correct.
        self.left_to_author: set[FindingKey] = set()
        self._rejection: str | None = None

    def rewriting(self, state: Snapshot, loaded: LoadedTopology) -> Rewriting:
        """Start a set of edits to a topology of the snapshot."""
        return Rewriting(loaded, lambda file: self.checker.read(file, self.unit, state.contents), yaml_name)

    def apply(
        self, state: Snapshot, loaded: LoadedTopology, items: Iterable[T], edit: Callable[[Rewriting, T], None]
    ) -> Snapshot | None:
        """Edit for each item and check the result.

        Return None if the edit cannot be written, changes nothing, or breaks a route or a path that worked.
        """
        rewriting, self._rejection, self.harmed = self.rewriting(state, loaded), None, frozenset()
        try:
            for item in items:
                edit(rewriting, item)
            patched = self._patched(rewriting)
        except Unpatchable as why:
            self._rejection = f"{self.file}: cannot write a fix: {why}"
            return None
        if not patched:
            return None
        contents = {**state.contents, **patched}
        opened = self.checker.open(self.unit, contents)
        losses = routed_losses(state.opened, opened)
        if losses:
            self.harmed = frozenset(losses)
            example = describe_loss(next(iter(losses.values())))
            self._rejection = f"{self.file}: a fix was rejected because it would break {example}"
            return None
        return self.checker.check(self.unit, contents, opened=opened)

    def _patched(self, rewriting: Rewriting) -> dict[str, bytes]:
        """Return the patched files.

        Raise `Unpatchable` if patching fails, would edit a template, or would remove a user's comment in safe mode.
        """
        patched = rewriting.made()
        for file, data in patched.items():
            refuse_templated(rewriting.patches(file).text.text, data.decode("utf-8-sig"))
        if not self.safe:
            return patched
        for file, data in patched.items():
            before, after = comments(rewriting.patches(file).text.text), comments(data.decode("utf-8-sig"))
            if any("momlint:" not in comment for comment in Counter(before) - Counter(after)):
                raise Unpatchable("it would remove a comment; run without --safe to apply it")
        return patched

    def apply_improving(
        self,
        state: Snapshot,
        loaded: LoadedTopology,
        items: Sequence[T],
        edit: Callable[[Rewriting, T], None],
        ignored: Sequence[str],
        destination_of: Callable[[T], str] | None = None,
    ) -> tuple[list[T], Snapshot]:
        """Apply all fixes together, or else only those that improve the result.

        Return the applied items and the new snapshot.

        `ignored` lists rule codes to ignore because a later step fixes them. `destination_of` names the only broker
        whose routes an item changes.
        """
        if not items:
            return [], state
        after = self._try_items(state, loaded, items, edit, ignored)
        if after is not None:
            return list(items), after
        if destination_of is not None:
            # The routes to different destinations are independent, so drop all harmful fixes at once.
            harmless = [item for item in items if destination_of(item) not in self.harmed]
            if len(harmless) < len(items):
                self._record_rejection()
                return self.apply_improving(state, loaded, harmless, edit, ignored, destination_of)
        if len(items) == 1:
            self._record_rejection()
            return [], state
        taken: list[T] = []
        best = state
        for item in items:
            after = self._try_items(state, loaded, [*taken, item], edit, ignored)
            if after is not None and is_better(best.findings, after.findings, ignored):
                taken.append(item)
                best = after
            else:
                self._record_rejection()
        return taken, best

    def _record_rejection(self) -> None:
        """Record why the last attempted fix was rejected."""
        if self._rejection is not None:
            self.rejections[self._rejection] = None

    def _try_items(
        self,
        state: Snapshot,
        loaded: LoadedTopology,
        items: Sequence[T],
        edit: Callable[[Rewriting, T], None],
        ignored: Sequence[str],
    ) -> Snapshot | None:
        after = self.apply(state, loaded, items, edit)
        if after is None or is_better(state.findings, after.findings, ignored):
            return after
        if (worse := first_regression(state.findings, after.findings, ignored)) is not None:
            if traits_of(worse.code).has_route_fix:
                self.revealed.append(worse)
            self._rejection = f"{self.file}: a fix was rejected because it would cause {worse.code}: {worse.message}"
        return None


class Snapshot(NamedTuple):
    """One version of the file contents, with its topologies and findings."""

    contents: dict[str, bytes]
    opened: Opened
    findings: list[Finding]
    #: The file and description of each link edit that led to this version.
    changes: tuple[tuple[str, str], ...] = ()
    #: The masked lines of each file.
    sources: Mapping[str, Sequence[str]] = {}


class Checker:
    """Opens and checks the deployments and topologies of one run. `files` holds the file names of each."""

    def __init__(self, options: Options) -> None:
        self.options = options
        self.files: dict[Unit, frozenset[str]] = {}
        self._parsed: dict[Unit, tuple[dict[str, bytes], Opened]] = {}
        #: The input files of the run, each with its kind if that is known.
        self.inputs: dict[str, str] = {}
        #: The content from which the edits of each file start, by real path.
        self.originals: dict[str, bytes] = {}
        self._current: dict[Unit, Snapshot] = {}
        self._groupings: dict[frozenset[tuple[str, bytes]], list[Unit]] = {}

    def register(self, unit: Unit, contents: Mapping[str, bytes]) -> None:
        """Parse a deployment or topology and record its files, or raise `OSError`."""
        opened = self.open(unit, contents)
        self._parsed[unit] = dict(contents), opened
        names = {source.file for loaded in opened.topologies for source in loaded.sources}
        self.files[unit] = frozenset(names | {first_file(unit)})

    def check(
        self, unit: Unit, contents: dict[str, bytes], engine: EngineChoice = "graph", opened: Opened | None = None
    ) -> Snapshot:
        """Check `unit` with the given contents. Pass `opened` if those contents are already parsed."""
        # Reuse the first parse until a file changes.
        original, known = self._parsed.pop(unit, (None, None))
        if opened is None:
            opened = known if known is not None and contents == original else self.open(unit, contents)
        # `fix` needs the single faults for which MOM411 stands.
        options = replace(self.options, engine=engine, ignore=(*self.options.ignore, "MOM411"), finds_corrections=False)
        # A finding that an input error has concealed must not look like the result of its fix.
        options = replace(options, stops_early=False)
        outcome = self._trials(unit).check(opened, Depth.WHOLE, options=options)
        if outcome is None:
            result = undecided_file(first_file(unit), phrase("search-too-large"), "make the edit by hand", options)
        else:
            result = outcome.result
        report = merge([with_understanding(result, opened)], options)
        findings = [finding for finding in report.findings if not is_advisory(finding)]
        return Snapshot(contents, opened, findings, sources=report.sources)

    def current(self, unit: Unit, contents: Mapping[str, bytes]) -> Snapshot:
        """Check `unit` with the accepted contents. Reuse the result until one of its files changes."""
        known = self._current.get(unit)
        changed = [file for file, data in contents.items() if known and known.contents.get(file) != data]
        if known is None or (changed and affected_by(changed, [unit], self.options.workspace(contents))):
            known = self._current[unit] = self.check(unit, dict(contents))
        return known._replace(contents=dict(contents))

    def units_reading(self, files: Collection[str], contents: Mapping[str, bytes]) -> list[Unit]:
        """Group the inputs with these contents, and return the deployments and topologies that read an edited file."""
        workspace, key = self.options.workspace(contents), frozenset(contents.items())
        if key not in self._groupings:
            self._groupings[key] = units_of([*self.inputs], workspace, self.inputs)
        return affected_by([*files], self._groupings[key], workspace)

    def regroup(self, files: Collection[str], contents: Mapping[str, bytes]) -> None:
        """Replace the deployments that read an edited file, because they store what its addresses led to."""
        for unit in affected_by([*files], [*self.files], self.options.workspace(contents)):
            del self.files[unit]
        for unit in self.units_reading(files, contents):
            self.register(unit, contents)

    def sharing(self, unit: Unit, files: Collection[str]) -> Iterator[tuple[Unit, set[str]]]:
        """Yield the other deployments and topologies that read any of these files.

        Each comes with the files that it shares, including those that it reads through symbolic links.
        """
        for other, names in self.files.items():
            if other != unit and unit not in names and other not in self.files[unit]:
                paths = set(map(os.path.realpath, names))
                if shared := {file for file in files if os.path.realpath(file) in paths}:
                    yield other, shared

    def harmed_unit(self, unit: Unit, before: dict[str, bytes], after: dict[str, bytes]) -> Unit | None:
        """Return another input in which the change adds or worsens a finding, or loses a bridged delivery."""
        for other, _ in self.sharing(unit, {name for name, data in after.items() if before.get(name) != data}):
            old, new = self.check(other, before), self.check(other, after)
            if first_regression(old.findings, new.findings) or input_loses(old.opened, new.opened):
                return other
        return None

    def read(self, file: str, unit: Unit, contents: Mapping[str, bytes]) -> bytes:
        """Read a file of a deployment or topology, preferring `contents`."""
        if file in contents:
            return contents[file]
        access = self.options.access(unit) if isinstance(unit, str) else self.options.workspace().access(file)
        return self.originals.setdefault(os.path.realpath(file), access.read(file))

    def empties(self, unit: Unit, contents: Mapping[str, bytes]) -> bool:
        """Return whether momlint would no longer recognise a standalone configuration file after a change."""
        files = () if isinstance(unit, str) else [config.file for config in unit.loose]
        return any(kind_of(name, contents[name]) is None for name in files if name in contents)

    def open(self, unit: Unit, contents: Mapping[str, bytes]) -> Opened:
        """Open a deployment or topology with `contents` in place of the files on disk."""
        return self._trials(unit).open(contents)

    def _trials(self, unit: Unit) -> Trials:
        # Each search for a fix has a budget of its own.
        return Trials(unit, self.options, Budget(), effort=_EFFORT)


def is_advisory(finding: Finding) -> bool:
    """Return whether a finding is an advisory note on a conventional topic rewrite, which needs no fix."""
    return finding.code == _MISDIRECTED and finding.severity is Severity.NOTE


def first_regression(
    before: Sequence[Finding], after: Sequence[Finding], ignored: Sequence[str] = ()
) -> Finding | None:
    """Return the first finding that an edit adds or makes worse. No code in `ignored` excuses an undecided check."""
    for finding in Comparison(before, after).added:
        if finding.code not in ignored or finding.meaning.role in (FindingRole.UNDECIDED, FindingRole.BUG):
            return finding
    return None


def ignored_codes(before: Sequence[Finding], after: Sequence[Finding], codes: Sequence[str]) -> tuple[str, ...]:
    """Return the rule codes to ignore in a comparison. A restored delivery may depend on a single link (MOM501)."""
    unreached, now = (sum(finding.code == UNDELIVERED for finding in findings) for findings in (before, after))
    return (*codes, SINGLE_POINT_OF_FAILURE) if now < unreached else tuple(codes)


def is_better(before: Sequence[Finding], after: Sequence[Finding], ignored: Sequence[str] = ()) -> bool:
    """Return whether a finding is fixed and none is added. New notes are allowed if a fault is fixed."""
    ignored = ignored_codes(before, after, ignored)
    faults_before, faults_after = list(filter(is_fault, before)), list(filter(is_fault, after))
    if len(faults_after) < len(faults_before):
        before, after = faults_before, faults_after
    old, new = (sum(finding.code not in ignored for finding in findings) for findings in (before, after))
    return new < old and first_regression(before, after, ignored) is None


def loses(before: Topology, after: Topology) -> bool:
    """Return whether the change loses a delivery, in normal operation or after a failure. Undecided counts as lost."""
    if before.syntax != after.syntax:
        return True
    old, new = comparable_nets(before, after)
    colours = zip(colours_of(old), colours_of(new), strict=False)
    return _net_loses(old, new) or any(_net_loses(was.working, now.working) for was, now in colours if was.failed)


def input_loses(before: Opened, after: Opened) -> bool:
    """Return whether the number of an input's topologies changes, or one of them loses a delivery."""
    if len(before.topologies) != len(after.topologies) or routed_losses(before, after):
        return True
    return any(
        new.topology is None or loses(old.topology, new.topology)
        for old, new in zip(before.topologies, after.topologies, strict=True)
        if old.topology is not None and old.topology.protocol == "relay"
    )


def routed_losses(before: Opened, after: Opened) -> dict[str, RoutedChange]:
    """Return the routes and paths that an edit breaks in routed topologies, with one example for each destination."""
    found: dict[str, RoutedChange] = {}
    for old, new in zip(before.topologies, after.topologies, strict=False):
        if old.topology is None or new.topology is None or not old.topology.brokers:
            continue
        if "relay" not in (old.topology.protocol, new.topology.protocol):
            from momlint.answers.routed.difference import losses

            found |= losses(old.topology, new.topology)
    return found


def _net_loses(old: BridgedNetwork, later: BridgedNetwork) -> bool:
    new = _numbered(later, old.topology)
    if new is None:
        return True
    # Without renumbering, the brokers correspond by position, even if one was renamed.
    names = [*old.names, *later.names[len(old.names) :]] if new is later else later.names
    affected = affected_topics(NamedNetwork(old, old.names), NamedNetwork(later, names))
    origins = [
        (number, prefix)
        for number, name in enumerate(old.names)
        for prefix, twin in affected.get(name, {}).items()
        if twin == name
    ]
    try:
        return _loses(old, new, origins)
    except TooLarge:
        return True


class Measurement(NamedTuple):
    """The fault count and size of a bridged topology.

    `faults` counts links on loops plus duplicates, over the analysed topic classes. `work` counts or estimates the
    states and steps of a search without reductions.
    """

    faults: int
    work: int


def measure(topology: Topology) -> Measurement:
    """Count the loops and duplicates of a topology, and the work needed to analyse it."""
    outcomes = Outcomes(net_of(topology), "graph")
    try:
        outcomes.find_faults()
    except TooLarge:
        return Measurement(sys.maxsize, sys.maxsize)
    results = [analysed.class_outcome for analysed in outcomes.analysed]
    faults = sum(len(outcome.looping) + sum(copies - 1 for copies in outcome.arrivals.values()) for outcome in results)
    work = sum(
        analysed.class_outcome.states + sum(map(len, analysed.topic_class.steps.values()))
        for analysed in outcomes.analysed
    )
    return Measurement(faults, work if outcomes.reduction is None else outcomes.size)


def _numbered(new: BridgedNetwork, before: Topology) -> BridgedNetwork | None:
    """Renumber the brokers of `new` to match `before`. Return None if a broker was removed."""
    names = [broker.id for broker in before.brokers]
    new_names = [broker.id for broker in new.topology.brokers]
    if names == new_names[: len(names)]:
        return new
    if len(names) == len(new_names) and len(set(names) - set(new_names)) == 1:
        return new  # one broker was renamed
    if not set(names) <= set(new_names):
        return None
    order = [new_names.index(name) for name in names] + [
        position for position, name in enumerate(new_names) if name not in names
    ]
    number = {broker: new_index for new_index, broker in enumerate(order)}
    arcs = tuple(arc._replace(tail=number[arc.tail], head=number[arc.head]) for arc in new.arcs)
    outs: list[list[int]] = [[] for _ in order]
    for index, arc in enumerate(arcs):
        outs[arc.tail].append(index)
    return replace(
        new,
        arcs=arcs,
        outs=tuple(map(tuple, outs)),
        guards=tuple(new.guards[broker] for broker in order),
        identity=tuple(new.identity[broker] for broker in order),
        published=tuple(_moved(need, number) for need in new.published),
        wanted=tuple(_moved(need, number) for need in new.wanted),
    )


def _moved(need: Need, number: dict[int, int]) -> Need:
    return need._replace(broker=number[need.broker])


def _loses(old: BridgedNetwork, new: BridgedNetwork, origins: Iterable[tuple[int, Tokens]]) -> bool:
    """Return whether `new` loses a required delivery of `old` for these publishers and topic prefixes.

    The topics are divided into classes on the links of both versions together, so all topics of a class behave alike in
    each version. Each version is then evaluated with only its own links.
    """
    count = len(old.arcs)
    arcs = (*old.arcs, *new.arcs)
    outs = tuple(
        (*_outgoing(old.outs, broker), *(arc + count for arc in _outgoing(new.outs, broker)))
        for broker in range(max(len(old.outs), len(new.outs)))
    )
    hops, wanted = max(old.most_hops, new.most_hops), (*old.wanted, *new.wanted)
    classes = Classes(replace(old, arcs=arcs, outs=outs, most_hops=hops, wanted=wanted))
    first, second = (replace(net, arcs=arcs, outs=outs) for net in (old, new))
    old_arcs, new_arcs = range(count), range(count, len(arcs))
    for origin, prefix in origins:
        for topic_class in classes_with(classes, origin, prefix):
            was = compute_outcome(first, _restricted(topic_class, old_arcs))
            if was.growth and _forwarding(arcs, topic_class, old_arcs) != _forwarding(arcs, topic_class, new_arcs):
                return True  # the topic grows without limit, so its deliveries are unknown
            now = compute_outcome(second, _restricted(topic_class, new_arcs))
            arrived = {*was.arrivals, *was.endless}
            lost = arrived - {*now.arrivals, *now.endless, (origin, Rewritten())}
            if any(_is_needed(classes, old, topic_class, *place) for place in lost):
                return True
    return False


def _forwarding(arcs: tuple[Arc, ...], topic_class: TopicClass, among: range) -> set[object]:
    """Return how the given links forward a set of topics, for comparison before and after an edit.

    The result does not depend on link indices.
    """
    return {
        (place, arcs[step.arc].head, arcs[step.arc].max_hops, step.topic)
        for place, steps in topic_class.steps.items()
        for step in steps
        if step.arc in among
    }


def _outgoing(outs: tuple[tuple[int, ...], ...], broker: int) -> tuple[int, ...]:
    return outs[broker] if broker < len(outs) else ()


def _restricted(topic_class: TopicClass, arcs: range) -> TopicClass:
    """Restrict a topic class to the given directed links."""
    steps = {
        place: tuple(step for step in all_steps if step.arc in arcs) for place, all_steps in topic_class.steps.items()
    }
    return replace(topic_class, steps=steps)


def _is_needed(classes: Classes, old: BridgedNetwork, topic_class: TopicClass, broker: int, topic: Rewritten) -> bool:
    """Return whether `broker` subscribes to the topic. Without declared subscriptions, every delivery counts."""
    if old.subscriptions_unknown(broker) or old.topology.brokers[broker].external:
        return True
    return any(need.broker == broker and classes.meets(topic_class, topic, need) for need in old.wanted)


def refuse_templated(old: str, new: str) -> None:
    """Raise `Unpatchable` if the file `old` has templated settings, or `new` changes a line with a placeholder."""
    # A block, or a placeholder in place of a setting, can add lines to any section, so no line is safe to edit.
    openings = (PLACEHOLDER.match(line.lstrip()) for line in TAG.sub("", old).splitlines())
    if any(map(code_of, TAG.finditer(old))) or any(match and not match["angled"] for match in openings):
        raise Unpatchable("a template can add or omit settings in this file; edit it yourself")
    changed_lines = Counter(old.splitlines()) - Counter(new.splitlines())
    for line in changed_lines:
        if line.lstrip().startswith(("#", "//")):
            continue
        for match in PLACEHOLDER.finditer(line):
            name, before, after = unknown_names(match[0])[0], line[: match.start()], line[match.end() :]
            is_login = _LOGIN.search(before) and ("://" not in before or "@" in after or before.endswith(("=", '"')))
            is_user = before.endswith("://") and "@" in after
            # The line may change if the placeholder is a `<name>`, is filled for each message or is part of a login.
            if not (match["angled"] or name in _PER_MESSAGE or is_login or is_user):
                raise Unpatchable(f"the fix would change a line with the placeholder `{name}`")
