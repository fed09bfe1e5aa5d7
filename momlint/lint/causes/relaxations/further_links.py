"""Adds links across a cut of several failures in a routed topology.

One failed element shows the author where a link is missing. With several, a new link may only move the cut, so it is
worth a trial.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import islice
from typing import TYPE_CHECKING, Final

from momlint.base.phrasing import listed
from momlint.lint.causes.editing import Act, DataEdit, as_yaml, in_flow
from momlint.lint.causes.relaxations.form import Rated, Relaxation, Tier

if TYPE_CHECKING:
    from momlint.analysers.answers import Failure
    from momlint.lint.causes.reach import Graph
    from momlint.lint.causes.symptoms import Symptoms
    from momlint.model.topology.written_nodes import WrittenNode

_MAX_LINKS: Final = 3
#: A new link takes these keys from the nearest entry.
_COPIED_KEYS: Final = ("cost", "latency_ms")


def relaxations(symptoms: Symptoms) -> Iterator[Relaxation]:
    """Link a cut-off broker to as many others as the cut is too small."""
    estate, sample, failure = symptoms.estate, symptoms.samples[0], symptoms.failures[0]
    tolerate = estate.topology.tolerate
    if estate.is_bridged or tolerate is None or not symptoms.is_cut or not symptoms.near_links:
        return
    if any(each.code != "MOM502" for each in symptoms.samples) or sample.witness is None:
        return
    size = len(sample.witness.cut)
    missing = tolerate.links + tolerate.brokers + tolerate.groups + tolerate.zones + 1 - size
    if size < 2 or not 0 < missing <= _MAX_LINKS:
        return
    stranded = estate.graph.reach(sample, failure).stranded
    others = list(islice(_brokers_beyond(estate.graph, stranded, failure), missing))
    if len(others) < missing:
        return
    entry = symptoms.near_links[0][1]
    links = [_link_like(entry, estate.names[stranded[0]], estate.names[other]) for other in others]
    edits = tuple(DataEdit(entry.file, Act.APPEND, entry.path[:-1], link) for link in links)
    instruction = f"add {listed(links)} beside the link"
    # Any edit of an existing entry is more likely, so this one has the lowest rating.
    rated = Rated(estate.files, entry, rating=0.0)
    yield rated.editing(Tier.CONCESSION, entry.node.span, edits, instruction)


def _brokers_beyond(graph: Graph, stranded: Sequence[int], failure: Failure) -> Iterator[int]:
    """Yield the relaying brokers that the cut-off ones have no link to, the nearest first."""
    seen = dict.fromkeys(stranded)
    level = list(stranded)
    is_linked = True
    while level:
        neighbours = dict.fromkeys(other for broker in level for other, _ in graph.outward[broker])
        level = [broker for broker in neighbours if broker not in seen]
        seen.update(dict.fromkeys(level))
        if not is_linked:
            yield from (each for each in level if graph.topology.brokers[each].transit and each not in failure.brokers)
        is_linked = False


def _link_like(entry: WrittenNode, tail: str, head: str) -> str:
    ends = f"[{as_yaml(tail)}, {as_yaml(head)}]"
    keys = [f"{key}: {in_flow(value)}" for key in _COPIED_KEYS if (value := entry.value(key)) is not None]
    return f"{{between: {ends}, {', '.join(keys)}}}" if keys else ends
