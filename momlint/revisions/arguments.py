"""Defines the arguments of a run that the comparison uses."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import NamedTuple


class ReadingSettings(NamedTuple):
    """The settings that decide what a run reads. They are as in `momlint.source.workspace.Workspace`."""

    variables: dict[str, str]
    images: tuple[tuple[str, str], ...]
    exclude: tuple[tuple[str, str], ...]


class ComparisonArguments(NamedTuple):
    """The paths of a run, with defaults applied, and the options of ``check`` that have these names."""

    paths: Sequence[str]
    base: str | None
    changed: bool
    estates_only: bool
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
