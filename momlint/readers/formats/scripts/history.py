"""Looks up the effects of the calls that precede a call in a script. Each call is examined once."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import Protocol

from momlint.base.loading import load
from momlint.readers.formats.containers import is_harmless
from momlint.readers.formats.scripts.shell.state import ProgramCall, Shell
from momlint.source.values import Scalar

#: The names of the programs that may call a broker. ``%s`` stands for the tools of the products.
TOOL = r"(%s|curl|wget)(?:\.py|\.bat|-ng|-?v?2)?"


class Presets(Protocol):
    """The settings that a tool keeps between its calls, such as saved connections. They are immutable."""

    def after(self, words: Sequence[Scalar]) -> Presets:
        """Return the settings after a call."""

    def apply(self, words: Sequence[Scalar], environment: Mapping[str, str]) -> list[Scalar]:
        """Return a command line that states the options which the settings and the environment supply."""


class History:
    """The calls of an evaluated script. A call that is only unlikely comes after all of them."""

    def __init__(self, shell: Shell) -> None:
        self._shell = shell
        self._positions = {id(call): position for position, call in enumerate(shell.calls)}
        #: By tool, its presets before each call and after the last.
        self._presets: dict[str, list[Presets]] = {}

    def with_presets(self, call: ProgramCall, tool: str, words: list[Scalar]) -> list[Scalar]:
        """Add the options that variables and the earlier calls of a tool supply to its `words`."""
        if tool not in self._shell.products.scripts.tool_presets:
            return words
        if tool not in self._presets:
            self._presets[tool] = self._follow_presets(tool)
        environment = {name: text.text for name, text in call.state.environment().items()}
        return self._presets[tool][self._position(call)].apply(words, environment)

    def may_be_edited(self, call: ProgramCall, name: str) -> bool:
        """Return whether an earlier program that is not on the allow-list was given a file."""
        first = self._first_edits.get(call.state.path(name))
        return first is not None and first < self._position(call)

    def _position(self, call: ProgramCall) -> int:
        return self._positions.get(id(call), len(self._shell.calls))

    def _follow_presets(self, tool: str) -> list[Presets]:
        presets: Presets = load(self._shell.products.scripts.tool_presets[tool])()
        history = [presets]
        for call in self._shell.calls:
            if call.program == tool:
                presets = presets.after([word.scalar() for word in call.words])
            history.append(presets)
        return history

    @cached_property
    def _first_edits(self) -> dict[str, int]:
        """Return the position of the first call that may edit each path."""
        tools = re.compile(rf"{TOOL % self._shell.products.tool_pattern}|docker.*|podman|kubectl|oc")
        positions: dict[str, int] = {}
        for position, call in enumerate(self._shell.calls):
            if is_harmless(call.program) or tools.fullmatch(call.program):
                continue
            for word in call.words[1:]:
                positions.setdefault(call.state.path(word.value.rpartition("=")[2]), position)
        return positions
