"""Provide the values of the studio's forms. An element has a form only if the studio can write its change."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Any

from momlint.tools.studio.attributes import figure, written_tolerate
from momlint.tools.studio.backlogs import backlog_form
from momlint.tools.studio.failure_sets import written_sets
from momlint.tools.studio.fields import offered_fields
from momlint.tools.studio.overrides import overridable_links
from momlint.tools.studio.removing import has_id
from momlint.tools.studio.requests import INTERESTS
from momlint.tools.studio.takeovers import written_takeovers
from momlint.tools.studio.tolerances import written_cases
from momlint.tools.studio.written_fields import BROKER_KEYS, LINK_KEYS, TOPIC_KEYS, written_values

if TYPE_CHECKING:
    from momlint.findings import Place
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.model import BrokerEntry
    from momlint.model.topology.resolved import Broker, Link
    from momlint.tools.view.form import Picture


def forms(loaded: LoadedTopology, picture: Picture, *, is_design: bool) -> dict[str, Any]:
    """Return the form values for the entries of a topology, and the fields that its product has.

    ``links`` follows the links of `picture`. If it `is_design`, that diagram shows the deployed links. Each ``shared``
    is the location of the entry that also declares other elements, or else empty.
    """
    topology = loaded.topology
    assert topology is not None
    overridable = overridable_links(loaded)
    # A design may leave its protocol to the deployment.
    is_bridged = topology.protocol == "relay" or picture.kind == "relayed"
    links = [
        _link_form(loaded, link, is_bridged=is_bridged) | {"overridable": link.id in overridable}
        for link in topology.links
    ]
    return {
        "relayed": is_bridged,
        "fields": offered_fields(topology.product, is_bridged=is_bridged, is_design=is_design),
        "product": topology.product or "",
        "brokers": [
            _broker_form(loaded, broker.id, broker, broker.place) | _members(loaded, broker.id)
            for broker in topology.brokers
        ],
        "links": _by_deployed_link(links, picture) if is_design else links,
        "topics": [
            {
                "name": topic.name,
                "shared": _shared(loaded, topic.place),
                "publishers": [topology.brokers[broker].id for broker in topic.publishers],
                "subscribers": [topology.brokers[broker].id for broker in topic.subscribers],
                "max_latency_ms": _shown(topic.max_latency_ms, None),
                "max_hops": _shown(topic.max_hops, None),
                "duplicates": topic.allows_duplicates,
                "tolerate": written_tolerate(loaded, topic) or "",
                **written_values(loaded, topic.place, TOPIC_KEYS),
            }
            for topic in topology.topics
        ],
        "takeovers": [{"name": entry.name, "targets": entry.targets} for entry in written_takeovers(loaded)],
        "colours": [{"name": entry.name, "failed": entry.failed} for entry in written_sets(loaded, "colour")],
        "groups": [{"name": entry.name, "failed": entry.failed} for entry in written_sets(loaded, "group")],
        "tolerances": [
            {**case.values, "topic": case.topic, "number": case.number, "text": case.text}
            for case in written_cases(loaded)
        ],
        "interests": [
            {
                "section": section,
                "number": number,
                "shared": _shared(loaded, interest.place),
                "at": topology.brokers[interest.broker].id,
                "filter": interest.filter,
            }
            for section, interests in zip(INTERESTS, (topology.subscriptions, topology.publications), strict=True)
            for number, interest in enumerate(interests or ())
        ],
    }


def _broker_form(loaded: LoadedTopology, name: str, broker: Broker | BrokerEntry, place: Place) -> dict[str, Any]:
    return {
        "name": name,
        "shared": _shared(loaded, place, is_cluster=name in loaded.origins.members),
        "site": broker.site or "",
        "address": broker.address or "",
        "tags": list(broker.tags or ()),
        "processing_ms": _shown(broker.processing_ms, 0.0),
        "transit": broker.transit,
        **written_values(loaded, place, BROKER_KEYS),
    }


def _members(loaded: LoadedTopology, cluster: str) -> dict[str, Any]:
    """Return the forms of the members of a cluster, or nothing for a plain broker."""
    members = loaded.origins.members.get(cluster)
    if not members:
        return {}
    return {"members": [_broker_form(loaded, member.name, member.entry, member.place) for member in members]}


def _by_deployed_link(designed: list[dict[str, Any]], picture: Picture) -> list[dict[str, Any] | None]:
    """Return the form of the designed link for each deployed one, or None if there is not exactly one."""
    by_ends: dict[tuple[str, str], list[dict[str, Any]]] = defaultdict(list)
    for form in designed:
        by_ends[form["from"], form["to"]].append(form)
        if not form["one_way"]:
            by_ends[form["to"], form["from"]].append(form)
    candidates = (by_ends[picture.brokers[link.tail].id, picture.brokers[link.head].id] for link in picture.links)
    return [found[0] if len(found) == 1 else None for found in candidates][: picture.declared_links]


def _shared(loaded: LoadedTopology, place: Place, *, is_cluster: bool = False) -> str:
    match = loaded.origins.match_of(place)
    if match is None and not is_cluster:
        return ""
    file, span, _ = loaded.locate(place if match is None else match.entry)
    return f"{file}:{span.start.line}"


def _link_form(loaded: LoadedTopology, link: Link, *, is_bridged: bool) -> dict[str, Any]:
    topology = loaded.topology
    assert topology is not None
    shared = _shared(loaded, link.place)
    form: dict[str, Any] = {
        "id": link.id,
        "shared": shared,
        "name": link.id if not shared and has_id(loaded, link) else "",
        "from": topology.brokers[link.tail].id,
        "to": topology.brokers[link.head].id,
        "one_way": link.one_way,
        "cost": _shown(link.cost, 1.0),
        "cost_back": _shown(link.cost_back, link.cost),
        "latency_ms": _shown(link.latency_ms, 0.0),
        "latency_ms_back": _shown(link.latency_ms_back, link.latency_ms),
        "availability": _shown(link.availability, None),
    }
    if not is_bridged:
        return form
    filters = [
        {
            "filter": entry.filter,
            "strip": entry.strip,
            "add": entry.add,
            "deny": entry.deny,
            "to": entry.to or "",
            "to_syntax": entry.to_syntax or "",
        }
        for entry in link.filters or ()
    ]
    return form | {
        "kind": link.kind or "",
        "connection": link.connection or "",
        "max_hops": _shown(link.max_hops, None),
        "filters": None if link.filters is None else filters,
        **backlog_form(link, form["from"], form["to"]),
        **written_values(loaded, link.place, LINK_KEYS),
    }


def _shown(value: float | None, usual: float | None) -> str:
    return figure(value, usual) or ""
