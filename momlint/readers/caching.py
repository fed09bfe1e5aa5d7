"""What the cache may store of the readers' results. It never imports or calls anything else that a record names."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from momlint.base.loading import load

#: The modules whose classes the result of a step may have.
STEP_MODULES: Final = (
    "momlint.readers.formats.distributions",
    "momlint.readers.formats.stack_outputs",
    "momlint.readers.formats.model",
    "momlint.readers.inputs.reading.outlines",
    "momlint.readers.products.aws.arns",
    "momlint.readers.products.aws.identity",
    "momlint.readers.products.aws.joining.summaries",
)
#: The modules whose classes the result of an evaluation may have, such as that of a shell script.
EVALUATION_MODULES: Final = (
    "momlint.readers.formats.containers",
    "momlint.readers.formats.filesystem",
    "momlint.readers.formats.kubernetes.commands.kubectl",
    "momlint.readers.formats.kubernetes.model.objects",
    "momlint.readers.formats.model",
    "momlint.readers.formats.scripts.shell.strings",
    "momlint.readers.formats.setups",
)
_FORMATS, _PRODUCTS = "momlint.readers.formats.", "momlint.readers.products."


def fixed_texts() -> list[str]:
    """Return the texts that an evaluation may use, although no input has them."""
    from momlint.readers.formats.scripts.runs import ROOT

    return [ROOT]


def search_named(name: str) -> Callable[..., object]:
    """Return the search of a folder that a stored query names. Raise `TypeError` if it names anything else."""
    from momlint.readers.formats.callers import CachedSearch

    search = load(name) if name.startswith((_FORMATS, _PRODUCTS)) else None
    if not isinstance(search, CachedSearch):
        raise TypeError(name)
    return search


def module_of_api(value: object) -> str | None:
    """Return the module that defines a value, if that is the management API of a product."""
    from momlint.readers.formats.setups import Api

    return type(value).__module__ if isinstance(value, Api) else None


def api_in(module: str) -> object:
    """Reverse `module_of_api`. Raise `ValueError` if the module belongs to no product."""
    if not module.startswith(_PRODUCTS):
        raise ValueError(module)
    return load(f"{module}:API")
