"""Defines `Opened`, the result of reading a topology file or a deployment.

`momlint.readers.inputs.opening` creates it, and every command works from it. A *gap* is a part of the input that
momlint could not evaluate. A *hypothesis* is an assumption about a gap, such as "this unknown filter matches
everything".
"""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from momlint.findings import Problem
    from momlint.model.network.linking import Assumption
    from momlint.model.network.lowering import Lowered
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.model import TopologyFile
    from momlint.model.topology.resolved import Topology
    from momlint.readers.formats.guesses import Guess
    from momlint.readers.formats.model import Service
    from momlint.readers.inputs.model import Deployment
    from momlint.source import Source
    from momlint.source.origin import Origin


@dataclass(slots=True)
class Opened:
    """An input's first file and its topologies.

    `wanted` lists the URLs of recovery tables that must be fetched first. `joined` holds the broker configuration of
    each topology, by `LoadedTopology.index`. `origins` locates embedded texts. `assuming` opens the unit again under a
    hypothesis; it is None if the unit has no broker configuration.
    """

    source: Source
    topologies: list[LoadedTopology]
    wanted: list[str] = field(default_factory=list)
    deployment: Deployment | None = None
    joined: dict[int, Lowered] = field(default_factory=dict)
    origins: dict[str, Origin] = field(default_factory=dict)
    assuming: Callable[[Assumption], Opened] | None = None
    #: Opens the unit again without its optional config fragments. It is None if there are none.
    without_optional: Callable[[], Opened] | None = None
    #: The document that describes the deployment, with its includes. Its names are not resolved.
    description: LoadedTopology | None = None
    #: Opens a described deployment as a supplement (see `Deployment.is_supplement`).
    undescribed: Callable[[], Opened] | None = None
    #: Whether that supplement may have findings that this unit lacks.
    may_hide_findings: bool = False
    #: The gaps that its brokers were checked without. See `momlint.readers.inputs.groups.idle_gaps`.
    idle_gaps: Sequence[Problem] = ()
    #: The gaps of its projects that hide no link. `momlint.lint.relevance` decides whether they count.
    linkless_gaps: Sequence[Problem] = ()
    #: The services of its projects, by the id that their brokers have.
    workloads: dict[str, Service] = field(default_factory=dict)
    #: Whether Helm or Kustomize has supplied some of its objects.
    is_rendered: bool = False
    #: These are as in `momlint.readers.formats.model.Project`.
    guesses: Sequence[Guess] = ()
    values: Sequence[str] = ()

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
