"""Builds a project for each JSON task definition, in the form that the AWS CLI reads or prints."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping, Sequence

from momlint.base.access import Access
from momlint.readers.formats.ecs import has_broker_image
from momlint.readers.formats.ecs.resources import AwsResource, known, normalised, tables
from momlint.readers.formats.ecs.tasks import add_tasks, is_evaluated
from momlint.readers.formats.filesystem import open_source
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.kubernetes.discovery.unread_workloads import Cause, holds_address, invalid
from momlint.readers.formats.kubernetes.parsing.relevance import IMAGE, distribution_of
from momlint.readers.formats.model import Project, UnreadWorkload
from momlint.readers.formats.resources import REFERENCE
from momlint.readers.formats.unread import leftovers
from momlint.source.json_values import parse_json
from momlint.source.values import Invalid, PackagingFile, Scalar, Table


def read(files: Sequence[str], access: Access, variables: Mapping[str, str], products: Products) -> list[Project]:
    """Return a project for each file."""
    projects = []
    for file in files:
        source = open_source(file, access)
        project = Project(file, texts={file: source.text}, covers={file})
        try:
            task = _task(source, variables)
            if not (task and add_tasks(project, [task], access, products) and is_evaluated(task)):
                project.problems += leftovers(file, source.text, [], products)
        except Invalid as error:
            is_broker = has_broker_image(source.text.text, products)
            project.problems += [error.problem] if is_broker else leftovers(file, source.text, [], products)
            project.unread += _unread(source, invalid(error, has_gap=is_broker), products)
        projects.append(project)
    return projects


def _unread(source: PackagingFile, cause: Cause, products: Products) -> Iterator[UnreadWorkload]:
    """Yield the brokers of a malformed task definition, or else the task itself if it is a client."""
    text = source.text.text
    family = re.search(r'"family"\s*:\s*"([\w-]+)"', text)
    name = family[1] if family else os.path.basename(source.file).partition(".")[0]
    images = {Scalar("", source, *image.span(1)): distribution_of(image[1], products) for image in IMAGE.finditer(text)}
    yield from (cause.of(name, at, distribution) for at, distribution in images.items() if distribution)
    if not any(images.values()) and holds_address(text, products):
        yield cause.of(name, Scalar("", source), None)


def _task(source: PackagingFile, variables: Mapping[str, str]) -> AwsResource | None:
    def filled(value: Scalar) -> Scalar:
        text = REFERENCE.sub(lambda match: variables.get(match[1], match[0]), value.value)
        return value if text == value.value else value.with_value(text)

    root = normalised(parse_json(source.whole()), filled)
    task = next(iter(tables(root, "taskdefinition")), root) if isinstance(root, Table) else Table()
    if "containerdefinitions" not in task:
        return None
    name = known(task, "family") or os.path.basename(source.file).partition(".")[0]
    return AwsResource("task", name, task.at["containerdefinitions"].with_value(name), task)
