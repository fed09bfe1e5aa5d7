"""Names the storage that holds a broker's data folder, as Docker or Kubernetes does."""

from __future__ import annotations

import posixpath
from typing import NamedTuple

from momlint.deployments.changes.effects.documents import document_fields, location_in
from momlint.deployments.changes.effects.records import FieldValue, RevisionSpan, Supplier
from momlint.model.facts.stores import DataFolder
from momlint.readers.formats.filesystem import Volume, below
from momlint.readers.formats.model import Project, Service, ServiceDefinition, real_place
from momlint.readers.products.managed import as_boolean, value_at
from momlint.source.placeholders import unknown_names
from momlint.source.values import Scalar, Table, Value, text_at, walk

DATA_FOLDER = "data folder"


class _Storage(NamedTuple):
    """The name of a volume, claim or host path, with any mounted subfolder. `parts` are the values that form it."""

    name: str
    parts: tuple[Value, ...]
    #: The definition of a named Compose volume.
    options: Value = None


def storage_fields(service: Service, folder: DataFolder, project: Project) -> dict[str, FieldValue]:
    """Return the fields that say where a service keeps its data, and which other volumes it may write to."""
    volumes = [volume for volume in service.container.volumes or () if volume.is_lasting is not False]
    holder = _holder(service, folder)
    storage = _storage(service, holder, project) if holder and folder.is_lasting is not False else None
    others = [volume for volume in volumes if volume is not holder and volume.target not in service.container.paths]
    fields = {}
    for volume in others:
        at = location_in(project, volume.at)
        fields[f"volume at {volume.target}"] = FieldValue(_storage(service, volume, project).name, at)
    setting = Supplier(RevisionSpan(*real_place(project, *folder.setting.location)), folder.path)
    if holder is None or storage is None:
        path = f"{folder.path} in the container"
        fields[DATA_FOLDER] = FieldValue(path if folder.is_lasting is False else None, setting.at, path)
        return fields
    path = posixpath.normpath(posixpath.join(storage.name, below(folder.path, holder.target) or ""))
    parts = (part for part in storage.parts if isinstance(part, Scalar))
    via = (setting, *(Supplier(location_in(project, part), f"{n} {part.value}") for n, part in enumerate(parts)))
    is_known = bool(storage.name) and not unknown_names(path)
    fields[DATA_FOLDER] = FieldValue(path if is_known else None, location_in(project, holder.at), path, via=via)
    return fields | document_fields(storage.options, project, "volume")


def claim_of(service: Service, folder: DataFolder) -> str:
    """Return the name of the PersistentVolumeClaim that holds the data folder, or an empty string."""
    holder = _holder(service, folder)
    if holder is None or service.definition is None:
        return ""
    return text_at(_pod_volume(service.definition, holder), "persistentVolumeClaim", "claimName")


def _holder(service: Service, folder: DataFolder) -> Volume | None:
    around = (volume for volume in service.container.volumes or () if below(folder.path, volume.target) is not None)
    return max(around, key=lambda volume: len(volume.target), default=None)


def _storage(service: Service, volume: Volume, project: Project) -> _Storage:
    definition = service.definition
    if definition is not None and definition.root is not None:
        return _compose_storage(definition, volume, project)
    if definition is not None and _items(_pod_spec(definition), "containers"):
        return _pod_storage(definition, volume)
    if service.container.platform == "kubernetes" and volume.name and not volume.source:
        # A chart or an operator gives each pod a claim.
        pod = service.container.member_names[0]
        return _Storage(f"{volume.name}-{pod}", (volume.at, definition.name if definition else None))
    return _Storage(volume.source.rpartition(" ")[2] or volume.name, (volume.at,))


def _compose_storage(definition: ServiceDefinition, volume: Volume, project: Project) -> _Storage:
    kind, _, source = volume.source.partition(" ")
    if kind != "volume":
        return _Storage(source, (volume.at,))
    key, _, subfolder = source.partition("/")
    declared = value_at(definition.root, "volumes")
    options = declared.get(key) if isinstance(declared, Table) else None
    is_external = as_boolean(text_at(options, "external")) == "true"
    name = text_at(options, "name") or text_at(options, "external", "name")
    if not name:
        name = key if is_external else f"{project.compose_name}_{key}"
    parts = (volume.at, value_at(definition.root, "name"), value_at(options, "name"))
    return _Storage(posixpath.join(name, subfolder), parts, options)


def _pod_storage(definition: ServiceDefinition, volume: Volume) -> _Storage:
    subfolders = (
        mount.get("subPath") or mount.get("subPathExpr")
        for container in _items(_pod_spec(definition), "containers")
        for mount in _items(container, "volumeMounts")
        if (text_at(mount, "name"), text_at(mount, "mountPath").rstrip("/")) == (volume.at.value, volume.target)
    )
    subfolder = next(subfolders, None)
    declared = _pod_volume(definition, volume)
    parts: tuple[Value, ...]
    if declared is None:  # The claim of the first replica stands for all claims of a template.
        first = value_at(definition.body, "spec.ordinals.start")
        name, parts = (
            f"{volume.name}-{definition.name.value}-{text_at(first) or 0}",
            (volume.at, definition.name, first),
        )
    else:
        # This order puts the `server` of an NFS volume before its `path`.
        entries = sorted(walk(declared), key=lambda entry: entry[0], reverse=True)
        parts = tuple(value for path, value in entries if path[1:] and path[-1] not in ("readOnly", "type"))
        name = ":".join(map(text_at, parts))
    return _Storage(posixpath.join(name, text_at(subfolder)), (*parts, subfolder))


def _pod_spec(definition: ServiceDefinition) -> Value:
    return value_at(definition.body, "spec" if definition.kind == "Pod" else "spec.template.spec")


def _pod_volume(definition: ServiceDefinition, volume: Volume) -> Table | None:
    """Return the entry of a pod's ``volumes`` that declares a volume, or None for a claim template."""
    return next((entry for entry in _items(_pod_spec(definition), "volumes") if entry.get("name") == volume.at), None)


def _items(parent: Value, key: str) -> list[Table]:
    items = value_at(parent, key)
    return [item for item in items if isinstance(item, Table)] if isinstance(items, list) else []
