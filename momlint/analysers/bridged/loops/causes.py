"""Finds the loops and duplicates of one topic class, and the connections that cause them.

`diagnosis` uses this module to group faults into findings, and to test whether an edit removes them. A duplicate is
caused by the connections that only one of its two paths crosses.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Set
from dataclasses import replace
from itertools import islice

from momlint.analysers.bridged.loops.advice import Paths
from momlint.analysers.bridged.loops.anchors import Duplicate
from momlint.analysers.bridged.matching.patterns import Tokens
from momlint.analysers.bridged.model.form import BridgedNetwork
from momlint.analysers.bridged.propagation.outcomes import AnalysedClass, Outcomes
from momlint.analysers.bridged.search.classes import Rewritten, Step
from momlint.analysers.bridged.search.known_faults import Faults
from momlint.analysers.bridged.search.subscribers import endless_entries, refused_examples, repeated_example


def connections_of(net: BridgedNetwork, steps: Iterable[Step]) -> list[str]:
    """Return the distinct connections of a path, in order."""
    return list(dict.fromkeys(net.arcs[step.arc].connection for step in steps))


def with_substitutes(net: BridgedNetwork, connections: set[str]) -> set[str]:
    """Add the parallel connections that take over if a broker uses only its first matching link (``once``)."""
    if not net.has_once:
        return connections
    hops = {(arc.tail, arc.head) for arc in net.arcs if arc.connection in connections and net.guards[arc.tail].once}
    return connections | {arc.connection for arc in net.arcs if (arc.tail, arc.head) in hops}


def loop_or_duplicate(outcomes: Outcomes, connections: set[str], analysed: AnalysedClass) -> Paths:
    """Return a message loop over any of these connections, or else the paths of a duplicate that they cause."""
    for steps in analysed.class_outcome.cycles:
        if not connections.isdisjoint(connections_of(outcomes.net, steps)):
            return [steps]
    return duplicate_paths(outcomes, connections, set(), analysed)


def duplicate_paths(outcomes: Outcomes, connections: set[str], looping: Set[str], analysed: AnalysedClass) -> Paths:
    """Return the two paths of a duplicate delivery that the given connections cause.

    The paths differ in at least one of `connections` and in none of `looping`.
    """
    for duplicate, _, differing in duplicates_of(outcomes, analysed):
        if not connections.isdisjoint(differing) and looping.isdisjoint(differing):
            return duplicate.ways
    return ()


def duplicates_of(outcomes: Outcomes, analysed: AnalysedClass) -> Iterator[tuple[Duplicate, int, list[str]]]:
    """Yield the duplicate deliveries of a set of topics under one name.

    Each comes with its number of copies and the connections in which its paths differ.
    """
    net, home = outcomes.net, (analysed.topic_class.origin, Rewritten())
    for spot, arriving in analysed.class_outcome.arrivals.items():
        copies = arriving + (spot == home)
        if copies < 2:
            continue
        example = repeated_example(outcomes.classes, analysed.topic_class, *spot)
        if example is not None:
            duplicate = Duplicate(_with_example(analysed, example), spot)
            yield duplicate, copies, differing_connections(net, duplicate.ways)


def new_duplicates(
    outcomes: Outcomes, analysed: AnalysedClass, known: Faults
) -> Iterator[tuple[Duplicate, int, list[str]]]:
    """Like `duplicates_of`, without those that are `known`. One over a reported connection shows its further entry."""
    settled = settled_entries(outcomes, analysed, known)
    for duplicate, copies, differing in duplicates_of(outcomes, analysed):
        if known.looping.isdisjoint(differing) and known.duplicating.isdisjoint(differing):
            yield duplicate, copies, differing
        elif known.refused.isdisjoint(differing):
            further = refused_examples(outcomes.classes, analysed.topic_class, *duplicate.spot, settled)
            for _, example in islice(further, 1):
                yield duplicate._replace(analysed=_with_example(analysed, example)), copies, differing


def _with_example(analysed: AnalysedClass, example: Tokens) -> AnalysedClass:
    if example == analysed.topic_class.example:
        return analysed
    return analysed._replace(topic_class=replace(analysed.topic_class, example=example))


def settled_entries(outcomes: Outcomes, analysed: AnalysedClass, known: Faults) -> frozenset[str]:
    """Return the entries that need no finding about a duplicate of a class: those with one, and those it floods."""
    flooded = endless_entries(outcomes.classes, *analysed)
    return known.duplicated_entries | flooded if flooded else known.duplicated_entries


def differing_connections(net: BridgedNetwork, paths: Paths) -> list[str]:
    """Return the connections that only one of two paths crosses, or all if the paths cross the same ones."""
    first, second = (set(connections_of(net, path)) for path in paths)
    return sorted(first ^ second) or sorted(first)
