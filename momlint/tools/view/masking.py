"""Remove the secrets from the names in a diagram, before a page or an image shows them."""

from __future__ import annotations

from dataclasses import replace
from functools import cache

from momlint.findings.masking import mask
from momlint.tools.view.diagram import DrawnScenario, Picture


def masked(picture: Picture) -> Picture:
    """Return a copy of `picture` without secrets in its names and addresses."""
    clean = cache(mask)
    return replace(
        picture,
        name=clean(picture.name),
        brokers=[broker._replace(id=clean(broker.id), about=clean(broker.about)) for broker in picture.brokers],
        links=[link._replace(id=clean(link.id), about=clean(link.about)) for link in picture.links],
        topics=[topic._replace(name=clean(topic.name)) for topic in picture.topics],
        pairs=[replace(pair, label=clean(pair.label)) if pair.label else pair for pair in picture.pairs],
        routes=[replace(route, label=clean(route.label)) for route in picture.routes],
        states=[_masked_state(state) for state in picture.states],
        ways=[path._replace(says=clean(path.says)) for path in picture.ways],
    )


def _masked_state(state: DrawnScenario) -> DrawnScenario:
    lost = state.lost and tuple((tail, head, mask(name)) for tail, head, name in state.lost)
    members, failed = (tuple(map(mask, names)) for names in (state.members, state.failed))
    zones, sites = (tuple(map(mask, names)) for names in (state.zones, state.sites))
    return state._replace(name=mask(state.name), lost=lost, members=members, failed=failed, zones=zones, sites=sites)
