"""Turns equal edits to all matches of a shared entry of ``links`` into one edit to that entry."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable
from typing import TYPE_CHECKING

from momlint.model.topology.rewriting import route_of, written_match
from momlint.source.writer import EditSite
from momlint.tools.fixing.candidates import CandidateFix, FixStep

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology

#: These edits correct the text of a filter, which is the same in every match.
_FOR_ALL_MATCHES = ("end_prefix", "move_before")


def at_entry(loaded: LoadedTopology, step: FixStep) -> FixStep | None:
    """Return the same edit to the shared entry, without its description. Return None if the link has its own entry."""
    site = _written_site(loaded, step.site)
    if site is None:
        return None
    if step.act == "remove_forwarding":
        site = site._replace(outward=step.site.outward)
    args = [_written_site(loaded, arg) or arg if isinstance(arg, EditSite) else arg for arg in step.args]
    return FixStep(site, step.act, tuple(args))


def folded(loaded: LoadedTopology, steps: Iterable[FixStep]) -> list[FixStep]:
    """Replace each edit that all matches of an entry need. The writer refuses an edit to only some of them."""
    result = []
    by_edit: dict[FixStep, list[FixStep]] = defaultdict(list)
    for step in steps:
        if shared := at_entry(loaded, step):
            by_edit[shared].append(step)
        else:
            result.append(step)
    if not by_edit or loaded.topology is None:
        return result
    totals = Counter(route_of(loaded.origins.written(link.place)) for link in loaded.topology.links)
    for shared, alike in by_edit.items():
        total = totals[shared.site.document, shared.site.path[:2]]
        if shared.act in _FOR_ALL_MATCHES or len({step.site.path[:2] for step in alike}) == total:
            text = alike[0].text
            if alike[-1].text != text:
                text += f", and do the same for all {total:,} links of its entry"
            result.append(shared._replace(text=text))
        else:
            result += alike
    return result


def folded_candidates(loaded: LoadedTopology, candidates: Iterable[CandidateFix]) -> list[CandidateFix]:
    """Fold the edits of each candidate, and remove those to single matches.

    One candidate for each finding keeps such edits, so that the writer's refusal explains the finding.
    """
    writable: dict[tuple[FixStep, ...], CandidateFix] = {}
    refused: dict[int, CandidateFix] = {}
    for candidate in candidates:
        steps = folded(loaded, candidate.steps)
        allowed = tuple(step for step in steps if at_entry(loaded, step) is None)
        if allowed:
            writable.setdefault(allowed, candidate._replace(steps=allowed))
        if len(allowed) < len(steps):
            refused.setdefault(candidate.finding, candidate)
    return [*writable.values(), *refused.values()]


def _written_site(loaded: LoadedTopology, site: EditSite) -> EditSite | None:
    place = written_match(loaded, site.document, site.path)
    if place is None or place.section != "links":
        return None
    return EditSite(*loaded.locate_entry(place)[:2], None, *route_of(place))
