"""Defines the unvalidated arguments of a run."""

from __future__ import annotations

import os
from collections.abc import Sequence
from typing import NamedTuple

from momlint.base.errors import UsageError
from momlint.readers.inputs.discovery import discover


class Arguments(NamedTuple):
    """The arguments of ``check``. `None` means that an option was not given."""

    paths: Sequence[str]
    engine: str | None = None
    nusmv: str | None = None
    solver: str | None = None
    select: Sequence[str] = ()
    ignore: Sequence[str] = ()
    exclude: Sequence[str] = ()
    format: str | None = None
    output: str | None = None
    fail_on: str | None = None
    timeout: float | None = None
    bound: str | None = None
    protocol: bool = False
    spark: str | None = None
    spark_conf: Sequence[str] = ()
    table: Sequence[str] = ()
    runner: str | None = None
    shard_seconds: float | None = None
    shard_memory: int | None = None
    jobs: str | None = None
    config: str | None = None
    explain_transients: bool = False
    report: Sequence[str] = ()
    coverage: bool = False
    certificate: str | None = None
    quiet: bool = False
    root: str | None = None
    max_file_mb: int | None = None
    force_exclude: bool = False
    inputs_only: bool = False
    notes: str | None = None
    baseline: str | None = None
    stdin_filename: str | None = None
    statistics: bool = False
    watch: bool = False
    also: Sequence[str] = ()
    strict: bool = False
    var: Sequence[str] = ()
    var_file: Sequence[str] = ()
    render: bool | None = None
    values: Sequence[str] = ()
    changed: bool = False
    no_respect_gitignore: bool = False
    allow_empty: bool = False
    fix: bool = False
    diff: bool = False
    cache_dir: str | None = None
    no_cache: bool = False
    deletions: bool = False
    base: str | None = None
    verbose: bool = False
    force: bool = False


def paths_of(arguments: Arguments) -> list[str]:
    """Return the paths to check, with defaults applied. Raise `UsageError` for an invalid ``--stdin-filename``."""
    name = arguments.stdin_filename
    if name is None:
        return list(arguments.paths) or ["."]
    paths = list(arguments.paths) or [discover.STDIN]
    if discover.STDIN not in paths:
        raise UsageError(f"--stdin-filename names standard input, which is not checked; add {discover.STDIN}")
    if not os.path.basename(name) or os.path.isdir(name):
        raise UsageError(f"--stdin-filename must be the name of a file, not {name!r}")
    return paths
