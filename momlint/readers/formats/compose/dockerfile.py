"""Splits a Dockerfile into instructions, and selects the ``RUN`` instructions that may change a configuration file.

The shell evaluator runs only these. `copies` are the files that the image has so far. A *generator* is a command that
creates a broker's config, such as ``artemis create``.

A ``RUN`` instruction that writes config files is evaluated, unless it uses ``ln``, ``find``, ``xargs``, ``--mount`` or
a management API. An ActiveMQ base image is assumed to set variables such as ``ACTIVEMQ_HOME``.
"""

from __future__ import annotations

import json
import os
import re
from collections.abc import Iterator, Mapping, Sequence
from fnmatch import fnmatchcase
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.compose.build_commands import substitute
from momlint.readers.formats.filesystem import Mount, listing
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.model import BuildStep
from momlint.readers.formats.packaging import Generator
from momlint.source.values import Invalid, Scalar, join

#: The name of a config file without its folder, such as ``broker.xml`` in ``etc/broker.xml``.
CONFIG_NAME = re.compile(r"(?<![\w.-])[\w.-]+\.(?:conf|cfg|config|hocon|json|properties|xml)\b")
#: `install` is also a subcommand of every package manager.
_COPIES = r"(?:^|\bsudo|\bthen|\bdo)\s*+(?:cp|mv|install|rsync)\s"
_WRITES = re.compile(r"\b(?:sed|awk|perl|envsubst|cp|mv|rm|ln|tee|patch|xmlstarlet|jq)\s|>|" + _COPIES)
_EDITS_IN_PLACE = re.compile(r"\b(?:sed|perl)\b.{0,1000}? -(?:[a-zE]{0,3}i|-in-place)")
_PATH = re.compile(r"[\w./*-]+")
_GENERATES = re.compile(r"\b(?:curl|wget|python[\d.]*|ruby|node|j2|envtpl|gomplate|dockerize)\s")
_INSTALLS = r"\bapt(?:-get)? [^;&|]{0,100}install [^;&|]{0,1000}(?<!\S)%s(?![\w-])"
#: The effect of a link or an API call depends on the running container. `find` and `xargs` hide the edited file.
_UNSUPPORTED = re.compile(r"\b(?:ln|find|xargs)\s|/api/")
_HOUSEKEEPING = re.compile(r"(?:chmod|chown|chgrp|mkdir|apk|apt-get|apt) [^|>`(&]*|rm -rf /var/lib/apt/lists/\*")

#: The marker of a heredoc, such as ``<<EOF`` or ``<<-"EOF"``. The groups are the quote, if any, and the name.
_HEREDOC = re.compile(r"""(?<!\S)<<-?(["']?)([A-Za-z_][\w.-]*)\1""")


def command_of(arguments: Scalar) -> list[Scalar]:
    """Return the words of a command in exec form or shell form."""
    words = exec_form(arguments)
    return [arguments.with_value("/bin/sh"), arguments.with_value("-c"), arguments] if words is None else words


def is_housekeeping(instruction: Instruction) -> bool:
    """Return whether a ``RUN`` only creates folders, sets permissions or installs packages of the base system."""
    commands = re.split(r"&&|;|\n", _script(instruction))
    return all(_HOUSEKEEPING.fullmatch(command.strip()) for command in commands if command.strip())


def generator_in(steps: Sequence[BuildStep], products: Products) -> Generator | None:
    """Return the generator that one of the steps runs. Any later step may change the generated config."""
    lines = (" ".join(word.value for word in step.command) for step in steps)
    return next(filter(None, (_generator(line, products) for line in lines)), None)


def edit_command(
    instruction: Instruction,
    copies: Sequence[Mount],
    variables: Mapping[str, str],
    generator: Generator | None,
    products: Products,
) -> list[Scalar]:
    """Return the command of a ``RUN`` that may write a config file and can be evaluated, or else no words."""
    at, script = instruction.arguments, _script(instruction)
    called = re.findall(r"""(?:^|&&|[;\n]|\b(?:ba)?sh )[ "\[]*+(?:[\w./${}-]*/)?([\w.-]+\.sh)\b""", script)
    may_write = _written_names(script, copies, variables) or any(_is_copied(name, copies) for name in called)
    if not (may_write or generator or _generator(script, products)):
        return []
    if _UNSUPPORTED.search(script) or products.mentions_tool(script) or "mount" in instruction.flags:
        return []
    if not instruction.heredocs:
        return command_of(at)
    last = instruction.heredocs[-1].body
    if re.fullmatch(r"<<\S+", at.value):
        return [] if re.match(r"#!(?!.*sh\b)", last.value) else command_of(last)
    return command_of(Scalar(script, at.source, at.start, last.end))


def unread_edit(
    instruction: Instruction, copies: Sequence[Mount], variables: Mapping[str, str], generator: Generator | None
) -> tuple[Problem, ...]:
    """Return the problem to report if a ``RUN`` that may change or move a copied config file is not evaluated."""
    script = _script(instruction)
    name = next((written for written in _written_names(script, copies, variables) if _is_copied(written, copies)), None)
    if name is None and generator and re.search(generator.changes, script):
        name = os.path.basename(generator.config)
    if name is None:
        return ()
    message = phrase("run-changes-config", name=name)
    return (instruction.arguments.problem(message, "copy or mount the finished file at its final path"),)


def installed_files(instruction: Instruction, products: Products) -> Iterator[Mount]:
    """Yield the config files of the Debian packages that a ``RUN`` installs."""
    at = instruction.arguments
    for package, (folder, files) in products.images.packages.items():
        if not re.search(_INSTALLS % re.escape(package), at.value):
            continue
        for name, text in files.items():
            # An unlisted file is read only if a command names it. Many images install the package for other reasons.
            yield Mount(f"{folder}/{name}", at, f"{at.source.file}#{name}", at.with_value(text), listed=False)


def _generator(script: str, products: Products) -> Generator | None:
    return next((generator for generator in products.scripts.generators if re.search(generator.command, script)), None)


def _is_copied(name: str, copies: Sequence[Mount]) -> bool:
    return any(
        copy.target.endswith(f"/{name}") or (copy.name and os.path.isfile(join(copy.name, name))) for copy in copies
    )


def _script(instruction: Instruction) -> str:
    return "\n".join(
        [instruction.arguments.value, *(heredoc.body.value + heredoc.name for heredoc in instruction.heredocs)]
    )


def _written_names(script: str, copies: Sequence[Mount], variables: Mapping[str, str]) -> list[str]:
    """Return the names of the config files that a script may write, including those that a wildcard matches."""
    script = substitute(script, {name: value[-200:] for name, value in variables.items()})
    commands = re.findall(r"""(?:"[^"]*"|'[^']*'|[^;&\n])+""", script)
    writers = [command for command in commands if _WRITES.search(command) or _GENERATES.search(command)]
    names = [name for command in writers for name in CONFIG_NAME.findall(command)]
    patterns = [pattern for command in writers for pattern in _patterns(command)]
    if any(_EDITS_IN_PLACE.search(command) and not CONFIG_NAME.search(command) for command in commands):
        # The edited file may be in a shell variable, or match a pattern.
        names += CONFIG_NAME.findall(script)
        patterns += (path for path in _PATH.findall(script) if "*" in path)
    if patterns := [pattern for pattern in patterns if pattern.strip("./*")]:
        names += (name for copy in copies for name in _matching_configs(copy, patterns))
    return names


def _patterns(command: str) -> Iterator[str]:
    """Yield patterns for the files that a command may copy or write without naming them."""
    paths = _PATH.findall(command)
    if re.search(_COPIES, command):
        for path in paths[:-1]:
            if "*" in path:
                yield path
            elif "/" in path:
                yield path.rstrip("./") + "/*"
    elif re.search(r"\btee\s|>", command) and "rm" not in paths:
        yield from (path for path in paths if "*" in path)


def _matching_configs(copy: Mount, patterns: Sequence[str]) -> Iterator[str]:
    """Yield the names of the config files in a ``COPY`` whose paths end with one of the patterns."""
    for path in [f"{copy.target.rstrip('/')}/{name}" for name in sorted(listing(copy.name)[1])] or [copy.target]:
        if any(fnmatchcase(path, "*/" + pattern.lstrip("./")) for pattern in patterns):
            yield from CONFIG_NAME.findall(os.path.basename(path))


class Heredoc(NamedTuple):
    """A here-document. Variables in its body are substituted unless its name is quoted."""

    name: str
    body: Scalar
    quoted: bool


class Instruction(NamedTuple):
    """An upper-case keyword, its ``--name=value`` flags and its remaining arguments."""

    keyword: str
    flags: dict[str, str]
    arguments: Scalar
    heredocs: list[Heredoc]


def is_dockerfile(file: str) -> bool:
    """Return whether a file is named like a Dockerfile."""
    return re.search("dockerfile|containerfile", os.path.basename(file).lower()) is not None


def default_name(folder: str) -> str:
    """Return the name of the Dockerfile that a build of a folder uses by default."""
    names = ("Dockerfile", "dockerfile", "Containerfile")
    return next((name for name in names if os.path.isfile(join(folder, name))), names[0])


def instructions(content: Scalar) -> Iterator[Instruction]:
    """Yield the instructions of a Dockerfile, which is a whole file or a ``dockerfile_inline`` string."""
    escape = "`" if re.search(r"(?im)^# *escape *= *`", content.value[:200]) else "\\"
    lines = re.finditer(r"[^\r\n]+", content.value)
    parts: list[str] = []
    start = 0
    for line in lines:
        text = line[0].rstrip()
        if not text or text.lstrip().startswith("#"):
            continue
        if not parts:
            start = line.start()
        parts.append(text.removesuffix(escape))
        if text.endswith(escape):
            continue
        match = re.match(r"\s*(\w+)\s+((?:--\S+\s+)*)(.*)", "".join(parts))
        parts = []
        if match is None:
            continue
        keyword = match[1].upper()
        arguments = _slice(content, start, line.end()).with_value(match[3])
        heredocs = []
        position = line.end()
        markers = _HEREDOC.findall(match[3]) if keyword in ("RUN", "COPY", "ADD") else []
        for quote, name in markers:
            last = next((candidate for candidate in lines if candidate[0].strip() == name), None)
            if last is None:
                raise Invalid(arguments, phrase("unclosed-here-document", name=name))
            body = _slice(content, content.value.find("\n", position) + 1, last.start())
            heredocs.append(Heredoc(name, body, bool(quote)))
            position = last.end()
        yield Instruction(keyword, dict(re.findall(r"--([\w-]+)=?(\S*)", match[2])), arguments, heredocs)


def exec_form(arguments: Scalar) -> list[Scalar] | None:
    """Return the words of a JSON list of strings, or None if the arguments use the shell form."""
    try:
        words = json.loads(arguments.value)
    except (ValueError, RecursionError):
        return None
    if isinstance(words, list) and all(isinstance(word, str) for word in words):
        return [arguments.with_value(word) for word in words]
    return None


def _slice(content: Scalar, start: int, end: int) -> Scalar:
    value = content.value[start:end]
    end = start + len(value.rstrip())
    if content.raw is not None:
        start, end = (content.source.text.starts[line - 1] + column - 1 for line, column in content.locate(start, end))
    return Scalar(value, content.source, start, end, value)
