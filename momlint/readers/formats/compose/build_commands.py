"""Finds ``docker build`` commands in scripts, Makefiles, CI steps and documents, without evaluating the text."""

from __future__ import annotations

import posixpath
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping
from pathlib import PurePosixPath
from typing import NamedTuple

#: A line such as ``export TAG=1``, ``TAG ?= 1`` or ``TAG: 1``. The groups are the name and the value.
_ASSIGNMENT = re.compile(r"(?m)^[ \t]*+(?:export )?(\w++)(?:[ \t]*+[:?]?=|: )[ \t]*+([^\r\n]{0,200})")
#: A loop variable, or an assignment that follows a condition on the same line.
_VARYING = re.compile(r"\bfor (\w++) in |(?:&&|\|\||\)|\bthen|\belse) ++(?:export )?(\w++)=")
#: A variable. The name is in group 1 for ``${{ env.TAG }}``, 2 for ``$(TAG)``, 3 for ``${TAG:-latest}`` and 5 for
#: ``$TAG``. Group 4 is the default.
_REFERENCE = re.compile(
    r"\$\{\{ *(?:env\.)?([^{}\n]{1,80}?) *\}\}|\$\$?\(([^()\n]{1,80})\)|\$\{(\w+)(?::?-([^{}\n]{0,80}))?\}|\$(\w+)"
)
_BUILD = re.compile(r"\b(?:docker|podman) (?:buildx |image )?build +(.{1,1000})")
#: A command that writes a config file, such as ``cp prod.conf a.conf`` or ``envsubst > a.conf``. Group 1 is the file.
_WRITES_CONFIG = re.compile(
    r"(?:^[\s@]*+(?:cp|mv|sed -i\S*) .* |> *+)([\w.][\w./-]*\.(?:conf|config|xml|properties)) *$"
)
#: ``cd broker``, ``pushd broker`` or ``popd``, also after a prompt or Make's ``@``. Group 1 is the folder, if any.
_CHANGE_FOLDER = re.compile(r"[\s@$>(]*+(?:(?:cd|pushd) +(\S+)|popd)")
#: The flags that do not change the content of an image.
_NEUTRAL = re.compile(
    r"(?<!\S)(?:-q|--(?:no-cache|pull|push|load|rm|force-rm|quiet|squash|compress)(?:=\S+)?"
    r"|--(?:platform|label|network|progress|cache-from|cache-to|builder|provenance|ssh|secret|add-host|sbom)"
    r"[ =]\S+|\d?> ?\S*)(?!\S)"
)
_OPTION = re.compile(r"(?<!\S)--?(t|tag|f|file|target|build-arg)[ =]+(\S+)")


class ImageBuild(NamedTuple):
    """A build of `image`. `dockerfile` starts at the same folder as `context`, and is empty for the default.

    Each of the `arguments` is ``NAME=VALUE``. `context` is empty if the command has an unknown option, or if an
    earlier command writes a config file to it.
    """

    image: str
    context: str
    dockerfile: str = ""
    target: str = ""
    arguments: tuple[str, ...] = ()


def constants(text: str) -> dict[str, str]:
    """Return the variables to which a script, Makefile or YAML file assigns exactly one value."""
    values: defaultdict[str, set[str]] = defaultdict(set)
    known = dict.fromkeys(("PWD", "pwd", "CURDIR"), ".")
    varying = {loop or name for loop, name in _VARYING.findall(text)}
    for name, written in _ASSIGNMENT.findall(text.replace("\r", "\n")):
        value = known[name] = substitute(written.partition(" #")[0], known).strip("\"' \t")
        values[name].add(value)
        if name in varying or len(values[name]) > 1 or len(value) > 200:
            known[name] = f"${{{name}}}"
    return known


def substitute(text: str, variables: Mapping[str, str]) -> str:
    """Fill in shell, Make and GitHub Actions variables. Write the unknown ones as ``${NAME}``."""

    def value(match: re.Match[str]) -> str:
        name = re.sub(r"\W", "_", match[1] or match[2] or match[3] or match[5])
        return variables.get(name, f"${{{name}}}" if match[4] is None else match[4])

    return _REFERENCE.sub(value, text)


def commands(
    text: str, variables: Mapping[str, str], start: str = ".", *, keeps_folder: bool = True
) -> Iterator[ImageBuild]:
    """Yield the builds in shell code that runs in `start`. Unless it `keeps_folder`, each line has its own shell."""
    previous = folder = start
    written: set[PurePosixPath] = set()
    for line in re.sub(r"\\\r?\n", " ", text).splitlines():
        before = start if line.startswith("```") else folder
        code = substitute(re.sub("[\"']", "", line[:2000].partition("#")[0]), variables)
        for command in re.split(r"[&;|`)]", code):
            if change := _CHANGE_FOLDER.match(command):
                path = re.sub(r"^\$\{dirname_\w+\}", ".", change[1] or "-")
                if path == "-":
                    previous, folder = folder, previous
                else:
                    previous, folder = folder, posixpath.join(folder, path)[:1000]
            elif build := _BUILD.search(command):
                for declared in _builds(build[1].rstrip(", "), folder):
                    yield ImageBuild(declared.image, "") if PurePosixPath(declared.context) in written else declared
            elif config := _WRITES_CONFIG.search(command):
                written.update(PurePosixPath(folder, config[1]).parents)
        if not keeps_folder or line.lstrip().startswith(("(", "```")):
            folder = before


def _builds(arguments: str, folder: str) -> Iterator[ImageBuild]:
    """Yield a build for each tag in the arguments of a ``docker build`` command that runs in `folder`.

    An unknown long option gives builds with an empty context. Any other context that is not a literal path gives none.
    """
    options = _OPTION.findall(arguments)
    context = _NEUTRAL.sub("", _OPTION.sub("", arguments)).strip()
    tags = [value for flag, value in options if flag in ("t", "tag")]
    if not re.fullmatch(r"[\w./-]+", context):
        if "--" in context:
            yield from (ImageBuild(tag, "") for tag in tags)
        return
    last = dict(options)
    file = last.get("f") or last.get("file", "")
    build_arguments = tuple(
        value if "=" in value else f"{value}=${{{value}}}" for flag, value in options if flag == "build-arg"
    )
    dockerfile = posixpath.join(folder, file) if file else ""
    for tag in tags:
        yield ImageBuild(tag, posixpath.join(folder, context), dockerfile, last.get("target", ""), build_arguments)
