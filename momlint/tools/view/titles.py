"""Choose the title of a page."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from momlint.base.phrasing import counted, joined
from momlint.findings.masking import mask
from momlint.readers.products.registry import PRODUCTS

if TYPE_CHECKING:
    from momlint.tools.view.gathering import PageContent

#: A title names the brokers if there are at most this many.
_FEW = 3


def title_of(gathered: PageContent) -> str:
    """Return the name of a topology file's topology. A deployment is named after its products and brokers."""
    pictures = gathered.pictures
    kinds: set[str] = set()
    topologies = [loaded for parts in gathered.networks for loaded in parts]
    for loaded in topologies:
        opened = gathered.places.unit_of(loaded)
        if opened is not None and loaded.index in opened.joined:
            kinds.update(broker.kind for broker in opened.joined[loaded.index].network.brokers.values())
    if not pictures:
        return "No topology"
    if not kinds:
        return mask(pictures[0].name) if len(pictures) == 1 else counted(len(pictures), "topology", "topologies")
    products = joined(sorted({PRODUCTS[kind].title if kind in PRODUCTS else kind.upper() for kind in kinds}))
    nodes = [
        (loaded.topology.names.shown(broker.id), loaded.topology.names.noun(broker.id))
        for loaded in topologies
        if loaded.topology
        for broker in loaded.topology.brokers
        if not broker.external and broker.part_of is None
    ]
    names = [*dict.fromkeys(name for name, _ in nodes)]  # Environments repeat their brokers.
    if len(kinds) > 1 and len(names) < len(nodes):
        return f"{products}: {counted(len(pictures), 'environment')}"
    if len(names) <= _FEW:
        return f"{products}: {mask(joined(names))}" if nodes else products
    counts = sorted(Counter(noun for _, noun in nodes).items())
    return f"{products}: {joined([counted(count, noun.singular, noun.plural) for noun, count in counts])}"
