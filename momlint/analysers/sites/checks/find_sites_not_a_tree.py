"""Reports MOM821: the sites do not form a tree because of an unknown parent, a cycle or a second root."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from momlint.base.phrasing import arrow, phrase
from momlint.findings import Draft, Place, RelatedDraft, Witness
from momlint.model.topology.places import delivery_places
from momlint.model.topology.validation.nearest import did_you_mean

if TYPE_CHECKING:
    from momlint.analysers.sites.form import Site
    from momlint.analysers.sites.paths import DesignCase


def find(case: DesignCase) -> Iterator[Draft]:
    """Yield a finding for each unknown parent, each cycle and each extra root."""
    sites = case.design.sites
    if sites is None or case.tree is not None:
        return
    names = [site.name for site in sites]
    roots = [site for site in sites if site.is_root]
    for site in sites:
        if site.parent_name and site.parent is None:
            yield Draft(
                "MOM821",
                _parent(site),
                phrase(
                    "undeclared-parent",
                    site=site.name,
                    parent=site.parent_name,
                    hint=did_you_mean(site.parent_name, names),
                ),
                help="declare it under `sites`, or correct the name",
                label="this site is not connected to the root",
                data={"site": site.name, "parent": site.parent_name},
            )
    for cycle in cycles(sites):
        walk = tuple(sites[number].name for number in (*cycle, cycle[0]))
        yield Draft(
            "MOM821",
            _parent(sites[cycle[0]]),
            phrase("site-cycle", count=len(cycle), walk=arrow(walk))
            if len(cycle) > 1
            else phrase("own-parent", site=walk[0]),
            help="remove `parent` from the root site, or choose a parent closer to the root",
            witness=Witness(walk=walk),
            related=[RelatedDraft(_parent(sites[number]), "part of the cycle") for number in cycle[1:]],
            data={"sites": walk[:-1]},
        )
    for root in roots[1:]:
        yield Draft(
            "MOM821",
            root.place.key,
            phrase("second-root", root=root.name, other_root=roots[0].name),
            help="give all sites but one a `parent`; for the regions of a design, give each broker a `site` instead",
            related=[RelatedDraft(roots[0].place.key, "the first root")],
            data={"site": root.name, "root": roots[0].name},
        )


def cycles(sites: tuple[Site, ...]) -> Iterator[list[int]]:
    """Yield each cycle of parents as site indices, starting at the site that is declared first."""
    done: set[int] = set()
    for start in range(len(sites)):
        walk: dict[int, None] = {}
        site: int | None = start
        while site is not None and site not in done and site not in walk:
            walk[site] = None
            site = sites[site].parent
        if site is not None and site in walk:
            members = list(walk)
            cycle = members[members.index(site) :]
            first = cycle.index(min(cycle))
            yield cycle[first:] + cycle[:first]
        done.update(walk)


def _parent(site: Site) -> Place:
    return delivery_places.value(site.place, "parent")
