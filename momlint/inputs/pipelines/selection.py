"""Selects the pipeline files that need no MOM816, using the containers that run them."""

from __future__ import annotations

import contextlib
import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import partial, reduce
from operator import or_
from typing import Final

from momlint.inputs.formats.filesystem import open_source
from momlint.inputs.formats.model import Service
from momlint.inputs.kinds import TOPOLOGY
from momlint.inputs.model import Workspace, attempt
from momlint.inputs.packages import read_packages
from momlint.inputs.pipelines.copies import Brokers, suspects
from momlint.inputs.pipelines.reader import Pipeline, read_pipeline
from momlint.native.commands import commands_of
from momlint.native.form import NativeFile
from momlint.read_cache import real_path
from momlint.source.values import Invalid, Source, folder_of

#: The largest number of input and output topics that are compared in one run.
MAX_ENDS: Final = 200
_PROGRAM: Final = re.compile(r"benthos|bento|redpanda(?:data/|-| )connect|rpk connect")
_OVERRIDE: Final = re.compile(r"--?(?:s|set|e|env-file)(?:=|$)")

#: The services that can see each file, with the project and variant of each.
Runners = Mapping[str, Sequence[tuple[object, Service]]]


def harmless_pipelines(
    unread: Sequence[str], kinds: Mapping[str, str], natives: Sequence[NativeFile], workspace: Workspace
) -> set[str]:
    """Return the `unread` files that are pipelines and can cause neither a loop nor a duplicate."""
    opened = (attempt(partial(open_source, file, workspace.access(file)), workspace) for file in unread)
    sources = [one for one in opened if one and re.search(r"(?:^|[\r\n])input:", one.text.text)]
    # The argument needs the brokers' configuration. The links of a topology file are not among `natives`.
    if not sources or not natives or TOPOLOGY in kinds.values():
        return set()
    runners = _runners(kinds, workspace)
    found = {one.file: attempt(partial(_processes, one, runners, workspace), workspace) or [] for one in sources}
    # The same pipeline in another project or folder belongs to another environment.
    groups: dict[object, Counter[Pipeline]] = defaultdict(Counter)
    for group, pipeline in (one for own in found.values() for one in own):
        groups[group][pipeline] += 1
    pipelines = [*reduce(or_, groups.values(), Counter[Pipeline]()).elements()]
    if sum(len(one.inputs) + len(one.outputs) for one in pipelines) > MAX_ENDS:
        return set()
    suspected = suspects(pipelines, Brokers(natives))
    return {file for file, own in found.items() if own and suspected.isdisjoint(one for _, one in own)}


def _runners(kinds: Mapping[str, str], workspace: Workspace) -> Runners:
    runners: dict[str, list[tuple[object, Service]]] = defaultdict(list)
    for package, project in read_packages(kinds, workspace).items():
        for service in project.services if project else ():
            if _PROGRAM.search(" ".join([service.container.image, *_words(service)])):
                for file in _files(service):
                    runners[real_path(file)].append((package, service))
    return runners


def _words(service: Service) -> list[str]:
    return [word.value for command in commands_of(service.container) for word in command]


def _files(service: Service) -> Iterator[str]:
    """Yield the YAML files that a service's command names, or else all that it can see."""
    paths, words = [one for one in service.container.paths if one.endswith((".yaml", ".yml"))], _words(service)
    named = [] if "streams" in words else [one for one in paths if one in words]
    for path in named or paths:
        with contextlib.suppress(OSError, ValueError):  # An unreadable pipeline keeps its MOM816.
            yield service.files.read("", path).name


def _processes(source: Source, runners: Runners, workspace: Workspace) -> list[tuple[object, Pipeline]]:
    """Return each process that runs a file, with its project or folder. Raise `Invalid` if one is not understood."""
    processes: list[tuple[object, Pipeline]] = []
    for package, service in runners.get(real_path(source.file), ()):
        if any(map(_OVERRIDE.match, _words(service))):
            raise Invalid(source.whole(), "its command line overrides settings")
        values = {name: one.value for name, one in service.container.environment.items()}
        processes.append(
            (package, read_pipeline(source, {**({} if service.problems else values), **workspace.variables}))
        )
    return processes or [(folder_of(source.file), read_pipeline(source, workspace.variables))]
