"""Proposes edits to the brokers of a topology file, and to the selectors that name them.

| Function | Finding | Proposal |
|---|---|---|
| `broker_edits` | A message stops or loops at a broker | Another ``transit`` or ``guard`` |
| `placement_edits` | A store of a cluster stops | A ``rack``, or a further member |
| `selector_edits` | A message is lost, or gets too far | A wider or narrower selector, such as ``"hub-*"`` |
| `standby_edits` | A target of ``takeover`` lacks the earlier messages | A broker that gets them |

For example, every topic of this cluster has a finding for the loss of a zone. A ``rack`` and a third value of ``z``
remove them all:

    "east-{z}{n}": {for_each: {z: [a, b], n: 1..2}, cluster: east, zone: "{z}"}

A *sample* is one of the few findings from which the search starts (see `Symptoms`). A *slot* is a part of a
selector in which the names of sibling brokers differ, such as the ``a`` of ``hub-a`` (see `Slots`).
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Final

from momlint.base.name_patterns import VARIABLE
from momlint.checking.advice.edits import Act, as_yaml, in_flow, scalars_in
from momlint.checking.advice.proposals.links import ends_of
from momlint.checking.advice.proposals.records import Proposal, Rated, Slot, Slots, Tier
from momlint.checking.advice.symptoms import Fault, route_of
from momlint.model.facts.designed_stores import CLUSTERING
from momlint.model.topology.written_entries import WrittenNode, written_values
from momlint.source.yaml_nodes import MappingNode, Node, ScalarNode, SequenceNode

if TYPE_CHECKING:
    from momlint.checking.advice.symptoms import Estate, Symptoms
    from momlint.findings import Finding


_MAX_ENTRIES: Final = 3
_HAS_GUARD: Final = "the brokers prevent loops in that way"

#: The proposals edit this many entries, and this many variables of each.
_MAX_PLACED_ENTRIES, _MAX_VARIABLES = 2, 2
_RANGE: Final = re.compile(r"(\d+)\.\.(\d+)")
#: A value that ends in a number, or in a letter that is no part of a word.
_COUNTED: Final = re.compile(r"(.*?)(\d+|(?<![A-Za-z])[A-Ya-y])")
_HAS_RACKS: Final = "the real brokers can have that rack"
_HAS_MEMBERS: Final = "you can run these further brokers"

#: A wildcard replaces a word of a name only if the brokers have at most this many values there.
_MAX_SIBLINGS: Final = 4
#: A slot tries this many other values.
_MAX_VALUES: Final = 2
#: In a file with at most this many entries of ``links``, a distant one may also be the one that omits a broker.
_FEW_ENTRIES: Final = 40
#: A wider selector may make this many links, or four times those of the topology.
_MAX_LINKS: Final = 2_000

_MAX_TARGETS: Final = 2


def broker_edits(symptoms: Symptoms) -> Iterator[Proposal]:
    """Yield the edits of ``transit`` and ``guard``."""
    estate = symptoms.estate
    if Fault.LOSS in symptoms.faults or Fault.DELAY in symptoms.faults:
        for rated in _entries(symptoms, _possible_relays(symptoms)):
            # A broker that has no clients and relays nothing is without effect.
            tier = Tier.CONCESSION.unless_odd(estate.with_clients.isdisjoint(rated.entry.members))
            yield from rated.setting(tier, rated.entry.node, "transit", "true", "it may relay messages")
    if Fault.EXCESS in symptoms.faults or Fault.DELAY in symptoms.faults:
        passed = {head for _, head in symptoms.hops} & {tail for tail, _ in symptoms.hops}
        for rated in _entries(symptoms, {broker: 1 + symptoms.weight(broker) for broker in passed}):
            tier = _tier_without_transit(rated.entry, symptoms)
            yield from rated.setting(tier, rated.entry.node, "transit", "false", "it relays no messages")
    if Fault.EXCESS in symptoms.faults:
        for routing in written_values(estate.loaded, "routing"):
            yield from _guards(symptoms, routing)


def _tier_without_transit(entry: WrittenNode, symptoms: Symptoms) -> Tier:
    """Rate the addition of ``transit: false``. An entry has probably lost it if all others with clients have it."""
    estate = symptoms.estate
    if all(broker.transit for broker in estate.topology.brokers):
        return Tier.GUESS
    siblings = estate.with_clients.difference(entry.members)
    is_only_relay = bool(siblings) and not any(estate.topology.brokers[number].transit for number in siblings)
    return Tier.CONCESSION.unless_odd(is_only_relay and estate.with_clients.issuperset(entry.members))


def _possible_relays(symptoms: Symptoms) -> dict[int, float]:
    """Rate the brokers without ``transit`` that have a link to a broker of the samples, and to another."""
    graph, ratings = symptoms.estate.graph, {}
    ends: set[int] = set()
    for sample, failure in zip(symptoms.samples, symptoms.failures, strict=True):
        ends.update(graph.ends_of(sample, failure) or ())
    for number, broker in enumerate(symptoms.estate.topology.brokers):
        neighbours = {other for other, _ in (*graph.outward[number], *graph.inward[number])}
        if not broker.transit and len(neighbours) > 1 and number not in ends:
            ratings[number] = max(map(symptoms.weight, neighbours)) + 2 * (number in symptoms.stranded)
    return ratings


def _entries(symptoms: Symptoms, ratings: dict[int, float]) -> list[Rated]:
    entries = []
    for entry in symptoms.estate.brokers:
        rating = max((ratings.get(broker, 0.0) for broker in entry.members), default=0.0)
        if rating and entry.key is not None:
            entries.append(Rated(symptoms.estate.files, entry, rating))
    return sorted(entries, key=lambda rated: -rated.rating)[:_MAX_ENTRIES]


def _guards(symptoms: Symptoms, routing: WrittenNode) -> Iterator[Proposal]:
    topology = symptoms.estate.topology
    if topology.product is not None and routing.value("guard") is None:
        return  # The product decides.
    guard = routing.value("guard")
    # Without split horizon, `connection` has no effect.
    has_connections = any(link.connection for link in topology.links)
    is_intended = guard is not None or has_connections
    rated = Rated(symptoms.estate.files, routing, 4.0 if is_intended else 2.0)
    for key, value in (("split_horizon", "connection"), ("visited", "broker")):
        if topology.product is not None and topology.forwarding.guard.get(key) != value:
            continue
        tier = Tier.CONCESSION.unless_odd(has_connections) if key == "split_horizon" and is_intended else Tier.GUESS
        if guard is None:
            yield from rated.setting(tier, routing.node, "guard", f"{{{key}: {value}}}", _HAS_GUARD)
        else:
            yield from rated.setting(tier, guard, key, value, _HAS_GUARD)


def is_about_members(estate: Estate, finding: Finding) -> bool:
    """Return whether a store stops, and its finding asks for other members rather than for another entry."""
    return finding.code == "MOM504" and (finding.file, finding.span.start.line) not in estate.required


def placement_edits(estate: Estate, findings: Sequence[Finding]) -> Iterator[Proposal]:
    """Yield a ``rack`` for the entries with ``for_each`` whose clusters have a finding, and then further members."""
    clusters = {finding.data.get("cluster") for finding in findings if is_about_members(estate, finding)}
    if not clusters:
        return
    entries = []
    for entry in estate.brokers:
        if entry.rows and any(estate.names[broker] in clusters for broker in entry.members):
            entries.append(entry)
    for entry in entries[:_MAX_PLACED_ENTRIES]:
        rated = Rated(estate.files, entry, rating=1.0)
        racks = [*_racks(estate, rated.raised(1))]
        yield from racks
        for members in _further_members(rated):
            yield members
            for rack in racks[:1]:
                instruction = f"{members.instruction}, and {rack.instruction}"
                yield members._replace(rating=0.0, edits=(*members.edits, *rack.edits), instruction=instruction)


def _racks(estate: Estate, rated: Rated) -> Iterator[Proposal]:
    """Let each zone be a rack. The block of a missing ``rack`` is at ``zone``."""
    rules = CLUSTERING.get(estate.topology.product or "")
    node = rated.entry.node
    zone = node.get("zone") if isinstance(node, MappingNode) else None
    if rules is None or "rack" not in rules.keys or zone is None:
        return
    for proposal in rated.setting(Tier.ODD, node, "rack", in_flow(zone.value), _HAS_RACKS):
        yield proposal if rated.entry.value("rack") is not None else proposal._replace(span=zone.span)


def _further_members(rated: Rated) -> Iterator[Proposal]:
    """Give one more value to a variable that names no cluster. Those of ``zone`` and ``site`` come first."""
    entry = rated.entry
    for_each = entry.value("for_each")
    if not isinstance(for_each, MappingNode):
        return
    of_places = _variables(entry, "zone") | _variables(entry, "site")
    variables = [variable for variable in for_each.entries if variable.key.text not in _variables(entry, "cluster")]
    variables.sort(key=lambda variable: variable.key.text not in of_places)
    for variable in variables[:_MAX_VARIABLES]:
        values = _extended(variable.value)
        if values is not None:
            name = variable.key.text
            instruction = f"change `{name}: {in_flow(variable.value)}` to `{name}: {values}`".replace('"', "")
            edits = (rated.edit(Act.PUT, variable.value, values),)
            yield rated.editing(Tier.ODD, variable.span, edits, instruction, _HAS_MEMBERS)


def _variables(entry: WrittenNode, key: str) -> set[str]:
    value = entry.value(key)
    return set(VARIABLE.findall(value.text)) if isinstance(value, ScalarNode) else set()


def _extended(values: Node) -> str | None:
    """Return a list or a range with one more value, as YAML. Return None for any other value."""
    if isinstance(values, ScalarNode):
        bounds = _RANGE.fullmatch(values.text)
        return None if bounds is None else f"{bounds[1]}..{_next(bounds[2])}"
    if not isinstance(values, SequenceNode) or not values.items or not isinstance(values.items[-1], ScalarNode):
        return None
    counted = _COUNTED.fullmatch(values.items[-1].text)
    following = "another" if counted is None else counted[1] + _next(counted[2])
    return f"[{', '.join([*map(in_flow, values.items), as_yaml(following)])}]"


def _next(count: str) -> str:
    """Return the following letter, or the following number with the same width."""
    return str(int(count) + 1).zfill(len(count)) if count.isdecimal() else chr(ord(count) + 1)


def selector_edits(symptoms: Symptoms) -> Iterator[Proposal]:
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
                    for proposal in variants.of(Rated(estate.files, takeover, 0.5), targets, are_targets=True):
                        yield proposal._replace(changes_requirement=True)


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


def _untied(rated: Rated, symptoms: Symptoms) -> Iterator[Proposal]:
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
    """Proposes other texts for a selector, one slot at a time. With `are_targets`, it names standbys and not ends."""

    def __init__(self, symptoms: Symptoms) -> None:
        self._symptoms = symptoms
        self._slots = Slots(symptoms.estate)
        self._widens = not symptoms.faults.isdisjoint((Fault.LOSS, Fault.DELAY))
        self._narrows = Fault.EXCESS in symptoms.faults

    def of(self, rated: Rated, selectors: Node, *, are_targets: bool = False) -> Iterator[Proposal]:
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

    def _of_list(self, rated: Rated, selectors: SequenceNode, *, are_targets: bool) -> Iterator[Proposal]:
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


def is_empty_standby(finding: Finding) -> bool:
    """Return whether a finding reports that a failover target lacks the messages of a durable topic."""
    return finding.reason == "empty-standby"


def standby_edits(estate: Estate, findings: Sequence[Finding]) -> Iterator[Proposal]:
    """Replace the standby of the first such finding with each broker to which the publisher has a link."""
    finding = next(filter(is_empty_standby, findings), None)
    if finding is None or finding.witness is None or finding.witness.source not in estate.graph.numbers:
        return
    standby = finding.data["standby"]
    source = estate.graph.numbers[finding.witness.source]
    receivers = dict.fromkeys(estate.names[broker] for broker, _ in estate.graph.outward[source])
    cited = {(place.file, place.span.start.line) for place in finding.related}
    cited.add((finding.file, finding.span.start.line))
    for takeover in written_values(estate.loaded, "failures", "takeover"):
        rated = Rated(estate.files, takeover, rating=1.0)
        if not isinstance(takeover.node, MappingNode):
            continue
        for entry in takeover.node.entries:
            if (takeover.file, entry.key.span.start.line) not in cited:
                continue
            others = [name for name in receivers if name not in (standby, entry.key.text)]
            for target in scalars_in(entry.value):
                if target.text == standby:
                    for other in others[:_MAX_TARGETS]:
                        yield rated.replacing(Tier.CONCESSION, target, as_yaml(other))
