"""Selects the products that a container may run, so that only their readers are imported."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Callable, Iterable, Iterator

from momlint.base.read_cache import once_per_run
from momlint.readers.formats.containers import Container, WorkloadKind, commands_of
from momlint.readers.formats.distributions import Distribution
from momlint.readers.formats.filesystem import ContainerFiles, ContainerPaths
from momlint.readers.formats.model import Service
from momlint.readers.products.distributions import DISTRIBUTIONS
from momlint.readers.products.product import Product
from momlint.readers.products.registry import PRODUCTS, is_config_of
from momlint.readers.products.text import optional_file
from momlint.source.files import Files, RecordingFiles


def identify(container: Container, files: Files) -> Iterator[Product]:
    """Yield the products whose readers should be asked. The product of the container's image comes first."""
    if container.product:
        yield PRODUCTS[container.product]
        return
    if container.kind is not WorkloadKind.UNDECIDED:
        return
    distribution = DISTRIBUTIONS.of_image(container.image)
    own = PRODUCTS.get(distribution.reader) if distribution else None
    # The image of a cluster server also holds the tools that link clusters, and those are asked first.
    first = own if own and not own.is_cluster_server else None
    named = named_kinds(container)
    for product in sorted(PRODUCTS.values(), key=lambda product: product is not first):
        if product.launch and (product.kind in named or _may_be_configured(product, container, files)):
            yield product


def named_kinds(container: Container) -> set[str]:
    """Return the kinds of the products that the image, the commands or the variables of a container suggest."""
    text = f"{container.image} {_command_text(container)}".lower()
    return {
        distribution.reader
        for distribution, keywords in DISTRIBUTIONS.readable
        if any(map(text.__contains__, keywords))
        or (distribution.variables and any(name.startswith(distribution.variables) for name in container.environment))
    }


def _command_text(container: Container) -> str:
    return " ".join(word.value for command in commands_of(container) for word in command)


def _may_be_configured(product: Product, container: Container, files: Files) -> bool:
    """Return whether API calls or mounted files may show that a private image runs a product."""
    if container.requests:
        return True
    paths = container.paths
    candidates = paths.candidates if isinstance(paths, ContainerPaths) else tuple(paths)
    for path, is_evident in _suggestive_paths(product.kind, candidates, _command_text(container)):
        if path not in paths:
            continue
        if is_evident:
            return True
        if _is_ruled_out(product, files, path):
            continue
        file = optional_file(files, "", path)
        if file and (posixpath.basename(file.name) in product.names or is_config_of(product.kind, file.data)):
            return True
    return False


def _is_ruled_out(product: Product, files: Files, path: str) -> bool:
    """Screen a file, so that the run does not depend on every data file in an application's build context."""
    mounted = files.wrapped if isinstance(files, RecordingFiles) else files
    name = mounted.ruled_out(path, is_config_of, product.kind) if isinstance(mounted, ContainerFiles) else None
    if name is not None and isinstance(files, RecordingFiles):
        files.names.append(name)
    return name is not None


@once_per_run
def _suggestive_paths(kind: str, paths: tuple[str, ...], command: str) -> list[tuple[str, bool]]:
    """Return the paths that may configure a product, each with whether its name alone shows that."""
    product = PRODUCTS[kind]
    parts = [part for entry in DISTRIBUTIONS if entry.reader == kind for part in entry.paths]
    has_part, has_suffix = _search_for(parts), _search_for(product.suffixes)
    suggestive = []
    for path in paths:
        name = path.rpartition("/")[2]
        is_evident = name.startswith(product.names) or bool(has_part(path))
        if is_evident or name in command or has_suffix(name):
            suggestive.append((path, is_evident))
    return suggestive


def _search_for(words: Iterable[str]) -> Callable[[str], object]:
    return re.compile("|".join(map(re.escape, words)) or "(?!)").search


def broker_distribution(service: Service) -> Distribution | None:
    """Return the broker that the image and the commands of a service start, whether or not momlint can read it."""
    container = service.container
    distribution = DISTRIBUTIONS.of_image(container.image)
    if distribution is None or container.product not in ("", distribution.reader):
        return None
    if container.kind is not WorkloadKind.UNDECIDED:
        return None
    commands = [[word.value for word in command] for command in commands_of(container)]
    if distribution.reader and commands[-1:] in ([["entrypoint"]], [[""]]):
        return None  # This stands for a script that was not evaluated, so only the reader can tell.
    return distribution if any(map(distribution.is_started_by, commands or [[]])) else None
