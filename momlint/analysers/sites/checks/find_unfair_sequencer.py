"""Reports MOM824: moving the sequencer would shorten the distance to the farthest publisher."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from momlint.base.decimals import written
from momlint.base.phrasing import phrase
from momlint.findings import Draft, Witness
from momlint.model.topology.places import delivery_places

if TYPE_CHECKING:
    from momlint.analysers.sites.paths import DesignCase


def find(case: DesignCase) -> Iterator[Draft]:
    """Yield a finding with each publisher's distance if there is a better site for the sequencer."""
    sequencer, tree, settings = case.sequencer(), case.tree, case.design.settings
    publishers = case.publishers
    if sequencer is None or tree is None or settings is None or not publishers or not case.design.distances_known:
        return
    homes = list(dict.fromkeys(publisher.site for publisher in publishers))
    worst = [max(tree.distance(home, site) for home in homes) for site in range(len(tree.sites))]
    best = min(range(len(worst)), key=lambda site: worst[site])
    if worst[best] >= worst[sequencer]:
        return
    unit, kind = ("ms", float) if tree.in_milliseconds else ("links", int)
    current, better = tree.sites[sequencer].name, tree.sites[best].name
    yield Draft(
        "MOM824",
        delivery_places.entry(settings.place, "order" if settings.sequencer is None else "sequencer"),
        phrase(
            "unfair-sequencer",
            here=current,
            worst=written(worst[sequencer]),
            unit=unit,
            better=better,
            best=written(worst[best]),
        ),
        help=f"write `sequencer: {better}`",
        witness=Witness(
            trace=tuple(
                f"{publisher.name} at {tree.sites[publisher.site].name}: "
                f"{written(tree.distance(publisher.site, sequencer))} to {current}, "
                f"{written(tree.distance(publisher.site, best))} to {better}"
                for publisher in publishers
            )
        ),
        data={
            "sequencer": current,
            "better": better,
            "worst": kind(worst[sequencer]),
            "best": kind(worst[best]),
            "unit": unit,
        },
    )
