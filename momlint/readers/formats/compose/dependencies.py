"""Finds the dependencies on undefined services, for which Compose refuses the whole project."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Sequence

from momlint.base.access import MAX_LOOKED_AT
from momlint.base.phrasing import phrase
from momlint.base.screening import NameTest
from momlint.readers.formats.compose.loading import ComposeModel
from momlint.readers.formats.filesystem import files_below
from momlint.readers.formats.model import StartFault
from momlint.readers.formats.searched_folders import is_vendor
from momlint.source.values import Scalar, Table, join

#: The keys under ``deploy`` that only Swarm uses.
_OF_SWARM = frozenset(("placement", "update_config", "rollback_config", "endpoint_mode", "labels"))
_YAML = re.compile(r"\.ya?ml\b")


def undefined_dependencies(model: ComposeModel, missing: Sequence[tuple[str, Scalar]]) -> Iterator[StartFault]:
    """Yield a fault for each name that no other file can supply. `missing` pairs services with the names they need."""
    if not all(_is_complete(model, service) for service in model.services):
        return  # The files override a project that the repository lacks.
    first_uses = {name.value: (service, name) for service, name in reversed(missing)}
    for service, name in first_uses.values():
        if not any(_may_supply(file, model, service, name.value) for file in _other_files(model)):
            yield StartFault(
                at=name,
                need=f"the project has the service `{name.value}`",
                fault=phrase("undefined-dependency", service=service, name=name.value),
                advice="use the service's key under `services`, or remove the dependency",
                doubt="Swarm deploys the file, and ignores dependencies" if _is_for_swarm(model) else "",
            )


def _is_complete(model: ComposeModel, service: str) -> bool:
    return any(key in model.services.table(service) for key in ("image", "build", "provider"))


def _other_files(model: ComposeModel) -> Iterator[str]:
    access, top = model.sources.access, model.folder
    while access.has(parent := join(top, "..")) and os.path.abspath(parent) != os.path.abspath(top):
        top = parent
    own = {*map(os.path.abspath, model.files)}
    files = files_below(top, _is_yaml, is_vendor, MAX_LOOKED_AT)
    return (file for file in files if os.path.abspath(file) not in own)


def _may_supply(file: str, model: ComposeModel, service: str, name: str) -> bool:
    """Return whether a file may add the service `name`.

    A file replaces the project if it defines `service` again, or if most of its services repeat the project's.
    """
    try:
        text = model.sources.fresh().open(file).text.text
    except OSError:
        return False  # Compose cannot read it either.
    if not re.search(r"(?m)^services *:", text) or not re.search(rf"""[\s{{"']{re.escape(name)}["']? *:\s""", text):
        return False
    other = ComposeModel((file,), model.sources, model.overrides)
    repeated = [own for own in model.services if _is_complete(other, own)]
    is_alternative = service in repeated or 2 * len(repeated) > len(other.services)
    return bool(other.problems) or (name in other.services and not is_alternative)


def _is_for_swarm(model: ComposeModel) -> bool:
    networks = (network for network in model.root.table("networks").values() if isinstance(network, Table))
    return (
        any(re.search("stack|swarm", os.path.basename(file)) for file in model.files)
        or any(network.string("driver") == "overlay" for network in networks)
        or any(_OF_SWARM.intersection(model.services.table(name).table("deploy")) for name in model.services)
    )


@NameTest
def _is_yaml(name: str) -> bool:
    return _YAML.search(name) is not None
