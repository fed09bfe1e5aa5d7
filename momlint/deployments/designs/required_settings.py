"""Finds the settings that the proof of a design needs, and reports the lines of broker files that contradict them.

The design alone lists ``persistence true`` under ``You must set``. If a broker's file has no such line, the list keeps
the setting. If it says ``persistence false``, that line is an error.

`products` compares the settings with the files.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cached_property, partial
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

from momlint.base.phrasing import phrase
from momlint.checking.analysing import analyse_topologies
from momlint.deployments.designs.context import DIFFERS, Difference, Sides
from momlint.findings import Draft, Finding, Severity
from momlint.findings.settings import Setting
from momlint.model.opened import Opened
from momlint.model.topology.covering import TopicIndex
from momlint.model.topology.design import Ends, directions, filters_of
from momlint.plan.backlogs import CONDITION as BACKLOG_LIMITS
from momlint.rules.interface import FleetServices
from momlint.source.placeholders import unknown_names

if TYPE_CHECKING:
    from momlint.checking.options import Options
    from momlint.model.facts.stores import Location
    from momlint.model.topology.resolved import Link


def settings_of_design(sides: Sides, options: Options) -> Iterator[Setting]:
    """Yield the settings that a check of the design alone lists. The deployment's own check proves the requirements."""
    if sides.alone is None:
        return
    if options.design_settings is not None:
        yield from options.design_settings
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


class StatedValue(NamedTuple):
    """The `text` of a value in a broker's files."""

    text: str
    location: Location


#: Gets a setting and one of the names in its scope. Returns the values in the files that differ from the needed one.
FindStated: TypeAlias = Callable[[Setting, str], Iterable[StatedValue]]


def judged(
    sides: Sides, unconfirmed: Iterable[Setting], find_stated: FindStated, findings: Sequence[Finding]
) -> tuple[set[Setting], list[Difference]]:
    """Return the settings that the files leave open, and a difference for each line that contradicts one.

    A line that is already the error of one of the `findings` gets no second one.
    """
    reported = {(finding.file, finding.span.start.line) for finding in findings if finding.severity is Severity.ERROR}
    open_settings = set()
    differences: dict[Location, Difference] = {}
    for setting in unconfirmed:
        names = []
        for name in setting.where.names:
            values = [value for value in find_stated(setting, name) if not unknown_names(value.text)]
            if not values:
                names.append(name)
            for value in values:
                file, span = value.location
                if _is_contradicted(setting, value.text) and (file, span.start.line) not in reported:
                    differences.setdefault(value.location, _difference(sides, setting, name, value))
        if names or not setting.where.names:
            open_settings.add(setting._replace(where=setting.where._replace(names=tuple(names))))
    return open_settings, [*differences.values()]


def _is_contradicted(setting: Setting, text: str) -> bool:
    """Return False for another value that the checks of the deployment judge by themselves."""
    if setting.condition == BACKLOG_LIMITS:
        # The check of `max_outage` reads the deployed limits, unless the servers of a cluster disagree.
        return setting.is_minimum and text.isdecimal()
    numbers = [int(number[:20]) for number in (setting.default or "", setting.value, text) if number.isdecimal()]
    # The design needs more than the default, and the file has more still.
    return not (len(numbers) == 3 and numbers[0] < numbers[1] < numbers[2])


def _difference(sides: Sides, setting: Setting, name: str, value: StatedValue) -> Difference:
    wanted = f"`{setting.value}`{' or more' if setting.is_minimum else ''}"
    draft = Draft(
        DIFFERS,
        sides.topology.place.at_setting(value.location),
        phrase("design-setting-contradicted", name=setting.name, wanted=wanted, found=value.text),
        f"set it to {wanted}: {setting.reason}",
        label="contradicts the design",
        data={"broker": name, "key": setting.name},
    )
    return Difference(draft, keys=(("setting", setting.name, value.text),))
