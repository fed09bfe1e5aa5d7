"""Expands shell words: braces, parameters, substitutions, field splitting and file name patterns.

Parameters have forms such as ``$1``, ``${hosts[@]}`` and ``${name:-default}``.

A word first becomes *chunks*, which are pieces of expanded text that remember their quoting. The chunks are then joined
or split into fields. An unknown value, such as a program's output, expands to a placeholder that `MARKER` matches.
`shell.spend` counts work against the evaluation's limit.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import lru_cache
from typing import NamedTuple

from momlint.readers.formats.scripts.shell.arithmetic import calculate, integer
from momlint.readers.formats.scripts.shell.patterns import is_decidable, matches
from momlint.readers.formats.scripts.shell.state import Shell
from momlint.readers.formats.scripts.shell.strings import MARKER, Str
from momlint.readers.formats.scripts.shell.syntax import Parameter, ShellStatement, ShellWord, Status, WordPart

#: The name of the unknown value that stands for a program's output.
OUTPUT = "COMMAND_OUTPUT"
#: ``{1..3}`` (groups 1 and 2), ``{a..c}`` (groups 3 and 4) or ``{x,y}`` (group 5).
_BRACES = re.compile(r"\{(?:([0-9]{1,9})\.\.([0-9]{1,9})|([a-z])\.\.([a-z])|([^{},]*+,[^{}]*+))\}")
#: Any brace expansion. It finds the forms that `_BRACES` does not support, such as ``{1..9..2}``.
_OTHER_BRACES = re.compile(r"\{[^{}]*?(?:,|\.\.)[^{}]*+\}")
_PLAIN = re.compile(r"[\w./:=@,+ -]+")

#: The name of the unknown value that stands for a script's arguments. ``$1`` is ``ARG1``.
ARGUMENT = "ARG"
#: The parameters whose value is known only when the script runs.
_RUN_TIME_NAMES = frozenset(
    ("?", "$", "!", "-", "", "RANDOM", "SECONDS", "UID", "EUID", "BASH_REMATCH", "PIPESTATUS", "FUNCNAME", "_")
)


def expand(shell: Shell, word: ShellWord) -> Str:
    """Expand a word to one string, as in an assignment."""
    return _joined(shell.script.part(word.start, word.end), _chunks(shell, word.parts))


def expand_pattern(shell: Shell, word: ShellWord) -> str:
    """Expand a word to a pattern, in which quoted characters match themselves."""
    return _pattern(_chunks(shell, word.parts))


def expand_fields(shell: Shell, words: Iterable[ShellWord]) -> list[Str]:
    """Expand the words of a command."""
    fields: list[Str] = []
    for word in words:
        if plain := _plain_field(shell, word):
            fields.append(plain)
            continue
        for parts in _braces(shell, word.parts):
            for chunks in _split(shell, _chunks(shell, parts)):
                shell.spend()
                field = chunks[0].text.join(chunk.text for chunk in chunks)
                is_pattern = any(not chunk.quoted and re.search(r"[*?]|\[.+\]", chunk.text.value) for chunk in chunks)
                is_pattern = is_pattern and "://" not in field.value and "noglob" not in shell.state.options
                names = _glob(shell, _pattern(chunks)) if is_pattern else []
                # A pattern for a path outside the repository may match files that momlint cannot see.
                if is_pattern and not names and not shell.state.closed and not _is_in_repository(shell, field):
                    field = field.unknown(OUTPUT)
                elif is_pattern and not names and "nullglob" in shell.state.options:
                    continue
                # An unquoted field that has only unset variables gives no argument. `echo` and `printf` keep the field
                # as an unknown value, because they may print it to a config.
                is_kept = any(chunk.quoted for chunk in chunks) or (fields and fields[0].value in ("echo", "printf"))
                if names or field.settled != "" or not field.value or is_kept:
                    fields += [field.with_value(name) for name in names] or [field]
    return fields


class _Chunk(NamedTuple):
    """Expanded text. It `splits` at field separators, and it `separates` if it is a further element of a list."""

    text: Str
    quoted: bool
    splits: bool = False
    separates: bool = False


def _plain_field(shell: Shell, word: ShellWord) -> Str | None:
    """Return the field of a word that no expansion changes, as most words are. Return None for any other word."""
    if len(word.parts) != 1 or not isinstance(text := word.parts[0].content, str) or not _PLAIN.fullmatch(text):
        return None
    field = shell.script.part(word.parts[0].start, word.parts[0].end)
    if field.value != text or len(field.pieces) > 1:
        return None
    shell.spend(2, field)  # One step for the part, and one for the field.
    return field


def separator_pattern(shell: Shell) -> str:
    """Return a regular expression for one field separator. Group 1 matches if it is not only white space."""
    separators = value.value if (value := shell.get("IFS")) else " \t\n"
    if MARKER.search(separators):
        shell.skip("IFS")
    return _separator_pattern(separators)


@lru_cache(maxsize=32)
def _separator_pattern(separators: str) -> str:
    groups = (
        "".join(character for character in separators if character.isspace() == wanted) for wanted in (True, False)
    )
    space, other = (f"[{re.escape(group)}]" if group else r"[^\s\S]" for group in groups)
    return f"{space}*+({other}){space}*|{space}+"


def _is_in_repository(shell: Shell, path: Str) -> bool:
    return "/" not in path.value or shell.state.path(path.value).startswith(tuple(shell.disk.search[-1:]))


def _joined(at: Str, chunks: Iterable[_Chunk]) -> Str:
    return at.join(_spaced(at, chunks))


def _spaced(at: Str, chunks: Iterable[_Chunk]) -> Iterator[Str]:
    """Yield the text of each chunk, with a space between the elements of a list."""
    for chunk in chunks:
        if chunk.separates:
            yield at.with_value(" ")
        yield chunk.text


def _pattern(chunks: Iterable[_Chunk]) -> str:
    return "".join(
        re.sub(r"[*?[\\(]", r"[\g<0>]", chunk.text.value) if chunk.quoted else chunk.text.value for chunk in chunks
    )


def _braces(shell: Shell, parts: list[WordPart]) -> Iterator[list[WordPart]]:
    """Yield the words that brace expansion makes of one word. Nested or computed braces are not modelled."""
    outline = "".join(part.content if isinstance(part.content, str) and not part.quoted else "$" for part in parts)
    if "{" in outline and _OTHER_BRACES.search(
        _BRACES.sub(lambda match: "," if "$" not in match[0] else "{,}", outline)
    ):
        shell.skip("{...}")
    waiting = [parts]
    while waiting:
        parts = waiting.pop()
        for index, part in enumerate(parts):
            if isinstance(part.content, str) and not part.quoted and (match := _BRACES.search(part.content)):
                for choice in reversed(_choices(shell, match)):
                    text = part.content[: match.start()] + choice + part.content[match.end() :]
                    shell.spend(1 + (len(text) + len(parts)) // 50)
                    waiting.append([*parts[:index], WordPart(text, part.start, part.end), *parts[index + 1 :]])
                break
        else:
            yield parts


def _choices(shell: Shell, match: re.Match[str]) -> list[str]:
    if match[5]:
        return match[5].split(",")
    first, last = (int(match[1]), int(match[2])) if match[1] else (ord(match[3]), ord(match[4]))
    shell.spend(abs(last - first))
    numbers = range(first, last + 1) if first <= last else range(first, last - 1, -1)
    width = max(map(len, match.group(1, 2))) if re.search(r"[{.]0[0-9]", match[0]) else 0
    return [str(number).zfill(width) if match[1] else chr(number) for number in numbers]


def _split(shell: Shell, chunks: Iterable[_Chunk]) -> Iterator[list[_Chunk]]:
    """Group chunks into fields. Only the results of unquoted expansions split at ``IFS``."""
    field: list[_Chunk] = []
    for chunk in chunks:
        if chunk.separates and field:
            yield field
            field = []
        done = 0
        if chunk.splits:
            for match in re.finditer(separator_pattern(shell), chunk.text.value):
                if field or match.start() > done or match[1]:
                    yield [*field, _Chunk(chunk.text.cut(done, match.start()), quoted=False)]
                field, done = [], match.end()
        if chunk.quoted or done < len(chunk.text.value):
            field.append(_Chunk(chunk.text.cut(done), quoted=False) if done else chunk)
    if field:
        yield field


def _glob(shell: Shell, pattern: str) -> list[str]:
    """Return the paths that match a file name pattern. Only a literal dot matches the dot of a hidden name."""
    paths, is_fixed = ["/" if pattern.startswith("/") else ""], True
    for part in filter(None, pattern.split("/")):
        is_fixed = is_fixed and re.search(r"[*?\[]", part) is None
        if is_fixed:
            paths = [posixpath.join(folder, part) for folder in paths]
        else:
            includes_hidden = part.startswith(".")
            paths = [
                posixpath.join(folder, name)
                for folder in paths
                for name in shell.names(folder)
                if (includes_hidden or not name.startswith(".")) and matches(name, part)
            ]
    return paths


def _chunks(shell: Shell, parts: Sequence[WordPart]) -> Iterator[_Chunk]:
    """Expand each part of a word: literal text, a parameter, arithmetic or a command substitution."""
    for part in parts:
        at, content = shell.script.part(part.start, part.end), part.content
        shell.spend(1, at)
        if isinstance(content, str):
            yield _Chunk(at if at.value == content else at.with_value(content), part.quoted)
        elif isinstance(content, Parameter):
            yield from _parameter(shell, content, at, part.quoted)
        elif isinstance(content, ShellWord):
            number = calculate(shell, expand(shell, content).value)
            yield _Chunk(at.unknown(OUTPUT) if number is None else at.with_value(str(number)), part.quoted)
        else:
            yield _Chunk(_placed(_run_substitution(shell, content, at), at), part.quoted, not part.quoted)


def _run_substitution(shell: Shell, body: ShellStatement, at: Str) -> Str:
    """Run ``$(...)`` and return its output. For ``<(...)``, write the output to a file and return its name."""

    def run() -> Status:
        if shell.get("BASH") and "inherit_errexit" not in shell.state.options:
            shell.state = shell.state._replace(options=shell.state.options - {"errexit"})
        if at.value.startswith(">"):
            shell.stdin = None
        return shell.run(body)

    output = shell.capture(run)
    shell.substitutions += 1
    if at.value.startswith(("<", ">")):
        name = f"/tmp/pipe.{len(shell.state.files)}"
        shell.write(name, output)
        return at.with_value(name)
    return at.unknown(OUTPUT) if output.doubt else output.chomp()


def _placed(value: Str, reference: Str) -> Str:
    """Locate a short value where it is used. A JSON document or a block of lines keeps its own location."""
    return value if re.search(r'\n|":', value.value) else reference.with_value(value.value)


def _parameter(shell: Shell, parameter: Parameter, at: Str, quoted: bool) -> Iterator[_Chunk]:
    """Yield the chunks of a parameter expansion, such as ``$name``, ``${name:-default}`` or ``${hosts[@]}``.

    A list gives one chunk for each element, but a quoted ``$*`` or ``${hosts[*]}`` joins the elements.
    """
    name, operator, argument = parameter.name, parameter.operator, parameter.argument
    index = expand(shell, parameter.index) if parameter.index else None
    selector = index.value if index else name
    is_list = selector in ("@", "*")
    values = elements(shell, parameter, at) if is_list else _single(shell, parameter, index, at)
    if argument is None or operator[-1] not in "-=+" or (not values and _only_tests(shell, parameter)):
        # The operator supplies no default.
        _exit_if_missing(shell, parameter, values, at, is_list=is_list)
        if not values and not is_list:
            values = [absent(shell, name, at)]
        values = _edited(shell, parameter, values, is_list)
    elif (chosen := _defaulted(shell, parameter, argument, values, at)) is None:
        yield _Chunk(at.with_value(""), quoted)
        yield from (chunk._replace(splits=not chunk.quoted) for chunk in _chunks(shell, argument.parts))
        return
    else:
        values = chosen
    if selector == "*" and quoted:
        values = [at.join(values, separators.value[:1] if (separators := shell.get("IFS")) else " ")]
    for number, value in enumerate(values):
        shell.spend(1, value)
        yield _Chunk(value if name == "@" else _placed(value, at), quoted, not quoted, number > 0)


def _exit_if_missing(shell: Shell, parameter: Parameter, values: list[Str], at: Str, *, is_list: bool) -> None:
    """End the script if ``${name:?}`` or ``set -u`` rejects a parameter that certainly has no value."""
    name, operator = parameter.name, parameter.operator
    is_unset = (
        not values
        and not is_list
        and (name in shell.state.variables or (name.isdigit() and shell.state.arguments is not None))
    )
    # `${name?}` rejects an unset parameter. `${name:?}` also rejects an empty value.
    if operator.endswith("?") and (is_unset or (operator == ":?" and [value.value for value in values] == [""])):
        shell.invoke([at.with_value("exit"), at.with_value("1")])
    if is_unset and "nounset" in shell.state.options and not operator.endswith("-"):
        shell.invoke([at.with_value("exit"), at.with_value("1")])


def _only_tests(shell: Shell, parameter: Parameter) -> bool:
    """Return whether ``${NAME:-}`` only avoids the error of ``set -u``, so that it states no default."""
    is_empty = parameter.operator.endswith("-") and parameter.argument is not None and not parameter.argument.parts
    return is_empty and (parameter.name.isdigit() or shell.at.value in ("[", "[[", "test", "case"))


def _is_open(shell: Shell, name: str) -> bool:
    """Return whether the user can set a parameter."""
    state = shell.state
    return state.arguments is None if name.isdigit() else name not in state.variables and not state.closed


def _defaulted(shell: Shell, parameter: Parameter, argument: ShellWord, values: list[Str], at: Str) -> list[Str] | None:
    """Apply the operator ``-``, ``=`` or ``+``. Return None if the result is the operator's argument."""
    is_missing = uses_default(at.join(values) if values else None, parameter.operator)
    variables = shell.state.variables
    if "*" in variables and parameter.name not in variables and parameter.name.isidentifier():
        return [absent(shell, parameter.name, at)]  # A missing source of variables may set it.
    if is_missing and _is_open(shell, parameter.name):
        shell.used_defaults = True
        if shell.ignores_defaults:
            value = absent(shell, parameter.name, at)
            if parameter.operator.endswith("="):
                shell.assign(parameter.name, value)
            return [value]
    if parameter.operator.endswith("+"):
        if is_missing:
            return [at.with_value("")]
        may_be_empty = not values[0].known and not MARKER.sub("", values[0].value)
        return values if may_be_empty else None
    if is_missing and parameter.operator.endswith("="):
        shell.assign(parameter.name, value := expand(shell, argument))
        return [value]
    return None if is_missing else values


def _single(shell: Shell, parameter: Parameter, index: Str | None, at: Str) -> list[Str]:
    """Return the value of a parameter that is not a list, or nothing if it is unset. ``${!name}`` is followed."""
    value = look_up(shell, parameter.name, index, at)
    if parameter.prefix == "!" and value and value.known:
        name = value.value
        value = look_up(shell, name, None, at) if re.fullmatch(r"\w+", name) else at.unknown(parameter.name)
        if value is None and not parameter.operator:
            value = absent(shell, name, at)
    return [value] if value else []


def _edited(shell: Shell, parameter: Parameter, values: list[Str], is_list: bool) -> list[Str]:
    """Apply an operator that measures, slices or edits values, such as ``${#name}`` or ``${name%suffix}``."""
    at, operator = shell.at, parameter.operator
    unknown = at.unknown(parameter.name if parameter.name.isidentifier() else OUTPUT)
    if parameter.prefix == "#":
        if is_list:
            is_known, length = not any(MARKER.fullmatch(value.value) for value in values), len(values)
        else:
            is_known, length = values[0].known, len(values[0].value)
        return [at.with_value(str(length)) if is_known else unknown]
    if parameter.argument is None or operator.endswith(("?", "-")):
        return values
    if operator in ("@", "*"):
        return [unknown]
    pattern = expand_pattern(shell, parameter.argument)
    if is_list and operator == ":":
        values = values if parameter.index else [shell.get("0") or unknown, *values]
        bounds = slice_bounds(shell, pattern, len(values))
        return values[bounds[0] : bounds[1]] if bounds else [unknown]
    replacement = expand(shell, parameter.replacement).value if parameter.replacement else ""
    return [transform_value(shell, value, operator, pattern, replacement) or unknown for value in values]


def passed_on(words: Sequence[Str]) -> Sequence[Str] | None:
    """Return the arguments of a function or script, or None if they are the caller's unknown arguments."""
    return None if [word.text for word in words] == [f"${{{ARGUMENT}1}}"] else words


def element_key(shell: Shell, name: str, index: Str) -> str | None:
    """Return the key of an array element, or None if it is unknown."""
    variable = shell.state.variables.get(name)
    if variable and variable.associative:
        return index.settled
    number = calculate(shell, index.value)
    if number is not None and number < 0 and variable:
        number += max(map(int, filter(str.isdigit, variable.items)), default=-1) + 1
    return None if number is None else str(number)


def elements(shell: Shell, parameter: Parameter, at: Str) -> list[Str]:
    """Return all positional parameters, or all values or keys of an array."""
    if parameter.index is None:
        return [at.unknown(f"{ARGUMENT}1")] if shell.state.arguments is None else [*shell.state.arguments]
    variable = shell.state.variables.get(parameter.name)
    if variable is None:
        return [shell.missing(parameter.name, at)]
    keys = [*variable.items] if variable.associative else sorted(variable.items, key=lambda key: (len(key), key))
    values = [at.with_value(key) if parameter.prefix == "!" else variable.items[key] for key in keys]
    if variable.partial:
        values.append(at.unknown(parameter.name))
    return values


def look_up(shell: Shell, name: str, index: Str | None, at: Str) -> Str | None:
    """Return one value, or None if it is not set."""
    arguments = shell.state.arguments
    if position := integer(name):
        return arguments[position - 1] if arguments and 0 < position <= len(arguments) else None
    if name == "#":
        return at.unknown(f"{ARGUMENT}1") if arguments is None else at.with_value(str(len(arguments)))
    if name == "?" and shell.status is not None and not shell.is_assumed:
        return at.with_value("0" if shell.status else str(shell.code))
    if name in ("UID", "EUID") and shell.state.user:
        return at.with_value(shell.state.user)
    if name == "PWD":
        return at.with_value(shell.state.folder)
    if name in _RUN_TIME_NAMES:
        return at.unknown(name if name.isidentifier() else "PROCESS")
    variable = shell.state.variables.get(name)
    key = element_key(shell, name, index) if index else "0"
    if key is None or (variable.partial if variable else shell.state.is_overridden):
        return at.unknown(name)
    return variable.items.get(key) if variable else None


def absent(shell: Shell, name: str, at: Str) -> Str:
    """Return what a parameter without a value expands to."""
    if name.isdigit():
        return at.unknown(ARGUMENT + name) if shell.state.arguments is None else at.with_value("")
    return at.with_value("") if name in shell.state.variables else shell.missing(name, at)


def uses_default(value: Str | None, operator: str) -> bool:
    """Return whether a value counts as missing for an operator such as ``:-``."""
    return value is None or (operator.startswith(":") and value.settled == "")


def slice_bounds(shell: Shell, text: str, length: int) -> tuple[int, int] | None:
    """Return the range that ``offset:length`` selects, or None if it is unknown."""
    first, colon, second = text.partition(":")
    start, count = calculate(shell, first or "0"), calculate(shell, second) if colon else length
    if start is None or count is None:
        return None
    if start >= 0:
        start = min(start, length)
    elif -start <= length:
        start += length
    else:
        start = length
    return start, start + count if count >= 0 else max(length + count, 0)


def transform_value(shell: Shell, value: Str, operator: str, pattern: str, replacement: str) -> Str | None:
    """Apply an operator that edits a value. Return None if the result is unknown."""
    text = value.value
    is_literal = re.search(r"[*?\[]", pattern) is None
    # A value with unknown parts supports only the removal of a literal prefix or suffix. After an unsupported edit, a
    # wholly unknown value keeps its placeholder.
    if not is_decidable(pattern) or (not value.known and not (is_literal and operator[0] in "#%")):
        return value if MARKER.fullmatch(text) else None
    shell.spend(len(text) // 10 + len(text) ** 2 // 10_000)
    if operator == ":":
        return value.cut(*found) if (found := slice_bounds(shell, pattern, len(text))) else None
    if "&" in replacement or (operator[0] in "^," and pattern):
        return None
    if operator[0] in "^,":  # These change the case of the first letter or, if doubled, of all letters.
        change: Callable[[str], str] = str.upper if operator[0] == "^" else str.lower
        return value.with_value(change(text) if operator[1:] else change(text[:1]) + text[1:])
    # `#` and `%` take the shortest prefix or suffix that matches. The two-character operators take the longest.
    sizes = range(len(text), -1, -1) if len(operator) > 1 else range(len(text) + 1)
    if operator in ("#", "##", "/#"):
        size = next((size for size in sizes if matches(text[:size], pattern)), None)
        return value if size is None else value.join([value.with_value(replacement), value.cut(size)])
    if operator in ("%", "%%", "/%"):
        size = next((size for size in sizes if matches(text[len(text) - size :], pattern)), None)
        return value if size is None else value.cut(0, len(text) - size).plus(replacement)
    if operator[0] != "/":
        return None
    if is_literal:
        return value.sub(re.escape(pattern), lambda _: replacement, operator == "/") if pattern else value
    return _replace(shell, value, pattern, replacement, once=operator == "/") if text else None


def _replace(shell: Shell, value: Str, pattern: str, replacement: str, *, once: bool) -> Str:
    text, parts, done = value.value, [], 0
    for start in range(len(text)):
        ends = range(len(text) if "*" in pattern else min(len(text), start + len(pattern)), start, -1)
        shell.spend(len(ends) // 10)
        if start >= done and (end := next((end for end in ends if matches(text[start:end], pattern)), None)):
            parts += [value.cut(done, start), value.cut(start, end).with_value(replacement)]
            done = end
            if once:
                break
    return value.join([*parts, value.cut(done)])
