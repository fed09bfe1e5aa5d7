"""Decides what a run of ``render`` will put into a folder, and what that changes on its brokers. It writes nothing.

`earlier_plan` finds the plan that the brokers may run. A list of format 1 has none, so the folder's files supply it.
Besides the items of its product, every plan has services, volumes and the promises of the design. `next_start` says in
a few sentences what the next start does to the running brokers.
"""

from __future__ import annotations

import hashlib
import os
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

import yaml

from momlint.base.errors import UsageError
from momlint.base.phrasing import listed
from momlint.base.versions import parse_version
from momlint.checking.options import Options
from momlint.deployments.plans.comparison import (
    NEW_FOLDER,
    NOTHING,
    RESTART,
    Change,
    Difference,
    Effect,
    Item,
    Kind,
    Outcome,
    next_record,
)
from momlint.model.written_files import COMPOSE_FILE, FileList, RecordedPlan
from momlint.plan.design import Design, Refusal, servers_by_host
from momlint.readers.formats.compose import MAIN_NAMES
from momlint.readers.formats.compose.selection import OVERRIDE_NAMES
from momlint.tools.compose.printing import completed, printed, product_module, project_name
from momlint.tools.compose.project import OVERRIDE_FILE, OWNER_FOLDER, SECRETS_FOLDER, Project, Service
from momlint.tools.folders.changes import change_sentences, promise_items, promise_kinds
from momlint.tools.folders.folder import Folder
from momlint.tools.folders.owner import OTHER_FOLDER, OwnerLayout, owner_contents
from momlint.tools.folders.target import Numbers, Refused, Rendering, encoded, rendering_in

_IMAGES_OF_FORMAT_1: Final = {
    "apache/kafka": "kafka",
    "eclipse-mosquitto": "mosquitto",
    "nats": "nats",
    "rabbitmq": "rabbitmq",
}

_MOMENT: Final = "after that start"
OWNER_LAYOUT: Final = OwnerLayout("Compose", OVERRIDE_NAMES.__contains__, OWNER_FOLDER, SECRETS_FOLDER)

PROJECT: Final = Kind("project", "routing", NOTHING, NOTHING)
SERVICE: Final = Kind("service", "brokers", RESTART, RESTART, {"digest": RESTART})


def rendering_of(design: Design, folder: Folder, options: Options, allows_loss: bool) -> Rendering[Project]:
    """Return the next state of a folder. Raises `Refused`, `Edited`, `TooLarge`, `UsageError` and `OSError`."""
    _require_no_other_project(folder)
    numbers = Numbers(folder.list.numbers)
    earlier = earlier_plan(folder, design, numbers)
    # The plan of a product cannot read the items of another.
    if refusals := product_refusals(earlier, design):
        raise Refused(refusals)
    design = design.after(earlier, allows_loss=allows_loss)
    project = printed(design, numbers)
    # The volumes have the project's name, so a renamed design keeps it.
    name = folder.list.project or project_name(design, folder.path)

    # The labels in compose.yaml depend on all other files, including the edited ones that stay.
    mounted = encoded(project.files)
    replaced = {*mounted, *folder.unedited_files(), COMPOSE_FILE}.difference(folder.kept_edits(mounted))
    of_owner = owner_contents(folder, OWNER_LAYOUT, replaced, design.loaded, options.max_bytes)
    project = completed(project, name, mounted | encoded(project.owner_files) | of_owner)
    items = [*common_items(design, project.services), *project.items]
    project = replace(project, items=items, kinds=[*common_kinds(design), *project.kinds])
    rendering = rendering_in(folder, design, project, of_owner, FileList(project=name, numbers=numbers.series))
    if COMPOSE_FILE in rendering.update.kept:
        return replace(rendering, of_owner=of_owner | {COMPOSE_FILE: folder.own_content(COMPOSE_FILE) or b""})
    return rendering


def _require_no_other_project(folder: Folder) -> None:
    for name in MAIN_NAMES:
        if name != COMPOSE_FILE and os.path.lexists(folder.located(name)):
            problem = f"nothing was written, because {folder.located(name)} is another Compose project"
            raise UsageError(problem, f"Compose would ignore it beside `{COMPOSE_FILE}`; {OTHER_FOLDER}")


def earlier_plan(folder: Folder, design: Design, numbers: Numbers) -> RecordedPlan:
    """Return the recorded plan of a folder, which is empty for a new one. Raises `Refused` and `OSError`."""
    if not folder.list.is_format_1:
        return folder.list.plan
    files = folder.unedited_files()
    if COMPOSE_FILE not in files:
        reason = f"only the unedited `{COMPOSE_FILE}` of the last run has the names of the volumes"
        raise Refused([Refusal(design.topology.place, reason, f"restore that file, or {NEW_FOLDER}")])
    services = yaml.load(files[COMPOSE_FILE], yaml.CSafeLoader)["services"] or {}
    images = {name: service["image"] for name, service in services.items()}
    known = (_IMAGES_OF_FORMAT_1.get(image.rpartition(":")[0]) for image in images.values())
    product = next(filter(None, known), design.topology.product)
    project = {PROJECT.noun: {"brokers": {"product": product}}}
    if product != design.topology.product:
        return project
    with_volume = {name: image for name, image in images.items() if _has_volume(name, services[name])}
    _require_known_volumes(design, [*with_volume])
    lasting: RecordedPlan = {
        SERVICE.noun: {name: {"digest": ""} for name in services if services[name]["restart"] == "unless-stopped"}
    }
    volumes = next_record({}, volume_items(design, with_volume))
    read_files = getattr(product_module(design), "plan_of_files", None)
    return {**project, **lasting, **volumes, **(read_files(design, files, numbers) if read_files else {})}


def _has_volume(name: str, service: dict[str, list[str]]) -> bool:
    return any(volume.startswith(f"{name}-data:") for volume in service.get("volumes", ()))


def _require_known_volumes(design: Design, hosts: list[str]) -> None:
    """Refuse a design without the server of a volume. The files do not say which broker and routes it served."""
    present = {host for servers in servers_by_host(design, hosts) for host in servers}
    if lost := [f"{host}-data" for host in hosts if host not in present]:
        place = design.topology.section_places.get(VOLUME.section, design.topology.place).key
        reason = f"no server would have the data in {listed(lost)}, and the list of 0.11 does not say what it is"
        raise Refused([Refusal(place, reason, "render the design with those servers first, and change it afterwards")])


def next_start(changes: Sequence[Change], plan: RecordedPlan) -> Iterator[str]:
    """Return the sentences about the accepted `changes`, which lead to `plan`."""
    of_services = _service_clauses([change for change in changes if change.noun == SERVICE.noun], plan)
    return change_sentences(changes, "The next start", "This run adds no restart to the next start.", of_services)


def _service_clauses(changes: Sequence[Change], plan: RecordedPlan) -> list[str]:
    started = [change.difference.name for change in changes if not change.difference.old]
    stopped = [change.difference.name for change in changes if not change.difference.new]
    others = {*started, *stopped}
    restarted = [change.difference.name for change in changes if change.difference.name not in others]
    verbs = {"restarts": restarted, "starts": started, "stops": stopped}
    clauses = [f"{verb} {listed(names)}" for verb, names in verbs.items() if names]
    if any(f"{name}-data" in plan.get(VOLUME.noun, {}) for name in stopped):
        clauses[-1] += ", whose volume stays" if len(stopped) == 1 else ", whose volumes stay"
    return clauses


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


BROKER: Final = Kind("broker", "brokers", NOTHING, NOTHING, {"volumes": _other_volumes})
VOLUME: Final = Kind("volume", "brokers", NOTHING, NOTHING, {"broker": _other_broker, "image": _other_image})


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
    return [PROJECT, SERVICE, BROKER, VOLUME, *promise_kinds(design.topology, _MOMENT)]


def common_items(design: Design, services: Sequence[Service]) -> Iterator[Item]:
    """Yield the items of a design and its services. Each service has its `files_digest`."""
    topology = design.topology
    yield Item(PROJECT, "brokers", {"product": topology.product}, topology.place)
    for service in services:
        if not (service.runs_once or service.only_waits):
            yield Item(SERVICE, service.name, {"digest": _definition_digest(service)}, topology.place)
    yield from volume_items(design, {service.name: service.image for service in services if service.data_folder})
    yield from promise_items(topology, _MOMENT)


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
