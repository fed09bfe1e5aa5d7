"""Lists the valid keys in the help for an unknown key. They depend on the protocol, which any document may state."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from momlint.model.topology.sections.protocol_keys import BRIDGED_KEYS, ROUTED_KEYS
from momlint.model.topology.validation.validate import Path, ValidatedDocument


def list_valid_keys(documents: Sequence[ValidatedDocument], *, has_files: bool) -> None:
    """Add the help to each finding about an unknown key. Broker files decide the protocol if no document does."""
    protocol = None
    for checked in documents:
        if checked.model and checked.model.routing and "routing.protocol" in checked.order:
            protocol = checked.model.routing.protocol
    is_open = (has_files and protocol is None) or any("routing.protocol" in checked.incomplete for checked in documents)
    for checked in documents:
        for index, draft in enumerate(checked.drafts):
            known = checked.valid_keys.get(draft.place)
            if known is not None and not draft.help:
                omitted = set() if is_open else _inapplicable(draft.place.path[:-1], protocol)
                keys = ", ".join(key for key in known if key not in omitted)
                checked.drafts[index] = replace(draft, help=f"valid fields: {keys}")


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
