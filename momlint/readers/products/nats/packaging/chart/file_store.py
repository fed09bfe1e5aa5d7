"""Derives the folder of JetStream, and the claim that the chart mounts there, from values."""

from __future__ import annotations

from typing import NamedTuple

from momlint.base.versions import Version
from momlint.readers.formats.kubernetes.model.mappings import is_on
from momlint.readers.formats.storage import Volume
from momlint.source.values import Scalar, Table, walk


class FileStore(NamedTuple):
    """The ``store_dir`` that the chart writes, if any, and the volumes of the server, or None if they are unknown."""

    folder: Scalar | None = None
    volumes: tuple[Volume, ...] | None = None


def current_file_store(values: Table, at: Scalar) -> FileStore:
    """Return the file store of chart 1.0 and later. `at` locates its defaults."""
    jetstream = values.table("config").table("jetstream")
    store = jetstream.table("fileStore")
    claim = store.table("pvc")
    is_enabled, has_claim = _switch(store, default=True), _switch(claim, default=True)
    folder = None if is_enabled is False else store.scalar("dir") or at.with_value("/data")
    if is_enabled is None or has_claim is None or _changes_mounts(values):
        return FileStore(folder)
    return FileStore(folder, (_claim(folder, store.at.get("pvc", folder)),) if folder and has_claim else ())


def legacy_file_store(values: Table, version: Version, at: Scalar) -> FileStore:
    """Return the file store of chart 0.x, which enables it by default since 0.15."""
    jetstream = values.table("nats").table("jetstream")
    store = jetstream.table("fileStorage")
    is_enabled = _switch(store, default=version.at_least(0, 15))
    if is_enabled is False:
        return FileStore(jetstream.scalar("store_dir"), None if values.get("additionalVolumeMounts") else ())
    folder = store.scalar("storageDirectory") or at.with_value("/data")
    return FileStore(folder, (_claim(folder, folder),) if is_enabled else None)


def _switch(section: Table, *, default: bool) -> bool | None:
    value = section.scalar("enabled")
    if value is None:
        return default
    return None if value.unset else is_on(section)


def _changes_mounts(values: Table) -> bool:
    """Return whether the values change the mounts of a container through the pod or the StatefulSet."""
    texts = (item for key in ("podTemplate", "statefulSet") for item in walk(values.get(key)))
    return any("volumeMounts" in path or "volumeMounts" in text.value for path, text in texts)


def _claim(folder: Scalar, at: Scalar) -> Volume:
    return Volume(folder.value.rstrip("/") or "/", at, is_lasting=True, name="jetstream-data")
