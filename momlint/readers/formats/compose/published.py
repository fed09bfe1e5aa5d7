"""Finds the Dockerfile of an image that the repository builds outside the service that runs it."""

from __future__ import annotations

import os
import re

from momlint.base.drives import nearness
from momlint.readers.formats.compose.build_commands import ImageBuild
from momlint.readers.formats.compose.build_index import DeclaredBuild, builds_below, mentions_product, short_name
from momlint.readers.formats.compose.sources import Sources
from momlint.readers.formats.filesystem import root_of
from momlint.readers.formats.known_products import Products
from momlint.source.values import Scalar, Table, join, table_of

#: An unset variable does not stand for these namespaces, because a repository cannot push to them.
_VENDORS = r"(?:.*/)?(?:library|apache|bitnami(?:legacy)?|%s)"
_UNKNOWN = re.compile(r"\$\{\w*\}")


def known_build(image: Scalar, sources: Sources) -> Table | None:
    """Return the Compose `build` section of a broker's image, if the nearest files state one way to build it."""
    name, folder, access = short_name(image.value), image.source.folder, sources.access
    products = sources.products
    if not name or "$" in name:
        return None
    root = root_of(image.source.file, access)
    # The folder has its own search, because the search of a large repository may not reach it.
    candidates = _matching(image, folder, sources)
    if is_official(image.value, products):
        candidates = [
            candidate
            for candidate in candidates
            if candidate.file in (join(folder, "Makefile"), join(folder, "build.sh"))
        ]
    elif not candidates and os.path.dirname(root) != root:
        candidates = _matching(image, root, sources)
    ranks = [_rank(candidate, image) for candidate in candidates]
    highest = max(ranks, default=None)
    best = [candidate for candidate, rank in zip(candidates, ranks, strict=True) if rank == highest]
    if len({candidate.build[1:] for candidate in best}) != 1 or not best[0].build.context:
        return None
    is_named = re.search(f"mq|broker|mirror|{products.distributions.pattern}", image.value)
    if not is_named and not mentions_product(best[0].build.dockerfile, access, products):
        return None
    try:
        sources.open(best[0].file)
    except OSError:
        return None  # It is not a text file.
    return _section(best[0].build, image)


def is_official(image: str, products: Products) -> bool:
    """Return whether an image is public. A build replaces such an image only for the files in its own folder."""
    return "/" not in image and not image.startswith("$") and products.distributions.is_stock(image)


def _matching(image: Scalar, folder: str, sources: Sources) -> list[DeclaredBuild]:
    access, products = sources.access, sources.products
    stated = builds_below(folder, access, products).get(short_name(image.value), ()) if access.has(folder) else ()
    if re.fullmatch(_VENDORS % "|".join(products.distributions.publishers), namespace := _parts(image.value)[0]):
        stated = [candidate for candidate in stated if _parts(candidate.build.image)[0] == namespace]
    return [
        candidate for candidate in stated if all(map(_may_equal, _parts(candidate.build.image), _parts(image.value)))
    ]


def _parts(image: str) -> tuple[str, str]:
    """Return the namespace with its registry, and the tag."""
    namespace, _, name = image.partition("@")[0].removeprefix("docker.io/").rpartition("/")
    return namespace, name.partition(":")[2] or "latest"


def _may_equal(first: str, second: str) -> bool:
    """Return whether two texts are equal, or the unknown part of one can be filled to give the other."""
    for pattern, text in ((first, second), (second, first)):
        start, *rest = _UNKNOWN.split(pattern)
        # Compare only the text before the first unknown part and after the last. `rest` is empty without an unknown
        # part.
        if rest and text and text.startswith(start) and text.endswith(rest[-1]):
            return True
    return first == second


def _rank(stated: DeclaredBuild, image: Scalar) -> tuple[int, bool, bool]:
    """Prefer a near file, then an exact name, then the same folder."""
    first, second = (os.path.dirname(os.path.abspath(file)) for file in (stated.file, image.source.file))
    is_exact = _parts(_UNKNOWN.sub("$", stated.build.image)) == _parts(_UNKNOWN.sub("$", image.value))
    return nearness(first, second), is_exact, first == second


def _section(build: ImageBuild, at: Scalar) -> Table:
    section = table_of(
        context=at.with_value(os.path.relpath(build.context, at.source.folder)),
        dockerfile=at.with_value(os.path.relpath(build.dockerfile, build.context)),
        target=at.with_value(build.target),
    )
    pairs = (argument.partition("=") for argument in build.arguments)
    arguments = Table((at.with_value(name.strip()), at.with_value(value)) for name, _, value in pairs)
    section.put(at.with_value("args"), arguments)
    return section
