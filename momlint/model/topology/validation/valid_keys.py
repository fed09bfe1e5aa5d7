"""Words the help for an unknown key. The valid keys depend on the protocol, which any document may state."""

from __future__ import annotations

from collections.abc import Sequence, Set
from dataclasses import replace

from momlint.base.phrasing import fields_of, reason_of
from momlint.findings import Draft
from momlint.model.topology.sections.protocol_keys import BRIDGED_KEYS, CORE_KEYS, ROUTED_KEYS
from momlint.model.topology.validation.unknown_keys import UnknownKey
from momlint.model.topology.validation.validate import Path, ValidatedDocument

#: If more keys are valid, the help names only the core keys.
_MOST_LISTED = 12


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
            if unknown is None or draft.help:
                continue
            if unknown.meant is not None and unknown.meant.if_designed and not has_files:
                checked.drafts[index] = _without_suggestion(draft, unknown.meant.if_designed)
            else:
                omitted = set() if is_open else _inapplicable(draft.place.path[:-1], protocol)
                checked.drafts[index] = _explained(draft, unknown, omitted, is_bridged=protocol == "relay")


def _explained(draft: Draft, unknown: UnknownKey, omitted: Set[str], *, is_bridged: bool) -> Draft:
    """Return a finding with its help. It leads to none of the `omitted` keys, which the next run would refuse."""
    meant = unknown.meant
    if meant is None or meant.key not in omitted:
        if meant is not None and meant.advice:
            return replace(draft, help=meant.advice)
        valid_keys = [key for key in unknown.known if key not in omitted]
        return replace(draft, help=_listing(valid_keys, _section_of(draft.place.path[:-1])))
    kind = "routed" if is_bridged else "bridged"
    help_ = meant.if_routed or f"remove the field, because `{meant.key}` applies only to {kind} topologies"
    return _without_suggestion(draft, help_)


def _without_suggestion(draft: Draft, help_: str) -> Draft:
    is_suggested = reason_of(draft.message) == "with-suggestion"
    return replace(draft, message=fields_of(draft.message)["message"] if is_suggested else draft.message, help=help_)


def _listing(valid_keys: Sequence[str], section: str | None) -> str:
    """Return the help that lists the valid keys of a section, or its core keys if there are many."""
    if section not in CORE_KEYS or len(valid_keys) <= _MOST_LISTED:
        return f"valid fields: {', '.join(valid_keys)}"
    core_keys = [key for key in CORE_KEYS[section] if key in valid_keys]
    return f"common fields: {', '.join(core_keys)}; `momlint schema` lists {len(valid_keys) - len(core_keys)} more"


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
