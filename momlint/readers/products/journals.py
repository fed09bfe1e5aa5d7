"""Describes the journal in which an ActiveMQ or Artemis broker keeps all its persistent messages."""

from __future__ import annotations

import hashlib
import posixpath
import re
from collections.abc import Sequence
from typing import Final, Literal, NamedTuple

from momlint.model.facts.stores import DataFolder, Location, StoreSetting
from momlint.readers.formats.containers import Container
from momlint.readers.formats.filesystem import below
from momlint.source.template_variables import unknown_names

#: A driver or URL of a database that runs inside the broker and writes to its files.
_EMBEDDED: Final = re.compile(r"Embedded|jdbc:(?:derby:(?!//)|h2:(?!tcp:|ssl:)|hsqldb:(?!hsqls?:|https?:)|sqlite:)")
#: Matches a loopback host in a JDBC URL, as in ``jdbc:mysql://localhost/db`` or ``jdbc:oracle:thin:@127.0.0.1:1521``.
_LOCAL_HOST: Final = re.compile(r"(?://|@)(?:localhost|127\.[\d.]+|\[::1\])(?![\w.-])")


class Journal(NamedTuple):
    """The store of one broker. The fields have the meanings that they have in `momlint.model.facts.stores`."""

    location: Location
    medium: Literal["disk", "memory", "erased"] | None = None
    medium_setting: StoreSetting | None = None
    folder: DataFolder | None = None
    save_interval: StoreSetting | None = None
    changing_name: StoreSetting | None = None
    #: Identifies the storage, which brokers of one project may share. It is empty if none is known to share it.
    identity: str = ""
    #: Whether the folder may be on a network file system that the repository does not show.
    may_be_mounted: bool = False
    is_in_database: bool = False


def in_folder(location: Location, folder: DataFolder, container: Container | None) -> Journal:
    """Return the journal in a data folder."""
    volumes = (container.volumes if container else None) or ()
    around = (volume for volume in volumes if below(folder.path, volume.target) is not None)
    holder = max(around, key=lambda volume: len(volume.target), default=None)
    identity = ""
    # Brokers can share a journal only at a known path on a volume that other containers may also mount.
    if holder and holder.source and folder.is_lasting is not False and not unknown_names(folder.path):
        identity = posixpath.normpath(f"{holder.source}/{below(folder.path, holder.target)}")
    is_on_host = container is None or container.volumes is None or container.platform == "host"
    may_be_mounted = folder.is_lasting is None or (is_on_host and folder.is_lasting)
    return Journal(location, "disk", folder=folder, identity=identity, may_be_mounted=may_be_mounted)


def in_database(location: Location, settings: Sequence[str], tables: str) -> Journal:
    """Return the journal in a database. `settings` are the values that configure its driver, and `tables` its names."""
    if any(map(_EMBEDDED.search, settings)):
        return Journal(location, "disk")
    url = next((text for text in settings if text.startswith("jdbc:")), "").partition("?")[0]
    if url and not unknown_names(url):
        identity = "" if _LOCAL_HOST.search(url) else f"{url} {tables}"
    else:
        identity = " ".join((location[0], *settings, tables))  # Only brokers that run the same file are known to agree.
    if identity:  # Hash it, because it may hold a password.
        identity = hashlib.sha256(identity.encode(errors="replace")).hexdigest()
    folder = DataFolder("the database", StoreSetting(location), is_lasting=True)
    return Journal(location, "disk", folder=folder, identity=identity, may_be_mounted=True, is_in_database=True)


def common_folder(folders: Sequence[DataFolder | None]) -> DataFolder | None:
    """Return one folder that represents several. Whether it is lasting is unknown unless they all agree."""
    first = folders[0]
    if first is None or all(folder and folder.is_lasting == first.is_lasting for folder in folders):
        return first
    return DataFolder(first.path, first.setting)
