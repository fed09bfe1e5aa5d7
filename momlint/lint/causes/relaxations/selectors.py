"""Relaxes the selectors at the ends of links, in ``alternatives`` and in ``takeover``."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import TYPE_CHECKING, Final

from momlint.base.name_patterns import VARIABLE
from momlint.lint.causes.editing import Act, as_yaml, in_flow, scalars_in
from momlint.lint.causes.reach import route_of
from momlint.lint.causes.relaxations.form import Rated, Relaxation, Tier
from momlint.lint.causes.relaxations.links import ends_of
from momlint.lint.causes.relaxations.slots import Slot, Slots
from momlint.lint.causes.symptoms import Fault
from momlint.model.topology.written_nodes import written_values
from momlint.source.nodes import MappingNode, Node, ScalarNode, SequenceNode

if TYPE_CHECKING:
    from momlint.lint.causes.symptoms import Symptoms

#: A wildcard replaces a word of a name only if the brokers have at most this many values there.
_MAX_SIBLINGS: Final = 4
#: A slot tries this many other values.
_MAX_VALUES: Final = 2
#: In a file with at most this many entries of ``links``, a distant one may also be the one that omits a broker.
_FEW_ENTRIES: Final = 40
#: A wider selector may make this many links, or four times those of the topology.
_MAX_LINKS: Final = 2_000


def relaxations(symptoms: Symptoms) -> Iterator[Relaxation]:
    """Yield wider selectors for a loss, and narrower ones for the other faults."""
    estate = symptoms.estate
    variants = _Variants(symptoms)
    entries = [Rated(estate.files, entry, rating) for rating, entry in symptoms.near_links]
    if symptoms.stranded and len(estate.links) <= _FEW_ENTRIES:
        near = {id(rated.entry) for rated in entries}
        entries += [Rated(estate.files, entry, 0.0) for entry in estate.links if id(entry) not in near]
    has_failed_broker = any(failure.brokers for failure in symptoms.failures)
    for rated in entries:
        for end in ends_of(rated.entry):
            yield from variants.of(rated, end)
        if rated.rating and any(sample.code == "MOM803" for sample in symptoms.samples) and symptoms.is_cut:
            yield from _untied(rated, symptoms)
        standbys = rated.entry.value("alternatives")
        if isinstance(standbys, MappingNode) and rated.rating:
            for _, targets in standbys.pairs():
                yield from variants.of(rated.raised(has_failed_broker), targets, are_targets=True)
    if has_failed_broker or any(sample.code == "MOM409" for sample in symptoms.samples):
        for takeover in written_values(estate.loaded, "failures", "takeover"):
            if isinstance(takeover.node, MappingNode):
                for targets in _targets_in_question(takeover.node, symptoms):
                    for relaxation in variants.of(Rated(estate.files, takeover, 0.5), targets, are_targets=True):
                        yield relaxation._replace(changes_requirement=True)


def _targets_in_question(takeover: MappingNode, symptoms: Symptoms) -> list[Node]:
    """Return the targets of ``takeover``. In a long one, skip each broker whose clients stay in all samples."""
    if len(takeover.entries) <= _FEW_ENTRIES:
        return [targets for _, targets in takeover.pairs()]
    numbers = symptoms.estate.graph.numbers
    moved: set[int] = set()
    for sample, failure in zip(symptoms.samples, symptoms.failures, strict=True):
        ends = {numbers[name] for name in route_of(sample) if name in numbers}
        moved |= failure.brokers & ends if len(ends) == 2 else failure.brokers
        if sample.data.get("broker") in numbers:
            moved.add(numbers[str(sample.data["broker"])])
    return [targets for key, targets in takeover.pairs() if key.text not in numbers or numbers[key.text] in moved]


def _untied(rated: Rated, symptoms: Symptoms) -> Iterator[Relaxation]:
    """Join all brokers of two ends that share a variable, as ``"{r}-in"`` and ``"{r}-all"`` do, if they are few."""
    ends = [end for end in ends_of(rated.entry) if isinstance(end, ScalarNode)]
    if len(ends) != 2 or rated.entry.rows or len(rated.entry.members) > _MAX_SIBLINGS:
        return
    tail, head = ends
    for variable in VARIABLE.finditer(tail.text):
        if variable[0] in head.text and symptoms.estate.is_bridged:
            proviso = f"the link may join brokers that differ in `{variable[0]}`"
            yield rated.replacing(Tier.CONCESSION, tail, as_yaml(tail.text.replace(variable[0], "*")), proviso)


class _Variants:
    def __init__(self, symptoms: Symptoms) -> None:
        self._symptoms = symptoms
        self._slots = Slots(symptoms.estate)
        self._widens = not symptoms.faults.isdisjoint((Fault.LOSS, Fault.DELAY))
        self._narrows = Fault.EXCESS in symptoms.faults

    def of(self, rated: Rated, selectors: Node, *, are_targets: bool = False) -> Iterator[Relaxation]:
        """Yield the variants of a selector, or of a list of them."""
        if isinstance(selectors, SequenceNode) and rated.rating:
            yield from self._of_list(rated, selectors, are_targets=are_targets)
        written = in_flow(rated.entry.node)
        variables = list(dict.fromkeys(match[0] for match in VARIABLE.finditer(written)))
        for row in rated.entry.rows[:1]:
            variables += [f"{{{heading}}}" for heading in row.entry.table.headings if f"{{{heading}}}" not in variables]
        for selector in scalars_in(selectors):
            for position, slot in enumerate(self._slots.of(selector.text)):
                for tier, text, bonus in self._in_slot(rated, selector, slot, variables):
                    is_any_broker = not any(map(str.isalnum, slot.filled(text)))
                    if (rated.rating or bonus > 0) and not is_any_broker:
                        # A standby is no link, so another one gives nothing up.
                        own_tier = min(tier, Tier.ADDITION) if are_targets else tier
                        if are_targets and self._is_idle_standby(rated, selectors, selector):
                            own_tier = Tier.SLIP
                        adjusted = rated.raised(bonus - position / 10)
                        yield adjusted.replacing(own_tier, selector, as_yaml(slot.filled(text)))

    def _in_slot(
        self, rated: Rated, selector: ScalarNode, slot: Slot, variables: list[str]
    ) -> Iterator[tuple[Tier, str, float]]:
        """Yield each other text for a slot, with its tier and a bonus if it reaches a broker that is cut off."""
        symptoms, values = self._symptoms, self._slots.values(slot)
        if len(values) < 2 and slot.text in values:
            return
        others = [value for value in values if value != slot.text]
        others.sort(key=lambda value: -max(map(symptoms.weight, values[value])))
        reaches = [value for value in others if not symptoms.stranded.keys().isdisjoint(values[value])]
        bonus = 2.0 if reaches and slot.is_literal else 0.0
        lines = range(rated.entry.node.span.start.line, rated.entry.node.span.end.line + 1)
        is_suspicious = any((rated.entry.file, line) in symptoms.suspicious for line in lines)
        if slot.is_literal or (slot.text == "*" and (self._narrows or is_suspicious or Fault.DELAY in symptoms.faults)):
            for variable in variables:
                if variable not in selector.text and self._may_bind(rated, variable, values):
                    # The entry has the variable, and only this selector ignores it.
                    yield (Tier.SLIP if is_suspicious else Tier.ODD), variable, bonus + is_suspicious
        is_family = slot.is_declared or len(values) <= _MAX_SIBLINGS
        most_links = max(_MAX_LINKS, 4 * len(symptoms.estate.topology.links))
        # In place of a variable, a wildcard would join brokers that the author has kept apart.
        if self._widens and slot.is_literal and is_family and len(rated.entry.members) * len(values) <= most_links:
            yield Tier.ADDITION.unless_odd(self._is_only_one_named(rated, slot)), "*", bonus
        if slot.text == "*" and self._narrows:
            tier = Tier.CONCESSION.unless_odd(is_suspicious)
            yield from ((tier, value, -0.5) for value in sorted(values)[:_MAX_VALUES])
        if slot.is_literal and rated.rating and (is_suspicious or symptoms.faults != {Fault.DELAY}):
            for value in others[: _MAX_VALUES * (2 if is_suspicious else 1)]:
                yield (Tier.SLIP if is_suspicious else Tier.GUESS), value, 2.0 * (value in reaches)

    def _is_only_one_named(self, rated: Rated, slot: Slot) -> bool:
        """Return whether a selector picks one of some siblings, which the other links never tell apart.

        A file that has an entry for each sibling more probably lacks one. A link among the siblings must tell them
        apart, so it is neither odd nor evidence.
        """
        if rated.entry.value("alternatives") is not None:
            return False
        values = self._slots.values(slot)
        sibling = re.compile(re.escape(slot.before) + f"(?:{'|'.join(map(re.escape, values))})" + re.escape(slot.after))
        for entry in self._symptoms.estate.links:
            named = [any(sibling.fullmatch(name.text) for name in scalars_in(end)) for end in ends_of(entry)]
            if named.count(True) == (2 if entry is rated.entry else 1):
                return False
        return True

    def _is_idle_standby(self, rated: Rated, targets: Node, selector: ScalarNode) -> bool:
        """Return whether a standby has no effect, because it is the broker that fails, or its list repeats it."""
        standbys = rated.entry.value("alternatives") or rated.entry.node
        assert isinstance(standbys, MappingNode)
        names = [key.text for key, value in standbys.pairs() if value is targets and "*" not in key.text]
        names += [other.text for other in scalars_in(targets) if other is not selector]
        return selector.text in names

    def _may_bind(self, rated: Rated, variable: str, values: dict[str, list[int]]) -> bool:
        """Return whether a variable of the entry has a value that brokers have in a slot."""
        estate = self._symptoms.estate
        for row in rated.entry.rows[:1]:
            for column in row.entry.table.columns_named(variable.strip("{}")):
                return row.entry.table.rows[row.number][column] in values
        for link in rated.entry.members[:1]:
            match = estate.loaded.origins.match_at(estate.topology.links[link].place)
            value = (match.values or {}).get(variable.strip("{}")) if match else None
            if value is not None:
                return value in values
        return True

    def _of_list(self, rated: Rated, selectors: SequenceNode, *, are_targets: bool) -> Iterator[Relaxation]:
        listed = list(scalars_in(selectors))
        if self._widens and listed:
            siblings = self._missing_siblings([selector.text for selector in listed])
            # A list is odd if it names all siblings but one.
            is_odd = len(siblings) == 1 and (are_targets or len(listed) > 1)
            for sibling in siblings:
                instruction = f"add `{sibling}` to this list"
                tier = Tier.ADDITION.unless_odd(is_odd)
                yield rated.raised(0.1).appending(tier, selectors.span, selectors, as_yaml(sibling), instruction)
        if Fault.EXCESS in self._symptoms.faults and 1 < len(listed) == len(selectors.items) <= _MAX_SIBLINGS:
            for selector in listed:
                edits = (rated.edit(Act.REMOVE, selector),)
                yield rated.editing(Tier.GUESS, selector.span, edits, f"remove `{selector.text}` from this list")

    def _missing_siblings(self, listed: list[str]) -> list[str]:
        failed = {broker for failure in self._symptoms.failures for broker in failure.brokers}
        siblings = []
        for slot in self._slots.of(listed[-1])[:1]:
            for value, brokers in self._slots.values(slot).items():
                if slot.is_literal and slot.filled(value) not in listed and not failed.issuperset(brokers):
                    siblings.append((-max(map(self._symptoms.weight, brokers)), slot.filled(value)))
        return [sibling for _, sibling in sorted(siblings)[: _MAX_VALUES + 1]]
