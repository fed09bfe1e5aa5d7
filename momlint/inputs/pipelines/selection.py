"""Selects the pipeline files that need no MOM816, using the containers that run them."""

from __future__ import annotations

import contextlib
import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import partial, reduce
from operator import or_
from typing import Final

from momlint.base.phrasing import phrase
from momlint.base.read_cache import real_path
from momlint.formats.commands import commands_of
from momlint.formats.filesystem import open_source
from momlint.formats.model import Service
from momlint.inputs.endpoints import Endpoint
from momlint.inputs.kinds import TOPOLOGY
from momlint.inputs.model import Deployment, Workspace, attempt
from momlint.inputs.packages import read_packages
from momlint.inputs.pipelines.copies import Brokers, suspects
from momlint.inputs.pipelines.groups import groups, site_of
from momlint.inputs.pipelines.reader import Pipeline, read_pipeline
from momlint.network.broker import Broker
from momlint.source.values import Invalid, Source, folder_of

#: The largest number of input and output topics that are compared in one group.
MAX_ENDS: Final = 200
_PROGRAM: Final = re.compile(r"benthos|bento|redpanda(?:data/|-| )connect|rpk connect")
_OVERRIDE: Final = re.compile(r"--?(?:s|set|e|env-file)(?:=|$)")

#: The services that can see each file, with the project and variant of each.
Runners = Mapping[str, Sequence[tuple[object, Service]]]


def harmless_pipelines(
    unread: Sequence[str],
    kinds: Mapping[str, str],
    deployments: Sequence[Deployment],
    endpoints: Sequence[Endpoint],
    workspace: Workspace,
) -> set[str]:
    """Return the `unread` files that are pipelines and can cause neither a loop nor a duplicate."""
    opened = (attempt(partial(open_source, file, workspace.access(file)), workspace) for file in unread)
    sources = [one for one in opened if one and re.search(r"(?:^|[\r\n])input:", one.text.text)]
    if not sources:
        return set()
    runners = _runners(kinds, workspace)
    found = {one.file: attempt(partial(_processes, one, runners, workspace), workspace) or [] for one in sources}
    ends = {file: [end for _, one in own for end in (*one.inputs, *one.outputs)] for file, own in found.items()}
    slots = defaultdict(list)
    for endpoint in endpoints:
        slots[endpoint.slot if endpoint.placement else endpoint.broker.file].append(endpoint)
    sites = [site_of(one, slots) for one in deployments]
    related = groups(ends, sites, [file for file, kind in kinds.items() if kind == TOPOLOGY])
    return {file for files, natives in related for file in _harmless({one: found[one] for one in files}, natives)}


def _harmless(found: Mapping[str, Sequence[tuple[object, Pipeline]]], natives: Sequence[Broker]) -> set[str]:
    """Return the harmless files of one group, given the processes that run each."""
    # The same pipeline in another project or folder belongs to another environment.
    places: dict[object, Counter[Pipeline]] = defaultdict(Counter)
    for place, pipeline in (one for own in found.values() for one in own):
        places[place][pipeline] += 1
    pipelines = [*reduce(or_, places.values(), Counter[Pipeline]()).elements()]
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
        if service.problems or any(map(_OVERRIDE.match, _words(service))):
            raise Invalid(source.whole(), phrase("pipeline-container-unknown"))
        values = {name: one.value for name, one in service.container.environment.items()}
        processes.append((package, read_pipeline(source, {**values, **workspace.variables})))
    return processes or [(folder_of(source.file), read_pipeline(source, workspace.variables))]
