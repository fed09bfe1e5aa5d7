"""Finds the pipelines that a Redpanda Connect, Benthos or Bento container runs."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Sequence
from fnmatch import fnmatchcase
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.network.hop_facts import Prerequisite
from momlint.readers.formats.containers import Container, commands_of
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.container_files import may_change_files
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.pipelines import BROKER_KEY, REDPANDA_CONNECT
from momlint.readers.products.pipelines.model import DECLARE, Pipelines
from momlint.source.decoding import as_utf8
from momlint.source.files import File
from momlint.source.origin import Sourced

_PROGRAM: Final = re.compile(r"benthos|\bbento(?![a-z])|redpanda(?:data/|-| )connect|\brpk connect")
_STOCK_IMAGE: Final = re.compile(
    r"(?:[^/]*\.[^/]*/)?(?:redpandadata/connect|jeffail/benthos|benthosdev/benthos|warpstreamlabs/bento)"
)
#: The flags that change the settings in the files.
_OVERRIDE: Final = re.compile(r"--?(?:s|set|e|env-file)(?:=|$)")
_RESOURCES: Final = ("r", "resources")
_GENERAL: Final = ("c", "config", "o", "observability")
#: The subcommands that run no pipeline.
_TOOLS: Final = frozenset(("lint", "test", "echo", "create", "list", "blobl"))
#: The files that the program loads if its command names none.
_DEFAULT: Final = re.compile(r"(?:/etc)?/(?:benthos|bento|connect|redpanda-connect)(?:/config)?\.yaml")
_QUOTED_KEY: Final = re.compile(rb"""["'](\w+)["'] *:""")


def launch(container: Container, context: ReaderContext) -> BrokerBuilder | None:
    """Read the pipelines of a container. Return None if it runs none that connects brokers."""
    words = [word for command in commands_of(container)[-1:] for word in command]
    values = [word.value for word in words]
    if not _PROGRAM.search(" ".join([container.repository, *values[:2]])) or _TOOLS.intersection(values):
        return None

    # Find the files that hold a pipeline (`streams`), and those whose resources all pipelines share.
    paths = [path for path in container.paths if path.endswith(REDPANDA_CONNECT.suffixes)]
    paths_by_flag: dict[str, list[str]] = {}
    for flag, word in _arguments(words):
        paths_by_flag.setdefault(flag, []).extend(path for path in paths if _names(word, path))
    shared = [path for flag in _RESOURCES for path in paths_by_flag.get(flag, ())]
    general, operands = [path for flag in _GENERAL for path in paths_by_flag.get(flag, ())], paths_by_flag.get("", [])
    if "streams" in values:
        streams, shared = operands, [*shared, *general]
    elif general or operands or any(flag in paths_by_flag for flag in _GENERAL):
        streams = [*general, *operands][:1]
    else:
        streams = [*filter(_DEFAULT.fullmatch, paths)][:1]
    try:
        files = {path: context.files.read("", path) for path in dict.fromkeys([*streams, *shared])}
    except (OSError, ValueError):
        return None  # Discovery reports an unreadable file.
    if not streams or not _connects_brokers([*files.values()]):
        return None
    from momlint.readers.products.pipelines.reader import PipelineProcess  # Most containers run no pipeline.

    process = PipelineProcess(context, context.project or context.id, knows_environment=True)
    roots = {path: process.load(file) for path, file in files.items()}
    for path in dict.fromkeys(streams):
        name = f"{posixpath.splitext(posixpath.relpath(path, _folder(streams)))[0]}." if len(streams) > 1 else ""
        process.add_stream(roots[path], [roots[other] for other in shared], name)
    broker = process.broker
    if (container.replicas or 1) > 1:
        terminals = (terminal for flow in broker.settings_as(Pipelines).flows.values() for terminal in flow[:2])
        broker.client_ids += dict.fromkeys(terminal.client_id for terminal in terminals if terminal.client_id)

    # Withdraw the facts that a script or a flag may change.
    if may_change_files(container):
        broker.connections.clear()
    elif _STOCK_IMAGE.fullmatch(container.repository):
        broker.prerequisites.append(
            Prerequisite(broker.at(container.service), "the image runs this pipeline", is_met=True)
        )
    if override := next((word for word in words if _OVERRIDE.match(word.value)), None):
        option = override.value.partition("=")[0]
        message = phrase("pipeline-overridden", flag=option)
        broker.incomplete(broker.at(override), message, DECLARE)
        broker.routes.clear()
        broker.connections.clear()
    elif edit := next((container.edited[path] for path in files if path in container.edited), None):
        broker.incomplete(broker.at(edit), phrase("command-writes-config"), DECLARE)
    return broker


def _arguments(words: Sequence[Sourced]) -> list[tuple[str, str]]:
    """Return each argument with the name of the flag that takes it as a file. Operands have an empty name."""
    arguments, flag = [], ""
    for word in words:
        name, has_value, value = word.value.lstrip("-").partition("=")
        if not word.value.startswith("-"):
            arguments.append((flag, word.value))
        elif has_value:
            arguments.append((name, value))
        takes_file = word.value.startswith("-") and not has_value and name in (*_RESOURCES, *_GENERAL, "t", "templates")
        flag = name if takes_file else ""
    return arguments


def _names(argument: str, path: str) -> bool:
    """Return whether an argument is a file's path, a pattern for it or one of its folders."""
    pattern = posixpath.normpath(posixpath.join("/", argument))
    is_tail = not argument.startswith("/") and path.endswith(pattern)
    return is_tail or fnmatchcase(path, pattern) or (argument != "connect" and path.startswith(f"{pattern}/"))


def _folder(paths: Sequence[str]) -> str:
    return posixpath.commonpath([posixpath.dirname(path) for path in paths])


def _connects_brokers(files: Sequence[File]) -> bool:
    data = _QUOTED_KEY.sub(rb"\1:", b"\n".join(as_utf8(file.data) for file in files))
    if REDPANDA_CONNECT.detect(data):
        return True
    # In JSON or an indented file, the layout does not show which block has a broker, so the reader decides.
    has_blocks = re.search(rb"(?:^|[\r\n\xbf])(?:in|out)put:", data)
    return not has_blocks and b"output:" in data and len(re.findall(rf"\b{BROKER_KEY}:".encode(), data)) > 1
