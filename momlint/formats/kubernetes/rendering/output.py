"""Adds the objects that a renderer printed to a project."""

from __future__ import annotations

from collections.abc import Mapping

from momlint.base.access import Access
from momlint.formats.known_products import Products
from momlint.formats.kubernetes.assembly import assemble
from momlint.formats.kubernetes.manifests import read_manifest
from momlint.formats.kubernetes.rendering.locations import Locator
from momlint.formats.model import Project
from momlint.source.decoding import decode
from momlint.source.origin import Origin
from momlint.source.values import Source, folder_of


def add_rendered(
    project: Project,
    output: bytes,
    templates: Mapping[str, str],
    access: Access,
    variables: Mapping[str, str],
    products: Products,
    namespace: str = "",
) -> None:
    """Read `output`, which was rendered from the project's `texts`. For `templates`, see `Locator`.

    `namespace` applies to the objects that have none.
    """
    source = Source(f"{project.file}#rendered.yaml", decode(output)[0], folder_of(project.file))
    texts = dict(project.texts)
    project.origins[source.file] = Origin(project.file, texts, Locator(source.text, texts, project.file, templates))
    manifest = read_manifest(source, variables, products)
    for resource in manifest.resources:
        if namespace and not resource.has_namespace:
            resource.namespace, resource.has_namespace = namespace, True
    assemble(project, [manifest], manifest.resources, access, variables, products)
