"""The stage that reports loops (MOM801, MOM807), duplicates (MOM804) and cycles that only a guard ends (MOM802).

    brokers: [a, b, c]
    links:
      - {from: a, to: b}
      - {from: b, to: c}
      - {from: a, to: c}

    >>> loops = check_loops(context)
    >>> [draft.code for draft in loops.conclusions.drafts]  # `c` gets each message of `a` twice.
    ['MOM804']
    >>> bool(loops.faults.looping), bool(loops.faults.duplicating)
    (False, True)

The messages were followed before this stage. It only turns their paths into findings.
"""

from __future__ import annotations

from collections.abc import Iterator, Set
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from momlint.base.phrasing import listed, phrase
from momlint.findings import Draft, Span
from momlint.findings.verdict import Limit
from momlint.model.bridged.known_faults import Faults
from momlint.model.bridged.network import BridgedNetwork
from momlint.prove.conclusions import Assumed
from momlint.rules.bridged.context import BridgedContext, hints
from momlint.rules.bridged.loops import findings
from momlint.rules.bridged.loops.advice import Adviser
from momlint.rules.bridged.loops.leaf_nodes import check_leaf_nodes
from momlint.rules.conclusions import Conclusion, Conclusions

if TYPE_CHECKING:
    from momlint.prove.bridged.durability.failover_backlogs import ReplaySearch

_REPLAY_ADVICE = "let the subscribers discard repeats, and give their entry of `topics` the key `duplicates: allow`"


@dataclass(frozen=True)
class Loops:
    """The loops and duplicates of normal operation."""

    conclusions: Conclusions
    #: The faults that have a finding. Later searches skip them.
    faults: Faults
    #: Whether the analysis ends here. A trial needs to know nothing more once it has a loop.
    is_stopped: bool = False


def check_loops(context: BridgedContext) -> Loops:
    """Report the loops, then the duplicates over the other connections, and then the guarded cycles over the rest."""
    outcomes, request = context.outcomes, context.request
    adviser = Adviser(context.loaded, outcomes, finds_repairs=not request.is_trial)
    # NATS refuses a cycle of leaf nodes. Such a cycle gets that finding, and none about a loop.
    leaf_nodes = check_leaf_nodes(outcomes.net, is_deployed=context.loaded.configuration is not None)
    refused = frozenset(leaf_nodes.reported)
    loop_drafts, faults = findings.loops(outcomes, adviser, Faults(looping=refused, refused=refused))
    conclusions = Conclusions([Assumed(leaf_nodes.assumed)], leaf_nodes.drafts, context.finish(loop_drafts))
    if request.is_trial and loop_drafts:
        return Loops(conclusions, faults, is_stopped=True)

    duplicate_drafts, faults = findings.duplicates(outcomes, adviser, faults)
    replays = () if faults.looping else _replayed_backlogs(context)
    conclusions += context.finish((*_assumed_of_duplicates(context), *duplicate_drafts, *replays))

    if outcomes.whole and not request.is_replay:
        cycles = _guarded_cycles(context, adviser, faults.looping | faults.duplicating)
        conclusions += context.run(phrase("loop-prevention-check"), cycles)
    return Loops(conclusions, faults)


def _assumed_of_duplicates(context: BridgedContext) -> Iterator[Assumed]:
    """Yield the conditions of duplicate freedom. No file confirms a ``deduplicated`` that a topology file states."""
    loaded = context.loaded
    deduplicated = (link for link in context.topology.links if link.deduplicated)
    if any(loaded.source_of(link.place).file not in loaded.kinds for link in deduplicated):
        yield Assumed({"deduplication"})
    yield Assumed(context.topology.assumed_versions)


def _replayed_backlogs(context: BridgedContext) -> Iterator[Conclusion]:
    """Yield the notes about replayed backlogs. Unless the search excludes those, they limit the verdict."""
    if context.request.is_trial or not any(link.alternatives for link in context.topology.links):
        return
    from momlint.prove.bridged.durability.failover_backlogs import ReplaySearch

    search = ReplaySearch(context.outcomes.net, context.loaded.link_durability())
    notes = hints(lambda: _replay_notes(context.outcomes.net, search), context.seconds)
    if notes or not search.is_finished:
        yield Limit("replayed-backlogs")
    # A note names one example, so it belongs to the whole written entry and not to one of its matches.
    by_location: dict[tuple[str, Span], Draft] = {}
    for note in notes:
        file, span, _ = context.loaded.locate(note.place)
        by_location.setdefault((file, span), replace(note, place=context.topology.place.at_setting((file, span))))
    yield from by_location.values()


def _replay_notes(net: BridgedNetwork, search: ReplaySearch) -> Iterator[Draft]:
    """Yield the note MOM804 for each replay that the search finds. Raises `TooLarge`."""
    for number, hubs, failover in search.replays():
        arc = net.arcs[number]
        yield Draft(
            "MOM804",
            arc.place.below("alternatives").at_setting(failover.location),
            phrase("backlog-replayed", broker=net.names[arc.head], hubs=listed(sorted(net.names[hub] for hub in hubs))),
            _REPLAY_ADVICE,
            label="leaves a backlog at each address",
            data={"link": net.topology.links[arc.link].id},
            noted=True,
        )


def _guarded_cycles(context: BridgedContext, adviser: Adviser, reported: Set[str]) -> Iterator[Conclusion]:
    """Yield the cycles that a guard ends, apart from the `reported` connections.

    A cycle in a topology file is deliberate. It gets only a note, and the proof assumes its guard.
    """
    are_deliberate = context.loaded.configuration is None
    for draft in findings.guarded_loops(context.outcomes, adviser, reported, are_deliberate=are_deliberate):
        if draft.noted:
            yield Assumed({findings.GUARD_CONDITIONS[str(draft.data["guard"])]})
        yield draft
