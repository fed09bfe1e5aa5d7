"""Adds shared options to a command, and collects their values in `Arguments` or `ReadingOptions`."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import wraps
from inspect import Parameter, Signature, signature
from typing import Any, Final

from momlint.base.loading import load
from momlint.cli.commands import options
from momlint.run.options import ReadingOptions

#: The declaration and the default of each shared option, by its field in `Arguments`.
_SHARED: Final[dict[str, tuple[object, object]]] = {
    "engine": (options.Engine, None),
    "select": (options.Select, None),
    "ignore": (options.Ignore, None),
    "exclude": (options.Exclude, None),
    "no_respect_gitignore": (options.NoGitignore, False),
    "timeout": (options.Timeout, None),
    "jobs": (options.Jobs, None),
    "config": (options.ConfigFile, None),
    "coverage": (options.Coverage, False),
    "quiet": (options.Quiet, False),
    "root": (options.Root, None),
    "max_file_mb": (options.MaxFileMb, None),
    "var": (options.Var, None),
    "var_file": (options.VarFile, None),
    "render": (options.Render, None),
    "values": (options.Values, None),
}
#: The options that control reading, and those among them that resolve placeholders.
READING: Final = ReadingOptions._fields
PLACEHOLDERS: Final = ("var", "var_file", "render", "values")


def takes(
    *names: str, record: str = "momlint.run.options:Arguments"
) -> Callable[[Callable[..., None]], Callable[..., None]]:
    """Return a decorator that adds the named shared options after a command's own.

    The command's first parameter is not an option. It is called `reading` or `arguments`, and receives a
    `ReadingOptions` or a `record` with the value of each option that has the name of a field. A field `reading` gets
    the `ReadingOptions`.
    """

    def decorate(command: Callable[..., None]) -> Callable[..., None]:
        # `Arguments` is slow to import, so only a command that runs loads it.
        first, *own_options = signature(command, locals={"Arguments": Any}, eval_str=True).parameters.values()
        shared = [
            Parameter(name, Parameter.KEYWORD_ONLY, annotation=_SHARED[name][0], default=_SHARED[name][1])
            for name in names
        ]

        @wraps(command)
        def run(**option_values: Any) -> None:
            command(
                _record(first.name, record, option_values),
                *(option_values[parameter.name] for parameter in own_options),
            )

        run.__signature__ = Signature([*own_options, *shared])  # type: ignore[attr-defined]
        run.__annotations__ = {parameter.name: parameter.annotation for parameter in (*own_options, *shared)}
        return run

    return decorate


def _record(name: str, record: str, option_values: Mapping[str, Any]) -> object:
    values = {"paths": (), **{key: value for key, value in option_values.items() if value is not None}}
    values["reading"] = ReadingOptions(**{key: values[key] for key in ReadingOptions._fields if key in values})
    if name == "reading":
        return values["reading"]
    kind = load(record)
    return kind(**{key: values[key] for key in kind._fields if key in values})
