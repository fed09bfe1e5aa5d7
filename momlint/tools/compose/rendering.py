"""Decides what a run of ``render`` will put into a folder, and what that changes on its brokers. It writes nothing.

`earlier_plan` finds the plan that the brokers may run. A list of format 1 has none, so the folder's files supply it.
Besides the items of its product, every plan has services, volumes and the promises of the design. `next_start` says in
a few sentences what the next start does to the running brokers.
"""

from __future__ import annotations

import hashlib
import os
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Final, NamedTuple

import yaml

from momlint.base.phrasing import counted, joined, listed
from momlint.base.versions import parse_version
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
    changes_of,
    next_record,
)
from momlint.model.topology.covering import covers
from momlint.model.topology.named_files import digest_of_design
from momlint.model.topology.resolved import Topology
from momlint.model.written_files import COMPOSE_FILE, FileList, RecordedPlan, digest
from momlint.plan.design import Design, Refusal, servers_by_host
from momlint.tools.compose.folder import Conflicts, Folder, Update
from momlint.tools.compose.owner import owner_contents
from momlint.tools.compose.printing import completed, printed, product_module, project_name
from momlint.tools.compose.project import OVERRIDE_FILE, Numbers, Project, Refused, Service

_IMAGES_OF_FORMAT_1: Final = {
    "apache/kafka": "kafka",
    "eclipse-mosquitto": "mosquitto",
    "nats": "nats",
    "rabbitmq": "rabbitmq",
}

#: The most items of one kind that a sentence names. It counts more.
_NAMED: Final = 2
_MOST_SENTENCES: Final = 5

_NEW_NEVER: Final = Outcome(
    Effect.NOTHING,
    "`never` holds for the messages that are published after that start. "
    "It takes back nothing that has arrived, or that waits in the queue of a link.",
)

PROJECT: Final = Kind("project", "routing", NOTHING, NOTHING)
SERVICE: Final = Kind("service", "brokers", RESTART, RESTART, {"digest": RESTART})


class Rendering(NamedTuple):
    """A project with the `contents` of its written files. `of_owner` has the other files that stay in its folder."""

    project: Project
    contents: Mapping[str, bytes]
    of_owner: Mapping[str, bytes]
    update: Update
    changes: list[Change]
    new_list: FileList

    @property
    def unedited(self) -> dict[str, bytes]:
        """Return the files of the folder as if its owner had changed none."""
        return {**self.contents, **_encoded(self.project.owner_files)}

    @property
    def future(self) -> dict[str, bytes]:
        """Return the files of the folder as they will be."""
        return {**self.unedited, **self.of_owner}


def rendering_of(design: Design, folder: Folder, max_bytes: int, *, allows_loss: bool) -> Rendering:
    """Return the next state of a folder. Raises `Refused`, `Edited`, `TooLarge`, `UsageError` and `OSError`."""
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
    mounted = _encoded(project.files)
    replaced = {*mounted, *folder.unedited_files(), COMPOSE_FILE}.difference(folder.kept_edits(mounted))
    of_owner = owner_contents(folder, replaced, design.loaded, max_bytes)
    project = completed(project, name, mounted | _encoded(project.owner_files) | of_owner)
    contents = _encoded(project.files)
    try:
        update = folder.update_for(contents)
    except Conflicts as conflicts:
        raise Edited(conflicts, project) from None
    if COMPOSE_FILE in update.kept:
        of_owner[COMPOSE_FILE] = folder.own_content(COMPOSE_FILE) or b""

    items = [*common_items(design, project.services), *project.items]
    changes = changes_of(earlier, items, [*common_kinds(design), *project.kinds], design.topology) if earlier else []
    design_path = os.path.relpath(os.path.realpath(design.loaded.source.file), os.path.realpath(folder.path))
    new_list = FileList(
        design=design_path.replace(os.sep, "/"),
        topology=design.topology.name,
        project=name,
        design_digest=digest_of_design(design.loaded),
        numbers=numbers.series,
        plan=next_record(earlier, items),
        files={file: digest(content) for file, content in contents.items()},
    )
    return Rendering(project, contents, of_owner, update, changes, new_list)


class Edited(Exception):
    """The files of a project would replace what momlint did not write."""

    def __init__(self, conflicts: Conflicts, project: Project) -> None:
        super().__init__(conflicts)
        self.conflicts, self.project = conflicts, project


def _encoded(files: Mapping[str, str]) -> dict[str, bytes]:
    return {path: files[path].encode() for path in sorted(files)}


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
    """Yield the sentences about the accepted `changes`, which lead to `plan`."""
    of_services = _service_clauses([change for change in changes if change.noun == SERVICE.noun], plan)
    of_jobs = _job_clauses([change for change in changes if change.outcome.effect is Effect.JOB])
    if of_services:
        yield f"The next start {_series(of_services)}."
    if of_jobs:
        yield f"{'It' if of_services else 'The next start'} {_series(of_jobs)}."
    if not (of_services or of_jobs):
        yield "This run adds no restart to the next start."
    reasons = [*dict.fromkeys(change.outcome for change in changes if change.outcome.reason)]
    sentences = [outcome.reason for outcome in reasons if outcome.effect is not Effect.LOSS]
    yield from sentences[:_MOST_SENTENCES]
    if len(sentences) > _MOST_SENTENCES:
        yield f"The same holds for {counted(len(sentences) - _MOST_SENTENCES, 'further change')}."
    yield from (f"You allowed a loss: {outcome.reason}." for outcome in reasons if outcome.effect is Effect.LOSS)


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


def _job_clauses(changes: Sequence[Change]) -> list[str]:
    names: dict[str, dict[str, dict[str, None]]] = {verb: defaultdict(dict) for verb in ("adds", "changes", "retires")}
    for change in changes:
        name, old, new = change.difference
        if not old:
            names["adds"][change.noun][name] = None
        elif not new:
            names["retires"][change.noun][name] = None
        elif name not in names["adds"].get(change.noun, ()):
            names["changes"][change.noun][name] = None
    return [
        f"{verb} {joined([_items(noun, [*of_noun]) for noun, of_noun in by_noun.items()])}"
        for verb, by_noun in names.items()
        if by_noun
    ]


def _items(noun: str, names: Sequence[str]) -> str:
    if len(names) == 1:
        return f"the {noun} {listed(names)}"
    count = counted(len(names), noun)
    return count if len(names) > _NAMED else f"the {count.partition(' ')[2]} {listed(names)}"


def _series(clauses: Sequence[str]) -> str:
    """Join clauses that may have an "and" of their own."""
    return clauses[0] if len(clauses) == 1 else f"{', '.join(clauses[:-1])}, and {clauses[-1]}"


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
