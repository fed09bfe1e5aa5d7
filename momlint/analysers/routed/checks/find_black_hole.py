"""MOM303: report messages that are dropped before they reach their destination."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from momlint.analysers.routed.diagnosis.about import missing_of
from momlint.analysers.routed.diagnosis.causes import RoutingCause
from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.routed.diagnosis.subjects import colour
from momlint.analysers.routed.diagnosis.subjects import entry as entry_subject
from momlint.analysers.routed.diagnosis.wording import (
    FaultyRoute,
    colour_names,
    destinations,
    ends_at,
    in_colours,
    nearer_hop,
    no_nearer,
    them,
)
from momlint.analysers.routed.overlay.ragged import distinct
from momlint.base.phrasing import listed, phrase
from momlint.findings import LAST_RANK, Data, Draft, RelatedDraft

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.analysers.routed.diagnosis.blame import TableEntry
    from momlint.findings import Subject


def find(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding per incorrect route, and one per hop or broker with missing routes.

    For recovery tables, the more specific rules MOM403 and MOM405 supersede these findings.
    """
    recovery = context.rows_are_recovery
    # Do not report an unreadable route as missing.
    route_sections = ("links", "failures.recovery") if recovery else ("routing.tables",)
    input_complete = context.is_whole("brokers", *route_sections)
    for cause in context.causes.needed:
        if cause.kind == "black-hole":
            yield _wrong_route(context, cause)
        elif cause.kind == "failed-hop":
            ends = {other.kind for other in context.causes.of_rows[cause.subject[0]]}
            if not recovery:
                yield _failed_static_route(context, cause)
            elif "black-hole" not in ends and context.is_whole("brokers", "links"):
                yield _failed_recovery_route(context, cause)
        elif cause.kind == "missing" and input_complete:
            draft = _missing_routes(context, cause, _parts(context, cause))
            yield replace(draft, without=partial(_unreported, context, cause)) if recovery else draft


def _wrong_route(context: CheckContext, cause: RoutingCause) -> Draft:
    """Report a route that sends messages towards a broker that has no next hop for them."""
    route = FaultyRoute(context, cause, "black-hole")
    at, to, names, walk, stop = route.at, route.to, route.names, route.walk, route.witness.walk[-1]
    related = []
    last = walk.rows[-1] if walk.rows else route.row
    if last != route.row and context.has_row(last):
        label = f"this route forwards the message to `{stop}`, which drops it"
        related.append(RelatedDraft(context.row_place(last), label))
    lacks = f"`{stop}` has no next hop for `{route.witness.destination}`"
    related.append(RelatedDraft(context.tables_place(walk.brokers[-1]), lacks))
    message = phrase("route-ends", broker=at, names=listed(names), to=to, end=ends_at(to, stop), count=len(names))
    return route.draft("MOM303", message, no_nearer(to, names), nearer_hop(at, names), related, stop=stop)


def _failed_static_route(context: CheckContext, cause: RoutingCause) -> Draft:
    """Report a static route that stays active after its link or next hop has failed."""
    route = FaultyRoute(context, cause, "failed-hop")
    colour = context.overlay.keys.colour_of(int(cause.key_array[0]))
    return route.draft(
        "MOM303",
        phrase("failed-hop-used", broker=route.at, names=listed(route.names), to=route.to),
        f"this route stays active {context.when(colour)}",
        "remove the route, or set `static_rows: withdraw` if the broker withdraws it while its link is down",
        stop=route.witness.walk[-1],
    )


def _failed_recovery_route(context: CheckContext, cause: RoutingCause) -> Draft:
    """Report a recovery route whose link or next hop has failed in one of the route's colours."""
    draft = _failed_static_route(context, cause)
    names = colour_names(context, distinct(context.overlay.keys.colour_of(cause.key_array)).tolist())
    return replace(
        draft,
        label=f"this hop has failed in {in_colours(names)}",
        help=f"remove {listed(names)} from the route's `colours`; add a route with another next hop for {them(names)}",
        # Rank last, so that other rules about the same route always take precedence.
        rank=LAST_RANK,
    )


def _unreported(context: CheckContext, cause: RoutingCause, is_reported: Callable[[Subject], bool]) -> Draft | None:
    """Rebuild a missing-route finding without the entries that are already reported."""
    unreported = [part for part in _parts(context, cause) if not any(map(is_reported, part.names))]
    if not unreported:
        return None
    entries = list({id(part.entry): part.entry for part in unreported}.values())
    keys = [key for part in unreported for key in part.keys.tolist()]
    return _missing_routes(context, replace(cause, entries=entries, keys=keys), unreported)


class _Part(NamedTuple):
    """A missing routing entry, the identifiers used to report it only once, and the deliveries that it breaks.

    A part covers either all colours that have routes, or a single colour that has none.
    """

    entry: TableEntry
    names: frozenset[Subject]
    keys: NDArray[np.int64]


def _parts(context: CheckContext, cause: RoutingCause) -> Iterator[_Part]:
    """Yield the missing routing entries behind one finding.

    A colour without routes is kept separate, as it may be a duplicate.
    """
    facts, missing = context.recovery, context.causes.missing
    for entry, names in zip(cause.entries, missing_of(cause), strict=True):
        blamed = missing[entry.location, entry.dest, entry.hop]
        if facts is None:
            yield _Part(entry, names, np.array(blamed.keys, np.int64))
            continue
        for number, keys in facts.parts(blamed):
            if number is None:
                yield _Part(entry, names, keys)
            else:
                others = names - {entry_subject(entry.dest, entry.location)}
                yield _Part(entry, others | {colour(number), ("repeated-colour", number)}, keys)


def _missing_routes(context: CheckContext, cause: RoutingCause, parts: Iterable[_Part]) -> Draft:
    """Report the routes that are missing at one broker or over one hop."""
    keys = cause.key_array
    witness, walk = context.witness(keys)
    affected = context.affected(keys)
    stop, end = walk.brokers[-1], witness.walk[-1]
    related = []
    if len(walk.rows) and context.has_row(walk.rows[-1]):
        related.append(RelatedDraft(context.row_place(walk.rows[-1]), f"this route forwards the message to `{end}`"))
    if cause.scope == "broker":
        broker = context.name(cause.subject[0])
        message = phrase("broker-not-in-tables", broker=broker)
        place = context.tables_place(cause.subject[0])
        fix = f"add routes for broker `{broker}`, or route around it"
        data: Data = {"broker": broker}
    else:
        at, to = context.name(cause.entries[0].location), context.name(cause.entries[0].hop)
        both = {entry.location for entry in cause.entries} == set(cause.subject)
        names = destinations(context, cause)
        if both:
            message = phrase("link-not-in-tables", names=listed(names), broker=at, to=to)
        else:
            message = phrase("no-next-hop", broker=at, names=listed(names))
        place = context.tables_place(cause.entries[0].location)
        add = "add routes for {} to the table" if context.rows_are_recovery else "add {} to a route"
        fix = f"{add.format(listed(names))} of broker `{at}`; the shortest path is via `{to}`"
        data = {"broker": at, "via": to, "destinations": names}
        if both:
            related.append(
                RelatedDraft(context.tables_place(cause.subject[1]), f"`{to}` has no route over this link either")
            )
    # Do not repeat the finding's own location as a related one.
    if place == context.tables_place(stop) and related and related[0].place == place:
        related = related[1:]
    return Draft(
        "MOM303",
        place,
        message,
        about=[part.names for part in parts],
        label=f"a message for `{witness.destination}` is dropped at `{end}`",
        help=fix,
        data=data,
        witness=witness,
        steps=context.steps(walk),
        affected=affected,
        related=[*related, *context.colour_defined(witness)],
    )
