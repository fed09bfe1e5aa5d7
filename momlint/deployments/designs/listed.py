"""Finds the settings that the design alone lists under ``You must set``. `products` compares them with the files."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import cached_property, partial
from typing import TYPE_CHECKING

from momlint.checking.analysing import analyse_topologies
from momlint.deployments.designs.context import Sides
from momlint.model.opened import Opened
from momlint.model.topology.covering import TopicIndex
from momlint.model.topology.design import Ends, directions, filters_of
from momlint.rules.interface import FleetServices

if TYPE_CHECKING:
    from momlint.checking.options import Options
    from momlint.findings.settings import Setting
    from momlint.model.topology.resolved import Link


def settings_of_design(sides: Sides, options: Options) -> Iterator[Setting]:
    """Yield the settings that a check of the design alone lists. The deployment's own check proves the requirements."""
    if sides.alone is None:
        return
    options = replace(options, engine="graph", certificate_folder=None, sections=())
    yield from analyse_topologies(Opened(sides.alone.source, [sides.alone]), options, FleetServices()).proof.settings


def without_shown(setting: Setting, is_shown: Callable[[str], bool]) -> Iterator[Setting]:
    """Yield a setting without the names for which the files show it, unless they show it for all."""
    names = tuple(name for name in setting.where.names if not is_shown(name))
    if names or not setting.where.names:
        yield setting._replace(where=setting.where._replace(names=names))


def without_shown_at(setting: Setting, is_shown: Callable[[str, str], bool]) -> Iterator[Setting]:
    """Apply `without_shown` to a setting of topics or queues at each broker. `is_shown` gets the broker and a name."""
    for broker in setting.where.at:
        at_broker = setting._replace(where=setting.where._replace(at=(broker,)))
        yield from without_shown(at_broker, partial(is_shown, broker))


class DeployedLinks:
    """Finds the deployed links for the ids by which the settings of the design alone name its links."""

    def __init__(self, sides: Sides) -> None:
        self._sides = sides

    def of(self, link_id: str) -> list[Link]:
        """Return the one-way links with the ends of a designed link. Return none if one direction has none."""
        deployed = [self._sides.design.deployed.get(ends, ()) for ends, _ in self._directions.get(link_id, ())]
        return [link for links in deployed for link in links] if all(deployed) else []

    def filters(self, link_id: str) -> Iterator[tuple[Link, int]]:
        """Yield each link in `of` with the position of each filter that stands for one of the designed link.

        Those are the filters with the same text, or else all that overlap it.
        """
        syntax = self._sides.topology.syntax
        for ends, designed in self._directions.get(link_id, ()):
            deployed: dict[str, list[tuple[Link, int]]] = defaultdict(list)
            for link in self._sides.design.deployed.get(ends, ()):
                for position, entry in enumerate(filters_of(link, syntax)):
                    if not entry.deny:
                        deployed[entry.filter].append((link, position))
            index = TopicIndex(deployed, syntax)
            for wanted in (entry.filter for entry in filters_of(designed, syntax) if not entry.deny):
                matching = [wanted] if wanted in deployed else index.overlapping(wanted)
                for text in matching:
                    yield from deployed[text]

    @cached_property
    def _directions(self) -> dict[str, list[tuple[Ends, Link]]]:
        design, alone = self._sides.design, self._sides.alone
        assert alone is not None
        assert alone.topology is not None
        units = {written.name: design.units[broker] for broker, written in design.brokers.items()}
        names = [broker.id for broker in alone.topology.brokers]
        halves: dict[str, list[tuple[Ends, Link]]] = defaultdict(list)
        for link in alone.topology.links:
            for half in directions(link):
                if names[half.tail] in units and names[half.head] in units:
                    for link_id in {link.id, link.shown_id}:
                        halves[link_id].append(((units[names[half.tail]], units[names[half.head]]), half))
        return halves
