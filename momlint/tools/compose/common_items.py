"""States the items that every product has: its services, its volumes and the promises of the design."""

from __future__ import annotations

import hashlib
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from momlint.base.phrasing import listed
from momlint.base.versions import parse_version
from momlint.deployments.plans.items import NEW_FOLDER, NOTHING, RESTART, Difference, Effect, Item, Kind, Outcome
from momlint.model.recorded_plan import RecordedPlan
from momlint.model.topology.covering import covers
from momlint.model.topology.resolved import Topology
from momlint.plan.design import Design, Refusal, servers_by_host
from momlint.tools.compose.project import OVERRIDE_FILE, Service

_NEW_NEVER: Final = Outcome(
    Effect.NOTHING,
    "`never` holds for the messages that are published after that start. "
    "It takes back nothing that has arrived, or that waits in the queue of a link.",
)


def _other_volumes(change: Difference) -> Outcome:
    lost = [volume for volume in change.old["volumes"] if volume not in change.new["volumes"]]
    if not lost:
        return NOTHING
    reason = f"`{change.name}` would start without its data in {listed(lost)}"
    return Outcome(Effect.REFUSED, reason, f"keep the names and hosts of its present servers, or {NEW_FOLDER}")


def _other_broker(change: Difference) -> Outcome:
    reason = f"the volume `{change.name}` has the data of `{change.old['broker']}`, and not of `{change.new['broker']}`"
    return Outcome(Effect.REFUSED, reason, f"restore that name, give the server another host name, or {NEW_FOLDER}")


def _other_image(change: Difference) -> Outcome:
    """Accept a later patch release. Another minor release may need an upgrade step, or be unable to read the data."""
    images = change.old["image"], change.new["image"]
    old, new = (parse_version(image.rpartition(":")[2], "the image").numbers for image in images)
    if old[:2] == new[:2] and old <= new:
        return NOTHING
    reason = f"`{images[0]}` has written the volume `{change.name}`, and `{images[1]}` may be unable to read it"
    advice = f"keep `version`, and follow the product's upgrade guide with `image` in {OVERRIDE_FILE}"
    return Outcome(Effect.REFUSED, reason, advice)


def _wider_never(change: Difference) -> Outcome:
    return NOTHING if {*change.new["brokers"]} <= {*change.old["brokers"]} else _NEW_NEVER


PROJECT: Final = Kind("project", "routing", NOTHING, NOTHING)
SERVICE: Final = Kind("service", "brokers", RESTART, RESTART, {"digest": RESTART})
BROKER: Final = Kind("broker", "brokers", NOTHING, NOTHING, {"volumes": _other_volumes})
VOLUME: Final = Kind("volume", "brokers", NOTHING, NOTHING, {"broker": _other_broker, "image": _other_image})
NEVER: Final = Kind("never", "topics", _NEW_NEVER, NOTHING, {"brokers": _wider_never})


def product_refusals(earlier: RecordedPlan, design: Design) -> list[Refusal]:
    """Return a refusal if a folder's brokers run another product."""
    topology = design.topology
    place = topology.section_places.get(PROJECT.section, topology.place).key
    return [
        Refusal(place, f"the volumes of this folder have the data of `{values['product']}`", NEW_FOLDER)
        for values in earlier.get(PROJECT.noun, {}).values()
        if values["product"] != topology.product
    ]


def common_kinds(design: Design) -> list[Kind]:
    """Return the kinds of `common_items`."""
    return [PROJECT, SERVICE, BROKER, VOLUME, NEVER, _durable_kind(design.topology)]


def common_items(design: Design, services: Sequence[Service]) -> Iterator[Item]:
    """Yield the items of a design and its services. Each service has its `files_digest`."""
    topology = design.topology
    yield Item(PROJECT, "brokers", {"product": topology.product}, topology.place)
    for service in services:
        if not (service.runs_once or service.only_waits):
            yield Item(SERVICE, service.name, {"digest": _definition_digest(service)}, topology.place)
    yield from volume_items(design, {service.name: service.image for service in services if service.data_folder})
    durable_kind = _durable_kind(topology)
    for topic in topology.topics:
        if topic.never:
            yield Item(NEVER, topic.name, {"brokers": _names(topology, [*topic.never])}, topic.place.key)
        if topic.durable:
            ends = {
                "publishers": _names(topology, topic.publishers),
                "subscribers": _names(topology, topic.subscribers),
            }
            yield Item(durable_kind, topic.name, {"filter": topic.filter, **ends}, topic.place.key)


def volume_items(design: Design, images: Mapping[str, str]) -> Iterator[Item]:
    """Yield the brokers with their volumes. `images` has the image of each service that has a volume."""
    for broker, servers in zip(design.topology.brokers, servers_by_host(design, images), strict=True):
        for host, server in servers.items():
            yield Item(VOLUME, f"{host}-data", {"broker": broker.id, "image": images[host]}, server.place.key)
        if servers:
            volumes = sorted(f"{host}-data" for host in servers)
            yield Item(BROKER, broker.id, {"volumes": volumes}, next(iter(servers.values())).place.key)


def _definition_digest(service: Service) -> str:
    """Return a digest of the fields whose change makes Compose recreate a service."""
    definition = repr(replace(service, comment="", depends_on={}))
    return hashlib.sha256(definition.encode()).hexdigest()[:16]


def _names(topology: Topology, brokers: Sequence[int]) -> list[str]:
    return sorted(topology.brokers[broker].id for broker in brokers)


def _durable_kind(topology: Topology) -> Kind:
    rule = partial(_lost_routes, topology)
    return Kind("durable entry", "topics", NOTHING, rule, dict.fromkeys(("filter", "publishers", "subscribers"), rule))


def _lost_routes(topology: Topology, change: Difference) -> Outcome:
    """Return a loss unless the design's durable entries still have every route of an earlier one."""
    old = change.old
    receivers: dict[str, set[str]] = defaultdict(set)
    for topic in topology.topics:
        if topic.durable and covers(topic.filter, old["filter"], topology.key_syntax):
            subscribers = _names(topology, topic.subscribers)
            for publisher in _names(topology, topic.publishers):
                receivers[publisher].update(subscribers)
    lost = {publisher: {*old["subscribers"]} - receivers[publisher] for publisher in old["publishers"]}
    publishers = [publisher for publisher, missing in lost.items() if missing]
    if not publishers:
        return NOTHING
    route = f"from {listed(publishers)} to {listed(sorted(set().union(*lost.values())))}"
    return Outcome(Effect.LOSS, f"`{old['filter']}` is no longer durable {route}, so its waiting messages may be lost")
