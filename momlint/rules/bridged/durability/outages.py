"""Reports the links and clients that lose ``durable`` messages in an outage (MOM820), or may lose them (MOM816)."""

from __future__ import annotations

from momlint.base.phrasing import phrase
from momlint.findings import Affected, Draft, RelatedDraft, Witness
from momlint.model.bridged.clients import EndNode, EndNodes
from momlint.model.bridged.network import ids_on_path
from momlint.prove.bridged.deliveries.violations import route_sets
from momlint.prove.bridged.durability.outages import LinkOutages, Risk

_ADVICE = "test the link in an outage, then remove `durable` from the requirement"


def outage_findings(outages: LinkOutages) -> list[Draft]:
    """Return one finding for each setting that loses messages in an outage, or may lose them."""
    return [_draft(outages.ends, risk) for risk in outages.risks]


def _draft(ends: EndNodes, risk: Risk) -> Draft:
    net, durability, topic = ends.net, risk.durability, risk.requirement.topic
    if net.arcs[risk.step.arc].is_client:
        routes = ends.routes[topic.name]
        clients = (*routes.publishers, *routes.subscribers.values())
        return _client_draft(next(end for end in clients if end.arc == risk.step.arc), risk)
    link = net.topology.links[net.arcs[risk.step.arc].link]
    place = net.arcs[risk.cause.arc].place.at_setting(durability.location)
    related = (RelatedDraft(topic.durable_place, "`durable` is required here"),)
    if durability.state == "unknown":
        why = durability.reason or phrase("durability-not-modelled")
        message = phrase("durability-unknown", topic=topic.name, link=link.shown_id, why=why)
        return Draft("MOM816", place, message, durability.advice or _ADVICE, related=related)
    walk = ids_on_path(net, [node for node in risk.nodes if ends.at(node) is None])
    source, subscriber = walk[0], net.names[net.owners[risk.subscriber.broker]]
    why = durability.reason
    return Draft(
        "MOM820",
        place,
        phrase("lost-in-outage", topic=topic.name, source=source, subscriber=subscriber, link=link.shown_id, why=why),
        durability.advice,
        Witness(source=source, destination=subscriber, topic=risk.topic, walk=walk),
        related=related,
        label="loses messages",
        data={"topic": topic.name, "link": link.id},
        wrong_value=durability.value,
        faults=route_sets(net, risk.routes),
    )


def _client_draft(end: EndNode, risk: Risk) -> Draft:
    durability, topic, client = risk.durability, risk.requirement.topic, end.client
    return Draft(
        "MOM820",
        client.place.at_setting(durability.location),
        phrase("client-loses-messages", topic=topic.name, client=client.name, why=durability.reason),
        durability.advice,
        affected=Affected((topic.name,)),
        related=(RelatedDraft(topic.durable_place, "`durable` is required here"),),
        label="loses messages",
        data={"topic": topic.name, "client": client.name},
    )
