"""Adds the objects that a renderer printed to an installation."""

from __future__ import annotations

from collections.abc import Mapping

from momlint.readers.formats.known_products import Products
from momlint.readers.formats.kubernetes.building.installations import InstalledObjects
from momlint.readers.formats.kubernetes.parsing.manifests import read_manifest
from momlint.readers.formats.kubernetes.rendering.locations import Locator
from momlint.source.decoding import decode
from momlint.source.origin import Origin
from momlint.source.values import PackagingFile, folder_of


def add_rendered(
    installation: InstalledObjects,
    file: str,
    number: int,
    output: bytes,
    templates: Mapping[str, str],
    variables: Mapping[str, str],
    products: Products,
) -> None:
    """Read `output`, which was rendered from the installation's `texts`. For `templates`, see `Locator`.

    `number` counts the installations of the chart or kustomization `file`.
    """
    source = PackagingFile(f"{file}#rendered{number or ''}.yaml", decode(output)[0], folder_of(file))
    texts = dict(installation.texts)
    installation.origins[source.file] = Origin(file, texts, Locator(source.text, texts, file, templates))
    manifest = read_manifest(source, variables, products)
    installation.rendered.update(templates.values())
    installation.manifests.append(manifest)
    installation.resources += manifest.resources
