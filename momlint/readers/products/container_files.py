"""Decides whether a container has a file, and whether files and passwords are deployed as the repository shows them.

A *stock image* is a product's published image, without changes. `loaded_config` and `unloaded_config` record whether it
loads the configuration file that its container mounts. The result is a `Prerequisite`: a condition that must hold
before the broker's links can work.
"""

from __future__ import annotations

import os
import posixpath
import re
from collections.abc import Collection, Sequence
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.model.network.hop_facts import Prerequisite
from momlint.model.network.locations import At
from momlint.readers.formats.containers import Container
from momlint.readers.formats.filesystem import Mount, below
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.distributions import is_stock_image
from momlint.source.placeholders import unknown_names

#: What the base system of an image, the runtime or an admission webhook may provide.
_SYSTEM_PATH: Final = re.compile(
    r"/(?:bin|dev|lib|lib64|proc|sbin|sys|usr|vault|var/run/secrets|run/secrets/kubernetes\.io"
    r"|etc/(?:ssl[\d.]*|pki|ca-certificates|passwd|group|hosts|hostname))(?:/|$)|/(?:etc|tmp|var|run|opt|home)?$"
)
#: A program that may prepare files before it starts the broker. The images' own entrypoints do not.
_START_SCRIPT: Final = re.compile(r"(?!docker-entrypoint\.sh$)(?:.*\.(?:sh|bash|py)|.*entrypoint.*|(?:ba|a)?sh|.*\$.*)")
_SERVER_SCRIPT: Final = re.compile(
    r"(?:^|/)(?:kafka-server-start|(?:connect|kafka)-mirror-maker|start-kafka|scripts/kafka/run)\.sh$"
)
_CONFIG_FOLDERS: Final = ("conf", "etc", "etc-override")
_STAND_IN: Final = re.compile(
    r"[<>{}*]|\.\.\."  # <password>, {{ password }}, ****, abc...
    r"|^[A-Z_%@-]+$"  # BROKER_PASSWORD
    r"|^\$[A-Z_(]"  # $PASSWORD, $(cat secret)
    r"|^(?:__|%|@@).+(?:__|%|@@)$"  # __password__, %password%, @@password@@
    r"|(?i:xxx|redacted|change.?(?:me|this)|replace|placeholder|^your|^todo$|[-_ ]here$)"  # ChangeMe, password-here
)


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


class StockImage(NamedTuple):
    """What a product knows about its stock image. `paths` are the files and folders that it ships or creates.

    `unknown_folders` are those in which it may have further files. The folders of the base system need not be listed.
    """

    paths: Collection[str] = ()
    unknown_folders: Collection[str] = ()
    #: The folder in which the broker starts, if it resolves relative paths from there.
    working_dir: str = ""


def is_stand_in(text: str) -> bool:
    """Return whether a user name or a password looks like text that a person or a script replaces before it is used."""
    return _STAND_IN.search(text) is not None


def may_change_files(container: Container) -> bool:
    """Return whether a build step, a script, an init container or a hook may write files that momlint does not see."""
    main = [*container.entrypoint, *container.command]
    has_script = bool(main) and _START_SCRIPT.fullmatch(posixpath.basename(main[0].value)) is not None
    if has_script and main[0].value not in container.paths:  # The product's own server program may be a script.
        has_script = not _SERVER_SCRIPT.search(main[0].value)
    has_steps = bool(container.steps or container.edited or container.is_scripted or container.has_helpers)
    return has_script or (has_steps and not container.is_prepared) or container.is_built


def doubt_about_container(container: Container) -> str:
    """Return what may make a container's broker differ from its files, or an empty string."""
    name = container.service.value
    if container.declared is not None:
        return ""
    if container.is_process or not container.image:
        return f"`{name}` has settings that these files do not show"
    if doubt := doubt_about_image(container):
        return doubt
    if may_change_files(container._replace(is_built=False)):
        return f"a script of `{name}` changes its settings"
    if not container.is_environment_known:
        return f"variables that were not read change the settings of `{name}`"
    return ""


def doubt_about_image(container: Container) -> str:
    """Return the doubt about a container whose image may prepare the broker in an unknown way, or an empty string."""
    if container.declared is not None or container.is_process or not container.image:
        return ""
    if is_stock_image(container.repository) and (container.is_build_plain or not container.is_built):
        return ""
    return f"the custom image of `{container.service.value}` changes its settings"


def may_share_folder(container: Container) -> bool:
    """Return whether a container may mount a data folder that another container mounts too."""
    has_unknown_content = bool(container.opaque)  # For example, a named volume.
    if container.mounts is None or has_unknown_content:
        return True
    target_names = (posixpath.basename(mount.target) for mount in container.mounts if mount.name)
    return any(map(_may_be_data_folder, target_names))


def may_share_volume(container: Container) -> bool:
    """Return whether a container's replicas may mount one data folder. A claim template gives each its own."""
    if container.volumes is None:
        return True
    shared = (volume for volume in container.volumes if volume.source or volume.is_lasting is None)
    return any(_may_be_data_folder(posixpath.basename(volume.target)) for volume in shared)


def _may_be_data_folder(name: str) -> bool:
    """Return whether the last part of a mount's target may name a data folder. A name with a dot counts as a file."""
    return "." not in name and name not in _CONFIG_FOLDERS


def has_path(container: Container, path: str, stock: StockImage | None) -> bool | None:
    """Return whether a container has a file or a folder when its broker starts, or None if that is unknown.

    `stock` is None unless the container runs the product's stock image. A folder of the host never proves that a file
    is missing, because operators keep passwords, keys and generated files out of the repository.
    """
    if path and stock is not None and stock.working_dir and not may_change_files(container):
        path = posixpath.join(container.working_dir or stock.working_dir, path)
    if not path.startswith("/") or unknown_names(path):
        return None
    path = posixpath.normpath(path)
    if path in container.paths and path not in container.edited:
        return True
    if container.mounts is None:
        return None
    if _has_mount_inside(path, container.mounts):
        return True
    exists = _in_mounts_or_image(container.mounts, path, stock)
    if exists is False and (stock is None or may_change_files(container)):
        return None
    return exists


def file_prerequisite(
    container: Container, path: str, stock: StockImage | None, *, setting: str, at: At, links: tuple[At, ...] = ()
) -> Prerequisite:
    """Return the prerequisite that the path in the setting at `at` exists.

    `links` locates the routes that need the path. If there are none, the whole broker needs the path.
    """
    subject = f"the container has `{path}`"
    is_met = has_path(container, path, stock)
    if is_met is not False:
        return Prerequisite(at, subject, is_met, links=links)
    if links:
        fault = phrase("link-file-missing", setting=setting, path=path, service=container.service.value)
    else:
        fault = phrase("needed-file-missing", setting=setting, path=path, service=container.service.value)
    advice = "mount it at that path, or correct the path"
    if not path.startswith("/"):
        advice = "write an absolute path; a relative one starts at the container's working directory"
    return Prerequisite(at, subject, is_met=False, fault=fault, advice=advice, links=links)


def _has_mount_inside(folder: str, mounts: Sequence[Mount]) -> bool:
    """Return whether something is mounted inside a folder. A mount at the folder itself does not count."""
    return any(below(mount.target, folder) for mount in mounts)


def _is_at_or_below(path: str, folder: str) -> bool:
    return below(path, folder) is not None


def _in_mounts_or_image(mounts: Sequence[Mount], path: str, stock: StockImage | None) -> bool | None:
    """Return whether a path exists, or None if that is unknown.

    The first mount that covers the path decides. If no mount covers it, the image decides.
    """
    for mount in mounts:
        relative_path = below(path, mount.target)
        if relative_path is not None:
            return _in_mount(mount, relative_path, mounts)
    if any(unknown_names(mount.target) for mount in mounts):
        return None
    return None if stock is None else _in_image(stock, path)


def _in_mount(mount: Mount, relative_path: str, mounts: Sequence[Mount]) -> bool | None:
    """Return whether one of the `mounts` has a path, or None if that is unknown. An empty path is the mount itself."""
    if mount.unknown or unknown_names(mount.target):
        return None
    is_embedded_file = bool(mount.content)
    if is_embedded_file and not relative_path:
        return True
    is_from_host = bool(mount.name) and not is_embedded_file
    if is_from_host:
        host_path = os.path.join(mount.name, relative_path) if relative_path else mount.name
        return True if os.path.exists(host_path) and not mount.ignored.excludes(host_path) else None
    # The known files of a volume or a Secret are mounts of their own. Without any, it is there to be filled.
    lists_its_files = _has_mount_inside(mount.target, mounts)
    return False if mount.hides and lists_its_files and relative_path else None


def _in_image(stock: StockImage, path: str) -> bool | None:
    """Return whether the stock image has a path, or None if that is unknown."""
    if any(_is_at_or_below(shipped, folder=path) for shipped in stock.paths):
        return True
    is_unknown = _SYSTEM_PATH.match(path) or any(_is_at_or_below(path, folder) for folder in stock.unknown_folders)
    return None if is_unknown else False
