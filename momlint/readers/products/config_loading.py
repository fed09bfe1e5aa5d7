"""Records whether a stock image loads the configuration file that its container mounts.

The result is a `Prerequisite`: a condition that must hold before the broker's links can work.
"""

from __future__ import annotations

import posixpath

from momlint.base.phrasing import phrase
from momlint.model.network.hop_facts import Prerequisite
from momlint.model.network.locations import At
from momlint.readers.formats.containers import Container
from momlint.readers.formats.filesystem import Mount, below
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.container_files import may_change_files


def is_predictable(container: Container) -> bool:
    """Return whether the repository shows all the files of a container, apart from those of its image."""
    return container.mounts is not None and not may_change_files(container)


def config_mount(container: Container, path: str) -> Mount | None:
    """Return the mount whose purpose is to provide a file: the file itself, or the folder that directly holds it."""
    mount = next((mount for mount in container.mounts or () if below(path, mount.target) is not None), None)
    return mount if mount is not None and mount.target in (path, posixpath.dirname(path)) else None


def loaded_config(at: At, path: str) -> Prerequisite:
    """Return the met prerequisite of a stock container that loads `path`, or no file if that is empty."""
    return Prerequisite(at, f"the container loads `{path}`" if path else "the container needs no file", is_met=True)


def unloaded_config(broker: BrokerBuilder, container: Container, mount: Mount, path: str, advice: str) -> Prerequisite:
    """Return the broken prerequisite of a stock container that never loads the configuration at `path`.

    The caller reads that file as the broker's configuration, so that its links still count for loops.
    """
    fault = phrase("config-never-loaded", service=container.service.value, path=path)
    return Prerequisite(
        broker.at(mount.at.sourced()), f"the container loads `{path}`", is_met=False, fault=fault, advice=advice
    )
