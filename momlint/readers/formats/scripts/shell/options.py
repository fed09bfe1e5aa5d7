"""Splits a command line into options and operands."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from functools import cache

from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.scripts.shell.strings import Str


class CommandOptions:
    """Parsed arguments. Option names have no dashes, and several names are separated by spaces.

    `valued` names the options that take a value. If `switches` is given instead, every other option takes one.
    Unless `mixed`, the first operand ends the options.
    """

    def __init__(self, words: Sequence[Str], valued: str = "", *, switches: str = "", mixed: bool = True) -> None:
        self.given: list[tuple[str, Str]] = []
        self.operands: list[Str] = []
        #: The command with its first option that is not allowed, or an empty string.
        self.gap = ""
        self._listed, self._are_valued = (switches or valued).split(), not switches
        waiting = [*reversed(words)]
        while waiting:
            word = waiting.pop()
            if word.value == "--":
                break
            if word.value.startswith("-") and word.value != "-":
                self._add(word, waiting)
                continue
            self.operands.append(word)
            if not mixed:
                break
        self.operands += reversed(waiting)

    @classmethod
    def of(cls, command: str, words: Sequence[Str], *, mixed: bool = True) -> CommandOptions:
        """Parse the arguments of a command that has a section in ``support/shell.toml``."""
        listed = allow_lists("shell")[command]
        options = cls(words, _valued_options(command), mixed=mixed)
        gaps = (name for name, _ in options.given if listed.status(name) == listed.status(f"{name}=") == "gap")
        options.gap = next((f"{command} {'-' * min(len(name), 2)}{name}" for name in gaps), "")
        return options

    def all(self, names: str) -> list[Str]:
        """Return the values of the named options. The value of a switch is empty."""
        return [value for name, value in self.given if name in names.split()]

    def get(self, names: str) -> Str | None:
        """Return the last value of the named options."""
        return next(reversed(self.all(names)), None)

    def text(self, names: str, default: str = "") -> str:
        """Return the last value of the named options as text."""
        return value.text if (value := self.get(names)) else default

    def only(self, names: str) -> bool:
        """Return whether no other options are given."""
        return len(self.all(names)) == len(self.given)

    def _add(self, word: Str, waiting: list[Str]) -> None:
        is_long = word.value.startswith("--")
        name, equals, _ = word.value[2:].partition("=")
        if is_long and equals:
            self.given.append((name, word.cut(len(name) + 3)))
            return
        # One word may hold several short options. Each option is listed with the offset at which its name ends.
        options: Iterable[tuple[int, str]] = [(len(word.value), name)] if is_long else enumerate(word.value[1:40], 2)
        for end, option in options:
            if (option in self._listed) == self._are_valued:
                self.given.append((option, waiting.pop() if waiting and end == len(word.value) else word.cut(end)))
                return
            self.given.append((option, word.with_value("")))


@cache
def _valued_options(command: str) -> str:
    return " ".join(name[:-1] for name in allow_lists("shell")[command].names() if name.endswith("="))
