"""Provide the message fragments that several checks share."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from momlint.analysers.routed.diagnosis.causes import Cause, Kind
from momlint.analysers.routed.diagnosis.context import Context
from momlint.base.phrasing import listed, phrase
from momlint.findings import RelatedDraft

#: The label of a row that sends messages to the broker it belongs to.
OWN_NEXT_HOP = "a broker cannot be its own next hop"


def destinations(context: Context, cause: Cause) -> tuple[str, ...]:
    """Return the names of the destinations that a root cause affects, in broker order."""
    return context.names(sorted({entry.dest for entry in cause.entries}))


def them(names: Sequence[str]) -> str:
    """Return the pronoun for `names`: ``it`` or ``them``."""
    return "it" if len(names) == 1 else "them"


def ends_at(to: str, stop: str) -> str:
    """Describe where messages are dropped, given the next hop `to` and the last broker `stop`."""
    return phrase("dropped-there") if to == stop else phrase("dropped-at", stop=stop)


def no_nearer(to: str, names: Sequence[str]) -> str:
    """Return the label for a route whose next hop is no closer to the destination."""
    return f"`{to}` is no nearer to {listed(names)}"


def nearer_hop(at: str, names: Sequence[str]) -> str:
    """Return the help text for a route whose next hop is no closer to the destination."""
    return f"give broker `{at}` a next hop nearer to {listed(names)}"


def other_faults(context: Context, row: int, kind: Kind) -> tuple[tuple[str, ...], list[RelatedDraft]]:
    """Return the route's fault kinds other than `kind`, and a related location with an example of each."""
    kinds, places = [], []
    for cause in context.causes.of_rows.get(row, ()):
        if cause.kind != kind:
            witness, found = context.witness(cause.key_array)
            end = {"loop": "loops", "failed-hop": "is sent over a failed hop"}.get(
                cause.kind, f"is dropped at `{witness.walk[-1]}`"
            )
            defined = context.colour_defined(witness)
            place = defined[0].place if defined else context.tables_place(found.brokers[-1])
            when = f" in colour `{witness.colour}`" if witness.colour is not None else ""
            kinds.append(cause.kind)
            places.append(
                RelatedDraft(place, f"with the same route, a message for `{witness.destination}` {end}{when}")
            )
    return tuple(kinds), places


def colour_names(context: Context, colours: Iterable[int]) -> tuple[str, ...]:
    """Return the names of the given declared colours."""
    return tuple(str(context.colour_name(colour)) for colour in colours)


def in_colours(names: Sequence[str]) -> str:
    """Format colour names as ``colour `2``` or ``colours `2` and `3```."""
    return f"{'colour' if len(names) == 1 else 'colours'} {listed(names)}"
