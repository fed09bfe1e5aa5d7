"""Defines `Opened`, the result of reading a topology file or a deployment, and locates its gaps.

`momlint.checking.reading` creates it, and every command works from it. An *embedded text* is a configuration inside
another file, such as a value of a ConfigMap.
"""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Sequence, Set
from dataclasses import dataclass, field, replace
from functools import cache
from itertools import chain
from typing import TYPE_CHECKING

from momlint.base.rule_files import traits_of
from momlint.findings import Severity
from momlint.findings.masking import mask_lines, mask_problem
from momlint.findings.masking.text import remember_secrets, words_in
from momlint.model.read_names import Understanding, addresses_in, names_in_topology, passwords_in

if TYPE_CHECKING:
    from momlint.findings import Problem, Span
    from momlint.model.misplaced_secrets import InputSecrets
    from momlint.model.network.lowering import Lowered
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.model import TopologyFile
    from momlint.model.topology.resolved import Topology
    from momlint.model.units import Deployment
    from momlint.source import Source
    from momlint.source.origin import Origin


@dataclass(slots=True)
class Opened:
    """An input's first file and its topologies. An input with broker configuration has a subclass.

    `wanted` lists the URLs of recovery tables that must be fetched first. `joined` holds the broker configuration of
    each topology, by `LoadedTopology.index`. `origins` locates the embedded texts.
    """

    source: Source
    topologies: list[LoadedTopology]
    wanted: list[str] = field(default_factory=list)
    deployment: Deployment | None = None
    joined: dict[int, Lowered] = field(default_factory=dict)
    origins: dict[str, Origin] = field(default_factory=dict)
    #: The document that describes the deployment, with its includes. Its names are not resolved.
    description: LoadedTopology | None = None
    #: Whether Helm or Kustomize has supplied some of its objects.
    is_rendered: bool = False
    #: The secrets of its broker configuration, and those of them that a reader has taken for something else.
    secrets: InputSecrets | None = None
    misplaced_secrets: Set[str] = frozenset()

    @property
    def is_configured(self) -> bool:
        """Return whether the input is a deployment, or a manifest whose configuration files were read."""
        return self.deployment is not None or bool(self.joined)

    @property
    def deployment_count(self) -> int:
        """Count the input's deployments. Each document of a topology file is one, unless it only accepts a loss."""
        if self.deployment is None:
            return sum(not loaded.only_accepts_losses for loaded in self.topologies) if self.topologies else 1
        return 0 if self.deployment.is_remainder else 1

    @property
    def omitted_gaps(self) -> Sequence[Problem]:
        """Return the gaps that no topology lists among its problems."""
        return ()

    @property
    def network_parts(self) -> list[LoadedTopology]:
        """Return the topologies that form the network of a deployment: those of its brokers that forward by topic.

        The parts share their failures and their clients. No link joins them, so each keeps its own topic syntax.
        """
        if self.deployment is None:
            return []
        return [
            self.topologies[index]
            for index, joined in self.joined.items()
            if self.topologies[index].topology and not (joined.routed or joined.is_auxiliary or joined.content)
        ]

    def network_of(self, loaded: LoadedTopology) -> list[LoadedTopology]:
        """Return all parts of the network that a topology is in. Any other topology is a network by itself."""
        parts = self.network_parts
        return parts if any(part is loaded for part in parts) else [loaded]

    def network_name(self, topology: Topology) -> str:
        """Return the name of a topology's network: the ``name`` in the topology file, or that of the deployment."""
        parts = self.network_parts
        if self.deployment is None or len(parts) < 2 or all(part.topology is not topology for part in parts):
            return topology.name
        return next((model.name for model in self.describing_files if model.name), self.deployment.name)

    @property
    def describing_files(self) -> list[TopologyFile]:
        """Return the content of `description` and of its includes."""
        return [checked.model for checked in self.description.checked if checked.model] if self.description else []

    def understanding(self) -> Understanding:
        """Return what excerpts may show of the input."""
        if not self.is_configured:
            files = {source.file for loaded in self.topologies for source in loaded.sources}
            return Understanding(frozenset({self.source.file, *files}))
        return Understanding(frozenset(self.topology_files()), frozenset(self.harmless_words()))

    def harmless_words(self) -> set[str]:
        """Return the words of `read_names` that are no secret."""
        return words_in(self.read_names() - self.read_passwords()) - words_in(self.misplaced_secrets)

    def file_lines(self) -> dict[str, Sequence[str]]:
        """Return the unmasked lines of each source, and of each file that embeds one."""
        files: dict[str, Sequence[str]] = {
            file: text.lines for origin in self.origins.values() for file, text in origin.texts.items()
        }
        files.update((source.file, source.lines) for loaded in self.topologies for source in loaded.sources)
        return files

    def find_misplaced_secrets(self) -> None:
        """Set `secrets` and `misplaced_secrets`, and mask the latter for the rest of the command."""
        if not self.is_configured:
            return
        files = self.file_lines()
        names = [file for file in files if file not in self.origins]
        written = [mask_lines(names), *(mask_lines(files[file]) for file in names)]
        generated = [mask_lines(lines) for file, lines in files.items() if file in self.origins]
        passwords = self.read_passwords()
        if not passwords and not any(lines.has_secret for lines in (*written, *generated)):
            return
        from momlint.model.misplaced_secrets import InputSecrets  # an input without secrets needs none of its patterns

        self.secrets = InputSecrets(written, generated, passwords)
        settings = (lines.text for lines in generated)
        self.misplaced_secrets = self.secrets.misplaced_in(chain(settings, self._printed_values()))
        remember_secrets(self.misplaced_secrets)

    def _printed_values(self) -> Iterator[str]:
        """Yield what commands may print of the values that the readers have found."""
        yield from self.read_names()
        for loaded in self.topologies:
            for problem in loaded.problems:
                yield from (problem.message, problem.help, problem.label)
            if loaded.topology is not None:
                yield from (hop.user or "" for hop in loaded.topology.client_hops)

    def topology_files(self) -> set[str]:
        """Return the topology files of the input, with their includes."""
        files = {self.source.file} if self.deployment is None else set()
        for loaded in filter(None, (*self.topologies, self.description)):
            files.update(source.file for source, _ in loaded.documents if source.file not in loaded.kinds)
        return files

    def topology_sources(self) -> list[Source]:
        """Return the files that were read as topology files or as their includes, even if that has failed."""
        sources = [self.source] if self.deployment is None else []
        for loaded in filter(None, (*self.topologies, self.description)):
            sources += loaded.includes
        return sources

    def read_names(self) -> set[str]:
        """Return the hosts, ports, topics and names of objects that the readers have found."""
        names: set[str] = set()
        for loaded in filter(None, (*self.topologies, self.description)):
            if loaded.topology is not None:
                names.update(names_in_topology(loaded.topology))
        for part in self.joined.values():
            names.update(addresses_in(part.network))
        return names

    def read_passwords(self) -> set[str]:
        """Return the passwords that the readers have found."""
        passwords: set[str] = set()
        for part in self.joined.values():
            passwords.update(passwords_in(part.network))
        return passwords


def without_included(units: Sequence[Opened]) -> list[Opened]:
    """Remove the topology files that another input includes."""
    included = {
        os.path.normpath(source.file)
        for opened in units
        for loaded in opened.topologies
        for source in loaded.sources
        if source.file != opened.source.file
    }
    kept = [opened for opened in units if opened.deployment or os.path.normpath(opened.source.file) not in included]
    return kept or [*units]  # Files that include each other are all kept.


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
        is_failure = traits_of(problem.code).leaves_input_unread and problem.severity is not Severity.NOTE
        is_idle_key = problem.code == "MOM102" and problem.severity is Severity.WARNING
        if is_failure or (traits_of(problem.code).leaves_setting_unread and not is_idle_key):
            yield problem


def located_gaps(opened: Opened, problems: Iterable[Problem], *, is_for_report: bool = False) -> Iterator[Problem]:
    """Yield the problems at their real locations and with secrets masked.

    A report masks the words that momlint has not understood, so `is_for_report` keeps them.
    """
    documents = (source for loaded in opened.topologies for source in loaded.sources)
    sources = {source.file: source for source in (opened.source, *documents)}
    understanding = cache(opened.understanding)

    @cache
    def lines(file: str) -> Sequence[str]:
        if file not in sources:
            return ()
        return mask_lines(sources[file].lines) if is_for_report else understanding().masked(file, sources[file].lines)

    for problem in problems:
        file, span = real_location(opened, problem.file or opened.source.file, problem.span)
        yield replace(mask_problem(problem, lines(problem.file or opened.source.file)), file=file, span=span)


def gaps(opened: Opened, topologies: Sequence[LoadedTopology]) -> Iterator[Problem]:
    """Yield the problems that make `topologies` incomplete, at their real locations and with secrets masked."""
    return located_gaps(opened, raw_gaps(opened, topologies))
