"""MOM820: reports a ``durable`` entry whose store has a setting that loses messages, or that has no store."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from momlint.base.phrasing import phrase
from momlint.findings import Affected, Draft, RelatedDraft
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.requirements import Requirement
from momlint.model.topology.membership import declared_members
from momlint.prove.bridged.durability.lossy_stores import LossySetting, entries_without_stream

#: The fewest copies of which a majority survives a failure.
_ADVISED_COPIES = 3


def lossy_setting_finding(loss: LossySetting, requirements: Sequence[Requirement]) -> Draft:
    """Return the finding about a loss, which affects some requirements."""
    first = requirements[0]
    if loss.is_certain:
        code, message = "MOM820", phrase("setting-loses-messages", topic=first.label, why=loss.why)
    else:
        code, message = "MOM816", phrase("setting-may-lose-messages", topic=first.label, why=loss.why)
    return Draft(
        code,
        loss.place,
        message,
        loss.advice,
        related=[RelatedDraft(first.topic.durable_place, "`durable` is required here")],
        affected=Affected(tuple(dict.fromkeys(requirement.label for requirement in requirements))),
        data={"topic": first.topic.name},
    )


def missing_streams(net: BridgedNetwork, durable: Sequence[Requirement]) -> Iterator[Draft]:
    """Yield one finding for each entry that has no store at the cluster of its clients."""
    for requirement, cluster in entries_without_stream(net, durable):
        topic, members = requirement.topic, declared_members(net.topology)
        copies = min([_ADVISED_COPIES, *(len(members[broker]) for broker in topic.publishers if broker in members)])
        yield Draft(
            "MOM820",
            topic.durable_place,
            phrase("durable-without-stream", topic=requirement.label, cluster=net.names[cluster]),
            f"add `replicas: {copies}`, which declares a JetStream stream, or remove `durable`",
            affected=Affected((requirement.label,)),
            data={"topic": requirement.label, "broker": net.names[cluster]},
        )
