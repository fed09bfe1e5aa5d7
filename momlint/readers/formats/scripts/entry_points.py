"""Reads a script as the start command of the broker's image that a Dockerfile beside or above it builds.

Nothing in the repository starts such a container, so its environment is unknown.
"""

from __future__ import annotations

import os
import posixpath
from collections.abc import Iterator

from momlint.base.access import Access
from momlint.readers.formats.compose.dockerfile import is_dockerfile
from momlint.readers.formats.compose.images import BuiltImage, build_image
from momlint.readers.formats.compose.layering import add_built_image
from momlint.readers.formats.compose.sources import Sources
from momlint.readers.formats.containers import Container
from momlint.readers.formats.filesystem import ContainerFiles, listing, open_source
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.model import Project, Service
from momlint.source.values import Scalar, Table, folder_of, join, table_of


def image_project(script: str, access: Access, products: Products) -> Project | None:
    """Return the container whose command is a script, if exactly one Dockerfile builds it."""
    at = Scalar("", open_source(script, access))
    projects = []
    for context, dockerfile in _dockerfiles(script, access):
        sources = Sources(access, products)
        section = table_of(context=at.with_value(context), dockerfile=at.with_value(dockerfile))
        image = build_image(Table([(at.with_value("build"), section)]), sources, {})
        if image.problems or not products.distributions.of_image(image.base):
            continue
        name = at.with_value(os.path.basename(os.path.abspath(join(folder_of(script), context))))
        container = Container(
            service=name.sourced(), image=image.base, entrypoint=(), command=(), environment={}, paths=(), opaque=()
        )
        empty = ContainerFiles([], "/", access)
        service = Service(name.value, container, empty, environment_known=False, unmanaged=True)
        project = Project(script, services=[service], texts={script: at.source.text, **sources.texts})
        if _runs(image, add_built_image(project, service, empty, image), script):
            projects.append(project)
    return projects[0] if len(projects) == 1 else None


def _dockerfiles(script: str, access: Access) -> Iterator[tuple[str, str]]:
    """Yield the folder, relative to a script, and the name of each Dockerfile that may copy the script."""
    for context in (os.curdir, os.pardir):
        folder = join(folder_of(script), context)
        if access.has(folder):
            yield from ((context, name) for name in listing(folder)[1] if is_dockerfile(name))


def _runs(image: BuiltImage, files: ContainerFiles, script: str) -> bool:
    """Return whether the command of an image names its copy of a script."""
    words = [word for argument in (*image.entrypoint, *image.command) for word in argument.value.split()]
    paths = (posixpath.join(folder, word) for word in words for folder in (image.working_dir, "/usr/local/bin"))
    copies = filter(None, map(files.find, map(posixpath.normpath, paths)))
    return any(os.path.abspath(file) == os.path.abspath(script) for _, file in copies)
