"""Derives the folder of JetStream, and the claim that the chart mounts there, from values."""

from __future__ import annotations

from typing import NamedTuple

from momlint.base.versions import Version
from momlint.readers.formats.filesystem import FixedValues, Volume
from momlint.readers.formats.kubernetes.model.mappings import is_on
from momlint.source.values import Scalar, Table, walk


class FileStore(NamedTuple):
    """The ``store_dir`` that the chart writes, if any, and the volumes of the server, or None if they are unknown."""

    folder: Scalar | None = None
    volumes: tuple[Volume, ...] | None = None
    fixed_values: FixedValues | None = None


def current_file_store(values: Table, at: Scalar) -> FileStore:
    """Return the file store of chart 1.0 and later. `at` locates its defaults."""
    jetstream = values.table("config").table("jetstream")
    store = jetstream.table("fileStore")
    claim = store.table("pvc")
    is_enabled, has_claim = _switch(store, default=True), _switch(claim, default=True)
    folder = None if is_enabled is False else store.scalar("dir") or at.with_value("/data")
    if is_enabled is None or has_claim is None or _changes(values, "volumeMounts"):
        return FileStore(folder)
    if not (folder and has_claim):
        return FileStore(folder, ())
    is_patched = claim.get("merge") or claim.get("patch") or _changes(values, "volumeClaimTemplates")
    fixed = None if is_patched else _fixed_values(claim, at, at.with_value("10Gi"))
    return FileStore(folder, (_claim(folder, store.at.get("pvc", folder)),), fixed)


def legacy_file_store(values: Table, version: Version, at: Scalar) -> FileStore:
    """Return the file store of chart 0.x, which enables it by default since 0.15."""
    jetstream = values.table("nats").table("jetstream")
    store = jetstream.table("fileStorage")
    is_enabled = _switch(store, default=version.at_least(0, 15))
    if is_enabled is False:
        return FileStore(jetstream.scalar("store_dir"), None if values.get("additionalVolumeMounts") else ())
    folder = store.scalar("storageDirectory") or at.with_value("/data")
    if not is_enabled:
        return FileStore(folder)
    # The default size differs between versions.
    fixed = None if store.get("existingClaim") else _fixed_values(store, at, None)
    return FileStore(folder, (_claim(folder, folder),), fixed)


def _fixed_values(claim: Table, at: Scalar, default_size: Scalar | None) -> FixedValues:
    return FixedValues(claim.scalar("size") or default_size, claim.scalar("storageClassName") or at.with_value(""))


def _switch(section: Table, *, default: bool) -> bool | None:
    value = section.scalar("enabled")
    if value is None:
        return default
    return None if value.unset else is_on(section)


def _changes(values: Table, field: str) -> bool:
    """Return whether the values change a field through the pod or the StatefulSet."""
    texts = (item for key in ("podTemplate", "statefulSet") for item in walk(values.get(key)))
    return any(field in path or field in text.value for path, text in texts)


def _claim(folder: Scalar, at: Scalar) -> Volume:
    return Volume(folder.value.rstrip("/") or "/", at, is_lasting=True, name="jetstream-data")
