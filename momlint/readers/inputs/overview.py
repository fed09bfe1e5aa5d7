"""Describes what momlint understood of an input: its brokers, its links and the status of each file.

``momlint inspect`` prints the result. A *gap* is a problem that leaves the topology incomplete. An *embedded text* is a
configuration inside another file, such as a value of a ConfigMap.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cache
from typing import TYPE_CHECKING, Literal, NamedTuple

from momlint.base.read_cache import real_path
from momlint.findings import Severity
from momlint.findings.census import CensusEntry, WorkloadOutcome, WorkloadRole
from momlint.findings.masking import mask_lines, mask_problem

if TYPE_CHECKING:
    from momlint.findings import Problem, Span
    from momlint.model.network.broker import Broker
    from momlint.model.topology.load import LoadedTopology
    from momlint.readers.inputs.opened import Opened

#: Problems after which a file's content, or part of it, is missing from the topology.
_FAILED = frozenset({"MOM101", "MOM107", "MOM813"})
#: Problems after which a file was read, but a value, setting or link in it was not understood.
_PARTIAL = frozenset({"MOM102", "MOM814", "MOM815", "MOM816"})


class BrokerInfo(NamedTuple):
    """A broker. `kind` is its product, or None if that is unknown."""

    name: str
    kind: str | None
    external: bool
    files: tuple[str, ...]


class LinkInfo(NamedTuple):
    """One direction of a link, and the line that defines it."""

    source: str
    target: str
    file: str
    line: int
    #: The index of its topology in the input, and its id there.
    topology: int = 0
    id: str = ""


class InputInfo(NamedTuple):
    """How much of a file was understood. `reason` is empty if the status is ``read``."""

    file: str
    status: Literal["read", "partial", "failed", "skipped"]
    reason: str = ""


class Overview(NamedTuple):
    """One deployment, as ``momlint inspect`` shows it."""

    name: str
    grouped_by: str
    brokers: Sequence[BrokerInfo]
    links: Sequence[LinkInfo]
    inputs: Sequence[InputInfo]

    @property
    def complete(self) -> bool:
        """Return whether every input was fully read."""
        return all(info.status == "read" for info in self.inputs)


def deployment_count(opened: Opened) -> int:
    """Count the deployments in an input. Each document of a topology file is one."""
    if opened.deployment is None:
        return max(len(opened.topologies), 1)
    return 0 if opened.deployment.is_remainder else 1


def census_of(opened: Opened) -> list[CensusEntry]:
    """Return an entry for each broker and client of an input. The resources of a managed service are no workloads."""
    deployment = opened.deployment
    if deployment is None and not opened.joined:
        return []
    from momlint.readers.products.registry import PRODUCTS  # A topology file needs no product.

    brokers = {id_: broker for part in opened.joined.values() for id_, broker in part.network.brokers.items()}
    names = {id_: name for part in opened.joined.values() for id_, name in part.network.peers.names.items()}
    entries = [_broker_entry(opened, broker, names[id_]) for id_, broker in brokers.items() if broker.kind in PRODUCTS]
    if deployment is None:
        return entries
    name = "" if deployment.is_remainder else deployment.name
    return [entry._replace(deployment=name) for entry in (*entries, *deployment.census)]


def _broker_entry(opened: Opened, broker: Broker, name: str) -> CensusEntry:
    """Describe a broker that a reader has expanded, at its workload or else at its configuration file."""
    from momlint.readers.products.registry import PRODUCTS

    file, line = broker.file, 1
    if service := opened.workloads.get(broker.id):
        file, span = real_location(opened, service.container.service.file, service.container.service.span)
        name, line = service.name, span.start.line
    outcome, reason = WorkloadOutcome.CHECKED, ""
    if service and service.unmanaged:
        outcome, reason = WorkloadOutcome.PARTIAL, "these files configure it, but do not start it"
    elif not broker.is_fully_read:
        outcome, reason = WorkloadOutcome.PARTIAL, "some of its settings were not evaluated"
    elif service and not broker.ports_known and not (broker.shares_nodes or broker.family.is_client):
        outcome, reason = WorkloadOutcome.PARTIAL, "the files do not show all its ports"
    product = broker.settings.distribution or PRODUCTS[broker.kind].title
    return CensusEntry(name, WorkloadRole.BROKER, outcome, file=file, line=line, reason=reason, product=product)


def config_paths(loaded: LoadedTopology) -> dict[str, str]:
    """Return the real path of each ``config`` file of a manifest, by broker name."""
    from momlint.model.topology.files import directory, join  # It loads pydantic, which the hook may not need.

    return {
        name: real_path(join(directory(source.file), entry.config))
        for (source, _), checked in zip(loaded.documents, loaded.checked, strict=True)
        for name, entry in ((checked.model and checked.model.brokers) or {}).items()
        if entry is not None and entry.config and "\0" not in entry.config
    }


def real_location(opened: Opened, file: str, span: Span) -> tuple[str, Span]:
    """Map a location in an embedded text to the file that contains the text."""
    while file in opened.origins:
        file, span = opened.origins[file].locate(span)
    return file, span


def real_files(opened: Opened, file: str) -> list[str]:
    """Return the files that an embedded text comes from, or `file` itself if it is not embedded."""
    origin = opened.origins.get(file)
    return [file] if origin is None else [real for name in origin.texts for real in real_files(opened, name)]


def raw_gaps(opened: Opened, topologies: Sequence[LoadedTopology], found: Sequence[Problem] = ()) -> Iterator[Problem]:
    """Yield the problems that make `topologies` incomplete. `found` holds those that an analyser has found."""
    for problem in (
        *opened.source.problems,
        *(problem for loaded in topologies for problem in loaded.problems),
        *found,
    ):
        # A refusal that is only a note concerns another version of the broker.
        is_failure = problem.code in _FAILED and problem.severity is not Severity.NOTE
        is_idle_key = problem.code == "MOM102" and problem.severity is Severity.WARNING
        if is_failure or (problem.code in _PARTIAL and not is_idle_key):
            yield problem


def located_gaps(opened: Opened, problems: Iterable[Problem]) -> Iterator[Problem]:
    """Yield the problems at their real locations and with secrets masked."""
    documents = (source for loaded in opened.topologies for source in loaded.sources)
    sources = {source.file: source for source in (opened.source, *documents)}
    lines = cache(lambda file: mask_lines(sources[file].lines) if file in sources else ())
    for problem in problems:
        file, span = real_location(opened, problem.file or opened.source.file, problem.span)
        yield replace(mask_problem(problem, lines(problem.file or opened.source.file)), file=file, span=span)


def gaps(opened: Opened, topologies: Sequence[LoadedTopology]) -> Iterator[Problem]:
    """Yield the problems that make `topologies` incomplete, at their real locations and with secrets masked."""
    return located_gaps(opened, raw_gaps(opened, topologies))


def overviews(opened: Opened) -> Iterator[Overview]:
    """Describe each deployment in an input."""
    if opened.deployment is not None:
        if not opened.deployment.is_remainder:
            yield _overview(opened, opened.topologies, opened.deployment.name, opened.deployment.grouped_by)
        return
    # A file without a usable document still gets one overview.
    documents: list[list[LoadedTopology]] = [[loaded] for loaded in opened.topologies] or [[]]
    for topologies in documents:
        name = next((loaded.topology.name for loaded in topologies if loaded.topology is not None), opened.source.file)
        yield _overview(opened, topologies, name, "manifest")


def _overview(opened: Opened, topologies: Sequence[LoadedTopology], name: str, grouped_by: str) -> Overview:
    """List the brokers and links of `topologies`, and mark each file as read, partial, skipped or failed."""
    deployment = opened.deployment
    sources = [opened.source, *(source for loaded in topologies for source in loaded.sources)]
    files = deployment.files if deployment is not None else [source.file for source in sources]
    inputs = {file: InputInfo(file, "read") for file in files}
    packaging = {file for package in deployment.packages for file in package.files} if deployment is not None else set()
    skipped = set(deployment.unread if deployment is not None else ()) - packaging
    all_gaps = located_gaps(opened, raw_gaps(opened, topologies, [*opened.idle_gaps, *opened.linkless_gaps]))
    # The last assignment wins: a failure before a gap, and an earlier line before a later one.
    for gap in sorted(all_gaps, key=lambda gap: (gap.code not in _FAILED, gap.span), reverse=True):
        file, reason = gap.file or "", f"line {gap.span.start.line}: {gap.message}"
        if file in skipped:
            inputs[file] = InputInfo(file, "skipped", reason)
        elif gap.code in _FAILED:
            inputs[file] = InputInfo(file, "failed", reason)
        else:
            inputs[file] = InputInfo(file, "partial", reason)
    brokers = [broker for loaded in topologies for broker in broker_infos(opened, loaded)]
    links = [link for loaded in topologies for link in _links(opened, loaded)]
    return Overview(name, grouped_by, brokers, links, sorted(inputs.values()))


def broker_infos(opened: Opened, loaded: LoadedTopology) -> Iterator[BrokerInfo]:
    """Describe the brokers of one topology."""
    configured: dict[str, tuple[str, list[str]]] = {}
    if loaded.index in opened.joined:
        network = opened.joined[loaded.index].network
        for broker in network.brokers.values():
            files = [real for file, _ in broker.texts for real in real_files(opened, file)]
            for node in broker.nodes:
                name = network.peers.name(broker.id, node.key)
                _, known_files = configured.setdefault(name, (broker.kind, []))
                known_files.extend(files)
    if loaded.topology is None:
        return
    for declared in loaded.topology.brokers:
        declared_in = [] if declared.external else [real_location(opened, *loaded.locate(declared.place)[:2])[0]]
        kind, files = configured.get(declared.id) or (None, declared_in)
        yield BrokerInfo(declared.id, kind, declared.external, tuple(dict.fromkeys(files)))


def _links(opened: Opened, loaded: LoadedTopology) -> Iterator[LinkInfo]:
    if loaded.topology is not None:
        names = [broker.id for broker in loaded.topology.brokers]
        for link in loaded.topology.links:
            file, span = real_location(opened, *loaded.locate(link.place)[:2])
            yield LinkInfo(
                source=names[link.tail],
                target=names[link.head],
                file=file,
                line=span.start.line,
                topology=loaded.index,
                id=link.id,
            )
            if not link.one_way:
                yield LinkInfo(
                    source=names[link.head],
                    target=names[link.tail],
                    file=file,
                    line=span.start.line,
                    topology=loaded.index,
                    id=link.id,
                )
