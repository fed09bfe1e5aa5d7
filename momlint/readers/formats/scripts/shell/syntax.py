"""The syntax tree of a shell script. Offsets count characters of the script."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TypeAlias

from momlint.base.phrasing import phrase

#: The deepest nesting of statements and expansions.
MAX_DEPTH = 40


class ShellSyntaxError(Exception):
    """Stops parsing at an offset."""

    def __init__(self, offset: int, why: str = phrase("invalid-shell")) -> None:
        super().__init__(why)
        self.offset = offset


@dataclass(slots=True)
class Parameter:
    """``${name[index] operator argument/replacement}``. `prefix` is ``#``, ``!`` or empty."""

    name: str
    prefix: str = ""
    index: ShellWord | None = None
    operator: str = ""
    argument: ShellWord | None = None
    replacement: ShellWord | None = None


@dataclass(slots=True)
class WordPart:
    """A part of a word: literal text, a parameter, a command substitution, or a `ShellWord` that holds arithmetic."""

    content: str | Parameter | ShellStatement | ShellWord
    start: int
    end: int
    quoted: bool = False


@dataclass(slots=True)
class ShellWord:
    """A word before expansion. `items` are the elements of an array assignment."""

    parts: list[WordPart]
    start: int
    end: int
    items: list[ShellWord] | None = None


@dataclass(slots=True)
class Redirect:
    """A redirection. The `target` of a here-document is its body."""

    descriptor: str
    operator: str
    target: ShellWord


@dataclass(slots=True)
class ShellStatement:
    """A statement, whose `kind` decides what `words` and `children` hold.

    - ``command``, ``[[`` and ``((`` have only words.
    - ``block``, ``subshell``, ``pipeline`` and ``!`` have only children.
    - ``list`` has its first command, then a ``&&`` or ``||`` statement around each further command.
    - ``if`` has a condition and two branches. ``while`` and ``until`` have a condition and a body.
    - ``for`` has its variable, ``in`` and its items as words. ``for((`` and ``function`` have one word and a body.
    - ``case`` has its subject, and one block for each branch. The words of such a block are its patterns.
    """

    kind: str
    start: int
    words: list[ShellWord] = field(default_factory=list)
    children: list[ShellStatement] = field(default_factory=list)
    redirects: list[Redirect] = field(default_factory=list)


#: Whether a command succeeded. None means that momlint cannot decide.
Status: TypeAlias = bool | None
