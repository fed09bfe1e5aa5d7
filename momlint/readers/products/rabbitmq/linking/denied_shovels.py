"""Reports the shovels that need a deprecated feature which the broker at one end denies."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.model.network.hop_facts import Prerequisite
from momlint.model.network.locations import At
from momlint.readers.products.rabbitmq.exchanges.topics import V2_ADDRESS
from momlint.readers.products.rabbitmq.linking.peers import Wiring
from momlint.readers.products.rabbitmq.model import RabbitTerminus, rabbit
from momlint.readers.products.rabbitmq.objects.settings import TRANSIENT_QUEUES, V1_ADDRESSES


class _Use(NamedTuple):
    """One use of a deprecated feature."""

    feature: str
    at: At
    description: str


def check_denied_shovels(wiring: Wiring) -> None:
    """Give each such shovel a prerequisite that is not met."""
    for owner, shovel, source, target in wiring.shovels:
        for end, spot in ((shovel.source, source), (shovel.target, target)):
            if spot.broker is None:
                continue
            broker = wiring.leaders[spot.broker]
            for use in _deprecated_uses(end):
                denial = rabbit(broker).inputs.denial(use.feature)
                if denial is None:
                    continue
                name = wiring.linker.peers.name_of(broker)
                prerequisite = Prerequisite(
                    use.at,
                    f"`{name}` permits `{use.feature}`",
                    is_met=False,
                    fault=phrase("link-feature-denied", name=name, what=use.description, why=denial.reason),
                    advice=denial.advice,
                    links=(shovel.route.at,),
                    doubt=denial.doubt,
                )
                owner.prerequisites.append(prerequisite)


def _deprecated_uses(end: RabbitTerminus) -> Iterator[_Use]:
    """Yield each deprecated feature that an end uses."""
    if end.protocol == "amqp10" and not V2_ADDRESS.fullmatch(end.written):
        yield _Use(V1_ADDRESSES, end.name.at, phrase("version-1-address", address=end.written))
    if end.declares is None:
        return
    for queue in end.declares.queues.values():
        if queue.replication and queue.replication.transient and not queue.is_exclusive:
            yield _Use(TRANSIENT_QUEUES, queue.replication.transient.at, phrase("shared-transient-queue"))
