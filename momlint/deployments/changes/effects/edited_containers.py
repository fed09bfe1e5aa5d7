"""Names the broker containers of Terraform and CloudFormation, which ``check --base`` cannot compare."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator

from momlint.checking.base_revision import is_grouped, text_of
from momlint.deployments.changes.effects.findings import not_compared
from momlint.deployments.changes.effects.records import RevisionSpan
from momlint.findings import Problem
from momlint.model.units import Deployment, Unit
from momlint.readers.formats.model import real_place
from momlint.readers.products.distributions import DISTRIBUTIONS
from momlint.source.workspace import Workspace


def edited_containers(units: Iterable[Unit], edited: Collection[str], workspace: Workspace) -> Iterator[Problem]:
    """Yield each broker container that an edited Terraform file or CloudFormation template defines."""
    deployments = (unit for unit in units if isinstance(unit, Deployment) and not is_grouped(unit))
    # Reading a project again is slow, and most have no container.
    packages = [
        package
        for deployment in deployments
        for package in deployment.packages
        if any(file in edited and _has_image(file, workspace) for file in deployment.files)
    ]
    if not packages:
        return
    from momlint.readers.inputs.clients.reading import projects_again

    brokers = {}
    for project in projects_again(packages, workspace).values():
        for service in project.broker_services:
            stated = service.container.service
            at = RevisionSpan(*real_place(project, stated.file, stated.span))
            if at.file in edited and DISTRIBUTIONS.of_image(service.container.image) and not service.container.product:
                brokers[at] = stated.value
    for at, name in brokers.items():
        yield not_compared("file of the broker", name, at, "review what the deploying tool plans for its volumes")


def _has_image(file: str, workspace: Workspace) -> bool:
    text = text_of(file, workspace)
    return text is not None and "image" in text.text.lower()
