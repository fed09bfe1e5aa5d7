"""Words the help for an unknown key, and for a section that has another meaning than its author thinks.

The valid keys depend on the protocol, which any document may state.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from string import Template
from typing import Final, NamedTuple

from momlint.base.phrasing import fields_of, phrase, reason_of
from momlint.findings import Draft, Place
from momlint.model.facts.forwarding import LINK_KINDS
from momlint.model.topology.sections.protocol_keys import BRIDGED_KEYS, CORE_KEYS, ROUTED_KEYS
from momlint.model.topology.validation.guessed_keys import (
    BRIDGING_PRODUCT,
    CLIENTS_AS_BROKERS,
    QUEUES_IN_DESIGN,
    SITES_ON_BROKERS,
    UNMODELLED,
)
from momlint.model.topology.validation.unknown_keys import UnknownKey
from momlint.model.topology.validation.validate import Path, ValidatedDocument
from momlint.source.node_names import worded_as

#: If more keys are valid, the help names only the core keys.
_MOST_LISTED = 12
#: If a document has more keys that resemble no valid one, its author lists the product's settings. They share a help.
_MOST_UNMATCHED = 2
#: Syntax → the values of the variables in an advice.
_EXAMPLES: Final = {
    "mqtt": {"filter": "sales/#", "prefix": "eu/", "everything": "#"},
    "amqp": {"filter": "sales.#", "prefix": "eu.", "everything": "#"},
    "nats": {"filter": "sales.>", "prefix": "eu.", "everything": ">"},
    "jms": {"filter": "sales.>", "prefix": "eu.", "everything": ">"},
    "kafka": {"filter": "sales*", "prefix": "eu.", "everything": "*"},
}


def explain_unknown_keys(documents: Sequence[ValidatedDocument], *, has_files: bool) -> None:
    """Add the help to each finding about an unknown key. Broker files decide the protocol if no document does."""
    routing = _routing_of(documents, has_files=has_files)
    for checked in documents:
        unmatched = {place.path[-1] for place, key in checked.unknown_keys.items() if key.meant in (None, UNMODELLED)}
        for index, draft in enumerate(checked.drafts):
            unknown = checked.unknown_keys.get(draft.place)
            if unknown is not None and not draft.help:
                if unknown.meant is None and len(unmatched) > _MOST_UNMATCHED:
                    unknown = unknown._replace(meant=UNMODELLED)
                checked.drafts[index] = _explained(draft, unknown, routing)


def explain_mistaken_sections(documents: Sequence[ValidatedDocument], *, has_files: bool) -> None:
    """Replace the help of the errors in those sections.

    ``clients`` and ``sites`` describe event ordering, and ``queues`` needs broker files. New users write them in a
    design. A help for each error would lead them further into that section.
    """
    written = {section for checked in documents for section in checked.order}
    if "queues" in written and not has_files:
        _give_help(documents, "queues", QUEUES_IN_DESIGN)
    if written.isdisjoint(("brokers", "links", "topics")) or "delivery" in written:
        return
    if "sites" in written and "clients" not in written:
        _give_help(documents, "sites", SITES_ON_BROKERS)
    # A misspelt key or an unreadable file may hold the sites.
    may_have_sites = "sites" in written or any("sites" in checked.lost for checked in documents)
    if "clients" in written and not may_have_sites and not has_files:
        _reject_clients(documents)


def _give_help(documents: Sequence[ValidatedDocument], section: str, help_: str) -> None:
    for checked in documents:
        for index, draft in enumerate(checked.drafts):
            if draft.place.path[:1] == (section,):
                checked.drafts[index] = without_suggestion(draft, help_)


def _reject_clients(documents: Sequence[ValidatedDocument]) -> None:
    """Report ``clients`` once. The clients then need no site, and their names are not reported as unknown brokers."""
    message = worded_as(phrase("clients-without-sites"), phrase("no-sites"))
    for number, checked in enumerate(documents):
        if "clients" not in checked.order:
            continue
        checked.drafts[:] = [draft for draft in checked.drafts if not _asks_for_site(draft)]
        checked.drafts.append(Draft("MOM102", Place(number, ("clients",), "key"), message))
        checked.lost.update(("brokers", "sites"))
        checked.incomplete.update(("brokers", "sites"))
    _give_help(documents, "clients", CLIENTS_AS_BROKERS)


def _asks_for_site(draft: Draft) -> bool:
    return draft.place.path[:1] == ("clients",) and reason_of(draft.message) == "missing-fields"


class _Routing(NamedTuple):
    """What the documents say about routing. If it `is_open`, broker files or an unreadable key decide the protocol."""

    protocol: str | None
    product: str | None
    syntax: str
    is_open: bool
    has_files: bool
    #: Whether a link has a kind that takes no filters.
    has_unfiltered_link: bool


def _routing_of(documents: Sequence[ValidatedDocument], *, has_files: bool) -> _Routing:
    written: dict[str, str] = {}
    for checked in documents:
        for key in ("protocol", "product", "syntax"):
            if checked.model and checked.model.routing and f"routing.{key}" in checked.order:
                written[key] = getattr(checked.model.routing, key)
    is_unread = any("routing.protocol" in checked.incomplete for checked in documents)
    return _Routing(
        protocol=written.get("protocol"),
        product=written.get("product"),
        syntax=written.get("syntax", "mqtt"),
        is_open=is_unread or (has_files and "protocol" not in written),
        has_files=has_files,
        has_unfiltered_link=any(map(_has_unfiltered_link, documents)),
    )


def _has_unfiltered_link(checked: ValidatedDocument) -> bool:
    links = checked.model.links if checked.model else None
    kinds = {link.kind for link in links or ()}
    return any("topics" not in kind.keys for name, kind in LINK_KINDS.items() if name in kinds)


def _explained(draft: Draft, unknown: UnknownKey, routing: _Routing) -> Draft:
    """Return a finding with its help. It leads to no key that the next run would refuse."""
    meant = unknown.meant
    parent = draft.place.path[:-1]
    omitted = set() if routing.is_open else _inapplicable(parent, routing.protocol)
    if meant is None:
        listing = _listing([key for key in unknown.known if key not in omitted], _section_of(parent))
        return replace(draft, help=f"{listing}; if none fits, momlint does not model this, so remove it")
    if meant.if_designed and not routing.has_files:
        return without_suggestion(draft, meant.if_designed)
    if not meant.key and meant.if_routed and routing.protocol not in (None, "relay"):
        return without_suggestion(draft, meant.if_routed)
    template = dict(meant.if_product).get(routing.product or "", meant.advice)
    if meant.if_unfiltered and routing.has_unfiltered_link:
        template = meant.if_unfiltered
    advice = Template(template).safe_substitute(_EXAMPLES[routing.syntax]) or f"write `{meant.key}`"
    if meant.key not in omitted:
        return replace(draft, help=advice)
    if routing.protocol is None:
        # A file without `routing` is routed only by default, and its author probably has bridges.
        otherwise = f"; otherwise {meant.if_routed}" if meant.if_routed else ""
        return without_suggestion(draft, f"if the brokers bridge, set {BRIDGING_PRODUCT}; then {advice}{otherwise}")
    kind = "routed" if routing.protocol == "relay" else "bridged"
    help_ = meant.if_routed or f"remove the field, because `{meant.key}` applies only to {kind} topologies"
    return without_suggestion(draft, help_)


def without_suggestion(draft: Draft, help_: str) -> Draft:
    """Return a finding with another help, and without its "did you mean"."""
    is_suggested = reason_of(draft.message) == "with-suggestion"
    return replace(draft, message=fields_of(draft.message)["message"] if is_suggested else draft.message, help=help_)


def _listing(valid_keys: Sequence[str], section: str | None) -> str:
    """Return the help that lists the valid keys of a section, or its core keys if there are many."""
    if section not in CORE_KEYS or len(valid_keys) <= _MOST_LISTED:
        return f"valid fields: {', '.join(valid_keys)}"
    core_keys = [key for key in CORE_KEYS[section] if key in valid_keys]
    command = f"momlint explain {section}" if section else "momlint schema"
    return f"common fields: {', '.join(core_keys)}; `{command}` lists the others"


def _section_of(parent: Path) -> str | None:
    """Return the section whose keys the mapping at `parent` takes. The empty section is the top level."""
    match parent:
        case ():
            return ""
        case ("links" | "brokers" | "topics", _) | ("routing" | "failures",):
            return str(parent[0])
        case ("failures", "tolerate", *_) | ("topics", _, "tolerate", *_):
            return "tolerate"
        case _:
            return None


def _inapplicable(parent: Path, protocol: str | None) -> set[str]:
    section = _section_of(parent)
    if section is None:
        return set()
    keys = set((ROUTED_KEYS if protocol == "relay" else BRIDGED_KEYS).get(section, ()))
    keys.discard("zones")  # Routed brokers can have a `zone` too.
    # A broker's `config` decides the protocol of a topology that names none.
    return keys - {"config"} if protocol is None else keys
