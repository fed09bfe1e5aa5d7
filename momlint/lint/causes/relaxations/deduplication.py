"""Completes a mesh in which only some links have ``deduplicated``. One entry alone may not be enough."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Final

from momlint.base.phrasing import listed
from momlint.lint.causes.relaxations.form import Rated, Relaxation, Tier
from momlint.lint.causes.symptoms import Fault

if TYPE_CHECKING:
    from momlint.lint.causes.symptoms import Estate, Symptoms
    from momlint.model.topology.resolved import Link
    from momlint.model.topology.written_nodes import WrittenNode

DEDUPLICATES: Final = "the receiver drops a second copy"
_MAX_LINES: Final = 8
#: This is above the rating of any single entry, whose replays would use up the budget of a large mesh.
_RATING: Final = 10.0


def relaxations(symptoms: Symptoms) -> Iterator[Relaxation]:
    """Add the key to the entries on the failing paths, and then to all the entries of the mesh."""
    estate, links = symptoms.estate, symptoms.estate.topology.links
    if Fault.EXCESS not in symptoms.faults or not any(link.deduplicated for link in links):
        return
    in_mesh = _links_in_mesh(links)
    lacking = [entry for entry in estate.links if entry.value("deduplicated") is None]
    lacking = [entry for entry in lacking if not in_mesh.isdisjoint(entry.members)]
    on_paths = [entry for entry in lacking if any(_is_on_path(links[number], symptoms) for number in entry.members)]
    with_key = sum(entry.value("deduplicated") is not None for entry in estate.links)
    tier = Tier.ADDITION.unless_odd(with_key >= max(2, len(lacking) + 1))
    for rating, entries in ((_RATING + 1, on_paths), (_RATING, lacking)):
        if entries:
            yield _with_key(estate, entries, tier, rating)


def _is_on_path(link: Link, symptoms: Symptoms) -> bool:
    return (link.tail, link.head) in symptoms.hops or (link.head, link.tail) in symptoms.hops


def _links_in_mesh(links: Sequence[Link]) -> set[int]:
    """Return the indices of the links that remain after all dead ends are cut off."""
    neighbours: dict[int, set[int]] = defaultdict(set)
    for link in links:
        neighbours[link.tail].add(link.head)
        neighbours[link.head].add(link.tail)
    dead_ends = [broker for broker, others in neighbours.items() if len(others) == 1]
    while dead_ends:
        broker = dead_ends.pop()
        for other in neighbours.pop(broker) - {broker}:
            neighbours[other].discard(broker)
            if len(neighbours[other]) == 1:
                dead_ends.append(other)
    return {number for number, link in enumerate(links) if link.tail in neighbours and link.head in neighbours}


def _with_key(estate: Estate, entries: Sequence[WrittenNode], tier: Tier, rating: float) -> Relaxation:
    """Return one relaxation that gives several entries the key."""
    parts: list[Relaxation] = []
    for entry in entries:
        rated = Rated(estate.files, entry, rating)
        parts += rated.setting(tier, entry.node, "deduplicated", "true", DEDUPLICATES)
    first = parts[0]
    if len(parts) == 1:
        return first
    lines = [str(line) if file == first.file else f"{file}:{line}" for file, line in (part.line for part in parts)]
    instruction = f"{first.instruction} on lines {listed(lines, _MAX_LINES, plain=True)}"
    edits = tuple(edit for part in parts for edit in part.edits)
    return first._replace(edits=edits, instruction=instruction, names_its_lines=True)
