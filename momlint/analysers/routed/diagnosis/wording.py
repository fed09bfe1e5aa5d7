"""Provide the message fragments that several checks share."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from momlint.analysers.routed.diagnosis.about import rows_of
from momlint.analysers.routed.diagnosis.causes import Kind, RoutingCause
from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.base.phrasing import listed, phrase, reworded
from momlint.findings import Draft, RelatedDraft

#: The label of a route that sends messages to its own broker.
OWN_NEXT_HOP = "a broker cannot be its own next hop"


def destinations(context: CheckContext, cause: RoutingCause) -> tuple[str, ...]:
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


def other_faults(context: CheckContext, row: int, kind: Kind) -> tuple[tuple[str, ...], list[RelatedDraft]]:
    """Return the route's fault kinds other than `kind`, and a related location with an example of each."""
    kinds, places = [], []
    for cause in context.causes.of_rows.get(row, ()):
        if cause.kind != kind:
            witness, path = context.witness(cause.key_array)
            if cause.kind == "loop":
                end = "loops"
            elif cause.kind == "failed-hop":
                end = "is sent over a failed hop"
            else:
                end = f"is dropped at `{witness.walk[-1]}`"
            defined = context.colour_defined(witness)
            place = defined[0].place if defined else context.tables_place(path.brokers[-1])
            when = f" in scenario `{witness.colour}`" if witness.colour is not None else ""
            kinds.append(cause.kind)
            places.append(
                RelatedDraft(place, f"with the same route, a message for `{witness.destination}` {end}{when}")
            )
    return tuple(kinds), places


class FaultyRoute:
    """Builds the finding for a faulty configured route.

    `at` is the route's broker, `to` is its next hop and `names` are the affected destinations. `witness` and `walk`
    describe a replayed message that the route loses.
    """

    def __init__(self, context: CheckContext, cause: RoutingCause, kind: Kind) -> None:
        self._context, self._cause, self._kind = context, cause, kind
        self.witness, self.walk = context.witness(cause.key_array)
        self.row = cause.subject[0]
        self.at, self.to = context.names((cause.entries[0].location, cause.entries[0].hop))
        self.names = destinations(context, cause)

    def draft(
        self, code: str, message: str, label: str, help_: str, related: Sequence[RelatedDraft] = (), **data: str
    ) -> Draft:
        """Return a finding at the route."""
        context = self._context
        also, elsewhere = other_faults(context, self.row, self._kind)
        others = {"also": also} if also else {}
        return Draft(
            code,
            context.row_place(self.row),
            message,
            label=label,
            help=help_,
            data={"broker": self.at, "via": self.to, "destinations": self.names, **data, **others},
            witness=self.witness,
            steps=context.steps(self.walk),
            affected=context.affected(context.causes.lost_by(self.row)),
            about=rows_of(context, self._cause),
            rank=int(self._cause.key_array[0]),
            related=[*related, *context.colour_defined(self.witness), *elsewhere],
        )


def colour_names(context: CheckContext, colours: Iterable[int]) -> tuple[str, ...]:
    """Return the names of the given declared colours."""
    return tuple(str(context.colour_name(colour)) for colour in colours)


def in_colours(names: Sequence[str]) -> str:
    """Format colour names as ``scenario `2``` or ``scenarios `2` and `3```."""
    rest = f"{'' if len(names) == 1 else 's'} {listed(names)}"
    return reworded(f"scenario{rest}", f"colour{rest}")
