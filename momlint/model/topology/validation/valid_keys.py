"""Words the help for an unknown key. The valid keys depend on the protocol, which any document may state."""

from __future__ import annotations

from collections.abc import Sequence, Set
from dataclasses import replace

from momlint.base.phrasing import fields_of, reason_of
from momlint.findings import Draft
from momlint.model.topology.sections.protocol_keys import BRIDGED_KEYS, ROUTED_KEYS
from momlint.model.topology.validation.unknown_keys import UnknownKey
from momlint.model.topology.validation.validate import Path, ValidatedDocument


def explain_unknown_keys(documents: Sequence[ValidatedDocument], *, has_files: bool) -> None:
    """Add the help to each finding about an unknown key. Broker files decide the protocol if no document does."""
    protocol = None
    for checked in documents:
        if checked.model and checked.model.routing and "routing.protocol" in checked.order:
            protocol = checked.model.routing.protocol
    is_open = (has_files and protocol is None) or any("routing.protocol" in checked.incomplete for checked in documents)
    for checked in documents:
        for index, draft in enumerate(checked.drafts):
            unknown = checked.unknown_keys.get(draft.place)
            if unknown is not None and not draft.help:
                omitted = set() if is_open else _inapplicable(draft.place.path[:-1], protocol)
                checked.drafts[index] = _explained(draft, unknown, omitted, is_bridged=protocol == "relay")


def _explained(draft: Draft, unknown: UnknownKey, omitted: Set[str], *, is_bridged: bool) -> Draft:
    """Return a finding with its help. It leads to none of the `omitted` keys, which the next run would refuse."""
    meant = unknown.meant
    if meant is None or meant.key not in omitted:
        keys = ", ".join(key for key in unknown.known if key not in omitted)
        return replace(draft, help=meant.advice if meant and meant.advice else f"valid fields: {keys}")
    kind = "routed" if is_bridged else "bridged"
    help_ = meant.if_routed or f"remove the field, because `{meant.key}` applies only to {kind} topologies"
    is_suggested = reason_of(draft.message) == "with-suggestion"
    return replace(draft, message=fields_of(draft.message)["message"] if is_suggested else draft.message, help=help_)


def _inapplicable(parent: Path, protocol: str | None) -> set[str]:
    match parent:
        case ():
            section = ""
        case ("links" | "brokers" | "topics", _) | ("routing" | "failures",):
            section = str(parent[0])
        case ("failures", "tolerate", *_):
            section = "tolerate"
        case _:
            return set()
    keys = set((ROUTED_KEYS if protocol == "relay" else BRIDGED_KEYS).get(section, ()))
    # A broker's `config` decides the protocol of a topology that names none.
    return keys - {"config"} if protocol is None else keys
