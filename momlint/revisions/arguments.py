"""Defines the arguments of a run that the comparison uses."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple

from momlint.findings.baseline import Baseline


class ReadingSettings(NamedTuple):
    """The settings that decide what a run reads. They are as in `momlint.source.workspace.Workspace`."""

    variables: dict[str, str]
    images: tuple[tuple[str, str], ...]
    exclude: tuple[tuple[str, str], ...]


class GateSettings(NamedTuple):
    """The settings that decide which findings fail a run. Most are as in `momlint.lint.options.Options`.

    `file` is the settings file, and `custom_rules` has the codes of the custom rules whose findings are errors.
    """

    file: str | None
    fail_on: str
    select: tuple[str, ...]
    ignore: tuple[str, ...]
    per_file_ignores: Mapping[str, tuple[str, ...]]
    severities: tuple[tuple[str, str], ...]
    baseline: Baseline
    baseline_file: str | None
    custom_rules: frozenset[str]


class ComparisonArguments(NamedTuple):
    """The paths of a run, with defaults applied, and the options of ``check`` that have these names."""

    paths: Sequence[str]
    base: str | None
    changed: bool
    inputs_only: bool
    force_exclude: bool
    values: Sequence[str]
    var: Sequence[str]
    var_file: Sequence[str]
    #: Returns the merged values of some variable files. It raises `UsageError` if one is invalid.
    read_variables: Callable[[Sequence[str]], dict[str, str]]
    config: str | None
    #: Returns the settings for some paths. Its second argument locates the files that the options name. It raises
    #: `UsageError` if the settings are invalid.
    read_settings: Callable[[Sequence[str], Callable[[str], str]], ReadingSettings]
    #: Likewise.
    read_gate: Callable[[Sequence[str], Callable[[str], str]], GateSettings]
