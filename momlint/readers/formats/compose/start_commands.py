"""Finds the other ways to start a project: the commands in scripts, Makefiles and CI files, and other env files."""

from __future__ import annotations

import contextlib
import os
import re
import shlex
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from momlint.base.access import Access
from momlint.base.read_cache import Parsed
from momlint.base.screening import NameTest, read_if_matching
from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.compose import MAIN_NAMES
from momlint.readers.formats.compose.build_commands import constants, substitute
from momlint.readers.formats.compose.builds import command_files
from momlint.readers.formats.filesystem import exists, names_in, open_source, root_of
from momlint.source.values import Invalid, PackagingFile, Scalar, join

#: The program of a start command, such as ``docker compose``, ``${COMPOSE}`` or ``docker stack`` before ``deploy``.
_COMMAND = re.compile(
    r"(?:docker|podman|nerdctl)[ -]compose(?= )|\$\{\w*(?i:compose|dc)\}(?= )|docker stack(?= deploy)"
    r"|(?P<module>\bdocker_compose(?:_v2)?:\s*$)"  # An Ansible task.
)
_STARTS = ("up", "create", "start", "deploy", "build")
_VALUED = (
    "--env-file", "-f", "--file", "-c", "--compose-file", "--profile", "-p", "--project-name", "--project-directory",
    "--scale", "--ansi", "--parallel", "--progress", "--attach", "--no-attach", "--exit-code-from", "--pull", "-t",
    "--timeout", "--wait-timeout", "--log-level", "-H", "--host", "--context", "--resolve-image", "--build-arg",
)  # fmt: skip
_WORD = r"""(?:"[^"]*"|'[^']*'|[^\s"';&|])"""
_ASSIGNMENT = re.compile(rf"(?<![\w$-])([A-Za-z_]\w*)=({_WORD}*)")
#: A command that may overwrite a file, such as ``sudo cp prod.conf a.conf``. The groups are the program and the
#: arguments.
_REPLACES = re.compile(rf"(?:^|[@;&(]|\bsudo|\brun:|^\s*-)\s*+(cp|mv|ln|sed -i\S*)((?: +{_WORD}+)+)")
#: A command that reads a file, such as ``source .env``, ``include .env`` or ``$(cat .env)``. Group 1 is the path.
_LOADS = re.compile(r"""(?:^|[\s(;&@])(?:source|\.|-?include|cat|grep -v \S+) +["']?([\w./-]+)""", re.MULTILINE)
_UNIT_FILES = re.compile(r"(?m)^EnvironmentFile=-?(\S+)")
#: A variable in a systemd unit or a Jenkinsfile.
_ENVIRONMENT = re.compile(r"""(?<![\w$-])([A-Z_][A-Z0-9_]*) *= *["']?([^\s"']*)""")
_EXPORTS_ALL = re.compile(r"(?m)\bset -\w*a|allexport|^export *$|^\.EXPORT_ALL_VARIABLES|export \$\(")
_ENV_FILE = re.compile(r"(?i)\.env[._-].+|.+\.env")
#: A word that marks a sample, template, backup or encrypted file, as in ``.env.example`` or ``broker.conf.bak``.
_SAMPLE = re.compile(r"(?i)(?<![a-z])(?:example|sample|dist|templ?(?:ate)?|tm?pl|bak|orig|old|j2|in|enc)(?![a-z])")


class ComposeCommand(NamedTuple):
    """One way to start a project. `files` is empty for the default files of `folder`, and None if they are unknown.

    `env_files` replace ``.env``. The `loaded` files and the `values` are in the environment, so they override it.
    `unlisted` holds the options that momlint does not evaluate. `replaced` maps changed config files to the command.
    """

    name: str
    folder: str
    files: tuple[str, ...] | None = None
    env_files: tuple[str, ...] = ()
    loaded: tuple[str, ...] = ()
    values: Mapping[str, str] = {}
    profiles: tuple[str, ...] = ()
    services: tuple[str, ...] = ()
    scales: Mapping[str, str] = {}
    unlisted: tuple[Scalar, ...] = ()
    build_arguments: Mapping[str, str] = {}
    replaced: Mapping[str, Scalar] = {}


_FOUND: Parsed[list[ComposeCommand]] = Parsed()


def commands_for(file: str, access: Access) -> list[ComposeCommand]:
    """Return the start commands below the root folder of a Compose file."""
    root = root_of(file, access)
    starts = _FOUND.get(root, access.most)
    if starts is None:
        starts = []
        for name in command_files(root):
            # Discovery reports an unreadable file. A document only shows what a user might type.
            with contextlib.suppress(OSError, Invalid):
                is_code = not os.path.basename(name).lower().startswith("readme")
                if is_code and not access.excludes(name) and read_if_matching("compose|docker stack", name, access):
                    starts += _commands(open_source(name, access), access)
        _FOUND.put(root, access.most, starts)
    return starts


def env_files_in(folder: str, access: Access) -> Iterator[ComposeCommand]:
    """Yield a start for each file such as ``.env.prod`` or ``prod.env``. Samples hold no deployed values."""
    for name in names_in(folder, _is_env_file):
        file = join(folder, name)
        if exists(access, file) and not access.excludes(file):
            yield ComposeCommand(name, folder, loaded=(file,))


def _commands(source: PackagingFile, access: Access) -> Iterator[ComposeCommand]:
    """Yield the Compose commands in a file, each with the folder, variables and env files that it runs with."""
    from momlint.readers.formats.printed_text import without_printed

    text = _joined(source.text.text)
    if not any(word in text for word in ("docker", "podman", "nerdctl", "$")):
        return  # Neither the text nor a variable can name a program of `_COMMAND`.
    variables, is_script = constants(text), source.file.endswith((".sh", ".bash"))
    exported = exported_by(source.file, text, variables)
    loads = [path for path in _LOADS.findall(text) if "env" in path.lower()]
    changed = ""  # The folder that `cd` has entered.
    for path in _UNIT_FILES.findall(text):  # The repository may be in any folder of the machine.
        loads += (path[slash.end() :] for slash in re.finditer("/", path))
    targets: list[str] = []  # The config files that earlier lines have overwritten.
    for line in re.finditer(r"(?m)^[ \t]*[^#\s].{0,2000}", _joined(without_printed(source.file, source.text.text))):
        if not is_script:  # Each line of another file has its own shell.
            changed = ""
        targets += (join(changed, path) for path in _replaced(substitute(line[0].partition(" #")[0], variables)))
        for command in re.split(r"&&|[;|]", line[0].partition(" #")[0]):
            code = substitute(command, variables)
            if change := re.search(r"""(?:^|[\s@("])(?:cd|pushd) +["']?([\w./-]+)["']?\s*$""", code):
                changed = join(changed, change[1])
            match = _COMMAND.search(code)
            if match is None or re.search(r"\b(?:echo|printf)\b", code[: match.start()]):
                continue
            values = exported | assigned_in(code[: match.start()])
            at = Scalar("", source, line.start() + len(line[0]) - len(line[0].lstrip()), line.end())
            # Use the nearest folders in which the command finds its Compose files.
            for folders in _folders(source, text, changed):
                blank = (ComposeCommand(os.path.basename(source.file), folder) for folder in folders)
                words = ["up"] if match["module"] else words_of(code[match.end() :])
                parsed = (_parsed(words, start, at, values) for start in blank)
                starts = [start for start in parsed if start and _finds_files(start, access)]
                for start in starts:
                    paths = (join(base, path) for path in loads for base in (start.folder, source.folder))
                    files = (join(base, path) for path in targets for base in (start.folder, source.folder))
                    yield start._replace(
                        loaded=tuple(file for file in dict.fromkeys(paths) if exists(access, file)),
                        replaced={file: at for file in files if exists(access, file)},  # An edit may hold a password.
                    )
                if starts:
                    break


def _joined(text: str) -> str:
    """Join continued lines. Every character keeps its offset."""
    return re.sub(r"\\\r?\n", lambda match: " " * len(match[0]), text)


def _replaced(line: str) -> Iterator[str]:
    """Yield the config files that a line overwrites or edits. The copy of a sample only supplies a missing file."""
    from momlint.readers.formats.compose.dockerfile import CONFIG_NAME

    for program, arguments in _REPLACES.findall(line):
        paths = [word for word in words_of(arguments) if not re.match(r"-|\d?>", word)]
        if program.startswith("sed"):
            written = paths[1:]
        else:
            sources = [os.path.basename(path) for path in paths[:-1] if not _SAMPLE.search(os.path.basename(path))]
            written = [path for name in sources for path in (paths[-1], f"{paths[-1]}/{name}")]
        yield from (path for path in written if CONFIG_NAME.fullmatch(os.path.basename(path)))


def _finds_files(start: ComposeCommand, access: Access) -> bool:
    if start.files:
        return all(exists(access, file) for file in start.files)
    return any(exists(access, join(start.folder, name)) for name in (*MAIN_NAMES, ".env"))


def exported_by(file: str, text: str, variables: Mapping[str, str]) -> dict[str, str]:
    """Return the variables that a file puts in the environment. One that has several values is unknown."""
    exports_all = file.lower().endswith((".service", "jenkinsfile"))
    if exports_all:
        assigned = _ENVIRONMENT.findall(re.sub(r"(?m)^[ \t]*(?:#|//).*", "", text))
        variables = constants("\n".join(map("=".join, assigned)))
    names = {name for line in re.findall(r"\bexport +(.*)", text) for name in re.findall(r"(?<!\S)\w+", line)}
    if exports_all or _EXPORTS_ALL.search(text):
        names |= variables.keys()
    if file.endswith((".yml", ".yaml")):  # The `env` or `variables` of a CI job.
        names |= set(re.findall(r"(?m)^ +([A-Z_][A-Z0-9_]*): ", text))
    return {name: variables[name] for name in sorted(names & variables.keys() - {"PWD", "pwd", "CURDIR"})}


def _folders(source: PackagingFile, text: str, changed: str) -> Iterator[list[str]]:
    """Yield the folders in which a command may run, nearest first. Scripts and workflows may start two folders up."""
    is_movable = source.file.endswith((".sh", ".bash", ".service")) or re.search(r"(?:^|/)\.\w+/", source.file)
    working = dict.fromkeys(re.findall(r"""(?m)^ *(?:working-directory|dir): *["']?([\w./-]+)""", text))
    parents = ("", "..", "../..") if is_movable else ("",)
    for up in parents:
        yield [join(source.folder, os.path.join(up, path, changed)) for path in ("", *working)]


def assigned_in(prefix: str) -> dict[str, str]:
    """Return the variables that the text before a command sets for it."""
    return {name: value.strip("\"'") for name, value in _ASSIGNMENT.findall(prefix)}


def words_of(arguments: str) -> list[str]:
    """Split the arguments of a command."""
    try:
        return shlex.split(arguments)
    except ValueError:  # The command is inside a quoted string.
        return re.sub("[\"']", " ", arguments).split()


def _parsed(
    words: Sequence[str], start: ComposeCommand, at: Scalar, values: Mapping[str, str]
) -> ComposeCommand | None:
    """Apply the arguments of a command. Return None unless it starts a service or passes build arguments."""
    options: list[tuple[str, str]] = []
    operands: list[str] = []
    # `--pull` takes a value after `up`, but not after `build`.
    remaining = iter(word.rstrip(")") for word in words if word != "--pull" or "build" not in words)
    for word in remaining:
        name, equals, value = word.partition("=")
        if word.startswith("-") and word != "--":
            options.append((name, value if equals or name not in _VALUED else next(remaining, "")))
        elif not word.startswith("$"):
            operands.append(word)
    if not operands or operands[0] not in _STARTS:
        return None

    def given(*names: str) -> list[str]:
        return [value for name, value in options if name in names]

    pairs = (argument.partition("=") for argument in given("--build-arg"))
    arguments = {name: value if equals else values.get(name, f"${{{name}}}") for name, equals, value in pairs}
    if operands[0] == "build" and not arguments:
        return None

    def path(written: str) -> str:
        # A leading variable usually names the script's folder.
        return join(start.folder, re.sub(r"^\$\{\w+\}/", "", written))

    files = given("-f", "--file", "-c", "--compose-file") or [*filter(None, values.get("COMPOSE_FILE", "").split(":"))]
    paths = tuple(map(path, files))
    names = [name for name in given("-p", "--project-name") if "$" not in name]
    gaps = allow_lists("compose")["option"].gaps(name for name, value in options if value != ".")
    return start._replace(
        files=None if any("$" in file for file in paths) or any(word.startswith("$") for word in words[:1]) else paths,
        env_files=tuple(map(path, given("--env-file"))),
        values={**values, "COMPOSE_PROJECT_NAME": names[-1]} if names else values,
        profiles=tuple(given("--profile")),
        services=tuple(operands[1:]),
        scales=dict(scale.partition("=")[::2] for scale in given("--scale")),
        unlisted=tuple(at.with_value(name) for name in gaps if operands[0] != "build"),
        build_arguments=arguments,
    )


@NameTest
def _is_env_file(name: str) -> bool:
    return bool(_ENV_FILE.fullmatch(name)) and not _SAMPLE.search(name)
