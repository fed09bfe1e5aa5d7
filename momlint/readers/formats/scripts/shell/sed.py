"""Evaluates the sed commands ``s``, ``d``, ``p``, ``a``, ``i``, ``c`` and ``r``, with addresses and ranges.

Scripts often edit a file of the container's image. Such a file is *unseen* if the repository does not have it, and
*partial* if only some of its lines are known. An edit whose effect on broker links is uncertain makes the whole file
unknown.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import TypeAlias

from momlint.base.loading import load
from momlint.readers.formats.packaging import Generator
from momlint.readers.formats.scripts.shell.options import CommandOptions
from momlint.readers.formats.scripts.shell.patterns import regex
from momlint.readers.formats.scripts.shell.resource_settings import without_tuning
from momlint.readers.formats.scripts.shell.state import Shell
from momlint.readers.formats.scripts.shell.strings import MARKER, Str
from momlint.readers.formats.scripts.shell.syntax import Status

_ADDRESS = r"[1-9][0-9]{0,8}|\$|/(?:[^/\\]|\\.)++/"
_FIELD = r"(?:\\.|(?!(?P=mark))[^\\])"
#: One command, such as ``1,/end/!s|old|new|g`` or ``$a text``. `first` and `last` are its addresses, `name` is its
#: letter, and `mark` is the delimiter of ``s``.
_COMMAND = re.compile(
    rf"[\s;]*+(?:(?P<first>{_ADDRESS})(?:,(?P<last>{_ADDRESS}))?)? *(?P<negated>!?) *(?=(?P<name>.))"
    rf"(?:s(?P<mark>[^\\\n])(?P<pattern>{_FIELD}++)(?P=mark)(?P<new>{_FIELD}*+)(?P=mark)(?P<flags>[gIip]*)"
    r"|[dp]|[aicr] *(?:\\\n?)?(?P<text>(?:\\.|[^\\\n])*+)) *(?:[;\n][\s;]*|\Z)",
    re.DOTALL,
)
#: Words that show that an edit of an image's own file could add links.
_ROUTING = re.compile(r"(?i)connect|bridge|topic|address|include|route|cluster|leaf|gateway|federat|shovel|definitions")

_Address: TypeAlias = str | re.Pattern[str]


class _Unsupported(Exception):
    """Stops the evaluation of a script that uses other features."""


@dataclass
class _Command:
    name: str
    addresses: list[_Address]
    negated: bool
    pattern: re.Pattern[str] | None
    text: Str
    flags: str
    in_range: bool = False

    def selects(self, line: str, number: int, count: int) -> bool:
        """Return whether the command applies to line `number` of `count`, and track whether its range is open."""
        hits = []
        for address in self.addresses:
            if isinstance(address, str):
                hits.append(number == (count if address == "$" else int(address)))
            else:
                hits.append(address.search(line) is not None)
        selected = self.in_range or all(hits[:1])
        if len(hits) == 2:
            self.in_range = selected and not (hits[1] and (self.in_range or isinstance(self.addresses[1], str)))
        return selected != self.negated


def sed(shell: Shell, words: Sequence[Str]) -> Status:
    """Edit files or standard input. An unsupported script makes the result unknown."""
    others = [word for word in words if not re.match(r"-i|--in-place", word.value)]
    options = CommandOptions.of("sed", [word for word in others if word.value])
    scripts = options.all("e expression") + [shell.read(file.value) for file in options.all("f file")]
    script = shell.at.join(scripts or options.operands[:1], "\n")
    generated = tuple(generator.config.rpartition("/")[2] for generator in shell.instances.values())
    in_place = len(others) < len(words) or options.get("i")
    files = options.operands if scripts else options.operands[1:]
    for name in [word.value for word in files] or ["-"]:
        content = shell.read(name)
        generator = shell.products.generator_of(content.value)
        is_unseen = shell.state.read(name, shell.disk) is None and not _may_be_copied(shell, name)
        try:
            commands = [*_commands(shell, script, options)]
            if is_unseen and name.endswith(generated):
                raise _Unsupported  # This may be another path to a created file.
            # Ignore an edit of the image's own file if the edit cannot add links.
            if in_place and is_unseen and shell.state.closed and not _may_add_links(script, commands):
                continue
            if in_place and is_unseen and all(map(_appends, commands)):
                shell.write(name, script.join(command.text for command in commands), append=True)
                continue
            if shell.is_partial(name) and not all(_is_decided(command, content, generator) for command in commands):
                raise _Unsupported
            result = Str(content.join(_edit(shell, commands, content, bool(options.get("n")))).pieces, content.doubt)
            if generator and generator.marker not in result.value:
                raise _Unsupported
        except _Unsupported:
            result = shell.unknown_output()
        if in_place:
            shell.write(name, result)
        else:
            shell.stdout.append(result)
    return True


def _may_be_copied(shell: Shell, path: str) -> bool:
    """Return whether the repository provides a file with this base name in a folder whose path is unknown."""
    name = path.rpartition("/")[2]
    targets = (mount.target for mount in shell.disk.files.mounts if "${" in mount.target)
    return any(target.endswith(f"/{name}") or shell.disk.has(f"{target}/{name}") for target in targets)


def _may_add_links(script: Str, commands: Sequence[_Command]) -> bool:
    texts = [script, *(command.text for command in commands)]
    return any(not _is_known(text) or _ROUTING.search(text.value) for text in texts)


def _is_known(text: Str) -> bool:
    """Return whether a text is known, apart from the values that cannot affect a link."""
    return text.doubt is None and not MARKER.search(without_tuning(text.value))


def _appends(command: _Command) -> bool:
    return command.name in "ar" and command.addresses == ["$"] and not command.negated


def _is_decided(command: _Command, content: Str, generator: Generator | None) -> bool:
    """Return whether a command has the same effect on links in the known part of a file as in the whole file."""
    patterns = [pattern for pattern in (*command.addresses, command.pattern) if isinstance(pattern, re.Pattern)]
    if _appends(command):
        return True
    if len(patterns) < len(command.addresses) + bool(command.pattern) or command.negated:
        return False  # The line numbers are unknown.
    if generator:
        return bool(
            load(generator.is_exact_edit)(patterns, command.text, content, is_range=len(command.addresses) == 2)
        )
    if _is_known(command.text) and not _ROUTING.search(
        " ".join([command.text.value, *(pattern.pattern for pattern in patterns)])
    ):
        return True
    return bool(patterns) and all(any(map(pattern.search, content.value.splitlines())) for pattern in patterns)


def _commands(shell: Shell, script: Str, options: CommandOptions) -> Iterator[_Command]:
    """Parse a sed script. Raise `_Unsupported` for anything but the supported commands."""

    def compiled(pattern: str, flags: str = "") -> re.Pattern[str]:
        found = regex(pattern, extended=bool(options.get("E r regexp-extended")), ignore_case="i" in flags.lower())
        if found is None or MARKER.search(pattern):
            raise _Unsupported
        return found

    if script.doubt or options.gap:
        raise _Unsupported
    position = 0
    while position < len(script.value):
        match = _COMMAND.match(script.value, position)
        if match is None or (match["name"] == "c" and match["last"]):
            raise _Unsupported
        shell.spend(10)
        position, flags = match.end(), match["flags"] or ""
        addresses = [
            compiled(address[1:-1]) if address[0] == "/" else address
            for address in match.group("first", "last")
            if address
        ]
        text = script.cut(*match.span(next(key for key in ("new", "text", "name") if match[key] is not None)))
        if match["name"] == "r":
            text = shell.read(text.value)
        elif match["name"] != "s":
            text = text.sub(r"(?s)\\(.)", _escaped).plus("\n")
        pattern = compiled(match["pattern"], flags) if match["pattern"] else None
        if text.doubt:
            raise _Unsupported
        yield _Command(
            name=match["name"],
            addresses=addresses,
            negated=bool(match["negated"]),
            pattern=pattern,
            text=text,
            flags=flags,
        )


def _escaped(match: re.Match[str]) -> str:
    return {"n": "\n", "t": "\t"}.get(match[1], match[1])


def _edit(shell: Shell, commands: Sequence[_Command], content: Str, quiet: bool) -> Iterator[Str]:
    """Yield the output of the commands for each line. `quiet` is the option ``-n``."""
    if MARKER.fullmatch(content.value.strip()):
        raise _Unsupported
    shell.spend(content.value.count("\n") * (5 + len(commands)) // 10)
    lines = content.lines()
    for number, whole in enumerate(lines, 1):
        line, after, is_kept = whole.chomp(), [], not quiet
        unchanged = line
        for command in commands:
            if not command.selects(line.value, number, len(lines)):
                continue
            if command.pattern and command.pattern.search(line.value):
                line = _substitute(shell, line, command.pattern, command)
                if "p" in command.flags:
                    yield line.plus("\n")
            elif command.name in "pic":
                yield line.plus("\n") if command.name == "p" else command.text
            elif command.name in "ar":
                after.append(command.text)
            if command.name in "dc":
                is_kept = False
                break
        if is_kept:
            ending = "\n" if after or whole.value.endswith("\n") else ""
            yield whole if line is unchanged and not after else line.plus(ending)
        yield from after


def _substitute(shell: Shell, line: Str, pattern: re.Pattern[str], command: _Command) -> Str:
    def replace(found: re.Match[str]) -> str | Str:
        def reference(match: re.Match[str]) -> str:
            code = match[1] or "0"
            if code in "ULEul" or (code in "0123456789" and int(code) > pattern.groups):
                raise _Unsupported
            return found[int(code)] or "" if code in "0123456789" else _escaped(match)

        new = command.text.sub(r"(?s)\\(.)|&", reference)
        shell.spend(1, new)
        # A value is located at its placeholder, and a whole setting where the script spells it out.
        return new if re.search(r"\s", new.value) else new.value

    return line.sub(pattern, replace, "g" not in command.flags)
