"""Relaxes the entry of ``brokers`` that declares the members of a cluster, if a store of the cluster stops.

    "east-{z}{n}": {for_each: {z: [a, b], n: 1..2}, cluster: east, zone: "{z}"}

Every topic of ``east`` has a finding for the loss of a zone. A ``rack`` and a third value of ``z`` remove them all.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Final

from momlint.base.name_patterns import VARIABLE
from momlint.lint.causes.editing import Act, as_yaml, in_flow
from momlint.lint.causes.relaxations.form import Rated, Relaxation, Tier
from momlint.model.facts.designed_stores import CLUSTERING
from momlint.source.nodes import MappingNode, Node, ScalarNode, SequenceNode

if TYPE_CHECKING:
    from momlint.findings import Finding
    from momlint.lint.causes.symptoms import Estate
    from momlint.model.topology.written_nodes import WrittenNode

#: The relaxations edit this many entries, and this many variables of each.
_MAX_ENTRIES, _MAX_VARIABLES = 2, 2
_RANGE: Final = re.compile(r"(\d+)\.\.(\d+)")
#: A value that ends in a number, or in a letter that is no part of a word.
_COUNTED: Final = re.compile(r"(.*?)(\d+|(?<![A-Za-z])[A-Ya-y])")
_HAS_RACKS: Final = "the real brokers can have that rack"
_HAS_MEMBERS: Final = "you can run these further brokers"


def is_about_members(estate: Estate, finding: Finding) -> bool:
    """Return whether a store stops, and its finding asks for other members rather than for another entry."""
    return finding.code == "MOM504" and (finding.file, finding.span.start.line) not in estate.required


def relaxations(estate: Estate, findings: Sequence[Finding]) -> Iterator[Relaxation]:
    """Yield a ``rack`` for the entries with ``for_each`` whose clusters have a finding, and then further members."""
    clusters = {finding.data.get("cluster") for finding in findings if is_about_members(estate, finding)}
    if not clusters:
        return
    entries = []
    for entry in estate.brokers:
        if entry.rows and any(estate.names[broker] in clusters for broker in entry.members):
            entries.append(entry)
    for entry in entries[:_MAX_ENTRIES]:
        rated = Rated(estate.files, entry, rating=1.0)
        racks = [*_racks(estate, rated.raised(1))]
        yield from racks
        for members in _further_members(rated):
            yield members
            for rack in racks[:1]:
                instruction = f"{members.instruction}, and {rack.instruction}"
                yield members._replace(rating=0.0, edits=(*members.edits, *rack.edits), instruction=instruction)


def _racks(estate: Estate, rated: Rated) -> Iterator[Relaxation]:
    """Let each zone be a rack. The block of a missing ``rack`` is at ``zone``."""
    rules = CLUSTERING.get(estate.topology.product or "")
    node = rated.entry.node
    zone = node.get("zone") if isinstance(node, MappingNode) else None
    if rules is None or "rack" not in rules.keys or zone is None:
        return
    for relaxation in rated.setting(Tier.ODD, node, "rack", in_flow(zone.value), _HAS_RACKS):
        yield relaxation if rated.entry.value("rack") is not None else relaxation._replace(span=zone.span)


def _further_members(rated: Rated) -> Iterator[Relaxation]:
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
