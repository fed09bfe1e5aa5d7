"""Finds the brokers that refuse the written job which waits for the links. The start would then fail."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from momlint.base.loading import load
from momlint.base.phrasing import phrase
from momlint.deployments.designs.context import DIFFERS, Difference, Sides
from momlint.findings import Draft
from momlint.model.facts.clients import Direction
from momlint.model.network.broker import Broker
from momlint.model.network.clusters import location_of
from momlint.model.written_files import WAITING_SCRIPT


def refused_waiting_job(
    sides: Sides, login: str, direction: Direction, topic: str, is_asked: Callable[[Broker], bool]
) -> Iterator[Difference]:
    """Yield a difference for each broker that the job asks, and at which its `login` may not use a `topic`."""
    if not sides.runs_script(WAITING_SCRIPT):
        return
    rights_of = None
    for number, (owner, node) in sides.nodes.items():
        if number not in sides.design.brokers or not (owner.family.client_rights and is_asked(owner)):
            continue
        rights_of = rights_of or load(owner.family.client_rights)(sides.joined.network)
        # A broker with an error of its own may have reported this one.
        rights = rights_of(owner, node.key) if owner.is_fully_read else None
        if rights is None or (login in rights.logins and rights._replace(logins=[login]).allows_some(direction, topic)):
            continue
        name, place = sides.name(number), sides.topology.place.at_setting(location_of(owner, rights.at))
        message = phrase("design-broker-differs", name=name, how=phrase("design-refuses-waiting-job"))
        advice = f"allow `{topic}` to the user `{login}`"
        draft = Draft(DIFFERS, place, message, advice, label="refuses the job", data={"broker": name})
        yield Difference(draft, keys=(("job", sides.source(place)),))
