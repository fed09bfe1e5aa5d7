"""Adds an image that the repository builds to a container that Kubernetes or ``docker run`` starts."""

from __future__ import annotations

from momlint.readers.formats.compose.images import BuiltImage, named_image
from momlint.readers.formats.compose.sources import Sources
from momlint.readers.formats.filesystem import ContainerFiles, ContainerPaths
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.model import Project, Service
from momlint.source.generated_text import embedded
from momlint.source.values import Scalar


def add_image(
    project: Project, service: Service, files: ContainerFiles, name: Scalar, products: Products
) -> ContainerFiles:
    """Put the image `name` below a service's `files`, command and environment. Return the service's new files."""
    sources = Sources(files.access, products)
    image = named_image(name, sources)
    if image == BuiltImage(name.value):
        return files
    project.texts.update(sources.texts)
    return add_built_image(project, service, files, image)


def add_built_image(project: Project, service: Service, files: ContainerFiles, image: BuiltImage) -> ContainerFiles:
    """Like `add_image`, for an image whose Dockerfile has been read."""
    container = service.container
    project.origins.update((copy.name, embedded(copy.name, copy.content)[1]) for copy in image.copies if copy.content)
    folder = image.working_dir if files.working_dir == "/" else files.working_dir
    service.files = files = ContainerFiles([*files.mounts, *reversed(image.copies)], folder, files.access)
    service.problems += image.problems
    service.build, service.built_from = image.steps, image.context
    service.container = container._replace(
        image=image.base,
        is_built=True,
        is_build_plain=image.is_plain,
        working_dir=container.working_dir or image.working_dir.rstrip("/"),
        entrypoint=container.entrypoint or [word.sourced() for word in image.entrypoint],
        command=container.command or [word.sourced() for word in image.command if not container.entrypoint],
        environment={**{key: value.sourced() for key, value in image.environment.items()}, **container.environment},
        paths=ContainerPaths(files, service.problems),
        opaque=[*container.opaque, *files.opaque(image.copies)],
    )
    return files
