"""Converts ``AWS::ECS::TaskDefinition`` and the resources around it for the ECS reader."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.base.access import Access
from momlint.base.phrasing import phrase
from momlint.readers.formats.cloudformation.intrinsics import MAX_DEPTH, Result, TemplateStack
from momlint.readers.formats.ecs.resources import AwsResource, keep_unread, property_name, scalar_of
from momlint.readers.formats.ecs.tasks import add_tasks, is_evaluated
from momlint.readers.formats.model import Project
from momlint.readers.formats.strings import unknown_value
from momlint.source.values import Invalid, Scalar, Table, Value, walk

_KINDS = {
    "AWS::ECS::TaskDefinition": "task",
    "AWS::ECS::Service": "service",
    "AWS::ServiceDiscovery::Service": "registry",
    "AWS::ServiceDiscovery::PrivateDnsNamespace": "namespace",
    "AWS::ServiceDiscovery::PublicDnsNamespace": "namespace",
    "AWS::ServiceDiscovery::HttpNamespace": "namespace",
    "AWS::ElasticLoadBalancingV2::LoadBalancer": "balancer",
    "AWS::ElasticLoadBalancingV2::Listener": "listener",
    "AWS::ElasticLoadBalancingV2::TargetGroup": "group",
    "AWS::Route53::RecordSet": "record",
    "AWS::Route53::RecordSetGroup": "record",
    "AWS::ECR::Repository": "repository",
}


def add_ecs(project: Project, resources: Table, stack: TemplateStack, access: Access) -> list[tuple[int, int]]:
    """Add the containers of a template. Return the ranges of offsets that they account for."""
    declared = list(_declared(resources, stack, project))
    if not add_tasks(project, declared, access, stack.products):
        return []
    tasks = (resources[resource.address] for resource in declared if is_evaluated(resource))
    return [(scalar.start, scalar.end) for task in tasks for _, scalar in walk(task)]


def _declared(resources: Table, stack: TemplateStack, project: Project) -> Iterator[AwsResource]:
    """Yield the resources that the ECS reader uses.

    If its condition is false, a task definition or service gets a count of 0, and any other resource is left out.
    """
    for name, entry in resources.items():
        type_ = entry.get("Type") if isinstance(entry, Table) else None
        if not (isinstance(entry, Table) and isinstance(type_, Scalar) and type_.value in _KINDS):
            continue
        at, condition = resources.at[name], entry.scalar("Condition")
        truth = stack.condition(condition) if condition else None
        resource = AwsResource(_KINDS[type_.value], name, at, _table(entry.table("Properties"), stack, project, 0))
        if truth == "false":
            if resource.kind not in ("task", "service"):
                continue
            # A task definition without a service would count as running.
            resource.properties.put(at.with_value("desiredcount"), at.with_value("0"))
        if condition and truth and truth.unknown:
            resource.problems.append(unknown_value(condition, "this condition", truth.unknown))
        yield resource


def _table(written: Table, stack: TemplateStack, project: Project, depth: int) -> Table:
    table = Table()
    for key in filter(property_name, written):
        at = written.at[key]
        stack.spend(1, at)
        if depth > MAX_DEPTH:
            raise Invalid(at, phrase("too-deep", limit=MAX_DEPTH))
        table.put(
            at.with_value(property_name(key)), _value(stack.evaluate(written[key]), at, stack, project, depth + 1)
        )
    for key in (key for key in written if written[key] and not property_name(key)):
        keep_unread(table, written.at[key])
    return table


def _value(result: Result, at: Scalar, stack: TemplateStack, project: Project, depth: int) -> Value:
    if isinstance(result, Table):
        return _table(result, stack, project, depth)
    if isinstance(result, list):
        return [_value(member, at, stack, project, depth + 1) for member in result]
    if result is None:
        return None
    return scalar_of(result, project) if result else at.with_value("")
