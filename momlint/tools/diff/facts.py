"""Compares the declared stores, rights and bindings of a deployment in two versions, for ``momlint diff``.

Each change cites the line that causes it, which only one version has. The change is withdrawn if unread input of the
other version may hold that line.

Suppose that only the old version shows a topic. If the new version has new unread input, or a new name with a
placeholder that may be that topic, nothing is reported as lost. If both versions have the same unread input, the loss
is reported as uncertain.
"""

from __future__ import annotations

import os
import re
from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from functools import cache
from typing import NamedTuple

from momlint.answers.bridged.access_lists import NameSets, Surplus, filters_of
from momlint.base.columns import indent_of
from momlint.base.errors import TooLarge
from momlint.base.regex.syntax import Malformed, Unsupported
from momlint.findings.change_records import (
    ChangedLine,
    DeploymentChanges,
    FactChange,
    FactKind,
    FactType,
    TopicDescription,
)
from momlint.findings.masking import MASK
from momlint.findings.masking.harmless import is_harmless
from momlint.model.facts.stores import Location
from momlint.model.network.declared_facts import (
    APPLY,
    EVERYONE,
    RECEIVE,
    Ability,
    DeclaredStore,
    Fact,
    NameRule,
    NameRules,
    UnknownFacts,
    facts_of,
)
from momlint.model.opened import Opened, raw_gaps, real_location
from momlint.readers.inputs.opened import OpenedDeployment
from momlint.source.gaps import Effect, has_effect
from momlint.source.revisions.hunks import line_blocks
from momlint.tools.diff.edited_lines import line_of
from momlint.tools.diff.matching import Matches, RepositoryVersion, matched_brokers
from momlint.tools.flow.topology import OpenedTopology, topologies_of

_PLACEHOLDER = re.compile(r"\$\{[^{}]*\}|\{\{.*?\}\}|\$\([^()]*\)")

_TYPES: dict[str, FactType] = {RECEIVE: "binding", APPLY: "policy"}

#: A gap with one of these effects hides no store, right or binding.
_HARMLESS = Effect.ADDRESS | Effect.COUNT | Effect.OUTSIDE | Effect.CLIENTS

_WORD = re.compile(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+|[0-9]+")
#: The most lines that a declaration extends in each direction.
_REACH = 60


class FactReview:
    """Compares the facts of two versions, one group of related topologies at a time.

    `is_unread` says whether the new version still has an old line, in a file that no deployment reads.
    """

    def __init__(
        self,
        old_units: Sequence[Opened],
        new_units: Sequence[Opened],
        lines: FactLines,
        is_unread: Callable[[ChangedLine], bool],
    ) -> None:
        self._lines, self._is_unread = lines, is_unread
        self._facts = cache(_facts)
        old, new = (
            [spot for unit in units if not topologies_of([unit]) for spot in blind_spots(unit)]
            for units in (old_units, new_units)
        )
        # Input in which no broker could be read may belong to any deployment.
        self._old_strays, self._new_strays = only_in(old, new), only_in(new, old)
        #: The lines that changed in an unknown way, or that may hide a change.
        self.uncompared: list[ChangedLine] = []

    def changes(
        self, olds: Sequence[OpenedTopology], news: Sequence[OpenedTopology], pairs: Matches
    ) -> Iterator[FactChange]:
        """Yield the changes between some topologies. `pairs` holds the brokers that they share."""
        old_gaps, new_gaps = [*self._old_strays, *_gaps(olds)], [*self._new_strays, *_gaps(news)]
        for old, new, are_shared in self._versions(olds, news, pairs):
            comparison = FactComparison(old, new, are_shared=are_shared)
            changes = self._without_renamed([*dict.fromkeys(comparison.changes())])
            self.uncompared += comparison.uncompared
            before, after = [*old_gaps, *old.unknown], [*new_gaps, *new.unknown]
            vanished = [spot._replace(line=spot.line._replace(is_old=True)) for spot in only_in(before, after)]
            appeared = only_in(after, before)
            self.uncompared += (spot.line for spot in appeared or vanished if _is_declared(spot))
            for change in map(self._lines.at_edit, changes):
                if change.line.is_old:
                    yield from self._unless_hidden(change, after, appeared)
                else:
                    yield from self._unless_hidden(change, before, vanished)

    def _versions(
        self, olds: Sequence[OpenedTopology], news: Sequence[OpenedTopology], pairs: Matches
    ) -> Iterator[tuple[FactVersion, FactVersion, bool]]:
        """Yield the facts of the brokers that each pair shares, and then all other facts."""
        for (before, after), shared in pairs.items():
            if not (before.opened.deployment and after.opened.deployment) or after.loaded.content:
                continue  # A topology file states no facts, and those of a cloud service belong to no broker.
            old, new = FactVersion(is_old=True), FactVersion(is_old=False)
            old.add(before, self._facts(before), shared)
            new.add(after, self._facts(after), {name: name for name in shared.values()})
            yield old, new, True
        old, new = FactVersion(is_old=True), FactVersion(is_old=False)
        for version, topologies in ((old, olds), (new, news)):
            for topology in topologies:
                others = {"", *topology.brokers} - matched_brokers(topology, pairs, is_old=version is old)
                version.add(topology, self._facts(topology), {name: name for name in others})
        yield old, new, False

    def _without_renamed(self, changes: Sequence[FactChange]) -> list[FactChange]:
        """Drop each loss and gain that are the same fact for some values of their placeholders."""
        groups: dict[tuple[str, str, str, str], list[FactChange]] = defaultdict(list)
        for change in changes:
            groups[change.kind, change.broker, change.noun, change.action].append(change)
        dropped: set[FactChange] = set()
        for change in changes:
            if change.kind == "changed" or not any(map(_PLACEHOLDER.search, _names(change))):
                continue
            opposite = "gained" if change.kind == "lost" else "lost"
            for other in groups[opposite, change.broker, change.noun, change.action]:
                if _names(change) != _names(other) and all(map(_may_be_equal, _names(change), _names(other))):
                    dropped.update((change, other))
                    self.uncompared.append(change.line)
        return [change for change in changes if change not in dropped]

    def _unless_hidden(
        self, change: FactChange, spots: Sequence[BlindSpot], edited: Sequence[BlindSpot]
    ) -> Iterator[FactChange]:
        """Yield a change unless the version that lacks its line may hide it. `spots` are that version's."""
        if change.kind == "changed" and not change.line.is_old:
            yield change
            return
        doubts = [spot for spot in spots if _may_hide(spot, change) and (spot.extent is None or _is_declared(spot))]
        hiding = [spot.line for spot in edited if _may_hide(spot, change)]
        if change.fact == "store" and change.kind == "lost":
            hiding += (spot.line for spot in doubts if any(f'"{change.names.example}"' in line for line in spot.text))
        if change.line.is_old and self._is_unread(change.line):
            hiding.append(change.line._replace(number=1))
        if hiding:
            self.uncompared.append(hiding[0])
        elif doubts and change.kind == "lost":
            yield change._replace(certain=False, breaking=False)
        else:
            yield change


def drop_moved_facts(sections: Sequence[DeploymentChanges]) -> None:
    """Remove the facts that only move to or from an unmatched broker of the same name.

    Topics and users without their cluster form a deployment for each folder, so moving a file can add a broker.
    """
    nowhere = ChangedLine("", 0)
    groups: dict[FactChange, list[tuple[DeploymentChanges, FactChange]]] = defaultdict(list)
    for section in sections:
        for change in section.facts:
            names = change.names._replace(example="") if change.names.filters else change.names
            subject = change._replace(kind="lost", names=names, line=nowhere, breaking=False, certain=True)
            groups[subject].append((section, change))
    moved: set[FactChange] = set()
    for group in groups.values():
        is_pair = sorted(change.kind for _, change in group) == ["gained", "lost"]
        if is_pair and any(change.broker in (*section.added, *section.removed) for section, change in group):
            moved.update(change for _, change in group)
    for section in sections:
        section.facts = [change for change in section.facts if change not in moved]


def _facts(topology: OpenedTopology) -> list[Fact]:
    joined = topology.opened.joined.get(topology.loaded.index)
    return [] if joined is None else [*facts_of(joined.network)]


def _gaps(topologies: Sequence[OpenedTopology]) -> list[BlindSpot]:
    units = {id(topology.opened): topology.opened for topology in topologies}
    return [spot for unit in units.values() for spot in blind_spots(unit)]


def _is_declared(spot: BlindSpot) -> bool:
    """Return whether a blind spot is a declaration with an unknown meaning. Reports list the gaps by themselves."""
    return spot.extent is not None and not spot.extent.is_external


def _may_hide(spot: BlindSpot, change: FactChange) -> bool:
    extent = spot.extent
    if extent is None:
        return True
    holder = change.names.example if change.fact == "store" else change.holder
    is_same_holder = holder is None or extent.holder in (None, holder)
    return extent.hides == change.fact and extent.node in ("", change.broker) and is_same_holder


def _names(change: FactChange) -> tuple[str, str, str]:
    return change.holder or "", change.scope, next(iter(change.names.filters), change.names.example)


def _may_be_equal(first: str, second: str) -> bool:
    """Return whether some values of their placeholders may make two names equal. A placeholder has one value."""
    if _PLACEHOLDER.findall(first) == _PLACEHOLDER.findall(second):
        return first == second
    first_parts, second_parts = _PLACEHOLDER.split(first), _PLACEHOLDER.split(second)
    starts, ends = [first_parts[0], second_parts[0]], [first_parts[-1][::-1], second_parts[-1][::-1]]
    return all(os.path.commonprefix(texts) in texts for texts in (starts, ends))  # noqa: RUF071 - not paths


class FactComparison:
    """Compares two versions. Unless the brokers `are_shared`, one version is empty, and defaults are no change."""

    def __init__(self, old: FactVersion, new: FactVersion, *, are_shared: bool) -> None:
        self._old, self._new, self._are_shared = old, new, are_shared
        self._sets = cache(NameSets)
        self._declared = old.rules | new.rules
        self._changes_of = cache(self._rule_changes)
        #: The edited lines whose meaning is unknown.
        self.uncompared: list[ChangedLine] = []

    def changes(self) -> Iterator[FactChange]:
        """Yield the changes of the stores, and then those of the rights and bindings."""
        yield from self._store_changes()
        stated: set[tuple[object, ...]] = set()
        for declared in sorted(self._declared.values(), key=lambda rules: rules.is_implied):
            # A change for everyone is not repeated for each user.
            inherited = {
                (change.kind, change.line)
                for fallback in self._lineage(declared.ability)[1:]
                for change in self._changes_of(fallback)
            }
            for change in self._changes_of(declared.ability):
                subject = change.kind, change.broker, change.holder, change.noun, change.line
                if (change.kind, change.line) in inherited or (declared.is_implied and subject in stated):
                    continue
                if not declared.is_implied:
                    stated.add(subject)
                yield change

    def _store_changes(self) -> Iterator[FactChange]:
        old, new = self._old, self._new
        for key, store in old.stores.items():
            if key not in new.stores:
                yield _of_store("lost", store, old.line(store.location))
        for key, store in new.stores.items():
            if key in old.stores:
                yield from self._setting_changes(old.stores[key], store)
            else:
                yield _of_store("gained", store, new.line(store.location))

    def _setting_changes(self, old: DeclaredStore, new: DeclaredStore) -> Iterator[FactChange]:
        for setting, latest in {**old.settings, **new.settings}.items():
            before, after = old.settings.get(setting), new.settings.get(setting)
            if before and after and before.text == after.text:
                continue
            line = (self._new if after else self._old).line(latest.location)
            if any(value and value.text is None for value in (before, after)):
                self.uncompared.append(line)
                continue
            old_value, new_value = (value.text if value else None for value in (before, after))
            if not all(is_harmless(setting, text) for text in (old_value, new_value) if text):
                old_value, new_value = old_value and MASK, new_value and MASK
            yield _of_store("changed", new, line)._replace(setting=setting, old_value=old_value, new_value=new_value)

    def _lineage(self, ability: Ability) -> list[Ability]:
        """Return an ability and its fallbacks that either version declares, the most specific first."""
        lineage = [ability]
        while (fallback := self._declared[lineage[-1]].fallback) in self._declared and fallback not in lineage:
            assert fallback is not None
            lineage.append(fallback)
        return lineage

    def _rules_in(self, version: FactVersion, declared: NameRules) -> Sequence[NameRule]:
        lineage, holder = self._lineage(declared.ability), declared.ability.holder
        rules = next((version.rules[ability].rules for ability in lineage if ability in version.rules), ())
        if declared.holder_sign and holder not in ("", EVERYONE):
            return [rule._replace(pattern=rule.pattern.replace(declared.holder_sign, holder)) for rule in rules]
        return rules

    def _rule_changes(self, ability: Ability) -> list[FactChange]:
        declared = self._declared.get(ability)
        if declared is None or declared.is_auxiliary:
            return []
        before, after = self._rules_in(self._old, declared), self._rules_in(self._new, declared)
        if filters_of(before) == filters_of(after):
            return []
        sets = self._sets(declared.syntax)
        examples = [name for noun, name in self._new.store_names[ability.node] if ability.noun in (noun, "resource")]
        try:
            lost, gained = [*sets.only_in(before, after, examples)], [*sets.only_in(after, before, examples)]
        except (TooLarge, Unsupported, Malformed):
            self.uncompared.append(self._new.line(after[0].location) if after else self._old.line(before[0].location))
            return []
        changes = [self._change("lost", declared, part, after) for part in lost if self._is_news(part)]
        return changes + [self._change("gained", declared, part, before) for part in gained if self._is_news(part)]

    def _is_news(self, part: Surplus) -> bool:
        return self._are_shared or not part.grant.is_default

    def _change(self, kind: FactKind, declared: NameRules, part: Surplus, refusing: Sequence[NameRule]) -> FactChange:
        """Describe some lost or gained names. `refusing` holds the rules of the version that lacks them."""
        ability = declared.ability
        having, lacking = (self._old, self._new) if kind == "lost" else (self._new, self._old)
        restricted_at = lacking.rules[ability].restricted_at if ability in lacking.rules else None
        if part.denial is not None:
            line = lacking.line(part.denial.location)
        elif part.grant.is_default and restricted_at:
            line = lacking.line(restricted_at)
        elif part.grant.is_default and refusing:
            line = lacking.line(refusing[0].location)
        else:
            line = having.line(part.grant.location)
        queue = ability.node, "queue", ability.holder
        keeps_queue = ability.holder_noun == "queue" and queue in self._new.stores
        return FactChange(
            kind=kind,
            fact=_TYPES.get(ability.action, "right"),
            broker=ability.node,
            noun=ability.noun,
            names=part.names,
            line=line,
            # With a denial, a new binding takes the topics from an alternate exchange.
            breaking=kind == "lost" and keeps_queue and part.denial is None,
            holder_noun=ability.holder_noun,
            holder=None if declared.is_secret else ability.holder,
            action=ability.action,
            scope_noun=ability.scope_noun,
            scope=ability.scope,
            conditions=tuple(description for description, _ in ability.conditions if description),
        )


def _of_store(kind: FactKind, store: DeclaredStore, line: ChangedLine) -> FactChange:
    names = TopicDescription((store.name,), (), store.name)
    return FactChange(kind=kind, fact="store", broker=store.node, noun=store.noun, names=names, line=line)


class BlindSpot(NamedTuple):
    """Input that was not evaluated. `identity` is the same in both versions unless the input was edited."""

    identity: Hashable
    line: ChangedLine
    #: What it may hide. None stands for any fact.
    extent: UnknownFacts | None = None
    #: The lines of its file.
    text: Sequence[str] = ()


def blind_spots(unit: Opened) -> Iterator[BlindSpot]:
    """Yield the gaps of a deployment that may hide facts."""
    sources = {source.file: source for loaded in unit.topologies for source in loaded.sources}
    linkless = unit.linkless_gaps if isinstance(unit, OpenedDeployment) else ()
    for gap in raw_gaps(unit, unit.topologies, linkless):
        if not has_effect(gap, _HARMLESS):
            name = gap.file or unit.source.file
            file, span = real_location(unit, name, gap.span)
            lines = sources[name].lines if name in sources else ()
            text = "".join(lines[gap.span.start.line - 1 : gap.span.start.line])
            identity = gap.code, "".join(text.split()) or os.path.basename(file)
            yield BlindSpot(identity, ChangedLine(file, span.start.line), text=lines)


def only_in(spots: Sequence[BlindSpot], others: Sequence[BlindSpot]) -> list[BlindSpot]:
    """Return the blind spots of which the other version has fewer."""
    surplus = Counter(spot.identity for spot in spots) - Counter(spot.identity for spot in others)
    return [spot for spot in spots if spot.identity in surplus]


class FactVersion:
    """The facts of some brokers in one version. Each broker has the name that it has in the new version."""

    def __init__(self, *, is_old: bool) -> None:
        self._is_old = is_old
        self._owners: dict[str, OpenedTopology] = {}
        self.stores: dict[tuple[str, str, str], DeclaredStore] = {}
        #: The noun and the name of the stores at each broker.
        self.store_names: dict[str, list[tuple[str, str]]] = defaultdict(list)
        self.rules: dict[Ability, NameRules] = {}
        self.unknown: list[BlindSpot] = []

    def add(self, topology: OpenedTopology, facts: Iterable[Fact], names: Mapping[str, str]) -> None:
        """Add the facts of the brokers that are keys of `names`, under the names that are its values."""
        for fact in facts:
            node = fact.ability.node if isinstance(fact, NameRules) else fact.node
            if isinstance(fact, UnknownFacts):
                if not node or node in names:
                    self._add_unknown(topology, fact._replace(node=names.get(node, "")))
            elif node not in names:
                continue
            elif isinstance(fact, DeclaredStore):
                locations = [fact.location, *(value.location for value in fact.settings.values())]
                self._owners.update((file, topology) for file, _ in locations)
                self.stores[names[node], fact.noun, fact.name] = fact._replace(node=names[node])
                self.store_names[names[node]].append((fact.noun, fact.name))
            else:
                self._add_rules(topology, fact, names[node])

    def _add_unknown(self, topology: OpenedTopology, fact: UnknownFacts) -> None:
        identity = fact.node, fact.hides, fact.text, fact.holder, fact.is_external
        line = line_of(topology, fact.location)
        self.unknown.append(BlindSpot(identity, line, fact, topology.lines_of(fact.location[0])))

    def _add_rules(self, topology: OpenedTopology, fact: NameRules, node: str) -> None:
        self._owners.update((rule.location[0], topology) for rule in fact.rules)
        if fact.restricted_at is not None:
            self._owners[fact.restricted_at[0]] = topology
        ability, fallback = fact.ability._replace(node=node), fact.fallback and fact.fallback._replace(node=node)
        earlier = self.rules[ability].rules if ability in self.rules else ()
        self.rules[ability] = fact._replace(ability=ability, fallback=fallback, rules=(*earlier, *fact.rules))

    def line(self, location: Location) -> ChangedLine:
        """Return the line of one of the facts."""
        return line_of(self._owners[location[0]], location)._replace(is_old=self._is_old)


class FactLines:
    """Compares the files that have the same path in both versions.

    An ACL spans several lines. If only its operation changes, that line is the one to review. This class only selects a
    line to show, and decides no change.
    """

    def __init__(self, old: RepositoryVersion, new: RepositoryVersion) -> None:
        self._old, self._new = old, new
        self._edits = cache(self._edits_in)

    def at_edit(self, change: FactChange) -> FactChange:
        """Return a change at the edited line of its declaration that has most of its words, if there is one."""
        lines, edited = self._edits(change.line.file, is_old=change.line.is_old)
        index = change.line.number - 1
        if index >= len(lines) or (change.fact == "store" and change.kind != "changed"):
            return change
        name = change.setting or next(iter(change.names.filters), change.names.example)
        if index in edited and (name in lines[index] or change.fact != "right"):
            return change
        words = _words(f"{name} {change.action}")
        for depth, block in enumerate(_blocks(lines, index)):
            scores = {number: len(words & _words(lines[number])) for number in block if number in edited}
            best = max(scores, key=lambda number: (scores[number], -abs(number - index)), default=None)
            if best is not None and (scores[best] or depth == 0):
                return change._replace(line=change.line._replace(number=best + 1))
        return change

    def _edits_in(self, file: str, *, is_old: bool) -> tuple[Sequence[str], set[int]]:
        """Return the lines of a file, and the indices of those that the other version lacks."""
        own, other = (self._old, self._new) if is_old else (self._new, self._old)
        counterpart = os.path.normpath(os.path.join(other.root, os.path.relpath(file, own.root)))
        lines = _lines_of(own, file)
        first, second = (
            ["".join(line.split()).rstrip(",") for line in text] for text in (lines, _lines_of(other, counterpart))
        )
        edited = {number for number, line in enumerate(first) if line and not line.startswith(("#", "//"))}
        for block in line_blocks(first, second, first=0):
            if block.is_equal:
                edited.difference_update(block.old)
        return lines, edited


def _lines_of(version: RepositoryVersion, file: str) -> Sequence[str]:
    return next(filter(None, (topology.lines_of(file) for topology in version.topologies)), ())


def _blocks(lines: Sequence[str], index: int) -> Iterator[range]:
    """Yield the indented block around a line, and then the block around that one."""
    start = end = index
    for _ in range(2):
        depth = indent_of(lines[start])
        if depth == 0:
            return
        while start > max(index - _REACH, 0) and _is_within(lines[start], depth):
            start -= 1
        while end < min(index + _REACH, len(lines)) and _is_within(lines[end], depth):
            end += 1
        yield range(start, end)


def _is_within(line: str, depth: int) -> bool:
    return not line.strip() or indent_of(line) >= depth


def _words(text: str) -> set[str]:
    return {word.lower() for word in _WORD.findall(text)}
