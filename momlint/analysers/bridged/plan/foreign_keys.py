"""Finds the keys of a design that describe another program, and the links that the files therefore leave out.

A link with ``forgets: true`` stands for a program that republishes each message. `check` assumes that program. No
broker file can implement it, so ``render`` refuses the key, unless the link is ``assumed`` or has an external end.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import asdict
from typing import TYPE_CHECKING, Final

from momlint.analysers.bridged.plan.design import Design, Refusal
from momlint.analysers.bridged.plan.servers import all_servers
from momlint.findings import Place
from momlint.model.facts.forwarding import FORWARDING, FORWARDING_KEYS
from momlint.model.topology.guards import Guard
from momlint.model.topology.resolved import Link

if TYPE_CHECKING:
    from momlint.model.topology.sections.link_model import LinkEntry

ASSUME_LINK: Final = "if another program makes this link, add `assumed: true` to it"


def entry_of(design: Design, link: Link) -> LinkEntry | None:
    """Return the entry of ``links`` behind a link, in its long form."""
    return design.link_entries.get(link.place)


def foreign_keys(design: Design, link: Link, implemented: Collection[str] = ()) -> list[Refusal]:
    """Return a refusal for each key of a link that changes how it forwards, if its product lacks it.

    `implemented` has the further keys that the files of this link can implement.
    """
    entry = entry_of(design, link)
    implemented = {*implemented, *design.topology.forwarding.link_keys}
    refusals = []
    for key in FORWARDING_KEYS:
        value = None if entry is None or key in implemented else getattr(entry, key)
        if value and not (key == "syntax" and value == design.topology.syntax):
            reason = f"no file of `{design.topology.product}` can implement `{key}`"
            refusals.append(Refusal(link.place.below(key).key, reason, f"remove `{key}`; {ASSUME_LINK}"))
    return refusals


def is_left_out(design: Design, link: Link, refusals: Collection[Refusal] = ()) -> bool:
    """Return whether another party makes a link, so that the files omit it. `refusals` are those of the link."""
    entry = entry_of(design, link)
    if entry is not None and entry.assumed:
        return True
    external_ends = [design.topology.brokers[end].external for end in (link.tail, link.head)]
    return all(external_ends) or (any(external_ends) and bool(refusals))


def broker_refusals(design: Design, implemented: Collection[str] = ()) -> Iterator[Refusal]:
    """Yield a refusal for each key of ``routing`` or of a written broker that changes how its product forwards."""
    topology = design.topology
    product = str(topology.product)
    if topology.syntax != FORWARDING[product].syntax:
        place = topology.section_places.get("routing.syntax", topology.place)
        yield Refusal(place, f"`{product}` has no other syntax of topics", "remove `syntax`")
    if "guard" not in implemented and (place_of_guard := _changed_guard(design)) is not None:
        yield Refusal(place_of_guard, f"no file of `{product}` can change its loop prevention", "remove `guard`")
    for server in all_servers(design):
        entry = server.entry
        if entry is None or entry.external:
            continue
        stated = {
            "guard": entry.guard is not None,
            "prefix": bool(entry.prefix),
            "transit": not entry.transit,
            "kind": entry.kind not in (None, product),
        }
        for key, is_stated in stated.items():
            if is_stated and key not in implemented:
                advice = f"remove `{key}`; if this is another product, add `external: true` and `hosts` to it"
                yield Refusal(server.place.below(key).key, f"no file of `{product}` can implement `{key}`", advice)


def _changed_guard(design: Design) -> Place | None:
    """Return the place of ``routing.guard``, if it differs from the product's own."""
    forwarding = design.topology.forwarding
    own = {**asdict(Guard()), **forwarding.guard, "hops": forwarding.default_hops}
    for checked in design.loaded.checked:
        guard = checked.model.routing.guard if checked.model and checked.model.routing else None
        if guard is not None and any(getattr(guard, key) != value for key, value in own.items()):
            return design.topology.section_places.get("routing.guard", design.topology.place)
    return None
