"""Compiles the topology schema when a wheel or editable install is built. See momlint/topology/compiling.py."""

from __future__ import annotations

import os
import sys
import tempfile
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface


class CompileModels(BuildHookInterface[Any]):
    """Writes ``compiled.json`` into the wheel, or into the checkout for an editable install."""

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        if self.target_name != "wheel":
            return
        sys.path.insert(0, self.root)
        from momlint.topology.compiling import keep, text

        if version == "editable":
            keep()
            return
        # Do not write into the checkout, whose environment may use another pydantic-core version.
        self._scratch = tempfile.TemporaryDirectory()
        path = os.path.join(self._scratch.name, "compiled.json")
        with open(path, "w", encoding="utf-8") as stream:
            stream.write(text())
        build_data["force_include"][path] = "momlint/topology/compiled.json"

    def finalize(self, version: str, build_data: dict[str, Any], artifact_path: str) -> None:
        if hasattr(self, "_scratch"):
            self._scratch.cleanup()
