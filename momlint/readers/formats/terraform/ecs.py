"""Converts ``aws_ecs_task_definition`` and the resources around it for the ECS reader."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Mapping, Sequence
from itertools import accumulate, pairwise
from typing import Any

from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.ecs.resources import AwsResource, keep_unread, normalised, property_name, scalar_of
from momlint.readers.formats.ecs.tasks import add_tasks, is_evaluated
from momlint.readers.formats.model import Project
from momlint.readers.formats.strings import Encoded, LocatedString
from momlint.readers.formats.terraform.bodies import Body
from momlint.readers.formats.terraform.evaluation import RootEvaluation, reference_name
from momlint.readers.formats.terraform.modules import Module
from momlint.readers.formats.terraform.resources import ResourceInstance, uncertainty
from momlint.readers.formats.terraform.unlisted import in_lifecycle
from momlint.readers.formats.terraform.values import to_scalar
from momlint.source.decoding import Text
from momlint.source.json_values import parse_json
from momlint.source.values import Invalid, PackagingFile, Scalar, Slicer, Table, Value

_KINDS = {
    "aws_ecs_service": "service",
    "aws_service_discovery_service": "registry",
    "aws_service_discovery_private_dns_namespace": "namespace",
    "aws_service_discovery_public_dns_namespace": "namespace",
    "aws_service_discovery_dns_namespace": "namespace",
    "aws_service_discovery_http_namespace": "namespace",
    "aws_lb": "balancer",
    "aws_lb_listener": "listener",
    "aws_lb_target_group": "group",
    "aws_route53_record": "record",
    "aws_route53_zone": "zone",
    "aws_ecr_repository": "repository",
}


def add_ecs(
    project: Project, run: RootEvaluation, tasks: Sequence[ResourceInstance], modules: Sequence[Module]
) -> None:
    """Add the containers of `tasks`, and mark the expressions and files that they account for."""
    declared: list[AwsResource] = []
    read: set[Scalar] = set()
    unread: set[Scalar] = set()
    for task in tasks:
        used, opened = set(run.used), set(run.opened)
        declared.append(_converted("task", task, project))
        inputs = (run.used - used) | {run.files.open(file).whole() for file in run.opened - opened}
        (read if is_evaluated(declared[-1]) else unread).update(inputs)
    for module in modules:
        for block in (*module.declared.all("resource"), *module.declared.all("data")):
            if kind := _KINDS.get(block.labels[0].replace("aws_alb", "aws_lb")):
                declared += [_converted(kind, instance, project) for instance in module.instances(block)]
    if add_tasks(project, declared, run.files.access, run.products):
        run.consumed |= read - unread


def _converted(kind: str, resource: ResourceInstance, project: Project) -> AwsResource:
    at, problems = resource.block.at, [uncertainty(resource)] if resource.uncertain else []
    return AwsResource(
        kind,
        address=reference_name(resource.address),
        name=at.with_value(resource.name),
        properties=_table(resource, at, project),
        problems=problems,
        unlisted=[*in_lifecycle(resource.block)],
    )


def _table(value: Mapping[str, Any], at: Scalar, project: Project) -> Table:
    """Convert a block or an object to a table for the ECS reader. A key that is not read is kept without its value."""
    table = Table()
    for key in filter(property_name, value):
        name = value.at(key) if isinstance(value, Body) else to_scalar(key, at)
        convert = _containers if key == "container_definitions" else _value
        table.put(name.with_value(property_name(key)), convert(value[key], name, project))
    meta = allow_lists("terraform")["resource"] if isinstance(value, ResourceInstance) else None
    for key in (key for key in value if not property_name(key) and not (meta and meta.find(key))):
        if isinstance(value, Body):
            keep_unread(table, value.block.name_at(key).with_value(key))
        elif value[key] not in (None, [], {}):
            keep_unread(table, to_scalar(key, at))
    return table


def _value(value: Any, at: Scalar, project: Project) -> Value:
    if isinstance(value, Mapping):
        return _table(value, at, project)
    if isinstance(value, list):
        return [_value(entry, at, project) for entry in value]
    if isinstance(value, LocatedString) and value.pieces:
        return scalar_of(value, project)
    return None if value is None else to_scalar(value, at)


def _spanning(pieces: Sequence[Scalar], value: str) -> Scalar:
    """Locate a string at its pieces if they follow each other, or else at the first one."""
    first = pieces[0]
    if len(pieces) == 1 and first.value == value:
        return first
    is_adjacent = all(
        piece.source is following.source and piece.end == following.start for piece, following in pairwise(pieces)
    )
    return first.with_value(value)._replace(end=pieces[-1].end if is_adjacent else first.end)


def _containers(value: Any, at: Scalar, project: Project) -> Value:
    """Parse the JSON text of ``container_definitions``. Malformed text remains a string, which counts as unknown."""
    if isinstance(value, Encoded) or not isinstance(value, str) or not value:
        return _value(value.decoded if isinstance(value, Encoded) else value, at, project)
    pieces = value.pieces if isinstance(value, LocatedString) else [at.with_value(value)]
    starts, slicers = [0, *accumulate(len(piece.value) for piece in pieces)], [Slicer(piece) for piece in pieces]

    def located(scalar: Scalar) -> Scalar:
        indices = range(bisect_right(starts, scalar.start) - 1, bisect_right(starts, scalar.end - 1))
        ranges = ((index, max(scalar.start, starts[index]), min(scalar.end, starts[index + 1])) for index in indices)
        parts = [slicers[index].cut(start - starts[index], end - starts[index]) for index, start, end in ranges]
        return _spanning(parts or [at], scalar.value)

    try:
        return normalised(parse_json(PackagingFile("", Text(str(value)), "").whole()), located)
    except Invalid:
        return at.with_value(str(value))
