"""Joins the designs of one folder at their ``external`` brokers (MOM803).

One design may deliver to a broker that it declares as external, and that one other design has as its own. If that
design is for Kafka, or if the link renames the topic, it must have an entry that publishes what arrives there. The
whole folder counts, because a hook passes only the edited files.
"""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from glob import escape
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.base.read_cache import real_path
from momlint.findings import Draft, Problem, Related
from momlint.model.units import Unit
from momlint.source.workspace import attempt

if TYPE_CHECKING:
    from momlint.checking import FileResult, Options
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import Topic, Topology

_VERSION_KEY: Final = re.compile(rb"""(?m)^[ {]*["']?momlint["']? *:""")


class _Design(NamedTuple):
    loaded: LoadedTopology
    topology: Topology

    def own_broker(self, name: str) -> int | None:
        """Return the broker or cluster that it runs under a name, which may be that of a member."""
        name = self.loaded.origins.cluster_of(name) or name
        brokers = enumerate(self.topology.brokers)
        return next((number for number, broker in brokers if broker.id == name and not broker.external), None)


class MissingEntry(NamedTuple):
    """A delivery of the entry `topic` of the `sender`, which the `receiver` does not publish."""

    problem: Problem
    topic: str
    sender: LoadedTopology
    receiver: LoadedTopology


def missing_entries(units: Sequence[Unit], options: Options) -> list[MissingEntry]:
    """Return the faults between two designs, of which the run checks at least one."""
    files = [unit if isinstance(unit, str) else unit.described_by and unit.described_by.file for unit in units]
    by_folder: dict[str, list[str]] = defaultdict(list)
    for file in files:
        if file and file != "-":
            by_folder[os.path.dirname(file)].append(file)
    missing: list[MissingEntry] = []
    for folder, own_files in by_folder.items():
        checked = {*map(real_path, own_files)}
        for entry in _missing_among(_designs_in(folder, own_files[0], options)):
            if not checked.isdisjoint(real_path(end.source.file) for end in (entry.sender, entry.receiver)):
                missing.append(entry)
    return missing


def with_missing_entries(
    results: Iterable[FileResult], missing: Sequence[MissingEntry], options: Options
) -> list[FileResult]:
    """Return the results with a finding for each fault. It refutes the sender's entry, if the run checks that."""
    from momlint.checking.results import FileResult, add_problem
    from momlint.checking.suppressions import collect_suppressions

    results = [*results]
    for problem, topic, sender, receiver in missing:
        sources = (*sender.sources, *receiver.sources)
        files = tuple(source.file for source in sources)
        own = FileResult(topology_files=files, sources={source.file: source.lines for source in sources})
        add_problem(own, problem, sender.source.file, options)
        for number, result in enumerate(results):
            entries = result.proof.requirements
            if ids := frozenset(entry.id for entry in entries if (entry.file, entry.topic) == (problem.file, topic)):
                # The receiver's text stays in `own`, because the sources of a topology count as its includes.
                results[number] = replace(
                    result, findings=[*result.findings, replace(own.findings.pop(), concerns=ids)]
                )
                break
        else:
            for source in sender.sources:
                collect_suppressions(own, source, options)
        results.append(own)
    return results


def _designs_in(folder: str, checked: str, options: Options) -> list[_Design]:
    """Return the valid designs of a folder, or none if no two of them can join. Their own checks report mistakes."""
    workspace = options.workspace()
    access, contents = workspace.topology_access(checked), {}
    try:
        found = access.find(os.path.join(escape(folder), "*.y*ml"))
    except OSError:
        return []  # A file can be readable in a folder that cannot be listed.
    for file in found:
        # If a file cannot be read, its own check reports that.
        if access.has(file) and not access.excludes(file) and (data := attempt(partial(access.read, file))):
            contents[file] = data
    counts = {file: len(_VERSION_KEY.findall(data)) for file, data in contents.items()}
    files = [file for file, count in counts.items() if count]
    if sum(counts.values()) < 2 or not any(b"external" in contents[file] for file in files):
        return []
    return [design for file in files for design in _designs_of(file, options)]


def _designs_of(file: str, options: Options) -> Iterator[_Design]:
    """Yield the documents of a file that list their own brokers. A file with large tables is checked only by itself."""
    from momlint.base.table_limit import LARGE_ROWS, LargeTables, stopping_at
    from momlint.model.topology.load import load_alone
    from momlint.readers.interface import documents_in, link_design

    try:
        with stopping_at(LARGE_ROWS):
            documents = documents_in(file, options.workspace())
    except LargeTables:
        return
    for document in documents:
        model = document.checked[0].model if document.checked else None
        if model is None or (model.deployment is not None and not model.design):
            continue
        loaded = load_alone(document, link_design)
        if loaded.topology is not None and loaded.topology.incomplete.isdisjoint(("brokers", "topics")):
            yield _Design(loaded, loaded.topology)


def _missing_among(designs: Sequence[_Design]) -> Iterator[MissingEntry]:
    for sender in designs:
        for number, broker in enumerate(sender.topology.brokers):
            if not broker.external:
                continue
            owners = [(other, own) for other in designs if (own := other.own_broker(broker.id)) is not None]
            if len(owners) != 1:
                continue
            ((receiver, own),) = owners
            needs_entry = receiver.topology.forwarding.needs_topics
            for topic in sender.topology.topics:
                is_joined = number in topic.subscribers and (needs_entry or _is_renamed(sender.topology, topic, number))
                if is_joined and not _publishes(receiver.topology, own, _delivered(topic, sender, receiver)):
                    yield _missing_entry(sender, topic, receiver, own)


def _is_renamed(topology: Topology, topic: Topic, broker: int) -> bool:
    """Return whether a topic arrives under another name, and a link to a broker renames topics."""
    links = (link for link in topology.links if link.head == broker or (link.tail == broker and not link.one_way))
    renames = any(entry.to or entry.add or entry.strip for link in links for entry in link.filters or ())
    return renames and topic.arrives_as not in (None, topic.filter)


def _delivered(topic: Topic, sender: _Design, receiver: _Design) -> list[str]:
    """Return the name under which a topic arrives: in the receiver's syntax, and then as it is written."""
    from momlint.model.network.protocols import translated

    name = topic.arrives_as or topic.filter
    return [translated(name, sender.topology.syntax, receiver.topology.syntax), name]


def _publishes(topology: Topology, broker: int, names: Sequence[str]) -> bool:
    """Return whether an entry has one of the names at a broker: published there, or sent there by an external one."""
    from momlint.model.topology.covering import overlap

    for topic in topology.topics:
        own = [topic.filter] if broker in topic.publishers else []
        if broker in topic.subscribers and any(topology.brokers[number].external for number in topic.publishers):
            own.append(topic.arrives_as or topic.filter)
        if any(overlap(key, name, topology.syntax) for key in own for name in names):
            return True
    return False


def _missing_entry(sender: _Design, topic: Topic, receiver: _Design, own: int) -> MissingEntry:
    from momlint.source.quoting import masked_yaml_name

    broker, (name, written) = receiver.topology.brokers[own], _delivered(topic, sender, receiver)
    file, end = os.path.basename(receiver.loaded.source.file), masked_yaml_name(broker.id)
    entry = f"{masked_yaml_name(name)}: {{publishers: [{end}], subscribers: [{end}]}}"
    draft = Draft(
        "MOM803",
        topic.place.key,
        phrase("design-lacks-entry", topic=written, broker=broker.id, file=file),
        f"correct the name in one of the two designs, or add `{entry}` to the `topics` of `{file}`",
    )
    defined = receiver.loaded.problem(Draft("MOM803", broker.place, ""))
    related = Related(defined.file or receiver.loaded.source.file, defined.span, f"`{broker.id}` is designed here")
    problem = sender.loaded.problem(draft)
    problem = replace(problem, related=(related,), file=problem.file or sender.loaded.source.file)
    return MissingEntry(problem, topic.name, sender.loaded, receiver.loaded)
