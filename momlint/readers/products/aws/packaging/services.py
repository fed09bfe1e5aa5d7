"""Adds a finished `AwsStack` to its project as one `Service`, so that it is built and checked like any broker
container.
"""

from __future__ import annotations

from collections.abc import Collection

from momlint.base.labels import reserve
from momlint.readers.formats.containers import Container
from momlint.readers.formats.filesystem import ContainerFiles
from momlint.readers.formats.model import Service
from momlint.readers.formats.resource_sets import ResourceSet
from momlint.readers.products.aws.model import AwsStack
from momlint.readers.products.aws.packaging.elsewhere import note_other_deployments
from momlint.readers.products.aws.packaging.members import StackMember, joinable
from momlint.readers.products.aws.packaging.unread_grants import note_unread_grants
from momlint.source.gaps import Effect, has_effect


def add_member(member: StackMember) -> None:
    """Add a stack to its project. A stack that is read again for a join gets no service of its own."""
    stack, resources = member.stack, member.resources
    project = resources.project
    service = None if resources.joined else service_for(stack, resources)
    project.joinable = joinable(member, service.name if service else "")
    if service is not None:
        note_openings(stack, resources, ())
        service.problems = [problem for problem in project.problems if has_effect(problem, Effect.GUESS)]
        project.problems[:] = [problem for problem in project.problems if problem not in service.problems]
        project.services.append(service)


def service_for(stack: AwsStack, resources: ResourceSet) -> Service | None:
    """Return the service that stands for a stack, or None if it has no link and declares no topic, queue or bus."""
    kinds = {entity.kind for entity in stack.entities if not entity.is_external}
    if not stack.links and kinds.isdisjoint(("topic", "queue", "bus")):
        return None
    first = stack.links[0].at if stack.links else stack.entities[0].label
    name = first.with_value(reserve("aws", {service.name for service in resources.project.services}))
    container = Container(
        service=name.sourced(),
        image="",
        entrypoint=(),
        command=(),
        environment={},
        paths=(),
        opaque=(),
        product="aws",
        declared=stack,
    )
    return Service(name.value, container, ContainerFiles((), "/", resources.access))


def note_openings(stack: AwsStack, resources: ResourceSet, read: Collection[str]) -> None:
    """Record what else in the repository may give a missing grant. Skip the files in `read`."""
    note_other_deployments(stack, resources, read)
    note_unread_grants(stack, resources)
