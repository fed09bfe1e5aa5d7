"""Reports MOM823: a failure listed in `tolerate` disconnects a publisher's site from the sequencer."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.phrasing import counted, listed, phrase
from momlint.findings import Draft, RelatedDraft, Witness
from momlint.model.topology.places import delivery_places

if TYPE_CHECKING:
    from momlint.analysers.sites.form import SiteClient
    from momlint.analysers.sites.paths import DesignCase


class SequencerCut(NamedTuple):
    """A failure that disconnects a publisher from the sequencer.

    It takes down all brokers of `site` or, if `is_link`, its parent link. `cost` counts the failed links or brokers.
    """

    cost: int
    site: int
    is_link: bool


def cut_of(case: DesignCase, publisher: SiteClient) -> SequencerCut | None:
    """Return the smallest tolerated failure that disconnects the publisher from the sequencer, or None.

    Ties go to the failure nearest to the publisher.
    """
    sequencer, tree, tolerance = case.sequencer(), case.tree, case.design.tolerance
    if sequencer is None or tree is None or tolerance is None:
        return None
    path = tree.path(publisher.site, sequencer)
    cuts = []
    for near, far in pairwise(path):
        if tolerance.links:
            cuts.append(SequencerCut(1, max(near, far, key=lambda site: tree.depth[site]), is_link=True))
        brokers = len(tree.sites[far].brokers)
        if brokers <= tolerance.brokers:
            cuts.append(SequencerCut(brokers, far, is_link=False))
    return min(cuts, key=lambda cut: cut.cost, default=None)


def find(case: DesignCase) -> Iterator[Draft]:
    """Yield a finding for each site or link whose failure disconnects publishers from the sequencer."""
    sequencer, tree, settings = case.sequencer(), case.tree, case.design.settings
    if sequencer is None or tree is None or settings is None:
        return
    cut_off: dict[SequencerCut, list[SiteClient]] = {}
    for publisher in case.publishers:
        cut = cut_of(case, publisher)
        if cut is not None:
            cut_off.setdefault(cut, []).append(publisher)
    for cut, publishers in cut_off.items():
        site = tree.sites[cut.site]
        failed: tuple[str, ...]
        if cut.is_link:
            failed = (f"{site.name}--{site.parent_name}",)
            failure = phrase("link-failed", link=failed[0])
            help_ = "remove `links` from `tolerate`: a tree has only one path between two sites"
        else:
            failed = site.brokers
            failure = phrase(
                "site-lost",
                site=site.name,
                brokers=phrase("only-broker") if cut.cost == 1 else phrase("all-brokers", count=cut.cost),
            )
            help_ = f"give site `{site.name}` another broker, or lower `brokers` in `tolerate`"
        names = tuple(publisher.name for publisher in publishers)
        yield Draft(
            "MOM823",
            publishers[0].place.key,
            phrase(
                "sequencer-unreachable",
                publishers=counted(len(names), "publisher"),
                site=tree.sites[sequencer].name,
                what=failure,
                names=listed(names),
            ),
            help=help_,
            witness=Witness(
                walk=tuple(tree.sites[number].name for number in tree.path(publishers[0].site, sequencer)), cut=failed
            ),
            related=[
                RelatedDraft(site.place.key, "the path to the sequencer crosses this site"),
                *(RelatedDraft(other.place.key, "also disconnected") for other in publishers[1:]),
                RelatedDraft(delivery_places.entry(settings.place, "order"), "total order requires the sequencer"),
            ],
            data={"publishers": names, "failed": failed},
        )
