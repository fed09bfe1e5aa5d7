"""Writes the validation schema of the pydantic models to ``momlint/topology/compiled.json``.

Importing pydantic and building the validator would dominate the time to check a small file. The build hook
(``hatch_build.py``) therefore stores the core schema, and a run needs only pydantic-core. If the stored schema does not
match the current models and pydantic-core release, `momlint.topology.language` falls back to the models.

Run ``python -m momlint.topology.compiling`` to regenerate the file in a checkout. The tests do this at start-up.
"""

from __future__ import annotations

import json
import os
from pathlib import Path
from typing import Any

import pydantic_core

from momlint.topology.language import KEPT, CompiledSchema, models_checksum, release
from momlint.topology.model import TopologyFile


def compiled_schema() -> dict[str, Any]:
    """Return the core schema of `TopologyFile` as plain data, with classes and functions replaced by their names."""
    TopologyFile.model_rebuild()
    data = _as_data(TopologyFile.__pydantic_core_schema__)
    assert isinstance(data, dict)
    return data


def _as_data(value: Any, *, by_name: bool = False) -> Any:
    """Convert part of a core schema to plain data. With `by_name`, keys are field names or union tags."""
    if isinstance(value, dict):
        data = {}
        for key, inner in value.items():
            if by_name:
                data[key] = _as_data(inner)
            elif key in ("metadata", "serialization", "serialization_alias", "title", "computed_fields"):
                continue  # not needed for validation
            elif key in ("ref", "schema_ref"):
                data[key] = inner.rpartition(":")[0].rpartition(".")[2]  # drop the memory address
            elif key in ("function", "discriminator") and callable(inner):
                data[key] = inner.__name__
            else:
                data[key] = _as_data(inner, by_name=key in ("fields", "choices"))
        return data
    if isinstance(value, list | tuple):
        return [_as_data(item) for item in value]
    if isinstance(value, type):
        return value.__name__
    if value is None or isinstance(value, str | int | float | bool):
        return value
    raise TypeError(f"{value!r} cannot be stored as JSON")


def text() -> str:
    """Return the content of ``compiled.json``. Raises `OSError` if the model source files cannot be read."""
    compiled = CompiledSchema(release(pydantic_core.__version__), models_checksum(), compiled_schema())
    return json.dumps(compiled._asdict(), separators=(",", ":")) + "\n"


def keep() -> None:
    """Write ``compiled.json`` into this package unless it is up to date. Raises `OSError`."""
    made = text()
    path = Path(KEPT)
    if path.exists() and path.read_text(encoding="utf-8") == made:
        return
    # Write atomically, because other processes may read or write the file at the same time.
    temporary = path.with_name(f"{path.name}.{os.getpid()}")
    temporary.write_text(made, encoding="utf-8")
    temporary.replace(path)


if __name__ == "__main__":
    keep()
