"""Loads the Jinja templates in `templates/`. jinja2 is imported on first use."""

from __future__ import annotations

import contextlib
import functools
import os
import sys
from typing import TYPE_CHECKING

from momlint.base import resources

if TYPE_CHECKING:
    from jinja2 import Environment, FileSystemBytecodeCache, Template
    from jinja2.bccache import Bucket


@functools.cache
def template(name: str) -> Template:
    """Return the template `name`, such as ``smt/cut.smt2.j2``.

    Rendering fails on undefined variables. Raises `momlint.base.errors.InternalError` if the template is missing.
    """
    return _environment().get_template(name)


@functools.cache
def _environment() -> Environment:
    from jinja2 import Environment, FunctionLoader, StrictUndefined

    return Environment(
        loader=FunctionLoader(lambda name: resources.read_text("templates", name)),
        bytecode_cache=_compiled_templates(),
        undefined=StrictUndefined,
        # Escape only HTML and SVG.
        autoescape=lambda name: name is not None and name.endswith((".html.j2", ".svg.j2")),
        trim_blocks=True,
        lstrip_blocks=True,
        keep_trailing_newline=True,
    )


def _compiled_templates() -> FileSystemBytecodeCache:
    """Return a template bytecode cache in this module's ``__pycache__``, because compiling templates is slow.

    jinja2 checks each entry against the template text, its own version and the Python version.
    """
    from importlib.util import cache_from_source

    from jinja2 import FileSystemBytecodeCache

    class Compiled(FileSystemBytecodeCache):
        def dump_bytecode(self, bucket: Bucket) -> None:
            # A missing or read-only cache folder only makes later runs slower.
            if not sys.dont_write_bytecode:
                with contextlib.suppress(OSError):
                    super().dump_bytecode(bucket)

    return Compiled(os.path.dirname(cache_from_source(__file__)), "momlint-%s.template")
