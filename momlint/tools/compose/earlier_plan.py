"""Finds the plan that a folder's brokers may run. A list of format 1 has none, so the folder's files supply it."""

from __future__ import annotations

from typing import Final

import yaml

from momlint.base.phrasing import listed
from momlint.deployments.plans.comparison import next_record
from momlint.deployments.plans.items import NEW_FOLDER
from momlint.model.recorded_plan import RecordedPlan
from momlint.model.written_files import COMPOSE_FILE
from momlint.plan.design import Design, Refusal, servers_by_host
from momlint.tools.compose.common_items import PROJECT, SERVICE, VOLUME, volume_items
from momlint.tools.compose.folder import Folder
from momlint.tools.compose.numbers import Numbers
from momlint.tools.compose.printing import product_module
from momlint.tools.compose.project import Refused

_IMAGES_OF_FORMAT_1: Final = {
    "apache/kafka": "kafka",
    "eclipse-mosquitto": "mosquitto",
    "nats": "nats",
    "rabbitmq": "rabbitmq",
}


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
