"""Implements ``momlint config show``: prints each setting with its value and source."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

from momlint.base.columns import aligned
from momlint.base.escaping import printable
from momlint.base.variable_scopes import MARK
from momlint.cli import exit_codes
from momlint.cli.console import write
from momlint.findings.masking import mask
from momlint.run import settings as config
from momlint.run.settings import DEFAULTS

if TYPE_CHECKING:
    from momlint.run.settings import Config


def show(path: str, named: str | None, form: str) -> int:
    """Print the settings that apply to `path`. Raise `UsageError` if the configuration is invalid."""
    chosen = config.choice("--format", form, ("text", "json"))
    settings = config.find(path) if named is None else config.load(named)
    if chosen == "json":
        values = {key: {"value": value, "from": source} for key, value, source in _rows(settings)}
        write(json.dumps(values, ensure_ascii=False, indent=2) + "\n")
        return exit_codes.OK
    rows = [(key, _as_toml(value), source) for key, value, source in _rows(settings)]
    write("".join(printable(line) + "\n" for line in aligned(rows)))
    return exit_codes.OK


def _rows(settings: Config) -> list[tuple[str, Any, str]]:
    """Return the key, value and source of each setting. The source is the configuration file or "default".

    Secrets in ``vars`` are masked.
    """
    rows = []
    for key in config.KEYS:
        is_set = key in settings.given
        value = getattr(settings, key.replace("-", "_"), None) if is_set else DEFAULTS[key]
        if key in ("severity", "per-file-ignores", "images"):
            value = dict(value or ())
        if key == "vars":
            value = {name: mask(f"{name.partition(MARK)[0]}={text}").partition("=")[2] for name, text in settings.vars}
        if key == "version":
            value = config.VERSION
        rows.append((key, value, settings.file if is_set and settings.file is not None else "default"))
    return rows


def _as_toml(value: Any) -> str:
    """Format a value as one line of TOML."""
    if value is None:
        return "(none)"
    if isinstance(value, dict):
        inner = ", ".join(f"{json.dumps(key, ensure_ascii=False)} = {_as_toml(entry)}" for key, entry in value.items())
        return f"{{{inner}}}"
    if isinstance(value, list | tuple):
        return f"[{', '.join(_as_toml(element) for element in value)}]"
    if isinstance(value, float) and value.is_integer():
        return str(int(value))
    return json.dumps(value, ensure_ascii=False)
