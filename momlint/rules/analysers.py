"""Lists the analysers and selects those that apply to a topology. Register new analysers here."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from momlint.base.loading import load
from momlint.rules.interface import Analyser, Analysis, FleetServices, Request

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology


@dataclass(frozen=True, slots=True)
class Sectional:
    """A proxy that imports an analyser only if the topology has that analyser's section."""

    name: str
    section: str
    #: Names the function that starts an `Analysis`, as ``module:name``.
    analysis: str
    #: Other sections that also activate the analyser.
    others: tuple[str, ...] = ()

    def claims(self, loaded: LoadedTopology) -> bool:
        """Return whether the topology has one of the analyser's sections."""
        if loaded.topology is None:
            return False
        return any(section in loaded.topology.section_places for section in (self.section, *self.others))

    def complete(self, loaded: LoadedTopology, services: FleetServices) -> str | None:
        """Return None, because a section needs no external data."""
        return None

    def analyse(self, loaded: LoadedTopology, request: Request) -> Analysis:
        """Import the analyser and start analysing the topology."""
        analysis: Analysis = load(self.analysis)(loaded, request)
        return analysis


class _WithBrokers(Sectional):
    """A proxy for any topology that has brokers. It spares bridged topologies the import of NumPy."""

    def claims(self, loaded: LoadedTopology) -> bool:
        """Return whether the topology has brokers."""
        return loaded.topology is not None and bool(loaded.topology.brokers)

    def complete(self, loaded: LoadedTopology, services: FleetServices) -> str | None:
        """Import the analyser and let it read the recovery tables."""
        from momlint.rules.routed.stages import read_tables

        return read_tables(loaded, services)


class _ByContent(Sectional):
    """A proxy for the topologies whose links select messages by their content."""

    def claims(self, loaded: LoadedTopology) -> bool:
        """Return whether the topology comes from such a product."""
        return loaded.topology is not None and loaded.content is not None


def analysers() -> tuple[Analyser, ...]:
    """Return all analysers in priority order. For each section, the first that claims a topology handles it."""
    from momlint.rules.bridged.analyser import BRIDGED

    return (
        Sectional("pubsub", "pubsub", "momlint.rules.protocols.clients.rules:PubsubAnalysis"),
        Sectional("delivery", "sites", "momlint.rules.protocols.sites.rules:DeliveryAnalysis", ("delivery", "clients")),
        _ByContent("content", "brokers", "momlint.rules.content:ContentAnalysis"),
        BRIDGED,
        _WithBrokers("routed", "brokers", "momlint.rules.routed.stages:analyse"),
    )


def analysers_of(loaded: LoadedTopology) -> tuple[Analyser, ...]:
    """Return the analysers for a topology, at most one per section.

    For example, a topology may have both routed brokers and a `pubsub` section.
    """
    by_section: dict[str, Analyser] = {}
    for analyser in analysers():
        if analyser.section not in by_section and analyser.claims(loaded):
            by_section[analyser.section] = analyser
    return tuple(by_section.values())


def complete(loaded: LoadedTopology, services: FleetServices = FleetServices()) -> str | None:  # noqa: B008 - it is a tuple
    """Let each applicable analyser read its extra inputs. Return a URL that must be fetched first, or None."""
    for analyser in analysers_of(loaded):
        address = analyser.complete(loaded, services)
        if address is not None:
            return address
    return None
