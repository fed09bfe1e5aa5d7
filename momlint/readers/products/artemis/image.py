"""Describes where the Artemis images keep their data, and which ``broker.xml`` Apache's image loads.

Apache's start script creates an instance unless ``etc/broker.xml`` exists, and then copies ``etc-override`` over
``etc``.
"""

from __future__ import annotations

import re
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.network.hop_facts import Prerequisite
from momlint.model.network.locations import At
from momlint.readers.formats.containers import Container, commands_of
from momlint.readers.products.artemis.create_command import artemis_instance
from momlint.readers.products.container_files import StockImage, has_path, may_change_files, may_share_folder
from momlint.readers.products.data_folders import FolderLayout

INSTANCE: Final = "/var/lib/artemis-instance"
OVERRIDE: Final = f"{INSTANCE}/etc-override"
#: The instance folder in a pod of the operator.
POD_HOME: Final = "/home/jboss/amq-broker"
IMAGE: Final = StockImage(unknown_folders=(INSTANCE, "/opt/activemq-artemis", "/opt/artemis", "/opt/java"))
#: The instance folder and the ``VOLUME`` that holds the data, by image.
_INSTANCES: Final = {
    "apache/(?:activemq-)?artemis": (INSTANCE, INSTANCE),
    "vromero/activemq-artemis": ("/var/lib/artemis", "/var/lib/artemis/data"),
}


def is_stock(container: Container | None) -> bool:
    """Return whether a container runs Apache's image with its own start script."""
    if container is None or container.mounts is None or may_change_files(container):
        return False
    is_apache = re.fullmatch(r"(?:[^/]*\.[^/]*/)?apache/(?:activemq-)?artemis", container.repository) is not None
    has_command = bool(container.entrypoint) or [word.value for word in container.command] not in ([], ["run"])
    return is_apache and not has_command


def is_operated(container: Container) -> bool:
    """Return whether the operator creates a container."""
    return container.product == "artemis" and "CR_NAME" in container.environment


def _image_folders(container: Container) -> tuple[str, ...]:
    """Return the instance folder and the data volume of a known image, or an empty tuple."""
    host = r"(?:[^/]*\.[^/]*/)?"
    matching = (folders for name, folders in _INSTANCES.items() if re.fullmatch(host + name, container.repository))
    return () if container.is_process or is_operated(container) else next(matching, ())


def instance_folder(container: Container | None) -> str:
    """Return the folder of the instance that a container runs, or an empty string if it is unknown."""
    if container is None:
        return ""
    started = {artemis_instance([word.value for word in words]) for words in commands_of(container)} - {None}
    if started:
        folder = started.pop() if len(started) == 1 else None
        return folder if folder and folder.startswith("/") else ""
    return next(iter(_image_folders(container)), "")


def image_layout(container: Container | None) -> FolderLayout:
    """Return the volume that a container's image declares for its data."""
    return FolderLayout(image_volumes=_image_folders(container)[1:] if container else ())


def lacks(container: Container, path: str) -> bool:
    """Return whether no mount provides a path."""
    return has_path(container, path, StockImage()) is False


def has_own_store(container: Container | None) -> bool:
    """Return whether a container runs the stock image, and no other container can mount its data folder."""
    return container is not None and is_stock(container) and not may_share_folder(container)


def loading_prerequisite(container: Container, at: At) -> Prerequisite:
    """Return whether the stock image starts the mounted ``broker.xml`` at `at`."""
    service, in_instance, override = container.service.value, f"{INSTANCE}/etc/broker.xml", f"{OVERRIDE}/broker.xml"
    subject, advice = "the image loads this file", f"mount this file at `{override}`"
    extra = container.environment.get("EXTRA_ARGS")
    if not container.is_environment_known or (extra and "--etc" in extra.value):
        return Prerequisite(at, subject, None)
    if in_instance in container.paths:
        launcher = has_path(container, f"{INSTANCE}/bin/artemis", StockImage())
        return Prerequisite(at, subject, launcher, phrase("instance-not-created", service=service), advice)
    if override in container.paths:
        return Prerequisite(at, subject, is_met=True)
    is_met = False if lacks(container, in_instance) and lacks(container, override) else None
    return Prerequisite(at, subject, is_met, phrase("image-loads-other-file", service=service, path=override), advice)
