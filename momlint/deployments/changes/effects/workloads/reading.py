"""Describes each broker of a revision: its definition, variables, config files, storage and limits.

The storage holds the broker's data folder, and has the name that Docker or Kubernetes gives it. The limits are those
that the broker's settings, commands and policies give to its existing topics and queues.
"""

from __future__ import annotations

import math
import posixpath
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final, NamedTuple

from momlint.deployments.changes.effects.matching import scope_in
from momlint.deployments.changes.effects.records import (
    FieldValue,
    ManagedObject,
    NamedObject,
    Persistence,
    RevisionSpan,
    Supplier,
    document_fields,
    field_value,
    file_field,
    location_in,
    persistence_of,
)
from momlint.deployments.changes.effects.table import kinds
from momlint.model.facts.amounts import UNLIMITED, duration_text
from momlint.model.facts.backlogs import ConfiguredLimit, QueueLimits
from momlint.model.facts.stores import Cluster, ClusterMember, DataFolder
from momlint.model.network.broker import Broker
from momlint.readers.formats.conditions import digest
from momlint.readers.formats.containers import ApiRequest
from momlint.readers.formats.filesystem import FixedValues, Volume, below
from momlint.readers.formats.model import Project, Service, ServiceDefinition, real_place
from momlint.readers.formats.terraform import MODULE_SUFFIXES
from momlint.readers.products.managed import BrokerImports, as_boolean, as_bytes, field_of, value_at
from momlint.source.placeholders import unknown_names
from momlint.source.values import Scalar, Table, Value, text_at, walk

NODE_NAME: Final = "node name"
#: The name of each part of `FixedValues`.
FIXED_FIELDS: Final = ("claim size", "claim class", "pod policy")
#: A field of a definition that states a variable. The group holds its name.
_VARIABLE: Final = re.compile(r"environment\.(.+)|spec\.template\.spec\.containers\.[^.]+\.env\.(.+)\.(?:name|value)")
_SELECTED: Final = "spec.selector.matchLabels."
_POD_LABELS: Final = "spec.template.metadata.labels."

RETENTION: Final = "retention"
#: The fields of a broker or a store, in the order of `_limits_in`.
LIMIT_FIELDS: Final = (RETENTION, "size limit", "length limit")

DATA_FOLDER = "data folder"


class Workload(NamedTuple):
    """A broker. The first of its replicas stands for all."""

    managed: ManagedObject
    product: str
    namespace: str = ""
    #: The PersistentVolumeClaim that holds its data, unless a claim template does.
    claim: str = ""
    #: The name of its Compose project, if only the folder gives it.
    folder_name: str = ""
    #: False if Kubernetes refuses to create it.
    can_exist: bool = True
    #: The topics and queues of its cluster, with their limits.
    stores: tuple[ManagedObject, ...] = ()


def workloads_of(
    clusters: Sequence[Cluster],
    brokers: Sequence[Broker],
    projects: Sequence[Project],
    imports: Mapping[str, BrokerImports],
) -> Iterator[Workload]:
    """Yield the brokers that the repository starts, except those whose custom resource is in the table."""
    members = {member.runner: (member, cluster) for cluster in clusters for member in reversed(cluster.members)}
    started = {f"{project.file}#{entry.name}": (project, entry) for project in projects for entry in project.services}
    for broker in brokers:
        project, service = started.get(broker.id, (Project(broker.file), None))
        if service is not None and (service.unmanaged or (service.definition and service.definition.kind in kinds())):
            continue
        if broker.id in members:
            project = replace(project, origins={**project.origins, **broker.origins})
            yield _workload(_Runner(broker, *members[broker.id], project, service, imports.get(broker.id)))


class _Runner(NamedTuple):
    """A broker with the member that it runs. A loose config file has no `service`."""

    broker: Broker
    member: ClusterMember
    cluster: Cluster
    project: Project
    service: Service | None
    imports: BrokerImports | None


def _workload(runner: _Runner) -> Workload:
    project, service, folder = runner.project, runner.service, runner.member.data
    definition = service.definition if service else None
    name, at = _name(runner)
    declared_kind, namespace = (definition.kind, definition.namespace) if definition else ("broker", "")
    fields, persistence = _fields(runner), _persistence(runner)
    scope = scope_in(project, at.file)
    stores = (store for store in runner.cluster.stores if store.name and store.medium not in ("memory", "erased"))
    managed = ManagedObject(
        kind=f"workload.{declared_kind}" if f"workload.{declared_kind}" in kinds() else "workload",
        scope=scope,
        address="/".join(filter(None, (declared_kind, namespace, name))),
        name=name,
        at=at,
        fields=fields,
        persistence=persistence,
        traits=frozenset({runner.broker.kind}),
        deployed_by=at.file if scope == at.file else project.file,
        contents=tuple(NamedObject(store.noun, store.name) for store in stores if not store.is_implicit),
    )
    is_named = "COMPOSE_PROJECT_NAME" in project.variables or (definition and text_at(definition.root, "name"))
    return Workload(
        managed=managed,
        product=runner.broker.kind,
        namespace=namespace,
        claim=claim_of(service, folder) if service and folder else "",
        folder_name="" if is_named else project.compose_name,
        can_exist=definition is None or _can_exist(definition, fields),
        stores=tuple(limited_stores(managed, runner.cluster, project, service.container.requests if service else ())),
    )


def _name(runner: _Runner) -> tuple[str, RevisionSpan]:
    service, project = runner.service, runner.project
    if service is None:
        return runner.broker.file, RevisionSpan(*real_place(project, *runner.member.location))
    if service.definition is not None:
        return service.definition.name.value, location_in(project, service.definition.name)
    stated = service.container.service
    return service.replica_of or service.name, RevisionSpan(*real_place(project, stated.file, stated.span))


def _persistence(runner: _Runner) -> Persistence:
    member, cluster = runner.member, runner.cluster
    if member.data is None and member.holds_nothing:
        return Persistence.LOST
    is_lasting = member.data.is_lasting if member.data else None
    stores = (*cluster.stores, *filter(None, (cluster.subscriber_store,)))
    is_in_memory = member.data is None and bool(stores) and all(store.medium == "memory" for store in stores)
    is_rolled = runner.service is not None and runner.service.container.platform == "kubernetes"
    if member.changing_name or is_in_memory:
        is_lasting = False
    return persistence_of(is_lasting, has_peers=is_rolled and len(cluster.members) > 1)


def _fields(runner: _Runner) -> dict[str, FieldValue]:
    service, project = runner.service, runner.project
    fields = default_limits(runner.cluster, project)
    if service is not None and runner.member.data is not None:
        fields |= storage_fields(service, runner.member.data, project)
    if service is not None and service.definition is not None:
        fields |= _defined_fields(service, service.definition, project)
    if service is not None and service.fixed_values is not None:
        fields |= _fixed_fields(service.fixed_values, project)
    if runner.imports is not None and runner.imports.has_node_name and service is not None:
        fields[NODE_NAME] = _node_name(runner, runner.imports.data_location[0], fields)
    if service is not None and service.definition is not None and not service.definition.is_exact:
        fields = {name: replace(value, value=None) for name, value in fields.items()}
    return fields | _file_fields(runner) | _call_fields(runner)


def _fixed_fields(fixed: FixedValues, project: Project) -> dict[str, FieldValue]:
    """Return the `FIXED_FIELDS` that are known."""
    fields = {}
    for name, value in zip(FIXED_FIELDS, fixed, strict=True):
        if value is not None:
            fields[name] = field_value(
                field_of(value, "(default)", as_bytes if value is fixed.claim_size else str), project
            )
    return fields


def _call_fields(runner: _Runner) -> dict[str, FieldValue]:
    """Return a field for each object that commands set up, or for each key of one that they also update.

    Resources and imports are objects of their own.
    """
    resources = {resource.name.source.file for resource in runner.project.custom_resources}
    fields: dict[str, FieldValue] = {}
    if runner.service is None:
        return fields
    imported = {(entry.at.source.file, entry.at.span) for entry in runner.imports.objects} if runner.imports else set()
    for request in runner.service.container.requests:
        file, path = request.at.source.file, "/".join(segment.value for segment in request.path if segment.value)
        if file in resources or file.endswith(MODULE_SUFFIXES) or path.startswith("definitions"):
            continue
        if request.method == "POST" and (file, request.at.span) in imported:
            continue
        name, at = f"set-up of {path}", location_in(runner.project, request.at)
        if request.resets is not None and isinstance(request.body, Table):
            fields |= {f"{name}.{key}": FieldValue(text, at, text) for key, text in request.resets.items()}
            for key, value in _keys_of(request.body):
                fields[f"{name}.{key}"] = field_value(field_of(value), runner.project)
        else:
            earlier = fields.get(name, FieldValue("")).value
            fields[name] = FieldValue(digest(f"{earlier} {request.method} {field_of(request.body).written}"), at)
    return fields


def _keys_of(body: Table) -> Iterator[tuple[str, Value]]:
    """Yield the values of a request. Each of a Kafka topic's ``configs`` is one."""
    yield from (item for item in body.items() if item[0] != "configs")
    yield from ((f"configs.{key}", value) for key, value in body.table("configs").items())


def _node_name(runner: _Runner, name: str, fields: Mapping[str, FieldValue]) -> FieldValue:
    """Return the name under which a node looks for its data, located at the variable that sets it."""
    if runner.member.changing_name:
        name = "a new name for each container"
    variables = (value for field, value in fields.items() if field == "hostname" or field.startswith("env."))
    at = next((value.at for value in variables if value.value in (name, name.partition("@")[2])), None)
    stated = runner.service.container.environment.get("HOSTNAME") if runner.service else None
    host = stated.value if stated else ""
    is_known = bool(name) and not unknown_names(name)
    return FieldValue(name if is_known else None, at or _name(runner)[1], name or host)


def _defined_fields(service: Service, definition: ServiceDefinition, project: Project) -> dict[str, FieldValue]:
    """Return the fields of a definition. Each variable of the broker becomes ``env.NAME``, wherever it is set."""
    variables = service.container.environment
    fields = {}
    for name, value in document_fields(definition.body, project).items():
        match = _VARIABLE.fullmatch(name)
        if match is None or (match[1] or match[2]) not in variables:
            fields[name] = value
    for name, variable in variables.items():
        if name != "HOSTNAME" and name not in service.injected:
            at = RevisionSpan(*real_place(project, variable.file, variable.span))
            fields[f"env.{name}"] = FieldValue(
                None if unknown_names(variable.value) else variable.value, at, variable.value
            )
    for key, label in definition.common_labels.items():
        added = FieldValue(label, location_in(project, definition.name), label)
        fields[_SELECTED + key] = fields[_POD_LABELS + key] = added
    return fields


def _file_fields(runner: _Runner) -> dict[str, FieldValue]:
    """Return a field for each file that no other field covers. The entries of an import are objects of their own."""
    broker, project, service = runner.broker, runner.project, runner.service
    texts = dict(broker.texts)
    covered = {entry.at.source.file for entry in runner.imports.objects} if runner.imports else set()
    if service is not None and service.definition is not None:
        covered.update(project.texts)
    elif (main := _name(runner)[1].file) in project.texts:
        texts[main] = project.texts[main]
    fields: dict[str, FieldValue] = {}
    for file, text in texts.items():
        if file not in covered:
            name = f"file {posixpath.basename(file)}"
            fields[f"file {file}" if name in fields else name] = file_field(file, text, broker.comments, project)
    return fields


def _can_exist(definition: ServiceDefinition, fields: Mapping[str, FieldValue]) -> bool:
    """Return whether a workload has a selector that matches its pods, if it needs one."""
    if text_at(definition.body, "apiVersion") != "apps/v1" or not definition.is_exact:
        return True
    selected = {name.removeprefix(_SELECTED): value for name, value in fields.items() if name.startswith(_SELECTED)}
    matches = all(fields.get(_POD_LABELS + key, FieldValue("")).value == value.value for key, value in selected.items())
    return matches and any(name.startswith("spec.selector") for name in fields)


def default_limits(cluster: Cluster, project: Project) -> dict[str, FieldValue]:
    """Return the known limits of the topics that have none of their own."""
    limits = cluster.default_topic.limits if cluster.default_topic else None
    return {} if limits is None else _limit_fields(limits, project)


def limited_stores(
    broker: ManagedObject, cluster: Cluster, project: Project, requests: Sequence[ApiRequest]
) -> Iterator[ManagedObject]:
    """Yield the stores whose limits are known. The limits that only a new store would get are `ignored_fields`."""
    updates = (request for request in requests if request.method in ("PATCH", "PUT"))
    values = (value for request in updates for _, value in walk(request.body))
    updated = {(value.source.file, value.span.start.line) for value in values}
    for store in cluster.stores:
        if store.limits is None or not store.name or store.is_implicit:
            continue
        ignored = set(LIMIT_FIELDS)
        for field, limit in _limits_in(store.limits).items():
            is_update = limit is not None and (limit.location[0], limit.location[1].start.line) in updated
            if limit is not None and (limit.is_policy or (store.is_topic and is_update)):
                ignored.remove(field)
        yield replace(
            broker,
            kind="store.topic" if store.is_topic else "store.queue",
            address=f"{store.node}/{store.name}",
            name=store.name,
            at=RevisionSpan(*real_place(project, *store.location)),
            fields=_limit_fields(store.limits, project),
            ignored_fields=frozenset(ignored),
            contents=(),
        )


def _limits_in(limits: QueueLimits) -> dict[str, ConfiguredLimit | None]:
    """Return the limits by field. A store that refuses further messages keeps those beyond its size."""
    if limits.refuses_overflow:
        limits = limits._replace(max_bytes=None, max_messages=None)
    return dict(zip(LIMIT_FIELDS, (limits.max_age, limits.max_bytes, limits.max_messages), strict=True))


def _limit_fields(limits: QueueLimits, project: Project) -> dict[str, FieldValue]:
    fields = {}
    for field, limit in _limits_in(limits).items():
        if limit is None:
            fields[field] = FieldValue(str(math.inf), written=UNLIMITED)
        elif limit.amount is not None:
            if limit.amount == math.inf:
                written = UNLIMITED
            else:
                written = duration_text(limit.amount, is_exact=True) if field == RETENTION else str(limit.amount)
            at = RevisionSpan(*real_place(project, *limit.location))
            fields[field] = FieldValue(str(float(limit.amount)), at, written=written)
    return fields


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
